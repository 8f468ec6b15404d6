import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

extension TemporaryMesh {
    /// Starts and stops the daemon without a deadline or Ctrl-C, which would leave it running.
    package func daemon(_ console: Console) -> DaemonStart {
        DaemonStart(layout, console, DaemonWaiter(layout, console, until: nil))
    }

    /// Starts the daemon and the nodes, and waits for the mesh.
    ///
    /// - Parameter reword: replaces a failure of the mesh, whose advice is about a cluster that will soon be deleted.
    package func form(_ invocation: Invocation, _ signals: SignalReceiver, reword: (Failure, ControlClient) -> Failure)
        throws(Failure) -> ClusterStatus
    {
        _ = try daemon(invocation.console).start()
        let client = try ControlClient(layout, DaemonWaiter(invocation, layout, signals))
        let formation = try Formation(client, invocation.console)
        try client.addNodes(AddNodes(.configured)).noteSkippedJobs(on: invocation.console)
        do {
            return try formation.wait(from: FormationProgress(wanted: plan.nodes), until: invocation.deadlineForNodes())
                .status
        } catch {
            throw error.exitCode == .interrupted ? error : reword(error, client)
        }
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

extension AffectedNodes {
    /// Says which jobs do not run in a temporary cluster. The other notes of the response are meant for `up`.
    package func noteSkippedJobs(on console: Console) {
        if skippedJobs.isEmpty { return }
        let jobs = skippedJobs.count == 1 ? "the job" : "the jobs"
        console.note(
            "the temporary cluster does not run \(jobs) \(ReadableText.list(skippedJobs.map { "`\($0)`" })). "
                + "A job with `job: once` runs only on an empty database. "
                + "The temporary cluster's database may not be empty, "
                + "because it starts with copies of your project's files"
        )
    }
}
