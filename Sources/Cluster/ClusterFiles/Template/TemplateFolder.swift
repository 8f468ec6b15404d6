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

    /// When the files are read for their fingerprints.
    package enum Fingerprints {
        /// At once, except for the files that are unchanged since an earlier manifest.
        case now(reusing: PathMap<NodeFile> = PathMap())
        /// Only while they are copied. Such a manifest can fill a new folder, but cannot be compared with one.
        case whileCopying
    }

    /// Loads the configured files, or the built-in template if the default folder does not exist.
    package static func load(_ plan: TemplatePlan, _ layout: Layout) throws(APIError) -> TemplateFolder {
        try TemplateFolder(plan, list(plan, layout), fingerprints: .now())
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
        return try TemplateFolder(plan, now, fingerprints: .now(reusing: PathMap(copies, by: \.path)))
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

    package init(_ plan: TemplatePlan, _ listing: TemplateListing?, fingerprints: Fingerprints) throws(APIError) {
        try listing?.requireSources()
        try listing?.requireSizeWithinLimit(plan)
        var texts = listing == nil && plan == .usual ? DefaultTemplate.files : []
        var copies: [NodeFile] = []
        for var file in listing?.sortedFiles ?? [] {
            let isText =
                file.path == NodeTemplate.settingsFile || plan.folder != nil && file.path.hasSuffix(TemplateFile.ending)
            if file.kind == .regular, isText {
                if let contents = try Self.read(file) {
                    texts.append(TemplateFile(path: file.path, contents: contents))
                }
                continue
            }
            let isData = file.isInitialData || listing?.dataFolders.contains(file.path) == true
            if !isData { file.record = try Self.record(of: file, fingerprints) }
            copies.append(file)
        }
        do {
            template = try NodeTemplate(files: texts, besides: copies.filter { $0.kind == .regular }.map(\.path))
        } catch {
            throw APIError(.configuration, Sentence(plan.describe(error)))
        }
        self.plan = plan
        self.listing = listing
        self.copies = copies
        // Every node has a `.env` with its own port, even if the template has none.
        let all = [TemplateFile(path: NodeTemplate.settingsFile, contents: [])] + texts
        self.texts = PathMap(all.map { NodeFile(ofText: $0, mode: listing?.files[$0.path]?.mode) }, by: \.path)
        let settings = plan.folder == nil ? texts.first?.contents : nil
        copiedVariables = Set(DotEnv(settings ?? []).values.keys).subtracting(["PORT"])
    }

    private static func record(of file: NodeFile, _ fingerprints: Fingerprints) throws(APIError) -> NodeFile.Record? {
        if file.kind == .folder { return NodeFile.Record(source: .folder) }
        guard file.kind == .regular, !NodeTemplate.isWrittenByNodes(file.path) else { return file.record }
        guard case .now(let earlier) = fingerprints else { return NodeFile.Record(source: .pending) }
        if let known = earlier[file.path], known.original == file.original, let record = known.record { return record }
        return try read(file).map { NodeFile.Record(source: Fingerprint(of: $0)) }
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

    /// Returns a file whose placeholders an export has filled in.
    package func file(_ rendered: TemplateFile) -> NodeFile {
        let text = TemplateFile(path: rendered.path, contents: rendered.contents, isVerbatim: true)
        var file = NodeFile(ofText: text, mode: mode(of: text.path))
        file.contents = text.contents
        return file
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

extension NodeFile {
    /// Creates the entry of the manifest for a file with placeholders. It has no contents yet.
    fileprivate init(ofText file: TemplateFile, mode: UInt32?) {
        let isReplaced = !NodeTemplate.isWrittenByNodes(file.outputPath)
        let record = isReplaced ? Record(source: Fingerprint(of: file.contents)) : nil
        self.init(path: file.outputPath, mode: mode ?? Self.ordinaryMode, record: record)
    }
}
