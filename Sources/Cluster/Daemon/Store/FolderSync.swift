import ClusterFiles
import EventLoop
import Posix

/// Brings the folders of new nodes to the disk. Until then, a power cut can leave their files empty.
///
/// A separate process waits for the disk, so that neither the daemon nor `up` has to.
package final class FolderSync {
    /// The hidden verb that synchronises folders.
    package static let verb = "sync-folders"

    private static let meshTimeout: Duration = .seconds(5)

    private let program: String
    private let layout: Layout
    private let waiters: Waiters
    private let mesh: MeshTracker
    private var running: [ChildExitSource] = []
    /// The folders that the next ``begin()`` synchronises.
    private var waiting: [String] = []

    /// - Parameter program: the path of this executable.
    init(program: String, _ parts: SharedParts) {
        self.program = program
        layout = parts.layout
        waiters = parts.waiters
        mesh = parts.mesh
    }

    /// Synchronises the folders once the mesh has formed. Doing it earlier would slow the start.
    func add(_ folders: [String]) {
        if waiting.isEmpty, !folders.isEmpty {
            waiters.once({ [mesh] in mesh.progress(during: nil).isUp }, orAfter: Self.meshTimeout, then: begin)
        }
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
            try ChildExitSource(process, loop: waiters.loop) { [weak self] _ in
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
