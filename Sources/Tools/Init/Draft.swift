import Basics
import ClusterConfig

// `init --from` translates a compose file or a Procfile into a Draft. Only Init+Draft touches the disk.
//
//     DraftInput      the file, its neighbours, and the paths that lead to them from cluster.yaml
//     Procfile        makes a role of each process
//     ComposeFile     reads the services, and answers the questions that concern several of them
//     ComposeService  one service as it is written; Dockerfile and StockImage know what its image adds
//     ComposeKeys     names the keys that nothing translates
//     ComposeRole     translates one service, with ComposeVariables for each `$NAME`
//     VariableCheck   makes a gap of each value that would differ from that of Compose
//     Disk/           gives each node the files and the mounts of its container
//     Folding/        makes one role of numbered services
//
// Each setting becomes a key if its translation is certain, a comment if the program runs without it, and otherwise a gap.

/// A cluster.yaml that may have gaps, which the user has to fill before anything starts.
struct Draft {
    enum Value: Equatable {
        /// A value that is quoted as YAML requires.
        case yaml(String)
        case text(String)
        case list([String])
        case mapping([Setting])
        /// The value of a variable that comes from the user's shell.
        case inherited

        var entries: [Setting]? { if case .mapping(let entries) = self { entries } else { nil } }

        var texts: [String] {
            switch self {
            case .yaml(let text), .text(let text): [text]
            case .list(let words): words
            case .mapping, .inherited: []
            }
        }
    }

    struct Setting: Equatable {
        let key: String
        var value: Value
        var comment: String?

        fileprivate var lines: [String] {
            let start = "\(YAMLText.scalar(key)):"
            let end = comment.map { "  # \(Draft.printable($0))" } ?? ""
            switch value {
            case .yaml(let text): return ["\(start) \(text)\(end)"]
            case .text(let text): return ["\(start) \(YAMLText.scalar(text))\(end)"]
            case .list(let words): return ["\(start) [\(words.map(YAMLText.scalar).joined(separator: ", "))]\(end)"]
            // Only a list can have a variable without a value.
            case .mapping(let entries) where entries.contains { $0.value == .inherited }:
                return [start]
                    + entries.map { "  - " + YAMLText.scalar(([$0.key] + $0.value.texts).joined(separator: "=")) }
            case .mapping, .inherited: return [start] + (value.entries ?? []).flatMap(\.lines).map { "  \($0)" }
            }
        }
    }

    struct Comment {
        let text: String
        /// The earlier service that the comment compares this one with, as in "the service web has the same build".
        let comparedService: String?
    }

    /// Something that the user has to add or check, which becomes an entry under `todo`.
    struct Gap: Hashable {
        /// The setting that the gap is about, such as "compose.yaml:7 has `ports: 80`"; nil if ``advice`` says it all.
        let quotation: String?
        let advice: String

        var text: String { quotation.map { "\($0): \(advice)" } ?? advice }
    }

    /// The top level of the file, or one role.
    struct Section {
        var settings: [Setting] = []
        private(set) var comments: [Comment] = []
        private var addedGaps: [Gap] = []

        var gaps: [Gap] { addedGaps.distinct }

        subscript(key: String) -> Value? { settings.first { $0.key == key }?.value }

        /// - Parameter yaml: the value, quoted as YAML requires.
        mutating func set(_ key: String, _ yaml: String, comment: String? = nil) {
            settings.append(Setting(key: key, value: .yaml(yaml), comment: comment))
        }

        mutating func set(_ key: String, text: String) { settings.append(Setting(key: key, value: .text(text))) }

        mutating func set(_ key: String, list: [String], comment: String? = nil) {
            if !list.isEmpty { settings.append(Setting(key: key, value: .list(list), comment: comment)) }
        }

        mutating func set(_ key: String, entries: [Setting]) {
            if !entries.isEmpty { settings.append(Setting(key: key, value: .mapping(entries))) }
        }

        mutating func addComment(_ text: String, comparingWith service: String? = nil) {
            comments.append(Comment(text: Draft.printable(text), comparedService: service))
        }

        mutating func addLeftOut(_ names: [String], of origin: String? = nil) {
            let place = origin.map { " from \($0)" } ?? ""
            if !names.isEmpty { addComment("Left out\(place): \(names.joined(separator: ", ")).") }
        }

        mutating func addGap(_ advice: String, quoting quotation: String? = nil) {
            addedGaps.append(Gap(quotation: quotation.map(Draft.printable), advice: Draft.printable(advice)))
        }

        fileprivate func lines(withRemarks: Bool) -> [String] {
            guard withRemarks else { return settings.flatMap(\.lines) }
            let items = gaps.map(\.text).map { gap in
                let escaped = gap.replacing("${", with: "$${")
                return "  - \(YAMLText.quoted(escaped))" + (escaped == gap ? "" : "  # $${ stands for ${")
            }
            return settings.flatMap(\.lines) + comments.map(\.text).distinct.map { "# \($0)" }
                + (items.isEmpty ? [] : ["todo:"] + items)
        }
    }

    static let guide = "docs/guide/from-compose.md"

    /// The name of the translated file.
    let origin: String
    var top = Section()
    var roles: [(name: String, section: Section)] = []
    var lists: [(name: String, list: NodeList)] = []
    /// The `env_file` of all roles; nil if there is none.
    var sharedVariableFile: String? {
        get { top["worker"]?.entries?.first { $0.key == "env_file" }?.value.texts.first }
        set {
            guard let index = top.settings.firstIndex(where: { $0.key == "worker" }) else { return }
            let others = (top.settings[index].value.entries ?? []).filter { $0.key != "env_file" }
            let own = newValue.map { Setting(key: "env_file", value: .text($0), comment: "for ${NAME} in `lists`") }
            top.settings[index].value = .mapping(others + [own].compactMap(\.self))
        }
    }
    /// The absolute paths of the bind-mounted folders that do not exist yet. Docker would create them.
    var missingFolders: [String] = []

    init(origin: String) {
        self.origin = origin
        top.set("template", "none")
        top.set("restart", "{policy: on-failure}", comment: "a node that crashes or is killed comes back")
    }

    var gaps: [(role: String?, text: String)] {
        top.gaps.map { (nil, $0.text) } + roles.flatMap { role in role.section.gaps.map { (role.name, $0.text) } }
    }

    subscript(role: String) -> Section {
        get { roles.first { $0.name == role }?.section ?? Section() }
        set { for index in roles.indices where roles[index].name == role { roles[index].section = newValue } }
    }

    var text: String { text(withRemarks: true) }

    /// - Parameter withRemarks: false leaves out the gaps, and the comments on lines of their own.
    func text(withRemarks: Bool) -> String {
        var lines = ["# Translated from \(Self.printable(origin)); see the supervisor's \(Self.guide)."]
        // An empty line ends each `todo`, which the `sed` command of the guide relies on.
        lines += top.lines(withRemarks: withRemarks) + (lists.isEmpty ? [] : ["", "lists:"])
        for (name, list) in lists {
            let join = list.separator.map { ", join: \(YAMLText.quoted($0))" } ?? ""
            let role = YAMLText.scalar(list.role ?? "")
            lines.append(
                "  \(name): {role: \(role), of: \(list.members.rawValue), each: \(YAMLText.quoted(list.each))\(join)}"
            )
        }
        lines += ["", "roles:"]
        let blocks = roles.map {
            ["  \(YAMLText.scalar($0.name)):"] + $0.section.lines(withRemarks: withRemarks).map { "    \($0)" }
        }
        lines += blocks.joined(separator: [""])
        return lines.joined(separator: "\n") + "\n"
    }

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
