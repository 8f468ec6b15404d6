import ClusterFiles
import CommandKit

extension TemporaryMesh {
    /// Starts and stops the daemon without a deadline or Ctrl-C, which would leave it running.
    package func daemon(_ console: Console) -> DaemonStart {
        DaemonStart(layout, console, DaemonWaiter(layout, console, until: nil))
    }

    package func stopAndDelete(_ console: Console) throws(Failure) {
        // Somebody may have taken the cluster down, or killed its daemon.
        if let running = try daemon(console).answeringDaemon() {
            _ = try running.client.shutDown(keep: false)
        } else if layout.hasRecord {
            _ = try daemon(console).start(isForStopping: true).shutDown(keep: false)
        }
        try delete()
    }
}
