import Basics
import Bench
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Workload

extension Verb {
    package static let bench = Verb(
        name: "bench",
        summary: "measure how fast values spread in the running mesh",
        operands: "broadcast",
        operandCount: 1...1,
        options: [
            BenchOptions.rate, BenchOptions.seconds, BenchOptions.size, BenchOptions.from, BenchOptions.poll,
            BenchOptions.churn,
            SpreadPage.output, SpreadPage.label, SpreadPage.beside,
        ],
        details: """
            Prints the time until half, 90 % and all nodes have a value, the share that never gets it, and the bytes sent for
            each byte delivered, and saves a page with the curve. Exits with code 1 if a value was lost without churn. The
            values stay in the nodes.

            If hunt.yaml says how to write and read, the bench reads each node until it shows the value. Otherwise it submits
            transactions over WebSocket, and joins the mesh as a peer to see them arrive; it then also prints throughput,
            messages per transaction and duplicates.

            --churn measures a temporary copy of the cluster, so your nodes keep their data, and need not run.
            """,
        examples: [
            ("bench broadcast", "for 10 s, to all nodes in turn"),
            ("bench broadcast --rate max --seconds 20 --from 1", "as fast as possible, to node-1"),
            ("bench broadcast --churn 50%/min --beside spread-1.html", "replace nodes meanwhile, and compare"),
        ],
        run: BenchVerb.run
    )
}

enum BenchVerb {
    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let options = try BenchOptions(invocation)
        let layout = try invocation.layout()
        let page = try SpreadPage(invocation, layout)
        if options.churn != nil { return try page.show(measureCopy(of: layout, options, invocation)) }
        let client = try ControlClient(invocation)
        let status = try client.status()
        let described = try HuntPlan.describing(status, in: layout)
        guard described != nil || options.minPause != nil else {
            return try measureAsPeer(options, client, page, invocation)
        }
        let plan = if let described { described } else { try HuntPlan.load(in: layout) }
        try page.show(PolledBench(LiveCluster(plan, status, in: layout, invocation), options, invocation).run())
    }

    private static func measureAsPeer(
        _ options: BenchOptions,
        _ client: ControlClient,
        _ page: SpreadPage,
        _ invocation: Invocation
    ) throws(Failure) {
        let load = try options.transactionLoad(of: invocation.verb)
        CurrentProcess.raiseDescriptorLimit()
        let conditions = try BenchConditions(client)
        var line = LiveLine(invocation.console)
        defer { line.clear() }
        let report: BroadcastReport
        do {
            let bench = try BroadcastBench(load, conditions.before) { line.draw($0) }
            report = BroadcastReport(bench, copies: try bench.run())
        } catch let error where error.exitCode == .failed && error.advice == nil {
            guard conditions.before.hasPools else { throw error.advisingToDescribe }
            throw Failure(.failed, error.message, advice: "Read the nodes' pools instead, with: --poll 10ms")
        }
        line.clear()
        var result = report.result(invocation.console.style)
        try conditions.describe(in: &result)
        for note in report.notes { invocation.console.note(note) }
        try page.show(result)
    }

    /// Measures a copy like that of `run`, whose daemon cleans up if this process is killed.
    private static func measureCopy(of layout: Layout, _ options: BenchOptions, _ invocation: Invocation)
        throws(Failure) -> SpreadResult
    {
        var plan = try HuntPlan.load(in: layout)
        if layout.runningDaemon != nil {
            plan.cluster.nodes = max(1, try ControlClient(invocation).status().nodes.count)
            invocation.console.note("measuring a copy, without the data and the faults of your running cluster")
        }
        try plan.requireReads(toTell: "how values spread")
        try Churn.requirePossible(in: plan.cluster, options)
        let signals = try reporting(SignalWatch([.interrupt, .terminate, .hangUp]))
        let mesh = try TemporaryMesh(forCommand: plan.cluster, in: layout, copyingWhole: [], onFreePorts: false)
        for warning in mesh.warnings { invocation.console.note(warning) }
        plan.cluster = mesh.plan
        let result = Result { () throws(Failure) in
            let status = try start(mesh, signals, invocation)
            return try PolledBench(LiveCluster(plan, status, in: mesh.layout, invocation), options, invocation)
                .run()
        }
        try mesh.stopAndDelete(invocation.console)
        return try result.get()
    }

    private static func start(_ mesh: TemporaryMesh, _ signals: SignalWatch, _ invocation: Invocation) throws(Failure)
        -> ClusterStatus
    {
        _ = try mesh.daemon(invocation.console).start()
        let client = try ControlClient(mesh.layout, DaemonWaiter(invocation, mesh.layout, signals))
        let formation = try Formation(client, invocation.console)
        _ = try client.addNodes(AddNodes(.configured))
        do {
            let progress = FormationProgress(wanted: mesh.plan.nodes)
            return try formation.wait(from: progress, until: invocation.deadlineForNodes()).status
        } catch let error where error.exitCode != .interrupted {
            // The usual advice names verbs for a cluster that is about to be deleted.
            let advice = "Find out why with: supervisor up, or give the whole bench more time with --timeout"
            throw Failure(error.exitCode, "nothing was measured: \(error.message)", advice: advice)
        }
    }
}
