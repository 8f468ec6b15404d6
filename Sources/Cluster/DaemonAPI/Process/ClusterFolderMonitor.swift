import Basics
import ClusterFiles
import ControlAPI
import Daemon
import EventLoop
import Posix

/// Notices when folders or files of the running cluster are deleted, so that nothing keeps a port without a folder, and
/// commands can always reach the daemon.
final class ClusterFolderMonitor: EventSource {
    /// How long to wait before recreating deleted files. An `rm -r` that is still running would fail on a new file.
    private static let repairDelay: Duration = .milliseconds(200)

    private let layout: Layout
    private let nodes: NodeRegistry
    private let activity: ClusterActivity
    private let repair: FileRepair
    private let watch: FileNotifications
    private let loop: EventLoop
    private lazy var repairTimer = DeadlineTimer(loop) { [unowned self] in repairFiles() }
    /// The state folder of this daemon. While it is open, no new folder can get its inode.
    private let stateFolder: FileDescriptor
    /// Called when a node's folder may have been deleted.
    var foldersChanged: () -> Void = {}
    /// Called before the daemon stops the nodes and exits, without another turn of its loop.
    var willAbandon: () -> Void = {}

    init(_ parts: SharedParts, _ repair: FileRepair) throws(SystemCallError) {
        layout = parts.layout
        nodes = parts.nodes
        activity = parts.activity
        loop = parts.loop
        self.repair = repair
        watch = try FileNotifications()
        stateFolder = try File.open(".supervisor", .folder)
        super.init()
        // Relative paths stay right when the directory is moved.
        for folder in [".", ".supervisor"] { try watch.addDeletions(in: folder) }
        try watchOutsideSocket()
        try loop.register(watch.rawValue, source: self, interest: .readable)
    }

    private func watchOutsideSocket() throws(SystemCallError) {
        if let folder = SocketPlace(layout).outsideFolder { try watch.addDeletions(in: folder) }
    }

    override func ready(_ readiness: Readiness) {
        DaemonLog.noting {
            guard try !watch.changes().isEmpty, activity.current != .goingDown else { return }
            try exitIfDisplaced()
            repairTimer.set(after: Self.repairDelay)
            foldersChanged()
        }
    }

    private func repairFiles() {
        guard activity.current != .goingDown else { return }
        DaemonLog.noting(exitIfDisplaced)
        do throws(APIError) {
            try repair.perform()
        } catch {
            if error.code == .conflict { leaveNodesToSuccessor() }
            DaemonLog.write("\(error)")
        }
        DaemonLog.noting(watchOutsideSocket)
    }

    /// Exits if `.supervisor` was deleted or emptied, or if another daemon has taken the lock.
    private func exitIfDisplaced() throws(SystemCallError) {
        let own = try FileInfo(at: "/proc/self/fd/\(stateFolder.rawValue)", followingLinks: true)
        guard try FileInfo.ifExists(at: layout.stateFolder)?.identity == own.identity, layout.hasState else {
            abandon()
        }
        if let holder = layout.lockHolder, holder != CurrentProcess.pid { leaveNodesToSuccessor() }
    }

    /// Exits in favour of a daemon that was started while the lock was missing. That daemon adopts the nodes as after a
    /// kill, if it has their record.
    private func leaveNodesToSuccessor() -> Never {
        guard (try? StateFile.load(layout))?.nodes.contains(where: isOwn) == true else { abandon() }
        CurrentProcess.exit(0)
    }

    private func isOwn(_ record: NodeRecord) -> Bool {
        record.process.map { $0.pid == nodes[record.name]?.process?.pid } ?? false
    }

    /// Ends a cluster whose `.supervisor` was deleted, which no command could reach. It touches no file, because the
    /// next `up` may be starting in the same place. The wire process exits after its last node.
    private func abandon() -> Never {
        willAbandon()
        // The loop will not see the exits, and drivers may have readiness commands to end.
        for node in nodes.all { node.driver.exited(.unknown) }
        DaemonLog.noting {
            let running = try nodes.all.compactMap { node in
                try node.spawner.record.map { (node.settings, try $0.identity()) }
            }
            try LowDescriptorStop(layout: layout).stop(running)
        }
        CurrentProcess.exit(0)
    }
}
