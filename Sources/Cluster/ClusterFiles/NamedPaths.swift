import ClusterConfig
import Posix
import Supervision

/// The paths that the texts of a cluster may name. Only the program knows which words are paths, so these are guesses, and
/// most lead nowhere.
package struct NamedPaths: Sendable {
    /// The largest file that is searched. A larger one is not a configuration file.
    private static let maxFileBytes = 64 << 10

    /// The guesses that begin with `/`, as they are written.
    package private(set) var absolute: Set<String> = []
    /// The others, behind the folder that they begin in.
    package private(set) var relative: Set<String> = []
    /// The canonical paths that `directory` names.
    private(set) var workingFolders: Set<String> = []

    /// Looks at the nodes' commands, hooks and variables, at the template's configuration files, and at hunt.yaml.
    package init(of plan: ClusterPlan, in layout: Layout) {
        let nodes =
            NodeName.upTo(max(plan.nodes, plan.overrides.keys.max()?.number ?? 1)).map(plan.node)
            + plan.roles.map(plan.sample)
        let texts = nodes.flatMap { $0.program.command + $0.environment.values } + plan.commands.flatMap(\.command)
        let settings = plan.templates.flatMap { Self.settingsFiles(of: $0, in: layout) }
        // Resolve paths from node-0, which never exists, so that `..` cannot lead through a symbolic link of the
        // user's.
        let nodeFolder = layout.path(of: "node-0")
        for text in Set(texts) { add(text, from: nodeFolder) }
        for node in nodes where node.worker.directory != nil || !node.worker.environmentFiles.isEmpty {
            let path = node.workingPath(in: layout)
            if !layout.isInNodeFolder(path) { workingFolders.insert(Directory.resolved(path)) }
            let ofFiles = (try? node.variablesOfFiles(in: layout, inheriting: CurrentProcess.environment())) ?? [:]
            for text in node.program.command + node.environment.values + ofFiles.values { add(text, from: path) }
        }
        for link in nodes.flatMap(\.templateLinks) { add(link.source, from: layout.directory) }
        for word in plan.hooks.commands[.setup] ?? [] { add(word, from: layout.directory) }
        for path in settings {
            for line in Self.lines(of: path) where line.contains("../") { add(line, from: nodeFolder) }
        }
        for line in Self.lines(of: layout.path(of: "hunt.yaml")) { add(line, from: layout.directory) }
    }

    /// Looks at the command and the `env` of one node, whose placeholders have to be filled in.
    init(of node: NodeSettings, in layout: Layout) {
        let folder = node.workingPath(in: layout)
        for value in node.environment.values { add(value, from: folder) }
        // In a variable, an absolute path usually leads to tools or to a home folder, which many programs share.
        absolute = []
        for word in node.worker.command { add(word, from: folder) }
    }

    /// Looks into the scripts and configuration files that a node's command names, and into those of its template.
    init(inFilesOf node: NodeSettings, named: NamedPaths, in layout: Layout) {
        let folder = node.workingPath(in: layout)
        let files = named.existing + Self.settingsFiles(of: node.template, in: layout)
        for path in files where NameHint(path).isHandWritten {
            // Source code has many words that look like paths, so we read only its lines that contain `../`.
            for line in Self.lines(of: path) where NameHint(path) != .code || line.contains("../") {
                // A placeholder ends the path. For `../data/{{name}}`, this adds `../data/`.
                add(line.replacing("{{", with: " "), from: folder)
            }
        }
    }

    /// The relative guesses that leave the folder in which they begin.
    package var upward: Set<String> { relative.filter { $0[...].has("/../") } }

    /// The named paths at which a file or a folder exists, sorted, and with their symbolic links resolved.
    var existing: [String] {
        // A new node's folder does not exist yet, so `..` has to be removed before links are followed.
        relative.union(absolute).compactMap { try? Directory.canonicalPath(File.normalised($0)) }.sorted()
    }

    /// Whether one of them leads to this canonical path.
    package func contains(_ path: String) -> Bool {
        absolute.union(relative).contains { Directory.resolved($0) == path }
    }

    /// Splits a text with and without regard to blanks, since a path may contain some.
    private mutating func add(_ text: String, from folder: String) {
        let pieces = text.split { "=:,;'\"<>()[]".contains($0) || $0.isNewline }
        for piece in pieces + pieces.flatMap({ $0.split(whereSeparator: \.isWhitespace) }) {
            if piece.hasPrefix("/") { absolute.insert(String(piece)) } else { relative.insert("\(folder)/\(piece)") }
            // A relative path may begin within a word, as in `-d../data` and `sqlite:///../data`.
            if let up = piece.firstRange(of: "../"), !piece.hasPrefix("/") || piece.hasPrefix("//") {
                relative.insert("\(folder)/\(piece[up.lowerBound...])")
            }
        }
    }

    private static func settingsFiles(of template: TemplatePlan, in layout: Layout) -> [String] {
        guard let folder = template.folder.map(layout.path) else { return [] }
        return ((try? Directory.list(folder)) ?? []).filter { !FileKind.isCode($0) && !NodeTemplate.isLog($0) }
            .map { "\(folder)/\($0)" }
    }

    /// Returns the lines of a configuration file without their comments; none if it cannot be read.
    private static func lines(of path: String) -> [String] {
        let bytes = (try? File.read(path, limitInBytes: maxFileBytes)) ?? []
        return bytes.split(separator: UInt8(ascii: "\n")).map { line in
            String(decoding: line.prefix { $0 != UInt8(ascii: "#") }, as: UTF8.self)
        }
    }
}
