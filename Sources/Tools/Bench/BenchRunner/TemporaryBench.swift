import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import LiveValues
import Posix
import Supervision
import Workload

/// Measures a temporary cluster like that of `run`, whose daemon cleans up if this process is killed.
struct TemporaryBench {
    private let project: Layout
    private var plan: ClusterPlan
    private var options: BenchOptions
    private var invocation: Invocation
    /// The user's own cluster; nil if it is not running, or has no nodes.
    private let running: ClusterStatus?

    /// Plans the cluster, and refuses the mistakes that can be found before any node starts.
    init(of project: Layout, _ options: BenchOptions, _ invocation: Invocation) throws(Failure) {
        try project.refuseNodeFolder()
        self.project = project
        self.options = options
        self.invocation = invocation
        let status = project.runningDaemon == nil ? nil : try ControlClient(invocation).status()
        running = status?.nodes.isEmpty == false ? status : nil
        plan = try invocation.builtPlan(in: project)
        // If no single role grows with `up N`, the temporary cluster has the nodes of cluster.yaml.
        if let nodes = running?.nodes { _ = plan.resize(to: nodes.count, among: nodes.map(\.role)) }
        self.invocation.console.recordedLabels = RecordedLabels(of: plan, project)
        let sources = Invocation.expandingRoles(in: options.typedSources, by: plan, self.invocation.console.labels)
        try self.options.chooseSources([sources], of: invocation.verb)
        try checkOptions()
    }

    func run() throws(Failure) -> SpreadResult {
        let console = invocation.console
        invocation.noteUnused(by: plan, in: project)
        for note in notes { console.note(note) }
        let signals = try reporting(SignalReceiver([.interrupt, .terminate, .hangUp]))
        let mesh = try TemporaryMesh(
            forCommand: plan,
            in: project,
            copyingWhole: try wholePaths(),
            onFreePorts: false,
            isMeasured: true
        )
        for warning in mesh.warnings(console.labels) { console.note(warning) }
        let result = Result { () throws(Failure) in try measure(mesh, signals) }
        let said = if case .failure(let failure) = result { failure.message.plain } else { "" }
        let refusal = mesh.refusal(besidesLogs: said)
        try mesh.stopAndDelete(console)
        do {
            let measured = try result.get()
            if let refusal, refusal.hasTarget { console.note(sentence: refusal.note) }
            return measured
        } catch {
            let isExplained = refusal?.isCertain == true && error.exitCode != .interrupted
            let error = isExplained ? error.advising(refusal?.note.labelled(with: console.labels)) : error
            // The error would otherwise get the labels of the user's own nodes.
            throw Failure(error.exitCode, error.message.labelled(with: console.labels), advice: error.advice)
        }
    }

    private func measure(_ mesh: TemporaryMesh, _ signals: SignalReceiver) throws(Failure) -> SpreadResult {
        _ = try mesh.form(invocation, signals) { error, _ in explain(failedStart: error) }
        // BroadcastBench does not watch this signal, and would go on after its terminal has closed.
        SignalReceiver.unblock([.hangUp])
        do {
            let client = try ControlClient(mesh.layout, DaemonWaiter(invocation, mesh.layout, signals))
            var result = try BenchVerb.measure(client, describedIn: project, copy: mesh.plan, options, invocation)
            result.failure = result.failure.map(explain(failedRun:))
            return result
        } catch {
            throw explain(failedRun: error)
        }
    }

    /// Returns the paths of `--copy`, and hunt.yaml if its commands may need files. For built-in nodes, a temporary
    /// cluster gets the project's files only if some path is named.
    private func wholePaths() throws(Failure) -> [String] {
        let named = try TemporaryMesh.wholePaths(invocation)
        guard options.alwaysPolls, !plan.runsOwnPrograms, try HuntPlan.exists(in: project) else { return named }
        return named + [Directory.resolved(project.path(of: "hunt.yaml"))]
    }

    private func checkOptions() throws(Failure) {
        if let missing = options.sources?.first(where: { !names.contains($0) }) {
            throw Failure(
                .failed,
                "the command measures \(description). That cluster has no \(missing)",
                advice: "Choose one of the temporary cluster's nodes for --from"
            )
        }
        if options.alwaysPolls {
            let requests = try HuntPlan.load(in: project)
            _ = try PolledBench.valueBytes(for: requests, options, of: invocation.verb)
            try requests.requireReads(toTell: "how values spread")
        } else if plan.carrier.hasConnections, try !HuntPlan.exists(in: project) {
            _ = try options.transactionLoad(of: invocation.verb)
        }
        try Churn.requirePossible(in: plan, options)
    }

    // MARK: Messages

    private var names: [NodeName] { plan.nodeNames }

    private var description: String {
        let labels = invocation.console.labels
        let range = plan.nodes == 1 ? "node-1" : "node-1 to \(NodeName(plan.nodes))"
        return "a temporary cluster with \(labels.isEmpty ? range : labels.few(names)), set up by cluster.yaml"
    }

    private var notes: [String] {
        guard options.replacesNodes, plan.sample(of: plan.largestRole).worksOutsideItsFolder(in: project) else {
            return [noteOnCluster]
        }
        return [
            noteOnCluster,
            "a newcomer finds what earlier nodes have written in its `directory`; "
                + "for an empty start, write `directory: \"{{name}}\"` in cluster.yaml",
        ]
    }

    /// Says what is measured, and how that differs from the user's running cluster.
    private var noteOnCluster: String {
        var sentences = ["measuring \(description)"]
        guard let running else { return sentences[0] }
        sentences.append(
            running.nodes.count == plan.nodes
                ? "Only the number of nodes is taken from your running cluster"
                : "Your running cluster has \(ReadableText.count(running.nodes.count, "node"))"
        )
        if running.faultCount > 0 {
            sentences.append("The faults that you have set do not apply to the temporary cluster")
        }
        if options.churn == nil {
            sentences.append("To measure your running cluster, which then keeps the values, add --in-place")
        }
        return sentences.joined(separator: ". ")
    }

    /// Replaces the advice of a mesh that has not formed, because that advice is about a cluster that will be deleted.
    private func explain(failedStart error: Failure) -> Failure {
        error.prefixed(with: "nothing was measured")
            .advising("Find out why with: supervisor up, or give the whole bench more time with --timeout")
    }

    /// Says how to get nodes that the advice of a failure can be tried on.
    private func explain(failedRun error: Failure) -> Failure {
        guard error.exitCode == .failed, options.churn == nil, let advice = error.advice else { return error }
        return error.advising(
            "The temporary cluster has been deleted. To examine the nodes after a run, "
                + "start your own cluster, and repeat the command with --in-place\n\(advice)"
        )
    }
}
