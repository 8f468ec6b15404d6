import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// The parts of `up` that deal with changes. They are needed if the nodes' folders existed before, and under `--watch`.
///
/// `up --update` sends the same request as any `up`. The daemon finds the changes and restarts the nodes; see
/// Sources/Cluster/Planning/Plan. The command runs the build before that, and says afterwards what has changed.
///
/// Even a plain `up` asks for comparisons `for: .update`, because it tells the user what `--update` would do.
struct RepeatedUp {
    let up: Up
    let daemon: Up.Daemon

    private var client: ControlClient { daemon.client }
    private var console: Console { up.console }
    private var isUpdateWithoutWatch: Bool { up.mode == .update && up.watchMode == nil }

    // MARK: Before the request

    /// Checks that a running cluster can follow the command, and runs the hook `build`.
    ///
    /// - Returns: how the cluster's settings differ from cluster.yaml.
    func compareSettingsThenRunBuild(_ running: ClusterStatus, _ plan: ClusterPlan?) throws(Failure) -> Comparison? {
        if let count = up.count { try refuseToShrink(running.nodes, to: count, plan) }
        var comparison: Comparison?
        // The daemon's answer has the hook, because only the daemon may have the variables that cluster.yaml needs. Under
        // --watch, it is asked again before each attempt to build.
        try up.build { () throws(Failure) in
            let latest = try client.compare(.settings, for: .update)
            try checkFileOption(against: latest.file)
            comparison = latest
            return Build(latest)
        }
        return comparison
    }

    private func refuseToShrink(_ all: [NodeStatus], to total: Int, _ plan: ClusterPlan?) throws(Failure) {
        var nodes = all
        var count = total
        var owner = "the cluster"
        if Set(all.map(\.role)).count > 1 {
            guard let plan, let role = plan.growingRole(among: all.map(\.role)) else { return }
            nodes = all.filter { $0.role == role.name }
            count = plan.share(of: role, in: total)
            owner = "the role \(role.name ?? "")"
        }
        guard nodes.count > count else { return }
        let extra = Array(nodes.dropFirst(count))
        let handsOver = all.allSatisfy {
            $0.role == nil && $0.state == .ready && plan?.node($0.name).isBuiltIn == true
        }
        let removal = handsOver ? Advice.removeAfterHandover(extra) : Advice.remove(extra)
        throw Failure(
            .failed,
            "\(owner) already has \(ReadableText.count(nodes.count, "node")), and `up` never removes nodes",
            advice: removal.offered("To remove the extra \(extra.count == 1 ? "node" : "nodes")")
        )
    }

    /// Warns if `--file` names another file than the one that the running daemon reads. An update then fails.
    private func checkFileOption(against runningFile: String) throws(Failure) {
        let layout = up.layout
        guard let file = layout.file else { return }
        if Directory.resolved(layout.configFile) == Directory.resolved(layout.path(of: runningFile)) { return }
        let problem = "the running cluster was started with \(runningFile), not with \(file)"
        let advice =
            "To switch to \(file), type: supervisor down --keep && supervisor up --file \(ReadableText.forShell(file))"
        if up.mode == .update { throw Failure(.failed, Sentence(problem), advice: Sentence(advice)) }
        console.note("\(problem)\n\(advice)")
    }

    // MARK: After the request

    /// Says what has changed, waits for the mesh, and prints the result.
    func finish(_ starting: Up.StartingNodes) throws(Failure) {
        let report = try reportChanges(of: starting)
        defer {
            // Warn of nodes whose lists of peers are out of date. An update has done that in `reportChanges`.
            if !daemon.isNew, !isUpdateWithoutWatch, report.hasStartedNodes {
                ChangeNotes.reportOldLists(client, console)
            }
        }
        // Under --watch nobody waits for the mesh. A program with a mistake shows it in the logs, and may be fixed.
        if up.watchMode != nil || up.invocation.arguments.has(Up.noWait) {
            noteSurplus(in: report)
            return try NodeReport(starting.answer.names, "started").show(up.invocation)
        }
        let outcome = Result { () throws(Failure) in try up.waitForMesh(of: starting, daemon) }
        // These notes name nodes, and the nodes of a renamed role have their new names only once they have started.
        noteSurplus(in: report)
        var cluster = try outcome.get()

        if let latest = try changesMadeByJobs(in: cluster, starting, besides: report) {
            let areJobsUpToDate = latest.nodes.allSatisfy { !$0.isJob || $0.outOfDate.isEmpty }
            if isUpdateWithoutWatch, areJobsUpToDate {
                cluster = try updateAgain(after: latest)
            } else {
                noteUnapplied(latest, in: cluster)
            }
        }
        try cluster.show(up.invocation)
    }

    private func reportChanges(of starting: Up.StartingNodes) throws(Failure) -> UpChangeReport {
        var report = UpChangeReport(hasStartedNodes: !starting.answer.names.isEmpty)
        let scope: ComparisonScope = isUpdateWithoutWatch ? .nodesAndPeerLists : .nodes
        if up.mayHaveChanges(starting, daemon) {
            let after = try client.compare(scope, for: .update)
            report = try UpChangeReport(of: starting.answer, after, up, daemon)
            (report.notes + report.standingNotes).forEach(console.note)
            try up.watchMode?.follow(after)
            up.watchMode?.standingNotes = report.standingNotes
        }
        up.noteDotEnvProblems(of: starting)
        return report
    }

    /// Returns a new comparison if jobs have run, and more is out of date than before. A job may have generated the
    /// code of a running server.
    private func changesMadeByJobs(
        in cluster: FormedCluster,
        _ starting: Up.StartingNodes,
        besides report: UpChangeReport
    )
        throws(Failure) -> Comparison?
    {
        let hasRunJobs = cluster.status.nodes.contains { $0.isJob && starting.answer.names.contains($0.name) }
        guard daemon.hadNodes, hasRunJobs else { return nil }
        let latest = try client.compare(.nodes, for: .update)
        return latest.outOfDate.isSubset(of: report.outOfDate) ? nil : latest
    }

    /// Restarts the servers whose code a job has just generated.
    ///
    /// There is no third round, because a job with `job: always` may write that code anew each time that it runs. This
    /// round runs such a job only if it restarts a role that comes after the job.
    private func updateAgain(after comparison: Comparison) throws(Failure) -> FormedCluster {
        var again = daemon
        again.comparison = comparison
        let starting = try up.requestNodes(.present, from: again)
        let report = try RepeatedUp(up: up, daemon: again).reportChanges(of: starting)
        let cluster = try up.waitForMesh(of: starting, again)
        if let latest = try changesMadeByJobs(in: cluster, starting, besides: report) {
            noteUnapplied(latest, in: cluster)
        }
        return cluster
    }

    private func noteSurplus(in report: UpChangeReport) {
        report.surplusNotes?.surplus(over: up.count).forEach(console.note)
    }

    private func noteUnapplied(_ comparison: Comparison, in cluster: FormedCluster) {
        ChangeNotes(comparison, console).unapplied(paused: cluster.status.pausedNodes).forEach(console.note)
    }
}
