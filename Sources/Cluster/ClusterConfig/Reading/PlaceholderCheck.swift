import YAML

/// Finds wrong placeholders before any node is started.
struct PlaceholderCheck {
    let plan: ClusterPlan
    let problems: ConfigProblems
    /// The nodes whose values fill the placeholders. They are created only if the file has a placeholder.
    private lazy var nodes = (1...max(1, min(plan.nodes, plan.nodeNumbers.upperBound))).map(plan.node)

    init(_ plan: ClusterPlan, _ problems: ConfigProblems) {
        self.plan = plan
        self.problems = problems
    }

    mutating func check(_ file: ConfigSection) {
        for list in file.node("lists")?.entries ?? [] { check(list.value["each"], in: .list) }
        check(file.node("worker")?["env"], in: .variable)
        check(file.node("worker")?["command"])
        check(file.node("health")?["ready"], isStrict: true)
        for hook in file.node("hooks")?.entries ?? [] where hook.key != "build" { check(hook.value, isStrict: true) }
        for entry in file.node("overrides")?.entries ?? [] {
            guard let number = NodeName.number(ofName: entry.key) else { continue }
            check(entry.value["env"], in: .variable, of: number)
            check(entry.value["command"], of: number)
        }
    }

    /// Checks the placeholders in a text, or in every text of a list or mapping, with the values of one node.
    ///
    /// - Parameter isStrict: whether an unknown word in braces is an error. It cannot be one in the keys that are older
    ///   than placeholders.
    mutating func check(
        _ yaml: YAMLNode?,
        in place: TemplateValues.Place = .anywhere,
        of number: Int = 1,
        isStrict: Bool = false
    ) {
        guard let yaml else { return }
        switch yaml.content {
        case .sequence(let items): for item in items { check(item, in: place, of: number, isStrict: isStrict) }
        case .mapping(let entries):
            for entry in entries { check(entry.value, in: place, of: number, isStrict: isStrict) }
        case .scalar(let scalar) where scalar.text.contains("{{"):
            do throws(TemplateError) {
                let values = plan.node(number).values(among: nodes)
                guard let doubt = try values.check(scalar.text, in: place) else { return }
                if isStrict { throw doubt }
                problems.warn("passed on as written: \(doubt.message)", at: yaml.position)
            } catch {
                problems.report(error.message, at: yaml.position)
            }
        case .scalar: return
        }
    }
}
