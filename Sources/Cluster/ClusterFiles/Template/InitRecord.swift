import Basics
import ClusterConfig
import Posix

/// The results of the hooks `init` and `setup` in a node: its id, and a copy of the files that the hooks have made.
///
/// The record lies in the node's folder, so it is kept, moved and deleted together with the keys.
package struct InitRecord {
    /// How far a node with an id has come. The stage is the name of the id's file, so one rename changes it.
    package enum Stage: String, CaseIterable, Sendable {
        /// The template's files that contain ids are still missing.
        case printed = "id.printed"
        /// After a reset, the folder has to be made again from the template and the hook's files.
        case reset = "id.reset"
        case complete = "id"
    }

    /// An empty file in the record.
    package enum Mark: String, Sendable {
        /// The node's role has had no hook `init`.
        case withoutInit = "without-init"
        /// The hook `setup` has succeeded, so a folder that is taken back belongs to no new cluster.
        case setUp = "set-up"
    }

    /// The record of a new node. It allows the hook `init` to run, unless it gets ``Mark/withoutInit``.
    package static let empty = NodeFile(path: NodeTemplate.initRecord, contents: [], kind: .folder, mode: 0o700)

    private let folder: String
    package var path: String { "\(folder)/\(NodeTemplate.initRecord)" }
    private var copies: String { "\(path)/files" }

    package init(in folder: String) {
        self.folder = folder
    }

    package func exists() throws(SystemCallError) -> Bool { try FileInfo.ifExists(at: path) != nil }

    /// Whether the node has started without the hook `init`, and so may have keys that the hook would overwrite.
    package func isOlderThanHook() throws(SystemCallError) -> Bool {
        if try exists() { try has(.withoutInit) } else { true }
    }

    package func has(_ mark: Mark) throws(SystemCallError) -> Bool {
        try FileInfo.ifExists(at: "\(path)/\(mark.rawValue)") != nil
    }

    package func set(_ mark: Mark) throws(SystemCallError) {
        if try !exists() { try Self.empty.create(in: folder) }
        try File.replace("\(path)/\(mark.rawValue)", with: [], isDurable: false)
    }

    /// Returns nil until the hook has succeeded.
    package func read() throws(SystemCallError) -> (id: String, stage: Stage)? {
        for stage in Stage.allCases where try FileInfo.ifExists(at: path(of: stage)) != nil {
            let line = try File.read(path(of: stage), limitInBytes: PrintedID.maxBytes + 1)
            if case .valid(let id) = PrintedID(lines: [String(decoding: line, as: UTF8.self)]) { return (id, stage) }
        }
        return nil
    }

    /// Records a successful hook `init`: first its files, then the id.
    package func save(id: String, template: [NodeFile]) throws(SystemCallError) {
        try saveFiles(besides: template)
        try File.replace(path(of: .printed), with: Array("\(id)\n".utf8), isDurable: false)
    }

    /// Copies the node's files that are not as the template has made them.
    package func saveFiles(besides template: [NodeFile]) throws(SystemCallError) {
        let originals = PathMap(template, by: \.path)
        let own = [NodeTemplate.idFile, NodeTemplate.filesRecord, NodeTemplate.initRecord]
        try Tree.deleteAny(copies)
        try Directory.create(copies, mode: 0o700)
        try Self.copy(from: folder, to: copies) { file throws(SystemCallError) in
            if own.contains(file) || NodeTemplate.isLog(file) { return true }
            let info = try FileInfo(at: "\(folder)/\(file)")
            guard let original = originals[file], info.kind == .regular, info.mode == original.mode else {
                return false
            }
            return original.hasCopy(in: folder)
        }
    }

    /// Changes the stage. Does nothing if the node has no id yet.
    package func move(to stage: Stage) throws(SystemCallError) {
        if let present = try read()?.stage { try File.rename(path(of: present), to: path(of: stage)) }
    }

    /// Whether the hook has made or changed the file at this path in the node's folder.
    package func hasFile(_ file: String) throws(SystemCallError) -> Bool {
        try FileInfo.ifExists(at: "\(copies)/\(file)") != nil
    }

    /// Puts the hooks' files back into the node's folder.
    package func restoreFiles() throws(SystemCallError) {
        guard try FileInfo.ifExists(at: copies) != nil else { return }
        try Self.copy(from: copies, to: folder) { _ in false }
    }

    /// Replaces the record of another folder by a copy of this one.
    package func copy(over other: InitRecord) throws(SystemCallError) {
        try Tree.deleteAny(other.path)
        try Self.empty.create(in: other.folder)
        try Self.copy(from: path, to: other.path) { _ in false }
    }

    private func path(of stage: Stage) -> String { "\(path)/\(stage.rawValue)" }

    /// Copies a tree over another without following links. Leaves out sockets, pipes and devices.
    private static func copy(
        from source: String,
        to target: String,
        under prefix: String = "",
        except isLeftOut: (String) throws(SystemCallError) -> Bool
    ) throws(SystemCallError) {
        for file in try Directory.list("\(source)/\(prefix)").map({ prefix + $0 }) where try !isLeftOut(file) {
            let original = "\(source)/\(file)"
            let place = "\(target)/\(file)"
            let info = try FileInfo(at: original)
            let merges = try FileInfo.ifExists(at: place)?.kind == .folder && info.kind == .folder
            if merges { Directory.makeWritable(place) } else { try Tree.deleteAny(place) }
            switch info.kind {
            case .regular: try File.copy(original, to: place)
            case .symbolicLink: try Directory.createLink(place, to: try Directory.linkTarget(original))
            case .special: continue
            case .folder:
                if !merges { try Directory.create(place, mode: 0o700) }
                try copy(from: source, to: target, under: file + "/", except: isLeftOut)
                try File.setMetadata(of: place, like: info)
            }
        }
    }
}
