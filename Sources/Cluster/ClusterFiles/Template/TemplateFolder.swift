import Basics
import ClusterConfig
import ControlAPI
import Glibc
import Posix

// How a template on disk becomes a node's folder.
//
//     TemplateWalk     reads the template's folder
//     TemplateListing  finds the files of a template that is a list; DockerIgnore is one way to leave some out
//     TemplateFolder   has NodeTemplate fill in the placeholders, and writes the resulting NodeFiles
//     InstalledFiles   records what was written, so that an update replaces no file that the user has edited
//     InitRecord       keeps the id that the hook `init` has printed, and the files that it has made

/// The template of the nodes, with the permissions of its files.
package struct TemplateFolder: Sendable {
    package let plan: TemplatePlan
    package let template: NodeTemplate
    /// The permission bits of the files, by path in a node's folder.
    private let modes: [String: UInt32]
    /// The template's files by their path in a node's folder, except those that nodes write themselves.
    private var sources: [String: FileVersion]

    private struct FileVersion: Equatable, Sendable {
        let fingerprint: Fingerprint
        /// Whether a node's copy differs from it, because placeholders are replaced.
        let isRendered: Bool

        func record(of contents: [UInt8]) -> NodeFile.Record {
            NodeFile.Record(source: fingerprint, content: isRendered ? Fingerprint(of: contents) : fingerprint)
        }
    }

    /// The files when they were read.
    private var versions: [TemplateWalk.Entry] = []
    private var structure: [NodeFile] = []
    /// What was found in the project; nil unless the template is a list.
    package private(set) var listing: TemplateListing?
    /// The names in a `.env` that was copied from the project. That file is only for the program to read, as in an image.
    package private(set) var copiedVariables: Set<String> = []
    /// False if there is no such folder, and the template is the built-in or an empty one.
    package private(set) var isOnDisk = false

    /// Which changes of files make it worth reading a template again.
    package enum Interest {
        /// All but the pool and the log.
        case edits
        /// The same, except that data in the user's running node-1 does not count.
        case sources
    }

    /// Loads the configured files, or the built-in template if the default folder does not exist.
    package static func load(_ plan: TemplatePlan, _ layout: Layout) throws(APIError) -> TemplateFolder {
        guard let name = plan.folder else { return try load(list: plan, layout) }
        var walk = TemplateWalk(name, in: layout)
        if plan == .usual, try !walk.exists() { return try builtIn() }
        if plan == .empty, try !walk.exists() { return try make([], modes: [:], plan) }
        try walk.list()
        try walk.readAll()
        var template = try make(walk.files, modes: walk.modes, plan)
        template.versions = walk.entries
        template.structure = walk.structure
        template.isOnDisk = true
        return template
    }

    private static func load(list plan: TemplatePlan, _ layout: Layout) throws(APIError) -> TemplateFolder {
        let listing = try TemplateListing(plan.entries, in: layout)
        if let missing = listing.missingParts.first {
            throw APIError(
                .configuration,
                "`template` copies `\(layout.name(of: missing.source))`, which does not exist; "
                    + "create or build it, or delete its entry from `template`"
            )
        }
        guard listing.files.values.reduce(0, { $0 + $1.info.sizeInBytes }) <= TemplateWalk.maxBytes else {
            throw listing.tooLarge("\(TemplateWalk.maxBytes >> 20) MiB", weight: \.info.sizeInBytes)
        }
        var files: [TemplateFile] = []
        for (path, file) in listing.files {
            do throws(SystemCallError) {
                let contents = try File.read(file.source, limitInBytes: TemplateWalk.maxBytes)
                files.append(TemplateFile(path: path, contents: contents, isVerbatim: true))
            } catch  where !error.isNoSuchPath {
                throw APIError(.configuration, "`template` copies a file that cannot be read: \(error)")
            } catch {
                // The file was deleted after the listing, so the next comparison reads the template again.
            }
        }
        var template = try make(files, modes: listing.files.mapValues { $0.info.mode & 0o777 | 0o600 }, plan)
        template.structure =
            listing.folders.sorted(on: \.key).map { NodeFile(path: $0, contents: [], kind: .folder, mode: $1) }
            + listing.dependencies.sorted(on: \.key).map { NodeFile(linkAt: $0, to: layout.name(of: $1)) }
        for (path, file) in listing.files where file.isInitialData { template.sources[path] = nil }
        template.listing = listing
        template.isOnDisk = true
        let settings = files.first { $0.path == NodeTemplate.settingsFile }
        template.copiedVariables = Set(DotEnv(settings?.contents ?? []).values.keys).subtracting(["PORT"])
        return template
    }

    /// Returns whether the disk still has these files, without reading them.
    package func isCurrent(in layout: Layout, for interest: Interest) throws(APIError) -> Bool {
        guard let name = plan.folder else { return try isListingCurrent(in: layout, for: interest) }
        var walk = TemplateWalk(name, in: layout)
        guard isOnDisk else { return try !walk.exists() }
        try walk.list()
        let takesData = interest == .edits || !walk.isNode
        let counts = { (file: TemplateWalk.Entry) in
            !NodeTemplate.isWrittenByNodes(file.path)
                && (takesData || NameHint(file.path) == .settings || FileKind.isCode(file.path, mode: file.info.mode))
        }
        return walk.entries.filter(counts) == versions.filter(counts) && (walk.isNode || walk.structure == structure)
    }

    private func isListingCurrent(in layout: Layout, for interest: Interest) throws(APIError) -> Bool {
        let now = try TemplateListing(plan.entries, in: layout)
        func files(of listing: TemplateListing?) -> [String: TemplateListing.CopiedFile]? {
            listing?.files.filter { interest == .edits || !NameHint.isTransient($0.key) }
        }
        return files(of: now) == files(of: listing) && now.folders == listing?.folders
            && now.dependencies == listing?.dependencies && now.missingParts.isEmpty
    }

    /// The absolute paths of the project's files and folders in which a change may make a node out of date.
    package var pathsInProject: [String] {
        guard let listing else { return [] }
        return listing.files.values.map(\.source).filter { !NameHint.isTransient($0) } + listing.searchedFolders
    }

    /// Whether both give a node the same files, apart from those that nodes write themselves.
    package func hasSameSources(as other: TemplateFolder) -> Bool {
        sources == other.sources && modes == other.modes && structure == other.structure && isOnDisk == other.isOnDisk
    }

    /// Returns the template that comes with the supervisor.
    package static func builtIn() throws(APIError) -> TemplateFolder {
        try make(DefaultTemplate.files, modes: [:], .usual)
    }

    package func mode(of path: String) -> UInt32 {
        modes[path] ?? NodeFile.ordinaryMode
    }

    /// Whether the path is a link in every node's folder, or leads through one.
    package func isLinked(_ path: String) -> Bool {
        for case .link(_, let target) in plan.entries where path.isWithin(target) { return true }
        return structure.contains { $0.kind != .folder && "\(path)/".hasPrefix("\($0.path)/") }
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
        let links = values.node.templateLinks.map { NodeFile(linkAt: $0.target, to: $0.source) }
        do {
            return try structure + links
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
            throw APIError(.configuration, Sentence(plan.describe(error)))
        }
    }

    private static func make(
        _ files: [TemplateFile],
        modes: [String: UInt32],
        _ plan: TemplatePlan
    ) throws(APIError) -> TemplateFolder {
        do {
            let template = try NodeTemplate(files: files)
            // Every node has a `.env` with its own port, even if the template has none.
            var sources = [NodeTemplate.settingsFile: FileVersion(fingerprint: Fingerprint(of: []), isRendered: true)]
            for file in files where !NodeTemplate.isWrittenByNodes(file.outputPath) {
                sources[file.outputPath] = FileVersion(
                    fingerprint: Fingerprint(of: file.contents),
                    isRendered: file.isRendered || file.outputPath == NodeTemplate.settingsFile
                )
            }
            return TemplateFolder(
                plan: plan,
                template: template,
                modes: modes,
                sources: sources
            )
        } catch {
            throw APIError(.configuration, Sentence(plan.describe(error)))
        }
    }
}
