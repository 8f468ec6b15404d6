import Basics
import ClusterConfig
import YAML

// `init --from` translates a compose file or a Procfile into a Draft. Only Init+Draft touches the disk.
//
//     DraftSource        the file, its neighbours, and the paths that lead to them from cluster.yaml
//     Procfile           makes a role of each process
//     ComposeFile        reads the services, and answers the questions that concern several of them
//     ComposeService     one service as it is written; Dockerfile and StockImage know what its image adds
//     ComposeKeys        names the keys that nothing translates
//     ComposeRole        translates one service, with ComposeVariables for each `$NAME`
//
// Each setting becomes a key if its translation is certain, a comment if the program runs without it, and otherwise a gap.

/// A cluster.yaml that may have gaps, which the user has to fill before anything starts.
struct Draft {
    /// The top level of the file, or one role.
    struct Section {
        private var settings: [String] = []
        private var comments: [String] = []
        private var addedGaps: [String] = []

        var gaps: [String] { addedGaps.distinct }

        /// - Parameter yaml: the value, quoted as YAML requires.
        mutating func set(_ key: String, _ yaml: String, comment: String? = nil) {
            settings.append("\(key): \(yaml)" + (comment.map { "  # \(Draft.printable($0))" } ?? ""))
        }

        mutating func set(_ key: String, list: [String], comment: String? = nil) {
            if !list.isEmpty { set(key, Draft.yaml(list), comment: comment) }
        }

        mutating func set(_ key: String, block: [String]) {
            if !block.isEmpty { settings += ["\(key):"] + block.map { "  \($0)" } }
        }

        mutating func addComment(_ text: String) {
            comments.append("# \(Draft.printable(text))")
        }

        mutating func addLeftOut(_ names: [String], of origin: String? = nil) {
            let place = origin.map { " from \($0)" } ?? ""
            if !names.isEmpty { addComment("Left out\(place): \(names.joined(separator: ", ")).") }
        }

        mutating func addGap(_ text: String) {
            addedGaps.append(Draft.printable(text))
        }

        fileprivate var lines: [String] {
            let items = gaps.map { gap in
                let escaped = gap.replacing("${", with: "$${")
                return "  - \(YAMLText.quoted(escaped))" + (escaped == gap ? "" : "  # $${ stands for ${")
            }
            return settings + comments.distinct + (items.isEmpty ? [] : ["todo:"] + items)
        }
    }

    static let guide = "docs/guide/from-compose.md"

    /// The name of the translated file.
    let origin: String
    var top = Section()
    var roles: [(name: String, section: Section)] = []

    init(origin: String) {
        self.origin = origin
        top.set("template", "none")
        top.set("restart", "{policy: on-failure}", comment: "a node that crashes or is killed comes back")
    }

    var gaps: [(role: String?, text: String)] {
        top.gaps.map { (nil, $0) } + roles.flatMap { role in role.section.gaps.map { (role.name, $0) } }
    }

    var text: String {
        var lines = ["# Translated from \(Self.printable(origin)); see the supervisor's \(Self.guide)."]
        // An empty line ends each `todo`, which the `sed` command of the guide relies on.
        lines += top.lines + ["", "roles:"]
        let blocks = roles.map { ["  \(YAMLText.scalar($0.name)):"] + $0.section.lines.map { "    \($0)" } }
        lines += blocks.joined(separator: [""])
        return lines.joined(separator: "\n") + "\n"
    }

    static func yaml(_ list: [String]) -> String { "[" + list.map(YAMLText.scalar).joined(separator: ", ") + "]" }

    /// Escapes what cluster.yaml would take for a variable or a placeholder.
    static func literal(_ text: String) -> String { text.replacing("${", with: "$${").replacing("{{", with: "{{{{") }

    /// Returns a distinct, valid role name for each name. A valid name stays as it is.
    static func roleNames(for names: [String]) -> [String] {
        var taken = Set(names)
        return names.map { name in
            if RoleName.isValid(name) { return name }
            let letters = name.lowercased().prefix(24).map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" }
            let stem = RoleName.isValid(String(letters)) ? String(letters) : "the_" + String(letters)
            var role = RoleName.isValid(name.lowercased()) ? name.lowercased() : stem
            var number = 1
            while taken.contains(role) {
                number += 1
                role = "\(stem)\(number)"
            }
            taken.insert(role)
            return role
        }
    }

    private static func printable(_ text: String) -> String {
        ReadableText.onOneLine(text.split(whereSeparator: \.isWhitespace).joined(separator: " "))
    }
}
