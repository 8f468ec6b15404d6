import Supervision
import YAML

/// Finds wrong placeholders before any node is started.
struct PlaceholderCheck {
    let plan: ClusterPlan
    let problems: ConfigProblems
    /// The nodes whose values fill the placeholders. They are created only if the file has a placeholder.
    private lazy var nodes = NodeName.upTo(max(1, min(plan.nodes, plan.nodeNumbers.upperBound))).map(plan.node)

    init(_ plan: ClusterPlan, _ problems: ConfigProblems) {
        self.plan = plan
        self.problems = problems
    }

    mutating func check(_ file: ConfigSection) {
        for role in plan.allRoles { check(role, in: file) }
        check(file.node("hooks")?["ready"], of: plan.node(.first), isStrict: true)
        check(file.node("mesh")?["validate"], of: plan.node(.first), isStrict: true)
        check(file.node("hooks")?["setup"], in: .cluster, of: plan.node(.first), isStrict: true)
        for entry in file.node("overrides")?.entries ?? [] {
            guard let node = NodeName(text: entry.key).map(plan.node) else { continue }
            check(entry.value["env"], in: .variable, of: node)
            check(entry.value["command"], of: node)
        }
    }

    /// Checks the texts that a role has or inherits.
    private mutating func check(_ role: RolePlan, in file: ConfigSection) {
        let (node, own) = (plan.sample(of: role), role.name.flatMap { file.node("roles")?[$0] })
        for list in file.node("lists")?.entries ?? [] where plan.lists[list.key]?.includes(node) == true {
            check(list.value["each"], in: .list, of: node)
        }
        let inherited = file.node("worker")?["env"]?.entries?.filter { own?["env"]?[$0.key] == nil } ?? []
        for value in inherited.map(\.value) + [own?["env"]] { check(value, in: .variable, of: node) }
        check(own?["command"] ?? file.node("worker")?["command"], of: node)
        for key in ["directory", "hostname"] { check(own?[key] ?? file.node("worker")?[key], in: .list, of: node) }
        if let entries = own?["template"] ?? file.node("template"), entries.items != nil {
            check(entries, in: .list, of: node)
        }
        check(own?["health"]?["ready"] ?? file.node("health")?["ready"], of: node, isStrict: true)
        for name in HookPlan.Name.ofRole {
            let inherited = name == .readyOfRole ? nil : file.node("hooks")?[name.key]
            check(own?["hooks"]?[name.key] ?? inherited, of: node, isStrict: true)
        }
    }

    /// Checks the placeholders in a text, or in every text of a list or mapping, with the values of one node.
    ///
    /// - Parameter isStrict: whether an unknown word in braces is an error. It cannot be one in the keys that are older
    ///   than placeholders.
    mutating func check(
        _ yaml: YAMLNode?,
        in place: TemplateValues.Place = .anywhere,
        of node: NodeSettings,
        isStrict: Bool = false
    ) {
        guard let yaml else { return }
        switch yaml.content {
        case .sequence(let items): for item in items { check(item, in: place, of: node, isStrict: isStrict) }
        case .mapping(let entries):
            for entry in entries { check(entry.value, in: place, of: node, isStrict: isStrict) }
        case .scalar(let scalar) where scalar.text.contains("{{"):
            do throws(TemplateError) {
                let values = node.values(among: nodes)
                guard let doubt = try values.check(scalar.text, in: place) else { return }
                if isStrict { throw doubt }
                problems.warn("this is passed to the program unchanged: \(doubt.message)", at: yaml.position)
            } catch {
                problems.report(error.message, at: yaml.position)
            }
        case .scalar: return
        }
    }
}
