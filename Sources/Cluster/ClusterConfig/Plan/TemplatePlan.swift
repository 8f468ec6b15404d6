import JSON

/// The value of the key `template`, which says what a new node's folder contains.
package enum TemplatePlan: Hashable, Sendable {
    /// The name that stands for no folder. A node then begins with only a `.env`.
    package static let nameOfNone = "none"
    package static let usualFolder = "templates/node"

    package static let empty = folder(nameOfNone)
    package static let usual = folder(usualFolder)

    /// A folder that is copied as a whole, with the placeholders of its `*.template` files filled in.
    case folder(String)
    /// Files and folders of the project, which are copied unchanged or linked.
    case list([TemplateEntry])

    /// The path of the folder; nil for a list.
    package var folder: String? {
        if case .folder(let path) = self { path } else { nil }
    }

    /// The entries of the list; none for a folder.
    package var entries: [TemplateEntry] {
        if case .list(let entries) = self { entries } else { [] }
    }

    /// Whether the template is the user's own node-1, which runs in place.
    package var isOriginal: Bool { folder.map(ClusterPlan.isOriginal) ?? false }

    /// Whether the source of a copy has a placeholder, so that each node has a list of its own.
    var differsByNode: Bool {
        entries.contains { if case .copy(let source, _) = $0 { source.contains("{{") } else { false } }
    }

    /// Returns a node's own list. The sources of links keep their placeholders, so that nodes can share one walk.
    func filled(for node: NodeSettings) -> TemplatePlan {
        .list(
            entries.map { entry in
                guard case .copy(let source, let target) = entry else { return entry }
                return .copy(source: node.filledAlone(source), target: target)
            }
        )
    }

    /// Returns a message about one of the template's files, with the file's path in front.
    package func describe(_ error: TemplateError) -> String {
        folder.map { "\($0)/\(error)" } ?? "template: \(error)"
    }

    var json: JSONValue {
        switch self {
        case .folder(let path): .string(path)
        case .list(let entries): .strings(entries.map(\.text))
        }
    }
}

/// One entry of a template that is a list. A source begins at the cluster's directory, and a target at the node's folder.
package enum TemplateEntry: Hashable, Sendable {
    private static let linkEnding = ":link"

    /// `SOURCE:TARGET` copies a file, or the contents of a folder, as COPY does in a Dockerfile. The source may have
    /// wildcards and placeholders. A file goes into the target if that ends with a slash, or is a folder already.
    case copy(source: String, target: String)
    /// `SOURCE:TARGET:link` makes a symbolic link, which stands in for a bind mount. The source may have placeholders.
    case link(source: String, target: String)
    /// `none:TARGET` makes a folder. Like a volume, it gets the files of earlier entries only when the node is created.
    case emptyFolder(target: String)
    /// `!PATTERN` leaves files out of the earlier copies. If it names a `.dockerignore`, that file has the patterns.
    /// They are relative to the file's folder, unless another folder follows after a colon.
    case exclusion(pattern: String)

    /// Returns nil if the text has none of the four forms, or if its target lies outside the node's folder.
    package init?(text: String) {
        if text.unicodeScalars.contains(where: { $0.value < 0x20 }) { return nil }
        let isLink = text.hasSuffix(Self.linkEnding) && text.count(where: { $0 == ":" }) > 1
        if text.hasPrefix("!") {
            guard text.count > 1, !text.contains("{{") else { return nil }
            self = .exclusion(pattern: String(text.dropFirst()))
            return
        }
        let paths = text.dropLast(isLink ? Self.linkEnding.count : 0)
        guard let colon = paths.lastIndex(of: ":") else { return nil }
        let source = String(paths[..<colon])
        let target = String(paths[paths.index(after: colon)...])
        let names = target.split(separator: "/").filter { $0 != "." }
        guard !source.isEmpty, !target.isEmpty, !target.hasPrefix("/"), !names.contains(".."), !target.contains("{{")
        else { return nil }
        if isLink {
            // A link can replace neither the node's folder nor a file that the supervisor writes.
            guard let first = names.first.map(String.init), first != NodeTemplate.settingsFile,
                !NodeTemplate.isLog(first), !first.hasPrefix(".supervisor")
            else { return nil }
            self = .link(source: source, target: names.joined(separator: "/"))
        } else if source == TemplatePlan.nameOfNone {
            self = .emptyFolder(target: target)
        } else {
            self = .copy(source: source, target: target)
        }
    }

    /// Returns whether the target of a wildcard is a file, as in `target/*.jar:app.jar`, and not a folder. The target
    /// is a file if it has the same extension as the source.
    package static func isOneFile(_ source: String, copiedTo target: String) -> Bool {
        let ending = source.split(separator: ".", omittingEmptySubsequences: false).dropFirst().last ?? ""
        return !ending.isEmpty && !ending.contains("/") && target.hasSuffix(".\(ending)")
    }

    /// The entry as cluster.yaml has it.
    package var text: String {
        switch self {
        case .copy(let source, let target): "\(source):\(target)"
        case .link(let source, let target): "\(source):\(target)\(Self.linkEnding)"
        case .emptyFolder(let target): "\(TemplatePlan.nameOfNone):\(target)"
        case .exclusion(let pattern): "!\(pattern)"
        }
    }
}

extension NodeSettings {
    /// The links that the template gives this node, with the placeholders of their sources filled in.
    package var templateLinks: [(source: String, target: String)] {
        template.entries.compactMap { entry in
            guard case .link(let source, let target) = entry else { return nil }
            return (filledAlone(source), target)
        }
    }
}
