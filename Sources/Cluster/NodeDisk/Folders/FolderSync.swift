import ClusterFiles
import EventLoop
import Posix

/// Brings the folders of new nodes to the disk. Until then, a power cut can leave their files empty.
///
/// A separate process waits for the disk, so that neither the daemon nor `up` has to.
package final class FolderSync {
    /// The hidden verb that synchronises folders.
    package static let verb = "sync-folders"

    private let program: String
    private let layout: Layout
    private let loop: EventLoop
    private let whenIdle: (@escaping () -> Void) -> Void
    private var running: [ChildExitSource] = []
    /// The folders that the next ``begin()`` synchronises.
    private var waiting: [String] = []

    /// - Parameters:
    ///   - program: the path of this executable.
    ///   - whenIdle: runs an action as soon as it would no longer slow the start of the nodes.
    package init(
        program: String,
        _ layout: Layout,
        _ loop: EventLoop,
        whenIdle: @escaping (@escaping () -> Void) -> Void
    ) {
        self.program = program
        self.layout = layout
        self.loop = loop
        self.whenIdle = whenIdle
    }

    func add(_ folders: [String]) {
        if waiting.isEmpty, !folders.isEmpty { whenIdle(begin) }
        waiting += folders
    }

    /// Starts synchronising the added folders. Errors are only logged: the nodes run all the same.
    private func begin() {
        if waiting.isEmpty { return }
        let folders = exchange(&waiting, with: [])
        let request = SpawnRequest(
            command: program,
            arguments: [Self.verb] + folders,
            output: .append(toFile: layout.daemonLogPath)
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
