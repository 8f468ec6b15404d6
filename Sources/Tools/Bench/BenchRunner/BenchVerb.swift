import BenchLoad
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import HuntModel
import LiveValues
import Posix
import Supervision
import Workload

// `bench broadcast` measures how fast values spread.
//
//     TemporaryBench   starts and deletes the cluster to be measured, unless the running one is meant
//     BroadcastBench   joins the mesh as a peer; it is in the target BenchLoad
//     PolledBench      writes and reads values instead: with `--poll` or `--churn`, or if the bench cannot join
//     Churn            replaces nodes
//     SpreadPage       prints and saves the SpreadResult

extension Verb {
    package static let bench = Verb(
        name: "bench",
        summary: "measure how fast values spread through a cluster",
        operands: "broadcast",
        operandCount: 1...1,
        options: [
            BenchOptions.rate, BenchOptions.seconds, BenchOptions.size, BenchOptions.from, BenchOptions.poll,
            BenchOptions.churn, BenchOptions.inPlace, TemporaryMesh.copy,
            SpreadPage.output, SpreadPage.label, SpreadPage.beside,
        ],
        details: """
            Writes values to the nodes, and prints how long a value takes to reach 50 %, 90 % and 100 % of the nodes. It
            also prints the share of nodes that a value never reaches. And it prints the network overhead: how many
            bytes the nodes send in order to deliver one byte of a value to one node. A page with a chart is saved.

            The command starts a temporary cluster from your cluster.yaml, measures it, and deletes it. Your own cluster
            does not have to be running. If it is, the temporary cluster gets the same number of nodes, but not their
            data or their faults. Under `supervisor run`, the bench measures the cluster of that run.

            If the nodes accept transactions over WebSocket, each value is sent as a transaction. The command then joins
            the mesh as a peer, to see when each value reaches each node. It then also prints the throughput, the
            messages per transaction and the duplicates. For other programs, it uses `write` and `read` from hunt.yaml,
            and polls each node until the value appears.

            With --churn, nodes are replaced during the measurement. Without --churn, the command exits with code 1 if a value was lost.
            """,
        examples: [
            ("bench broadcast", "write for 10 seconds, to each node in turn"),
            ("bench broadcast --rate max --seconds 20 --from 1", "write as fast as possible, to node-1 only"),
            ("bench broadcast --in-place", "measure your running cluster, with its faults"),
            (
                "bench broadcast --churn 50%/min --beside spread-1.html",
                "replace nodes during the run, and compare with an earlier run"
            ),
        ],
        run: BenchVerb.run
    )
}

enum BenchVerb {
    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        var options = try BenchOptions(invocation)
        let layout = try invocation.announcedLayout()
        let page = try SpreadPage(invocation, layout)
        invocation.console.noteQuickBuild()
        // The cluster of `run` is temporary already, and the test may have set faults for the bench. But churn would
        // delete the nodes that the test goes on to use.
        let isOfRun = try reporting(TemporaryRoot(around: layout)) != nil
        guard options.isInPlace || isOfRun && options.churn == nil else {
            return try page.show(TemporaryBench(of: layout, options, invocation).run())
        }
        if invocation.arguments[TemporaryMesh.copy] != nil {
            throw .usage(
                options.isInPlace
                    ? "--in-place copies no files; leave out --copy"
                    : "the temporary cluster of `run` exists already; give --copy to `run` instead",
                of: invocation.verb
            )
        }
        try options.chooseSources(invocation.expandingRoles(in: [options.typedSources]), of: invocation.verb)
        try page.show(measure(ControlClient(invocation), describedIn: layout, options, invocation))
    }

    /// Measures the running cluster to which the client is connected.
    ///
    /// - Parameters:
    ///   - project: the directory that has hunt.yaml.
    ///   - copy: the plan of the cluster if that is a temporary copy of the project, which may have other ports.
    static func measure(
        _ client: ControlClient,
        describedIn project: Layout,
        copy: ClusterPlan? = nil,
        _ options: BenchOptions,
        _ invocation: Invocation
    ) throws(Failure) -> SpreadResult {
        let status = try client.status()
        try status.refuseJobs(among: options.sources ?? [])
        let described = try HuntPlan.describing(status, in: project)
        if !options.alwaysPolls, try described == nil ? true : status.prefersTransactions(client) {
            if let result = try measureAsPeer(options, client, canRead: described != nil, invocation) { return result }
            invocation.console.note(
                "no node takes the bench as a peer, so it uses hunt.yaml; --poll 10ms does so at once"
            )
        }
        var plan = if let described { described } else { try HuntPlan.load(in: project) }
        if let copy { plan.cluster = copy }
        return try PolledBench(LiveCluster(plan, status, in: client.layout, invocation), options, invocation).run()
    }

    /// Returns nil if the bench cannot join the mesh, but can read the nodes instead.
    private static func measureAsPeer(
        _ options: BenchOptions,
        _ client: ControlClient,
        canRead: Bool,
        _ invocation: Invocation
    ) throws(Failure) -> SpreadResult? {
        CurrentProcess.raiseDescriptorLimit()
        let conditions = try BenchConditions(client)
        let isDelayed = conditions.before.lateness != nil
        var load = try options.transactionLoad(isDelayed: isDelayed, of: invocation.verb)
        if isDelayed {
            let roundTrip = try client.layout.loadPlan().slowestRoundTrip(among: conditions.before.readyNames)
            load.timeout = Waits(settle: load.timeout, roundTrip: roundTrip).settle
        }
        if canRead, !conditions.before.members.contains(where: \.speaksWebSocket) { return nil }
        var line = LiveLine(invocation.console)
        defer { line.clear() }
        let report: BroadcastReport
        let meter: ByteMeter
        do {
            let ports = try announcedPorts(of: conditions.before, in: client.layout)
            let bench = try BroadcastBench(load, conditions.before, client, announcedPorts: ports)
            meter = ByteMeter(client, bench.loop)
            let copies = try bench.run { [meter] in
                line.draw($0)
                meter.observe(progress: bench.ledger.arrivalCount, isWaiting: bench.phase == .draining)
            }
            meter.observe(progress: bench.ledger.arrivalCount, isWaiting: true)
            report = BroadcastReport(
                bench,
                copies: copies,
                restarted: conditions.restartedNodes(),
                labels: NodeLabels(conditions.before)
            )
        } catch let error where error.kind == .notJoined {
            if canRead { return nil }
            guard conditions.before.hasPools else { throw error.advisingToDescribe }
            throw error.advising("Read the nodes' pools instead, with: --poll 10ms")
        }
        line.clear()
        var result = report.result(invocation.console.style)
        try conditions.describe(in: &result, meter)
        for note in report.notes { invocation.console.note(note) }
        return result
    }

    /// Returns the ports on which the nodes of a temporary cluster believe they listen, by node number. The status has
    /// the ports that are really open. Returns none for the user's cluster, in which the two are the same.
    private static func announcedPorts(of status: ClusterStatus, in layout: Layout) throws(Failure) -> [NodeName: Int] {
        guard try reporting(TemporaryRoot(around: layout)) != nil else { return [:] }
        var plan = try layout.loadPlan()
        plan.rolesOfNodes = status.roles
        return status.servers.reduce(into: [:]) { $0[$1.name] = plan.node($1.name).port }
    }
}
