import ClusterConfig
import ControlAPI
import Glibc
import Posix

// How a template on disk becomes a node's folder.
//
//     TemplateWalk     reads the template's folder
//     TemplateFolder   has NodeTemplate fill in the placeholders, and writes the resulting NodeFiles
//     InstalledFiles   records what was written, so that an update replaces no file that the user has edited
//     InitRecord       keeps the id that the hook `init` has printed, and the files that it has made

/// The template of the nodes, with the permissions of its files.
package struct TemplateFolder: Sendable {
    /// The folder's name in the configuration.
    package let name: String
    package let template: NodeTemplate
    /// The permission bits of the files, by path in a node's folder.
    private let modes: [String: UInt32]
    /// The template's files by their path in a node's folder, except those that nodes write themselves.
    private let sources: [String: Source]

    private struct Source: Equatable, Sendable {
        let fingerprint: Fingerprint
        /// Whether a node's copy differs from it, because placeholders are replaced.
        let isRendered: Bool

        func record(of contents: [UInt8]) -> InstalledFiles.File {
            InstalledFiles.File(source: fingerprint, content: isRendered ? Fingerprint(of: contents) : fingerprint)
        }
    }

    /// The files when they were read.
    private var versions: [TemplateWalk.Entry] = []
    private var structure: [NodeFile] = []
    /// False if there is no such folder, and the template is the built-in or an empty one.
    package private(set) var isOnDisk = false

    /// Which changes of files make it worth reading a template again.
    package enum Interest {
        /// All but the pool and the log.
        case edits
        /// The same, except that data in the user's running node-1 does not count.
        case sources
    }

    /// Loads the configured folder, or the built-in template if the default folder does not exist.
    package static func load(_ name: String, _ layout: Layout) throws(APIError) -> TemplateFolder {
        var walk = TemplateWalk(name, in: layout)
        if name == ClusterPlan().template, try !walk.exists() { return try builtIn() }
        if name == ClusterPlan.noTemplate, try !walk.exists() { return try make([], modes: [:], name) }
        try walk.list()
        try walk.readAll()
        var template = try make(walk.files, modes: walk.modes, name)
        template.versions = walk.entries
        template.structure = walk.structure
        template.isOnDisk = true
        return template
    }

    /// Returns whether the folder still has these files, without reading them.
    package func isCurrent(in layout: Layout, for interest: Interest) throws(APIError) -> Bool {
        var walk = TemplateWalk(name, in: layout)
        guard isOnDisk else { return try !walk.exists() }
        try walk.list()
        let takesData = interest == .edits || !walk.isNode
        let counts = { (file: TemplateWalk.Entry) in
            !NodeTemplate.isWrittenByNodes(file.path)
                && (takesData || NameHint(file.path).isProgramOrSettings
                    || file.info.mode & 0o111 != 0)
        }
        return walk.entries.filter(counts) == versions.filter(counts) && (walk.isNode || walk.structure == structure)
    }

    /// Whether both give a node the same files, apart from those that nodes write themselves.
    package func hasSameSources(as other: TemplateFolder) -> Bool {
        sources == other.sources && modes == other.modes && structure == other.structure && isOnDisk == other.isOnDisk
    }

    /// Returns the template that comes with the supervisor.
    package static func builtIn() throws(APIError) -> TemplateFolder {
        try make(DefaultTemplate.files, modes: [:], ClusterPlan().template)
    }

    package func mode(of path: String) -> UInt32 {
        modes[path] ?? NodeFile.ordinaryMode
    }

    /// Whether the path is a link in every node's folder, or leads through one.
    package func isLinked(_ path: String) -> Bool {
        structure.contains { $0.kind != .folder && "\(path)/".hasPrefix("\($0.path)/") }
    }

    /// Copies a template into an existing folder, with its placeholders.
    package static func copy(
        _ name: String,
        _ layout: Layout,
        to folder: String,
        except isLeftOut: (String) -> Bool
    ) throws(APIError) {
        var walk = TemplateWalk(name, in: layout)
        try walk.list()
        try walk.readAll()
        let files = walk.files.map {
            NodeFile(path: $0.path, contents: $0.contents, mode: walk.modes[$0.outputPath] ?? NodeFile.ordinaryMode)
        }
        try withAPIError(.internalError, "cannot copy \(name)") {
            for file in walk.structure + files where !isLeftOut(file.path) { try file.create(in: folder) }
        }
    }

    /// Returns the files of one node's folder.
    package func render(_ values: TemplateValues) throws(APIError) -> [NodeFile] {
        let roster = NodeRoster(values.nodes)
        do {
            return try structure
                + template.render(values).map { file in
                    NodeFile(
                        path: file.path,
                        contents: file.contents,
                        mode: mode(of: file.path),
                        record: sources[file.path]?.record(of: file.contents),
                        roster: sources[file.path]?.isRendered == true ? roster : nil
                    )
                }
        } catch {
            throw APIError(.configuration, "\(name)/\(error)")
        }
    }

    private static func make(
        _ files: [TemplateFile],
        modes: [String: UInt32],
        _ name: String
    ) throws(APIError) -> TemplateFolder {
        do {
            let template = try NodeTemplate(files: files)
            // Every node has a `.env` with its own port, even if the template has none.
            var sources = [NodeTemplate.settingsFile: Source(fingerprint: Fingerprint(of: []), isRendered: true)]
            for file in files where !NodeTemplate.isWrittenByNodes(file.outputPath) {
                sources[file.outputPath] = Source(
                    fingerprint: Fingerprint(of: file.contents),
                    isRendered: file.isRendered || file.outputPath == NodeTemplate.settingsFile
                )
            }
            return TemplateFolder(
                name: name,
                template: template,
                modes: modes,
                sources: sources
            )
        } catch {
            throw APIError(.configuration, "\(name)/\(error)")
        }
    }
}
