import Basics
import YAML

/// Rewrites the forms that people know from Compose into those that the parser reads.
///
/// | written | becomes |
/// |---|---|
/// | `command: redis-server --save ""` | `command: [redis-server, --save, ""]`, also for the other commands |
/// | `env: [A=1, B]` | `env: {A: 1, B: "${B}"}`, without B if the user's shell lacks it |
/// | `x-anything: …` | nothing, because such a key only holds anchors |
struct Shorthands {
    static let extensionPrefix = "x-"
    private static let hookKeys = ["build"] + HookPlan.Name.allCases.map(\.key)

    let variables: [String: String]
    /// The section `lists`.
    let lists: YAMLNode?
    let problems: ConfigProblems

    /// - Parameter section: the whole file, `worker`, a role or an override.
    func expand(_ section: YAMLNode) -> YAMLNode {
        guard case .mapping(let entries) = section.content else { return section }
        let kept = entries.filter { !$0.key.hasPrefix(Self.extensionPrefix) }
        return YAMLNode(.mapping(kept), at: section.position).mapValues { key, value in
            switch key {
            case "worker": expand(value)
            case "roles", "overrides": value.mapValues { expand($1) }
            case "hooks", "health": value.mapValues { Self.hookKeys.contains($0) ? command($1) : $1 }
            case "mesh": value.mapValues { $0 == "validate" ? command($1) : $1 }
            case "command": command(value)
            case "env": environment(value)
            default: value
            }
        }
    }

    private func command(_ node: YAMLNode) -> YAMLNode {
        guard case .scalar(let scalar) = node.content, case .string(let text) = scalar.resolved else { return node }
        let words = CommandText.command(text)
        for list in lists?.entries ?? [] where words.starts(with: ["sh", "-c"]) {
            let placeholder = "{{list.\(list.key)}}"
            guard list.value["join"]?.text?.contains(where: ";&|\n".contains) != false,
                [" ", "="].contains(where: { ShellScript.has($0 + placeholder, outsideSingleQuotesIn: text) })
            else { continue }
            let advice = "put the placeholder in single quotes, or write the command as a list of words"
            problems.report(
                "this command runs in a shell, which would split the value of \(placeholder); \(advice)",
                at: node.position
            )
        }
        return YAMLNode(.sequence(words.map { YAMLNode($0, at: node.position) }), at: node.position)
    }

    private func environment(_ node: YAMLNode) -> YAMLNode {
        guard let items = node.items else { return node }
        var entries: [YAMLEntry] = []
        for item in items {
            guard case .scalar(let scalar) = item.content, case .string(let text) = scalar.resolved else {
                problems.report("an item of env is \(item.kind); expected a text such as NAME=value", at: item.position)
                continue
            }
            let name = String(text.prefix { $0 != "=" })
            if name == text, EnvironmentName.isValid(name), variables[name] == nil { continue }
            let value = name == text ? "${\(name)}" : String(text.dropFirst(name.count + 1))
            entries.append(YAMLEntry(key: name, keyPosition: item.position, value: YAMLNode(value, at: item.position)))
        }
        return YAMLNode(.mapping(entries.keepingLast(ofEach: \.key)), at: node.position)
    }
}

extension YAMLNode {
    fileprivate init(_ text: String, at position: YAMLPosition) {
        self.init(.scalar(YAMLScalar(text, style: .doubleQuoted)), at: position)
    }
}
