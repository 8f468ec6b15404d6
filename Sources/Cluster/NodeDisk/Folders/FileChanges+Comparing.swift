import Basics
import ClusterConfig
import ClusterFiles
import Planning
import Posix

/// Compares a node's folder with the template.
extension FileChanges {
    /// What kind of folder is compared.
    struct Rules {
        /// True for `template: node-1`. That node runs in the template's folder, so a changed file may be its data.
        var isClone = false
        /// True for a template that is a list. The project may hold logs, whose changes restart no node.
        var isFromProject = false
        var deletes = true
    }

    /// - Parameters:
    ///   - files: the node's files according to the template as it is now.
    ///   - render: returns the same for the members that the folder was made with.
    init(
        in folder: String,
        to files: [NodeFile],
        _ rules: Rules = Rules(),
        render: (NodeRoster) throws -> [NodeFile]
    ) throws {
        self.init()
        let installed = InstalledFiles(in: folder)
        isUnfinished = installed.isUnfinished
        var journals = Journals(in: folder, installed)
        var earlier: PathMap<Fingerprint>?
        if let roster = installed.roster, files.contains(where: { $0.roster ?? roster != roster }) {
            earlier = PathMap()
            for file in try render(roster) { earlier?[file.path] = file.record?.content }
        }
        if rules.deletes { try findDeleted(in: folder, installed, besides: PathMap(files, by: \.path), rules) }
        let deleted = PathMap(deleted, by: \.self)
        for file in files where file.kind == .folder && !file.isInitialData && !rules.isClone {
            // Do not recreate a folder that the node has deleted. Data folders are not recorded, so they are recreated.
            if file.record != nil, installed.files[file.path] == file.record { continue }
            let present = deleted[file.path] == nil ? try FileInfo.ifExists(at: "\(folder)/\(file.path)")?.kind : nil
            guard present == nil || present == .folder && file.record != nil else { continue }
            let isFree = try installed.mayReplace(file.path, in: folder, by: .folder)
            if isFree || Self.isMadeRoomFor(file.path, in: folder, by: deleted) { incidental.append(file) }
        }
        for file in files where file.kind != .folder {
            guard let new = file.record else { continue }
            let old = installed.files[file.path]
            let lacksMode = try Self.lacksMode(of: file, in: folder)
            if old?.content == new.content, !lacksMode { continue }
            if old == nil, rules.isClone, !file.isCode, file.path != NodeTemplate.settingsFile { continue }
            // Earlier releases have recorded no roster. Then only a change of the template's file is known to be an edit.
            let isOnlyRelisted =
                installed.roster == nil ? old?.source == new.source : old != nil && earlier?[file.path] == old?.content
            let isData = rules.isClone && !file.isSource || rules.isFromProject && NameHint.isTransient(file.path)
            let isEdit = lacksMode || !isOnlyRelisted && !isData
            let isFree =
                try installed.mayReplace(file.path, in: folder, by: new.content)
                || Self.isMadeRoomFor(file.path, in: folder, by: deleted)
            if isFree, try !journals.protect(file.path) {
                if isEdit { edited.append(file) } else { incidental.append(file) }
            } else if !isData, old?.content != new.content {
                if isEdit { kept.append(file.path) } else { keptWithOldPeers.append(file.path) }
            }
        }
        if let settings = edited.first(where: { $0.path == NodeTemplate.settingsFile }) {
            let port = try DotEnv.load(from: folder)["PORT"]
            hasOtherPort = port != nil && port != DotEnv(settings.contents)["PORT"]
        }
    }

    /// Whether the node's file has lost its execute permission, or is open to more users than the template's file.
    /// Stricter permissions do not count, because a program may protect its own files.
    private static func lacksMode(of file: NodeFile, in folder: String) throws(SystemCallError) -> Bool {
        guard file.mode != NodeFile.ordinaryMode, let info = try FileInfo.ifExists(at: "\(folder)/\(file.path)"),
            info.kind == .regular
        else { return false }
        return file.mode & 0o111 != 0 && info.mode & 0o111 == 0 || info.mode & ~file.mode & 0o066 != 0
    }

