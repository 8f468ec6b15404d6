import ClusterFiles
import CommandKit
import Posix

/// `up --foreground` and `up --watch`. They start the cluster like any `up`, and then stay until Ctrl-C.
extension Up {
    mutating func runInForeground() throws(Failure) {
        // With SIGPIPE the command would die, and leave the cluster running, when whoever reads the logs exits.
        CurrentProcess.ignoreBrokenPipes()
        // The user may move the cluster's directory while this command runs.
        try reporting(CurrentProcess.changeWorkingDirectory(to: layout.directory))
        layout = .ofWorkingDirectory(file: layout.file)

        try recoverFoldersIfAsked()
        let plan = readConfiguration()
        if invocation.arguments.has(Self.watch) { watchMode = try WatchMode(layout, plan, console, interruption) }
        let daemon = try findOrStartDaemon(for: plan)

        // --timeout limits neither following the logs nor stopping the cluster afterwards.
        let waiter = DaemonWaiter(layout, console, until: nil, interruption)
        var foreground: Foreground?
        do {
            foreground = try Foreground(ControlClient(layout, waiter), invocation, watchMode)
            try startMesh(with: daemon)
            try foreground?.stay(until: interruption)
        } catch {
            // From here on a second Ctrl-C interrupts the cleanup.
            try reporting(interruption.clear())
            if error.exitCode == .interrupted {
                return try stopCluster(waiter) { [interruption] daemonExit in
                    // Ctrl-C may have ended the reader of the logs, too.
                    try? foreground?.printLastLines(until: [daemonExit, interruption.rawValue])
                }
            }
            // A failed start leaves a cluster alone that was running before.
            if daemon.isNew { try stopCluster(waiter) { _ in } }
            throw error
        }
    }

    /// Does what `down --keep` does.
    ///
    /// - Parameter whileStopping: gets a descriptor that becomes readable when the daemon has exited.
    private func stopCluster(_ waiter: DaemonWaiter, whileStopping: (_ daemonExit: Int32) -> Void) throws(Failure) {
        // There may be no daemon any more: it exits by itself if it cannot create its first nodes.
        guard let daemon = try DaemonStart(layout, console, waiter).answeringDaemon() else { return }
        let result = try daemon.client.shutDown(keep: true) { whileStopping($0) }
        try Down.report(result, keep: true, invocation)
    }
}
