import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix

/// Notices when folders or files of the running cluster are deleted, so that nothing keeps a port without a folder, and
/// commands can always reach the daemon.
final class FolderWatch: EventSource {
    /// How long to wait before recreating deleted files. An `rm -r` that is still running would fail on a new file.
    private static let repairDelay: Duration = .milliseconds(200)

    private unowned let cluster: Cluster
    private var watch: FileWatch?
    private var repair: FileRepair?
    private lazy var repairTimer = DeadlineTimer(cluster.loop) { [unowned self] in repairFiles() }
    /// The state folder of this daemon. While it is open, no new folder can get its inode.
    private var stateFolder: FileDescriptor?
    /// The nodes that were removed because their folders were deleted.
    var deleted: Set<Int> = []

    init(_ cluster: Cluster) {
        self.cluster = cluster
        super.init()
    }

    func begin() throws(SystemCallError) {
        let watch = try FileWatch()
        // Relative paths stay right when the directory is moved.
        for folder in [".", ".supervisor"] { try watch.addDeletions(in: folder) }
        try cluster.loop.register(watch.rawValue, source: self, interest: .readable)
        self.watch = watch
        stateFolder = try File.open(".supervisor", .folder)
        repair = FileRepair(cluster)
        try watchOutsideSocket()
    }

    private func watchOutsideSocket() throws(SystemCallError) {
        if let folder = SocketPlace(cluster.layout).outsideFolder { try watch?.addDeletions(in: folder) }
    }

    override func ready(_ readiness: Readiness) {
        DaemonLog.noting {
            guard try watch?.changes().isEmpty == false, cluster.shutdown == nil else { return }
            try exitIfDisplaced()
            repairTimer.set(after: Self.repairDelay)
            try removeNodesWithoutFolder(among: cluster.nodes.filter { !$0.lifecycle.isAtRest })
        }
    }

    private func repairFiles() {
        guard cluster.shutdown == nil else { return }
        DaemonLog.noting(exitIfDisplaced)
        do throws(APIError) {
            try repair?.perform()
        } catch {
            if error.code == .conflict { leaveNodesToSuccessor() }
            DaemonLog.write("\(error)")
        }
        DaemonLog.noting(watchOutsideSocket)
    }

    /// Whether a node without a folder has yet to exit.
    var isRemoving: Bool { cluster.nodes.contains { deleted.contains($0.number) } }

    func removeNodesWithoutFolder(among nodes: [Node]) throws(SystemCallError) {
        for node in nodes where !deleted.contains(node.number) {
            guard try hasLostFolder(node) else { continue }
            deleted.insert(node.number)
            let message = "\(node.name): its folder was deleted; `supervisor up` makes it again"
            cluster.events.record(.nodeState, node: node.name, message: message)
            // The removal must not delete a new folder that has taken the name meanwhile.
            node.keepsFolder = true
            node.handle { $0.removeRequested(at: cluster.loop.now) }
        }
    }

    private func hasLostFolder(_ node: Node) throws(SystemCallError) -> Bool {
        let path = node.folderPath
        let isMissing = try FileInfo.ifExists(at: path) == nil
        // A folder that was only moved may come back, and a script may have put a new clone in a deleted one's place.
        // `git clean` leaves the folder in its place, but without its id.
        if let pid = node.process?.pid, let place = try? Directory.linkTarget("/proc/\(pid)/cwd"), place != path {
            return isMissing ? place.hasSuffix(" (deleted)") : place == "\(path) (deleted)"
        }
        if isMissing || cluster.setup.plan.original == nil { return isMissing }
        return try cluster.folders.isReplaced(node.name, node.folder)
    }

    /// Exits if `.supervisor` was deleted or emptied, or if another daemon has taken the lock.
    private func exitIfDisplaced() throws(SystemCallError) {
        let layout = cluster.layout
        guard let number = stateFolder?.rawValue else { return }
        let own = try FileInfo(at: "/proc/self/fd/\(number)", followingLinks: true)
        guard try FileInfo.ifExists(at: layout.stateFolder)?.identity == own.identity, layout.hasState else {
            abandon()
        }
        if let holder = layout.lockHolder, holder != CurrentProcess.pid { leaveNodesToSuccessor() }
    }

    /// Exits in favour of a daemon that was started while the lock was missing. That daemon adopts the nodes as after a
    /// kill, if it has their record.
    private func leaveNodesToSuccessor() -> Never {
        guard (try? StateFile.load(cluster.layout))?.nodes.contains(where: isOwn) == true else { abandon() }
        CurrentProcess.exit(0)
    }

    private func isOwn(_ record: NodeRecord) -> Bool {
        record.process.map { $0.pid == cluster.node(record.name)?.process?.pid } ?? false
    }

    /// Ends a cluster whose `.supervisor` was deleted, which no command could reach. It touches no file, because the
    /// next `up` may be starting in the same place. The wire process exits after its last node.
    private func abandon() -> Never {
        cluster.hooks.cancel()
        // The loop will not see the exits, and drivers may have readiness commands to end.
        for node in cluster.nodes { node.driver.exited(.unknown) }
        let stop = LowDescriptorStop(layout: cluster.layout, policy: cluster.setup.plan.lifecycle.stop)
        DaemonLog.noting { try stop.stopNodes(ledBy: cluster.nodes.compactMap(\.process?.identity)) }
        CurrentProcess.exit(0)
    }
}