    /// Whether only deleted files are in the way, because a file of the template has become a folder or the reverse.
    private static func isMadeRoomFor(_ path: String, in folder: String, by deleted: PathMap<String>) -> Bool {
        deleted.hasEntry(atOrAbove: path) || isEmptied(path, in: folder, by: deleted)
    }

    /// Whether a path is a folder in which only empty folders remain after the deletion.
    private static func isEmptied(_ path: String, in folder: String, by deleted: PathMap<String>) -> Bool {
        guard (try? FileInfo(at: "\(folder)/\(path)"))?.kind == .folder else { return false }
        let inner = try? Directory.list("\(folder)/\(path)").map { "\(path)/\($0)" }
        return inner?.allSatisfy { deleted[$0] != nil || isEmptied($0, in: folder, by: deleted) } == true
    }

    private mutating func findDeleted(
        in folder: String,
        _ installed: InstalledFiles,
        besides present: PathMap<NodeFile>,
        _ rules: Rules
    ) throws(SystemCallError) {
        var journals = Journals(in: folder, installed)
        let gone = installed.files.filter { path, old in
            present[path].map { ($0.kind == .folder) != (old.content == .folder) } ?? true
        }
        for path in gone.filter({ $1.content != .folder }).map(\.path).sorted() {
            guard !rules.isClone || FileKind.isCode(path), !rules.isFromProject || !NameHint.isTransient(path),
                !path.split(separator: "/").contains(where: { $0 == ".." || NameHint(String($0)) == .litter }),
                try FileInfo.ifExists(at: "\(folder)/\(path)") != nil
            else { continue }
            if try installed.mayReplace(path, in: folder), try !journals.protect(path) {
                deleted.append(path)
            } else {
                spared.append(path)
            }
        }
        // Files stay if their folder holds the node's data: a database needs all its files, even unchanged ones.
        let places = Set(deleted.map { File.split($0).folder })
        let inUse = places.filter { place in
            let path = place == "." ? folder : "\(folder)/\(place)"
            let isNew = { (name: String) in
                installed.files["\(place)/\(name)"] == nil && NameHint(name) != .litter
                    && !installed.files.paths.contains { $0.isBelow("\(place)/\(name)") }
            }
            return spared.contains { File.split($0).folder == place }
                || path != folder && ((try? Directory.list(path)) ?? []).contains(where: isNew)
        }
        let data = deleted.filter { inUse.contains(File.split($0).folder) && !FileKind.isCode($0) }
        let staying = PathMap(data, by: \.self)
        deleted.removeAll { staying[$0] != nil }
        spared += data
        // A folder goes only as a whole, because a database also needs its empty folders.
        let folders = PathMap(gone.filter { $1.content == .folder && !rules.isClone }.map(\.path), by: \.self)
        let leaving = PathMap(deleted, by: \.self)
        for path in folders.paths.sorted() where folders[File.split(path).folder] == nil {
            guard try installed.mayReplace(path, in: folder, by: .folder) else { continue }
            let isMissing = try FileInfo.ifExists(at: "\(folder)/\(path)") == nil
            if isMissing || Self.isEmptied(path, in: folder, by: leaving) { emptied.append(path) }
        }
    }
}

extension FileChanges {
    /// Whether applying the changes would do nothing.
    var isEmpty: Bool { written.isEmpty && deleted.isEmpty && emptied.isEmpty && spared.isEmpty && !isUnfinished }

    func apply(to folder: String) throws(SystemCallError) {
        try InstalledFiles.install(
            written,
            deleting: deleted,
            emptying: emptied,
            sparing: spared,
            completesCopy: isUnfinished,
            in: folder
        )
    }
}
