import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix

/// The folder of an exported node, which is a volume. It is filled like the folder of a new node under `up`, and before
/// each later start it is changed as by `up --update`.
package struct ExportedFolder {
    private let path: String
    /// The first files are written here and then moved, so that a kill leaves no partial file that looks like the node's.
    private var staging: String { "\(path)/.supervisor-new" }
    /// In place of ``InstalledFiles``, exports of 0.29.0 kept an unmodified copy of each template file in this folder.
    private var givenCopies: String { "\(path)/.supervisor-given" }

    package init(at path: String) {
        self.path = path
    }

    /// Gives the folder the files of a template, and returns notes for the node's log.
    ///
    /// - Parameters:
    ///   - texts: the files of a template folder in which the export has filled in the placeholders.
    ///   - port: the value of `PORT` in the `.env` that a list gives the node.
    package func fill(
        from plan: TemplatePlan,
        in project: Layout,
        origin: TemplateListing.Origin,
        texts: [TemplateFile],
        port: Int?
    ) throws(APIError) -> [String] {
        let listing = try TemplateListing(plan, in: project, origin: origin)
        let isNew = try withAPIError(.internalError, "cannot fill \(path)", prepare)
        let template = try TemplateFolder(plan, listing, fingerprints: isNew ? .whileCopying : .now())
        var node = ClusterPlan().node(.first)
        node.port = port ?? node.port
        let files =
            plan.folder == nil
            ? try template.render(node.values(among: [node])) : template.copies + texts.map(template.file)
        let changes = try withAPIError(.internalError, "cannot fill \(path)") {
            if isNew {
                try create(files)
                return FileChanges()
            }
            return try update(to: files, FileChanges.Rules(isClone: plan.isOriginal, isFromProject: plan.folder == nil))
        }
        let lists = [
            ("`template` copies files that the image does not have", listing.missingSources),
            ("the node keeps its own version of these files", changes.kept + changes.spared),
        ]
        return listing.omissions + lists.filter { !$1.isEmpty }.map { "\($0): \(ReadableText.few($1))" }
    }

    /// Completes or discards a first fill that was killed. Returns whether the folder still needs its first files.
    private func prepare() throws(SystemCallError) -> Bool {
        if InstalledFiles.exist(in: staging) { try moveStagedFiles() } else { try Tree.deleteAny(staging) }
        return try Directory.list(path).allSatisfy { $0 == "lost+found" }
    }

    private func create(_ files: [NodeFile]) throws(SystemCallError) {
        try Directory.create(staging, mode: 0o700)
        try InstalledFiles.fill(staging, with: files)
        try moveStagedFiles()
    }

    private func moveStagedFiles() throws(SystemCallError) {
        try File.open(path, .folder).synchroniseFileSystem()
        let record = NodeTemplate.filesRecord
        for name in try Directory.list(staging).filter({ $0 != record }) + [record] {
            let place = "\(path)/\(name)"
            if try FileInfo.ifExists(at: place) == nil { try File.rename("\(staging)/\(name)", to: place) }
        }
        try Tree.deleteAny(staging)
    }

    private func update(to files: [NodeFile], _ rules: FileChanges.Rules) throws -> FileChanges {
        if !InstalledFiles.exist(in: path) { try recordGivenCopies(of: files) }
        try Tree.deleteAny(givenCopies)
        let changes = try FileChanges(in: path, to: files, rules) { _ in files }
        if changes.isEmpty { return changes }
        try changes.apply(to: path)
        try File.open(path, .folder).synchroniseFileSystem()
        return changes
    }

    private func recordGivenCopies(of files: [NodeFile]) throws(SystemCallError) {
        var record = InstalledFiles()
        for file in files where file.record != nil {
            let copy = "\(givenCopies)/\(file.path)"
            guard try FileInfo.ifExists(at: copy)?.kind == .regular else { continue }
            let contents = try File.read(copy, limitInBytes: TemplateListing.maxBytes)
            record.files[file.path] = NodeFile.Record(source: Fingerprint(of: contents))
        }
        try record.write(in: path)
    }
}
