import ClusterFiles
import ControlAPI
import Daemon
import Posix
import Transport

/// Makes the files of a running daemon again after a cleaner or the user has deleted some of them.
///
/// Without the socket no command reaches the daemon, without the lock a second daemon could start, and without the state
/// the next daemon would not know the nodes.
final class FileRepair {
    private let layout: Layout
    private let events: EventLog
    private let nodes: NodeRegistry
    private let saver: StateSaver
    private let platform: LinuxPlatform
    private var socketPaths: [String]
    /// Whether the daemon writes to `daemon.log`. One that was started by hand writes to its terminal.
    private let hasLog: Bool
    /// The lock on the file that has replaced a deleted one.
    private var lock: LockFile?

    init(_ parts: SharedParts, _ saver: StateSaver, _ platform: LinuxPlatform) {
        layout = parts.layout
        events = parts.events
        nodes = parts.nodes
        self.saver = saver
        self.platform = platform
        socketPaths = SocketPlace(layout).existingPaths
        hasLog = Self.isStandardError(layout.daemonLogPath)
    }

    /// Makes every missing file, the lock first: only its holder may write the others.
    ///
    /// - Throws: `conflict` if another daemon has taken the lock.
    func perform() throws(APIError) {
        if isMissing(layout.lockPath) {
            lock = try DaemonLock.acquire(layout)
            report(layout.lockPath)
        }
        if hasLog, !Self.isStandardError(layout.daemonLogPath) { DaemonLog.noting(reopenLog) }
        if isMissing(layout.eventsPath) { events.restore() }
        if isMissing(layout.statePath), !nodes.all.isEmpty {
            saver.restore()
            report(layout.statePath)
        }
        if let path = socketPaths.map(layout.path).first(where: isMissing) {
            DaemonLog.noting {
                try listenAgain()
                report(path)
            }
        }
    }

    private func listenAgain() throws(SystemCallError) {
        let (place, transport) = (SocketPlace(layout), platform.drivers.transport)
        let paths = try place.prepare()
        transport.stopListening(at: transport.mainListener)
        for path in paths { try transport.listen(privatelyAt: path) }
        socketPaths = place.existingPaths
        platform.drivers.socketPath = place.pathInNodes
    }

    private func reopenLog() throws(SystemCallError) {
        try File.open(layout.daemonLogPath, .appending).replaceStandardOutputs()
        platform.logRotator.startWatching(layout.daemonLogPath)
    }

    private func report(_ path: String) {
        events.warn("\(path) was deleted; the daemon has made it again")
    }

    private func isMissing(_ path: String) -> Bool { (try? FileInfo(at: path)) == nil }

    private static func isStandardError(_ path: String) -> Bool {
        guard let file = try? FileInfo(at: path) else { return false }
        return (try? FileInfo(at: "/proc/self/fd/2", followingLinks: true))?.identity == file.identity
    }
}
