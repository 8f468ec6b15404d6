import EventLoop
import Posix

/// Brings the folders of new nodes to the disk. Until then, a power cut can leave their files empty.
///
/// A separate process waits for the disk, so that neither the daemon nor `up` has to.
package final class FolderSync {
    /// The hidden verb that synchronises folders.
    package static let verb = "sync-folders"

    private let program: String
    private let daemonLog: () -> String
    private let loop: EventLoop
    private var running: [ChildExitSource] = []
    /// The folders that the next ``begin()`` synchronises.
    private var waiting: [String] = []

    /// - Parameters:
    ///   - program: the path of this executable.
    ///   - daemonLog: where errors are written; evaluated at each start, since the cluster's directory may be moved.
    init(program: String, daemonLog: @escaping @autoclosure () -> String, loop: EventLoop) {
        self.program = program
        self.daemonLog = daemonLog
        self.loop = loop
    }

    /// Adds folders that the next ``begin()`` synchronises.
    func add(_ folders: [String]) {
        waiting += folders
    }

    /// Starts synchronising the added folders. Errors are only logged: the nodes run all the same.
    func begin() {
        if waiting.isEmpty { return }
        let folders = exchange(&waiting, with: [])
        let request = SpawnRequest(
            command: program,
            arguments: [Self.verb] + folders,
            output: .append(toFile: daemonLog())
        )
        do {
            try watch(try request.spawn())
        } catch {
            DaemonLog.write("cannot bring new folders to the disk: \(error)")
        }
    }

    private func watch(_ process: consuming ProcessHandle) throws(SystemCallError) {
        let pid = process.pid
        running.append(
            try ChildExitSource(process, loop: loop) { [weak self] _ in
                self?.running.removeAll { $0.process.pid == pid }
            }
        )
    }

    /// Waits until everything is on the disk, or gives up if the folders will be deleted.
    func end(areToBeDeleted: Bool) {
        if !areToBeDeleted { begin() }
        for source in running {
            source.cancel()
            DaemonLog.noting {
                if areToBeDeleted { try source.process.send(.kill) }
                _ = try source.process.waitForEnd()
            }
        }
        running = []
    }
}
