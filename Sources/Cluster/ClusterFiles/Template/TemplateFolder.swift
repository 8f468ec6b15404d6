import Basics
import ClusterConfig
import ControlAPI
import Posix

// How a template on disk becomes a node's folder, under `up` and in an export.
//
//     TemplateListing  walks the template; TemplateSearch decides about each file, with the help of DockerIgnore
//     TemplateFolder   adds the files' fingerprints, and has NodeTemplate fill in the placeholders for each node
//     InstalledFiles   writes the resulting NodeFiles and records them, so that an update replaces no edited file
//     InitRecord       keeps the id that the hook `init` has printed, and the files that it has made

/// The manifest of a template. Only `.env` and the files with placeholders are kept in memory.
package struct TemplateFolder: Sendable {
    package let plan: TemplatePlan
    /// Nil if there is no such folder, and the template is the built-in or an empty one.
    package private(set) var listing: TemplateListing?
    package let template: NodeTemplate
    /// What is the same in every node; each folder before its contents.
    package let copies: [NodeFile]
    /// The files of ``template`` before their placeholders are replaced, by their paths in a node's folder.
    private let texts: PathMap<NodeFile>
    /// The names in a `.env` that was copied from the project. That file is only for the program to read, as in an image.
    package let copiedVariables: Set<String>

    /// Which changes of files make it worth reading a template again.
    package enum Interest {
        /// All but the pool and the log.
        case edits
        /// The same, except that data in the user's running node-1 does not count.
        case sources
    }

    /// Loads the configured files, or the built-in template if the default folder does not exist.
    package static func load(_ plan: TemplatePlan, _ layout: Layout) throws(APIError) -> TemplateFolder {
        try TemplateFolder(plan, list(plan, layout))
    }

    /// Returns the template as it is on the disk now; nil if no change is of interest. Reads only the changed files.
    ///
    /// - Parameter interest: nil to take every change.
    package mutating func reloaded(in layout: Layout, for interest: Interest?) throws(APIError) -> TemplateFolder? {
        if listing?.snapshot.isCurrent(in: layout) == true { return nil }
        let now = try Self.list(plan, layout)
        // The new listing has a newer snapshot.
        if let now, now.files == listing?.files, now.omitted == listing?.omitted, now.missingSources.isEmpty {
            listing = now
        }
        if let interest, isCurrent(now, for: interest) { return nil }
        return try TemplateFolder(plan, now, reusing: copies)
    }

    private static func list(_ plan: TemplatePlan, _ layout: Layout) throws(APIError) -> TemplateListing? {
        if let name = plan.folder, plan == .usual || plan == .empty {
            let info = try withAPIError(.configuration, "cannot read the template `\(name)`") {
                try FileInfo.ifExists(at: layout.path(of: name), followingLinks: true)
            }
            if info == nil { return nil }
        }
        return try TemplateListing(plan, in: layout)
    }

    /// - Parameters:
    ///   - earlier: files whose fingerprints are known.
    ///   - isCompared: false if the files only fill a new folder, which computes the fingerprints as it copies.
    package init(
        _ plan: TemplatePlan,
        _ listing: TemplateListing?,
        reusing earlier: [NodeFile] = [],
        isCompared: Bool = true
    ) throws(APIError) {
        try listing?.requireSources()
        let listed = listing?.sortedFiles ?? []
        if let listing, listed.reduce(0, { $0 + ($1.original?.sizeInBytes ?? 0) }) > TemplateListing.maxBytes {
            throw listing.tooLarge(plan, "\(TemplateListing.maxBytes >> 20) MiB", weight: \.sizeInBytes)
        }
        let known = PathMap(earlier, by: \.path)
        var copies: [NodeFile] = []
        var files = listing == nil && plan == .usual ? DefaultTemplate.files : []
        for var file in listed {
            let isText =
                file.path == NodeTemplate.settingsFile || plan.folder != nil && file.path.hasSuffix(TemplateFile.ending)
            if file.kind == .regular, isText {
                guard let contents = try Self.read(file) else { continue }
                files.append(TemplateFile(path: file.path, contents: contents))
                continue
            }
            let isData = file.isInitialData || listing?.dataFolders.contains(file.path) == true
            if !isData, file.kind == .folder {
                file.record = NodeFile.Record(source: .folder)
            } else if !isData, file.kind == .regular, !NodeTemplate.isWrittenByNodes(file.path) {
                file.record = known[file.path].flatMap { $0.original == file.original ? $0.record : nil }
                if file.record == nil, let contents = isCompared ? try Self.read(file) : [] {
                    file.record = NodeFile.Record(source: Fingerprint(of: contents))
                }
            }
            copies.append(file)
        }
        do {
            template = try NodeTemplate(files: files, besides: copies.filter { $0.kind == .regular }.map(\.path))
        } catch {
            throw APIError(.configuration, Sentence(plan.describe(error)))
        }
        // Every node has a `.env` with its own port, even if the template has none.
        let texts = ([TemplateFile(path: NodeTemplate.settingsFile, contents: [])] + files).map { file in
            let isReplaced = !NodeTemplate.isWrittenByNodes(file.outputPath)
            return NodeFile(
                path: file.outputPath,
                mode: listing?.files[file.path]?.mode ?? NodeFile.ordinaryMode,
                record: isReplaced ? NodeFile.Record(source: Fingerprint(of: file.contents)) : nil
            )
        }
        self.plan = plan
        self.listing = listing
        self.copies = copies
        self.texts = PathMap(texts, by: \.path)
        let settings = plan.folder == nil ? files.first?.contents : nil
        copiedVariables = Set(DotEnv(settings ?? []).values.keys).subtracting(["PORT"])
    }

    /// Returns nil if the file was deleted after the listing. The next comparison then reads the template again.
    private static func read(_ file: NodeFile) throws(APIError) -> [UInt8]? {
        try withAPIError(.configuration, "`template` copies a file that cannot be read") { try file.original?.read() }
    }

    private func isCurrent(_ now: TemplateListing?, for interest: Interest) -> Bool {
        guard let listing, let now else { return listing == nil && now == nil }
        guard now.missingSources.isEmpty, interest == .sources || now.omitted == listing.omitted else { return false }
        if now.files == listing.files { return true }
        func counts(_ file: NodeFile) -> Bool {
            guard file.kind == .regular else { return !plan.isOriginal }
            if plan.folder == nil { return interest == .edits || !NameHint.isTransient(file.path) }
            if NodeTemplate.isWrittenByNodes(file.path) { return false }
            let isSource = NameHint(file.path) == .settings || FileKind.isCode(file.path, mode: file.mode)
            return interest == .edits || !plan.isOriginal || isSource
        }
        return !now.files.contains { listing.files[$0] != $1 && counts($1) }
            && !listing.files.contains { now.files[$0] == nil && counts($1) }
    }

    /// The absolute paths of the project's files and folders in which a change may make a node out of date.
    package var pathsInProject: [String] {
        copies.compactMap(\.original?.path).filter { !NameHint.isTransient($0) }
            + (listing?.searchedFolders.sorted() ?? [])
            + [listing?.files[NodeTemplate.settingsFile]?.original?.path].compactMap(\.self)
    }

    /// Whether both give a node the same files, apart from those that nodes write themselves.
    package func hasSameSources(as other: TemplateFolder) -> Bool {
        let counts = { (file: NodeFile) in file.record != nil || file.kind != .regular }
        return texts == other.texts && (listing == nil) == (other.listing == nil)
            && copies.filter(counts).elementsEqual(other.copies.filter(counts)) {
                $0.path.utf8.elementsEqual($1.path.utf8)
                    && ($0.kind, $0.mode, $0.record) == ($1.kind, $1.mode, $1.record)
            }
    }

    package func mode(of path: String) -> UInt32 {
        (texts[path] ?? listing?.files[path])?.mode ?? NodeFile.ordinaryMode
    }

    /// Whether the path is a link in every node's folder, or leads through one.
    package func isLinked(_ path: String) -> Bool {
        for case .link(_, let target) in plan.entries where path.isWithin(target) { return true }
        return copies.contains { if case .link = $0.kind { path.isWithin($0.path) } else { false } }
    }

    /// Returns the files of one node's folder.
    package func render(_ values: TemplateValues) throws(APIError) -> [NodeFile] {
        try copies + values.node.templateLinks.map { NodeFile(linkAt: $0.target, to: $0.source) } + renderTexts(values)
    }

    /// Returns `.env` and the files with placeholders.
    package func renderTexts(_ values: TemplateValues) throws(APIError) -> [NodeFile] {
        let roster = NodeRoster(values.nodes)
        do {
            return try template.render(values).compactMap { rendered in
                var file = texts[rendered.path]
                file?.contents = rendered.contents
                file?.record?.content = Fingerprint(of: rendered.contents)
                if file?.record != nil { file?.roster = roster }
                return file
            }
        } catch {
            throw APIError(.configuration, Sentence(plan.describe(error)))
        }
    }
}
