import ClusterConfig
import Posix

/// Returns a cluster to its owner after root has run it, as with `sudo supervisor up`.
///
/// Root's daemon and nodes make files that the owner can neither write nor delete. When the daemon exits, the owner gets
/// the files in `.supervisor` and in the folders that the supervisor made. In a node's folder that the user made, the
/// owner gets only the logs and the files that are new since root took the lock.
package struct RootHandover {
    private let layout: Layout
    private let owner: FileOwner
    /// The creation time of the lock file, in milliseconds since 1970. After a kill the next daemon reuses the file, so
    /// this time also covers the killed daemon's run.
    private let since: Int64

    /// Returns nil unless root runs the cluster of another user. The caller must hold the lock.
    package init?(_ layout: Layout) {
        guard CurrentProcess.uid == 0, let owner = Self.owner(of: layout), let since = Self.birth(of: layout.lockPath)
        else { return nil }
        self.layout = layout
        self.owner = owner
        self.since = since
    }

    /// Returns the user whose cluster this is; nil if it is root's.
    package static func owner(of layout: Layout) -> FileOwner? {
        [layout.stateFolder, layout.directory].lazy.compactMap { try? FileOwner(of: $0) }.first { $0.uid != 0 }
    }

    /// - Parameter report: called for each file that stays root's because of an error.
    package func perform(report: (SystemCallError) -> Void) throws(SystemCallError) {
        let names = try layout.nodesWithFolders()
        // Hand the state folder over last. While it is root's, commands tell the owner how to repeat an interrupted
        // handover.
        for path in names.map(layout.nodePath) + [layout.stateFolder] {
            do throws(SystemCallError) {
                guard try FileInfo.ifExists(at: path)?.kind == .folder else { continue }
                let isOurs = try FolderIdentity.read(in: path) != nil || path == layout.stateFolder
                try owner.takeFromRoot(path, where: { isOurs || isMadeByNode($0, in: path) }, report: report)
            } catch {
                report(error)
            }
        }
    }

    private func isMadeByNode(_ path: String, in nodeFolder: String) -> Bool {
        let (folder, name) = File.split(path)
        return folder == nodeFolder && NodeTemplate.isLog(name) || Self.birth(of: path) ?? .min >= since
    }

    private static func birth(of path: String) -> Int64? {
        FileInfo.birthMilliseconds(of: path) ?? (try? FileInfo(at: path))?.modifiedMilliseconds
    }
}
