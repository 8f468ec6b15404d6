import Posix

/// The folder around a cluster that lives only as long as the command that made it, such as `check`.
///
/// A command that is killed cannot clean up. So a file in the folder names its process, and the daemon watches that. If
/// the command is killed before it has started the daemon, the next such command deletes the folder.
package struct TemporaryRoot {
    /// The variable in which `run` passes the directory of its cluster to other verbs.
    package static let clusterVariable = "SUPERVISOR_CLUSTER"

    private static let prefix = "supervisor-"
    private static let ownerFile = ".supervisor-owner"
    /// A link whose target is the command's ``namespace``. It exists until a daemon looks after the folder.
    private static let unwatchedLink = ".supervisor-unwatched"

    /// The folder in which these folders are made.
    package static var parent: String {
        CurrentProcess.environment()["TMPDIR"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? "/tmp"
    }

    /// Whether other users may pass through such a folder. Only root's servers can change their user, as PostgreSQL has to.
    /// The copied files then have the owners and modes of their originals, and all else in the folder is private.
    static var admitsOtherUsers: Bool { CurrentProcess.uid == 0 }

    package let path: String

    /// Whether the cluster belongs to `run` or `bench`, which start it once and never reset it.
    package var isForRun: Bool { isFor("run") || isFor("bench") }

    /// Whether the daemon collects all messages, for the page of a failed `run`. That would slow down the nodes of a bench.
    package var recordsMessages: Bool { isFor("run") }

    /// Whether nodes get their stop signal, so that they can write a profile or their coverage. Others are killed.
    package var stopsGracefully: Bool { isForRun || isFor("maelstrom") }

    private func isFor(_ purpose: String) -> Bool { File.split(path).name.hasPrefix("\(Self.prefix)\(purpose)-") }

    /// Creates a folder in TMPDIR that belongs to this process.
    package init(for purpose: String) throws(SystemCallError) {
        Self.deleteAbandoned()
        let id = String(UInt64.random(in: .min ... .max), radix: 36)
        path = "\(try Directory.canonicalPath(Self.parent))/\(Self.prefix)\(purpose)-\(id)"
        let owner = try ProcessIdentity.of(pid: CurrentProcess.pid).map { "\($0.pid) \($0.startTicks) \($0.bootID)" }
        try Directory.create(path, mode: 0o700)
        do {
            if Self.admitsOtherUsers { try File.setMode(of: path, to: 0o711) }
            if let owner { try File.create("\(path)/\(Self.ownerFile)", with: Array(owner.utf8)) }
            if let namespace = Self.namespace {
                try Directory.createLink("\(path)/\(Self.unwatchedLink)", to: namespace)
            }
        } catch {
            try delete()
            throw error
        }
    }

    private init(path: String) {
        self.path = path
    }

    /// The boot and the pid namespace of this process. Containers and other machines may share TMPDIR, and their
    /// process ids mean nothing here.
    private static var namespace: String? {
        guard let boot = try? ProcessIdentity.currentBootID(), let name = try? Directory.linkTarget("/proc/self/ns/pid")
        else {
            return nil
        }
        return "\(boot) \(name)"
    }

    /// Deletes this user's folders whose command died before it started a daemon. Ignores errors, since a leftover
    /// folder does not affect the new copy.
    private static func deleteAbandoned() {
        guard let namespace else { return }
        for name in (try? Directory.list(parent)) ?? [] where name.hasPrefix(prefix) {
            let root = TemporaryRoot(path: "\(parent)/\(name)")
            guard (try? FileInfo(at: root.path))?.uid == CurrentProcess.uid,
                (try? Directory.linkTarget("\(root.path)/\(unwatchedLink)")) == namespace,
                (try? root.hasOwner()) == false
            else { continue }
            try? root.delete()
        }
    }

    private func hasOwner() throws(SystemCallError) -> Bool { try owner() != nil }

    /// Takes over the folder around a daemon's cluster; returns nil for a cluster that is meant to last.
    package init?(around layout: Layout) throws(SystemCallError) {
        var folder = ""
        for name in layout.directory.split(separator: "/") {
            folder += "/\(name)"
            guard name.hasPrefix(Self.prefix), let file = try FileInfo.ifExists(at: "\(folder)/\(Self.ownerFile)"),
                file.uid == CurrentProcess.uid
            else { continue }
            path = folder
            try File.remove("\(path)/\(Self.unwatchedLink)")
            return
        }
        return nil
    }

    /// Returns the command's process; nil if it has exited.
    package func owner() throws(SystemCallError) -> ProcessHandle? {
        let text = String(decoding: try File.read("\(path)/\(Self.ownerFile)", limitInBytes: 256), as: UTF8.self)
        let words = text.split(separator: " ")
        guard words.count == 3, let pid = Int32(words[0]), let ticks = UInt64(words[1]) else { return nil }
        return try ProcessHandle.adopt(ProcessIdentity(pid: pid, startTicks: ticks, bootID: String(words[2])))
    }

    package func delete() throws(SystemCallError) {
        _ = try Tree.delete(path)
    }
}
