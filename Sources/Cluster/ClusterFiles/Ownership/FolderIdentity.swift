import ClusterConfig
import Posix
import Supervision

/// Distinguishes a folder that the supervisor made from any other with the same name.
package enum FolderIdentity: Equatable, Sendable {
    /// A random id in the state file and in the folder's ``fileName``. It survives renames, copies to other disks and
    /// backups.
    case id(String)
    /// A folder of the user's own that runs in its place, and is never deleted: an ``OriginalNode``, or a copy.
    case original
    /// The folder's place on its disk, as state schema 1 has it. A daemon replaces it before it uses the record.
    case inode(FileInfo.Identity)

    /// The file in a node's folder with the id in its first line.
    package static let fileName = NodeTemplate.idFile
    private static let limitInBytes = 1_024
    private static let explanation =
        "Without keep_data, `down` deletes this folder, which it knows by the line above.\n"

    /// The host name that the node has had since its folder was made; nil if that is the machine's.
    ///
    /// Programs such as RabbitMQ store their data under that name. So it is the end of the id, and stays with the folder.
    package var hostName: String? {
        guard case .id(let id) = self else { return nil }
        return id.split(separator: "@").dropFirst().first.map(String.init)
    }

    /// Gives a folder a new id.
    ///
    /// - Parameter isInUse: whether the folder holds a node's data. Then the id is on the disk when this returns.
    package static func mark(_ folder: String, role: NodeRole? = nil, hostName: String? = nil, isInUse: Bool = false)
        throws(SystemCallError)
        -> FolderIdentity
    {
        let id = String(UInt128.random(in: .min ... .max), radix: 36) + (hostName.map { "@\($0)" } ?? "")
        let (path, contents) = ("\(folder)/\(fileName)", Array("\(id)\n\(explanation)\(line(for: role))".utf8))
        if isInUse { try File.replace(path, with: contents) } else { try File.create(path, with: contents) }
        return .id(id)
    }

    /// Notes in a folder of ours that its node was removed, and the folder kept.
    package func markAsKept(_ folder: String, role: NodeRole? = nil) throws(SystemCallError) {
        try write("\(Self.keptNote(for: folder))\n", role, in: folder)
    }

    /// Notes the new name of a node's role in a folder of ours.
    package func rename(to role: NodeRole?, in folder: String) throws(SystemCallError) {
        try write(Self.explanation, role, in: folder)
    }

    private func write(_ notes: String, _ role: NodeRole?, in folder: String) throws(SystemCallError) {
        guard case .id(let id) = self else { return }
        try File.replace("\(folder)/\(Self.fileName)", with: Array("\(id)\n\(notes)\(Self.line(for: role))".utf8))
    }

    /// Returns whether `remove --keep` has left this folder. The note in its id file includes the folder's name, so
    /// this is false for a renamed copy.
    package static func isKept(_ folder: String) -> Bool { notes(in: folder).first == keptNote(for: folder) }

    /// The folder records its role, so that its data finds its program again without the state file.
    private static func line(for role: NodeRole?) -> String { role.map { "role \($0.name) \($0.index)\n" } ?? "" }

    /// Returns the role that a folder records; nil if it has none.
    package static func role(in folder: String) -> NodeRole? {
        guard let words = notes(in: folder).last?.split(separator: " "), words.count == 3, words[0] == "role" else {
            return nil
        }
        return NodeName(typed: String(words[2])).map { NodeRole(String(words[1]), index: $0.number) }
    }

    /// Returns the lines below the id; none if they cannot be read.
    private static func notes(in folder: String) -> [String] {
        guard (try? FileInfo(at: folder))?.kind == .folder,
            let bytes = try? File.read("\(folder)/\(fileName)", limitInBytes: limitInBytes)
        else { return [] }
        return bytes.split(separator: UInt8(ascii: "\n")).dropFirst().map { String(decoding: $0, as: UTF8.self) }
    }

    private static func keptNote(for folder: String) -> String {
        "This folder was kept as \(File.split(folder).name). `supervisor up` can take it back; then `down` deletes it."
    }

    /// Returns the id in a folder, or nil if there is none that we may read.
    ///
    /// - Throws: if the file cannot be read now, for example because no descriptors are left. That says nothing about
    ///   the folder.
    package static func read(in folder: String) throws(SystemCallError) -> FolderIdentity? {
        let path = "\(folder)/\(fileName)"
        guard try FileInfo.ifExists(at: path)?.kind == .regular else { return nil }
        do {
            let bytes = try File.read(path, limitInBytes: limitInBytes)
            return .id(String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self))
        } catch let error where error.isPermissionDenied || error.isNoSuchPath || error.isTooLarge {
            return nil
        }
    }
}
