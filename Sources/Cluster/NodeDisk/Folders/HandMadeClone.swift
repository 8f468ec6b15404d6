import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// A folder with a node's name that the user has copied from their node-1, as the course's `clone-node.js` does. It runs
/// like any clone, and is never deleted.
struct HandMadeClone {
    let folder: String
    let port: Int
    /// What a clone that the supervisor makes would contain.
    let files: [NodeFile]

    /// Returns why the folder cannot run as a clone; nil if it can.
    func obstacle() throws(SystemCallError) -> String? {
        guard try FileInfo(at: folder).kind == .folder else { return "it is not a folder" }
        guard try FolderIdentity.read(in: folder) == nil else {
            return
                "it is left over from an earlier cluster. "
                + "To run it with its data, delete the file \(FolderIdentity.fileName) in it"
        }
        let ownPort = try DotEnv.load(from: folder)["PORT"]
        if let ownPort, ownPort != String(port) { return "its .env has PORT=\(ownPort), not \(port)" }
        var code: [NodeFile] = []
        for file in files where file.isCode {
            if try exists(file) { code.append(file) }
        }
        guard !code.isEmpty else {
            // `git clean` leaves the files that git ignores, such as .env.
            let hasOtherCode = try Directory.list(folder).contains { name in
                let isFolder = (try? FileInfo(at: "\(folder)/\(name)"))?.kind == .folder
                return isFolder ? !NameHint.isInPackage(name) : FileKind.isCode(name)
            }
            return ownPort == nil || hasOtherCode ? "it does not have the files of node-1" : nil
        }
        let edited = try edited(among: code)
        guard !edited.isEmpty else { return nil }
        let names = ReadableText.few(edited.map { "`\($0)`" })
        return "the two folders differ in the \(edited.count == 1 ? "file" : "files") \(names)"
    }

    /// Returns the files that are neither as in node-1, nor as node-1 had them when the folder last ran.
    private func edited(among files: [NodeFile]) throws(SystemCallError) -> [String] {
        let installed = InstalledFiles(in: folder)
        var edited: [String] = []
        for file in files where !file.hasCopy(in: folder) {
            if try !installed.mayReplace(file.path, in: folder) { edited.append(file.path) }
        }
        return edited
    }

    /// Adds the files that the folder lacks, and records all, so that changes of node-1 reach it.
    ///
    /// - Returns: the paths that were added.
    func complete() throws(SystemCallError) -> [String] {
        var installed = InstalledFiles(in: folder)
        var added: [String] = []
        for file in files {
            if try !exists(file), try installed.mayReplace(file.path, in: folder) {
                guard let written = try file.create(in: folder) else { continue }
                added.append(file.path)
                installed.insert(written)
            } else if installed.files[file.path] == nil || file.hasCopy(in: folder) {
                installed.insert(file)
            }
        }
        try installed.write(in: folder)
        return added
    }

    private func exists(_ file: NodeFile) throws(SystemCallError) -> Bool {
        try FileInfo.ifExists(at: "\(folder)/\(file.path)") != nil
    }
}
