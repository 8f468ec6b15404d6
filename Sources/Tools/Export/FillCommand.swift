import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// The command that runs `supervisor fill-folder` before an exported node's program.
///
/// In a container, the files come from the image's working directory. Under systemd, they come from the copy of the
/// project.
package struct FillCommand: Equatable, Sendable {
    package static let verb = "fill-folder"

    /// The first argument of the verb.
    package enum Kind: String {
        /// The template is a folder in the project. The paths of its files with placeholders follow its name.
        case folder
        /// The template is a list of the project's files.
        case list
        /// The template is a list, and a Dockerfile has copied its sources to their targets.
        case image
    }

    /// Linux limits each variable and each argument to 128 KiB.
    private static let maxTextBytes = 64 << 10
    /// A built-in node does without these files of a template folder.
    static let optionalFiles: Set<String> = ["known-peers.json", "transactions.json"]

    /// The node's working directory.
    private let directory: String
    private var lines = ["set -e"]
    /// False if the node gets only empty folders. Its image then does not need our executable.
    let copiesFiles: Bool
    /// The paths of the files with placeholders that the node gets.
    private(set) var renderedPaths: [String] = []

    /// Returns the name of the variable that holds the text of one of the ``renderedPaths``. Each engine can already
    /// put a pod's name or a secret into a variable.
    package static func variable(ofText index: Int) -> String { "TEMPLATE_FILE_\(index + 1)" }

    /// Whether a rendered file fits into an environment variable. False for `.env`, whose settings are exported singly.
    static func canPass(_ file: TemplateFile) -> Bool {
        file.path != NodeTemplate.settingsFile && file.contents.count <= maxTextBytes && !file.contents.contains(0)
    }

    /// Returns nil if the template is a folder from which the node needs nothing.
    ///
    /// - Parameters:
    ///   - rendered: the paths of the files with placeholders.
    ///   - directory: the node's absolute working directory in the export.
    init?(
        for node: NodeSettings,
        _ files: ProgramFiles,
        rendered: [String],
        at place: Place,
        folder: String,
        directory: String
    ) {
        let isImage = place.engine != .systemd
        var entries: [TemplateEntry] = []
        if let listing = files.listings[node.template] {
            let listed = isImage ? listing.entriesForImage : node.template.entries
            entries = Self.replacingLinks(in: listed, of: node, Layout(directory: files.directory), isImage: isImage)
            copiesFiles = entries.contains { if case .copy = $0 { true } else { false } }
        } else {
            let copied = files.templates[node.template]?.copies.map(\.path) ?? []
            if Self.optionalFiles.isSuperset(of: copied + rendered) { return nil }
            copiesFiles = true
            renderedPaths = rendered
        }
        self.directory = directory
        // The image's working directory stands for that of the node, which may lie below the node's folder.
        let kind: Kind = node.template.folder != nil ? .folder : isImage ? .image : .list
        let below = kind == .image && directory.isWithin(folder) ? directory.dropFirst(folder.count) : ""
        let project = isImage ? "$PWD" + below.split(separator: "/").map { _ in "/.." }.joined() : place.root
        if copiesFiles { lines.append("project=\(project)") }
        lines.append("cd \(ReadableText.forShell(folder))")
        if copiesFiles {
            let operands = node.template.folder.map { [$0] + renderedPaths } ?? entries.map(\.text)
            let command = ["\"${SUPERVISOR:-supervisor}\"", Self.verb, "--", kind.rawValue, "\"$project\""]
            lines.append((command + operands.map(ReadableText.forShell)).joined(separator: " "))
            lines += renderedPaths.indices.map { "unset \(Self.variable(ofText: $0))" }
        } else {
            for case .emptyFolder(let target) in entries { lines.append("mkdir -p \(ReadableText.forShell(target))") }
        }
    }

    /// Returns a command that fills the folder, and then becomes another command in the node's working directory.
    func command(running command: [String]) -> [String] { Self.command(command, after: lines, in: directory) }

    /// Returns a command that runs a check in the node's working directory. Without the `cd`, a container would run
    /// the check in the image's working directory.
    func command(checking check: [String]) -> [String] { Self.command(check, after: [], in: directory) }

    private static func command(_ command: [String], after lines: [String], in directory: String) -> [String] {
        let last = "cd \(ReadableText.forShell(directory)) && exec \"$@\""
        return ["sh", "-c", (lines + [last]).joined(separator: "; "), "sh"] + command
    }

    /// Nodes on different hosts cannot share a folder. So a link to data becomes a data folder, and a link to code or to
    /// a file becomes a copy.
    private static func replacingLinks(
        in entries: [TemplateEntry],
        of node: NodeSettings,
        _ layout: Layout,
        isImage: Bool
    )
        -> [TemplateEntry]
    {
        // The link still hides the files of earlier entries. Its source may contain placeholders, and is not needed.
        var result = entries.map { entry -> TemplateEntry in
            if case .link(_, let target) = entry { .link(source: target, target: target) } else { entry }
        }
        let folders = node.linkedFolders(in: layout)
        for (source, target) in node.templateLinks {
            let path = File.normalised(layout.path(of: source))
            if folders.contains(path), !holdsCode(path, layout) {
                result.append(.emptyFolder(target: target))
            } else if FileInfo.ofTarget(at: path) != nil {
                result.append(.copy(source: isImage ? target : source, target: target))
            }
        }
        return result
    }

    private static func holdsCode(_ folder: String, _ layout: Layout) -> Bool {
        // Treat a missing, unreadable or oversized folder as data.
        let listing = try? TemplateListing(.list([.copy(source: folder, target: ".")]), in: layout)
        return listing?.sources.keys.contains { NameHint($0) == .code } == true
    }
}
