import ClusterConfig
import ClusterFiles
import Posix

/// Keeps other users out of the folders that ``NodeFolderMaker`` makes.
///
/// A folder usually has mode 0700. But a server that root starts may switch to another user, as PostgreSQL has to, and
/// must still reach its files. Such a folder gets mode 0711, and each file in it is made unreadable for other users.
/// Only the copies of the template stay as readable as their originals, because they are the server's program.
package enum FolderAccess {
    static let closedMode: UInt32 = 0o700
    private static let passableMode: UInt32 = 0o711
    private static let readableByOthers: UInt32 = 0o044

    /// Closes the folders of nodes, kept ones too, that other users can list. Releases before 0.30.0 have made them so.
    package static func closeOpenFolders(in layout: Layout) throws(SystemCallError) {
        for name in try layout.nodesWithFolders() {
            let path = layout.nodePath(name)
            DaemonLog.noting { () throws(SystemCallError) in
                guard let info = try FileInfo.ifExists(at: path), info.kind == .folder,
                    info.mode & readableByOthers != 0,
                    try FolderIdentity.read(in: path) != nil
                else { return }
                // A server that has outlived the last daemon may be passing through.
                let isPassable = CurrentProcess.uid == 0 && !Directory.couldHideNewFiles(in: path)
                try withdraw(isPassable ? 0o066 : 0o077, from: path, info)
            }
        }
    }

    /// Lets a program that root starts reach a node's folder after it has switched to another user.
    package static func admitOtherUsers(to folder: String) throws(SystemCallError) {
        guard let info = try FileInfo.ifExists(at: folder), info.kind == .folder else { return }
        if info.mode & 0o777 == passableMode, !Directory.couldHideNewFiles(in: folder) { return }
        // The program may have given the whole folder to its server.
        let ownerOfCluster = try FileInfo(at: "\(folder)/..").uid
        guard info.uid == 0 || info.uid == ownerOfCluster else { return }
        let copies = InstalledFiles(in: folder).files.filter { $1.content != .folder && !NodeFile.isPrivate($0) }
        var template = Set(copies.map { "/\($0.path)" })
        template.formUnion(template.flatMap(File.ancestry))
        try closeEntries(of: "", in: folder, besides: template, owners: [0, ownerOfCluster])
        try ifSupported { () throws(SystemCallError) in
            try Directory.hideNewFiles(in: folder)
        }
        try ifSupported { () throws(SystemCallError) in
            try File.setMode(of: folder, to: info.mode & ~0o777 | passableMode)
        }
    }

    /// - Parameters:
    ///   - subfolder: empty, or a path in the node's folder with a slash in front, as those of `template` have.
    ///   - owners: the users whose folders may be entered. Others could swap a subfolder for a link meanwhile.
    private static func closeEntries(
        of subfolder: String,
        in folder: String,
        besides template: Set<String>,
        owners: [UInt32]
    )
        throws(SystemCallError)
    {
        for name in try Directory.list(folder + subfolder) {
            let entry = "\(subfolder)/\(name)"
            let path = folder + entry
            guard let info = try FileInfo.ifExists(at: path) else { continue }
            switch info.kind {
            case .regular where !template.contains(entry): try withdraw(0o077, from: path, info)
            case .folder where !owners.contains(info.uid): try withdraw(0o077, from: path, info)
            case .folder:
                if !template.contains(entry) { try withdraw(readableByOthers, from: path, info) }
                try ifSupported { () throws(SystemCallError) in try Directory.hideNewFiles(in: path) }
                if info.mode & 0o002 == 0 { try closeEntries(of: entry, in: folder, besides: template, owners: owners) }
            case .regular, .symbolicLink, .special: break
            }
        }
    }

    private static func withdraw(_ permissions: UInt32, from path: String, _ info: FileInfo) throws(SystemCallError) {
        guard info.mode & permissions != 0 else { return }
        try ifSupported { () throws(SystemCallError) in try File.setMode(ofEntry: path, to: info.mode & ~permissions) }
    }

    private static func ifSupported(_ change: () throws(SystemCallError) -> Void) throws(SystemCallError) {
        do {
            try change()
        } catch let error where error.isUnsupported {
            // Some file systems have no ACLs. On FAT and on shared folders, the mount decides about all permissions.
        }
    }
}
