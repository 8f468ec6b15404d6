import ClusterConfig
import ClusterFiles
import Posix
import Supervision

/// Decides whether a folder is worth an entry in the bin.
extension NodeFolders {
    private static let ownFiles = [NodeTemplate.idFile, NodeTemplate.filesRecord, NodeTemplate.initRecord]
    private static let maxEmptyPoolBytes = 16

    /// Returns whether a folder of ours has anything but our own files, logs, an empty pool and unchanged copies of the
    /// template. Whatever cannot be read counts as data.
    func holdsData(_ name: NodeName, _ identity: FolderIdentity) -> Bool {
        do throws(SystemCallError) {
            guard identity != .original, try isOurs(name, identity) else { return false }
            let folder = layout.nodePath(name)
            let installed = InstalledFiles(in: folder)
            var pending = try Directory.list(folder).filter { !Self.ownFiles.contains($0) && !NodeTemplate.isLog($0) }
            var copies: [String] = []
            while let file = pending.popLast() {
                let path = "\(folder)/\(file)"
                let info = try FileInfo(at: path)
                if info.kind == .folder {
                    pending += try Directory.list(path).map { "\(file)/\($0)" }
                } else if path == layout.poolPath(of: name), try Self.isEmptyPool(path, info) {
                    continue
                } else if installed.files[file] != nil {
                    copies.append(file)
                } else if info.kind != .special, !Self.isCompiledPython(file) {
                    return true
                }
            }
            // Comparing reads each file, so it comes last.
            for file in copies where try !installed.mayReplace(file, in: folder) { return true }
            return false
        } catch {
            return true
        }
    }

    private static func isEmptyPool(_ path: String, _ info: FileInfo) throws(SystemCallError) -> Bool {
        guard info.kind == .regular, info.sizeInBytes <= maxEmptyPoolBytes else { return false }
        return try File.read(path, limitInBytes: maxEmptyPoolBytes).allSatisfy("[] \r\n".utf8.contains)
    }

    private static func isCompiledPython(_ file: String) -> Bool {
        file.hasSuffix(".pyc") && File.split(File.split(file).folder).name == "__pycache__"
    }
}
