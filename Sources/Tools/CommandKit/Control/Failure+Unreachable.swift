import Basics
import ClusterFiles
import ControlAPI
import Glibc
import Posix

/// The failures of commands that cannot reach a cluster, although it exists.
extension Failure {
    /// The daemon is running, but has not made its socket: it is slow to start, or suspended.
    static func daemonWithoutSocket(_ layout: Layout, _ daemon: Int32) -> Failure {
        Failure(
            .noCluster,
            "the daemon of \(layout.directory) (process \(daemon)) still exists, but has no control socket",
            advice: "The daemon's socket may have been deleted. "
                + "To start a new daemon without stopping the nodes, type: kill -KILL \(daemon) && supervisor up"
        )
    }

    /// Returns the failure for a user whose cluster has files that only root may use; nil in any other case.
    static func takenByRoot(_ layout: Layout) -> Failure? {
        guard CurrentProcess.uid != 0, RootHandover.owner(of: layout)?.uid == CurrentProcess.uid else { return nil }
        let isLockedOut = [layout.stateFolder, layout.lockPath, layout.statePath].contains { path in
            (try? FileInfo(at: path))?.uid == 0 && access(path, R_OK) != 0
        }
        guard isLockedOut else { return nil }
        // sudo has a PATH of its own.
        let program = ReadableText.forShell((try? CurrentProcess.executablePath()) ?? "supervisor")
        return Failure(
            .failed,
            "the cluster in \(layout.directory) belongs to another user: it was started by root",
            advice: "Stop it as root, which also gives its files back to you: "
                + "sudo \(program) -C \(ReadableText.forShell(layout.directory)) down --keep"
        )
    }
}
