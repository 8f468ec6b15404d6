import Basics
import BenchLoad
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import HuntModel
import LiveValues
import Posix
import Workload

// `bench broadcast` joins the mesh as a peer, with the target BenchLoad. With `--poll` or `--churn`, or if it cannot join,
// PolledBench writes and reads values instead. With `--churn`, Churn replaces nodes.
// Either way, a SpreadResult goes onto a SpreadPage.

extension Verb {
    package static let bench = Verb(
        name: "bench",
        summary: "measure how fast values spread through the running cluster",
        operands: "broadcast",
        operandCount: 1...1,
        options: [
            BenchOptions.rate, BenchOptions.seconds, BenchOptions.size, BenchOptions.from, BenchOptions.poll,
            BenchOptions.churn, TemporaryMesh.copy,
            SpreadPage.output, SpreadPage.label, SpreadPage.beside,
        ],
        details: """
            Writes values to the nodes, and prints how long a value takes to reach 50 %, 90 % and 100 % of the nodes. It
            also prints the share of nodes that a value never reaches. And it prints the network overhead: how many
            bytes the nodes send in order to deliver one byte of a value to one node. A page with a chart is saved. The
            values stay in the nodes afterwards.

            If the nodes accept transactions over WebSocket, each value is sent as a transaction. The command then joins
            the mesh as a peer, to see when each value reaches each node. It then also prints the throughput, the
            messages per transaction and the duplicates. For other programs, it uses `write` and `read` from hunt.yaml,
            and polls each node until the value appears.

            With --churn, nodes are replaced during the measurement. This happens in a temporary copy of the cluster, so
            your own nodes keep their data and do not have to be running.

            Without --churn, the command exits with code 1 if a value was lost.
            """,
        examples: [
            ("bench broadcast", "write for 10 seconds, to each node in turn"),
            ("bench broadcast --rate max --seconds 20 --from 1", "write as fast as possible, to node-1 only"),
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
        let options = try BenchOptions(invocation)
        let layout = try invocation.layout()
        let page = try SpreadPage(invocation, layout)
        invocation.console.noteQuickBuild()
        if options.churn != nil { return try page.show(measureCopy(of: layout, options, invocation)) }
        if invocation.arguments[TemporaryMesh.copy] != nil {
            throw .usage(
                "--copy needs --churn. It copies files into a temporary cluster, which only --churn creates. "
                    + "Without --churn, the command measures your running nodes",
                of: invocation.verb
            )
        }
        // Without a daemon, too, a wrong size is a mistake of usage. Its range depends on what the nodes take.
        if layout.runningDaemon == nil, try !HuntPlan.exists(in: layout) {
            _ = try options.transactionLoad(of: invocation.verb)
        }
        let client = try ControlClient(invocation)
        let status = try client.status()
        try status.refuseJobs(among: options.sources ?? [])
        let described = try HuntPlan.describing(status, in: layout)
        if options.minPause == nil, try described == nil ? true : status.prefersTransactions(client) {
            let result = try measureAsPeer(options, client, canRead: described != nil, invocation)
            if let result { return try page.show(result) }
            invocation.console.note(
                "no node takes the bench as a peer, so it uses hunt.yaml; --poll 10ms does so at once"
            )
        }
        let plan = if let described { described } else { try HuntPlan.load(in: layout) }
        try page.show(PolledBench(LiveCluster(plan, status, in: layout, invocation), options, invocation).run())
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
            let roundTrip = try client.layout.loadPlan().slowestRoundTrip(among: conditions.before.readyNumbers)
            load.timeout = Waits(settle: load.timeout, roundTrip: roundTrip).settle
        }
        if canRead, !conditions.before.members.contains(where: \.speaksWebSocket) { return nil }
        var line = LiveLine(invocation.console)
        defer { line.clear() }
        let report: BroadcastReport
        let meter: ByteMeter
        do {
            let bench = try BroadcastBench(load, conditions.before, client)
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
        } catch let error where error.exitCode == .failed && error.advice == nil {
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

    /// Measures a copy like that of `run`, whose daemon cleans up if this process is killed.
    private static func measureCopy(of layout: Layout, _ options: BenchOptions, _ invocation: Invocation)
        throws(Failure) -> SpreadResult
    {
        var plan = try HuntPlan.load(in: layout)
        // If no single role grows with `up N`, the copy has the nodes of cluster.yaml.
        let running = layout.runningDaemon == nil ? nil : try ControlClient(invocation).status().nodes
        let isResized = running.map { plan.cluster.resize(to: max(1, $0.count), among: $0.map(\.role)) } ?? false
        let names = (0..<plan.cluster.nodes).map { NodeName.name(of: $0 + 1) }
        let labels = invocation.console.labels
        let range = plan.cluster.nodes == 1 ? "node-1" : "node-1 to \(NodeName.name(of: plan.cluster.nodes))"
        let copy = "a temporary cluster with \(labels.isEmpty ? range : labels.few(names)), set up by cluster.yaml"
        if let missing = options.sources?.first(where: { !names.contains($0) }) {
            throw Failure(
                .failed,
                "with --churn, the command measures \(copy). That cluster has no \(labels.label(of: missing))",
                advice: "Choose one of the temporary cluster's nodes for --from"
            )
        }
        // A wrong size is refused before any node starts.
        _ = try PolledBench.valueBytes(for: plan, options, of: invocation.verb)
        if isResized {
            invocation.console.note(
                "measuring \(copy). Only the number of nodes is taken from your running cluster. "
                    + "The nodes' names, data and faults are not copied, nor are options that you gave to `add`"
            )
        }
        try plan.requireReads(toTell: "how values spread")
        try Churn.requirePossible(in: plan.cluster, options)
        if options.churn != 0, plan.cluster.sample(of: plan.cluster.largestRole).worksOutsideItsFolder(in: layout) {
            invocation.console.note(
                "a newcomer finds what earlier nodes have written in its `directory`; "
                    + "for an empty start, write `directory: \"{{name}}\"` in cluster.yaml"
            )
        }
        let signals = try reporting(SignalReceiver([.interrupt, .terminate, .hangUp]))
        let wholes = try TemporaryMesh.wholePaths(invocation)
        let mesh = try TemporaryMesh(forCommand: plan.cluster, in: layout, copyingWhole: wholes, onFreePorts: false)
        for warning in mesh.warnings(invocation.console.labels) { invocation.console.note(warning) }
        plan.cluster = mesh.plan
        let result = Result { () throws(Failure) in
            let status = try mesh.form(invocation, signals) { error, _ in
                let advice: Sentence =
                    "Find out why with: supervisor up, or give the whole bench more time with --timeout"
                return error.prefixed(with: "nothing was measured").advising(advice)
            }
            return try PolledBench(LiveCluster(plan, status, in: mesh.layout, invocation), options, invocation)
                .run()
        }
        try mesh.stopAndDelete(invocation.console)
        return try result.get()
    }
}
