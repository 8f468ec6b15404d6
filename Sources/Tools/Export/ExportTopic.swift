import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import Supervision

/// What runs the nodes in place of the supervisor.
enum Engine: String, CaseIterable {
    case kubernetes, compose, systemd

    var name: String {
        switch self {
        case .kubernetes: "Kubernetes"
        case .compose: "Compose"
        case .systemd: "systemd"
        }
    }
}

/// A group of related settings, such as the hooks. An export to a given ``Engine`` translates the group, reports it in
/// a note, or fails.
///
/// ``fate(of:on:)`` has no default case, so a new topic or engine does not compile without a decision. A unit test
/// finds any property of ``NodeSettings`` that belongs to no topic.
enum ExportTopic: String, CaseIterable {
    case addresses, program, template, lists, hooks, gossip
    case job, publish, directory, variableFiles = "env_file", hostName = "hostname", keptData = "keep_data"
    case id = "hooks.init", maelstrom
    case terminal = "worker.tty", input = "worker.stdin", reports = "worker.reports", after
    case restartPolicy = "restart.policy", backoff = "restart.backoff", restartLimit = "restart.limit"
    case stopSignal = "stop.signal", stopTimeout = "stop.timeout"
    case readiness = "health.ready", startup = "health.startup", hangs = "health.timeout"
    case links = "mesh.links", startOrder = "mesh.start"
    case firewall = "public", regions, uplink, downlink, jitter, nat, natTimeout = "nat_timeout"

    enum Fate: Equatable {
        /// The node behaves as under `up`.
        case exported
        /// What differs depends on the node's texts or host, so the code that exports these writes the notes.
        case notedElsewhere
        /// The setting is left out, for this reason.
        case omitted(because: String)
        /// The engine does something similar, which this sentence describes.
        case noted(String)
        case refused(Sentence, advice: Sentence? = nil)
    }

    /// - Parameter hasShell: whether a shell starts the node's program.
    func fate(of node: NodeSettings, hasShell: Bool, on engine: Engine) -> Fate {
        let (lifecycle, usual, place) = (node.lifecycle, LifecyclePolicy(), node.place)
        let lacking = Fate.omitted(because: "\(engine.name) has no such setting")
        let unreal = Fate.omitted(because: "the nodes use the real network")
        func fate(_ fate: Fate, if isSet: Bool) -> Fate { isSet ? fate : .exported }

        return switch (self, engine) {
        case (.addresses, _), (.program, _), (.template, _), (.lists, _), (.hooks, _): .notedElsewhere
        case (.gossip, _), (.input, _), (.stopTimeout, _): .exported
        case (.id, _): fate(Self.refusalOfIDs, if: node.id != .unused)
        case (.maelstrom, _): fate(Self.refusalOfMaelstrom, if: node.maelstrom != nil)
        case (.terminal, .kubernetes), (.terminal, .compose): .exported
        case (.terminal, .systemd): fate(lacking, if: node.worker.usesTerminal)
        case (.reports, _): fate(lacking, if: node.worker.reports)

        case (.job, _): node.job.map { Self.fate(ofJob: $0, on: engine) } ?? .exported
        // Every engine keeps a server's folder until the user deletes it. The note on jobs says what becomes of theirs.
        case (.keptData, _):
            node.keepsData == true && !node.isJob && !node.usesOwnFolder
                ? Self.refusalOfDirectory(of: node) : .notedElsewhere
        case (.directory, _), (.publish, .systemd): .notedElsewhere
        case (.publish, .compose), (.hostName, .compose): .exported
        case (.publish, .kubernetes): fate(Self.portForwarding, if: !node.worker.publish.isEmpty)
        case (.hostName, .kubernetes): fate(Self.nameOfPod, if: node.worker.hostName != nil)
        case (.hostName, .systemd):
            fate(.omitted(because: "a service has the name of its host"), if: node.worker.hostName != nil)
        case (.variableFiles, _):
            fate(.noted(Self.noteOnVariableFiles(on: engine)), if: !node.worker.environmentFiles.isEmpty)

        case (.restartPolicy, _) where node.isJob: .exported
        case (.restartLimit, _) where node.isJob:
            fate(.noted("a job's retries end after `count`, however long they take"), if: node.retriesOfJob > 0)
        case (.after, .kubernetes) where node.isJob:
            fate(.noted(KubernetesJob.noteOnOrder), if: !node.prerequisites.isEmpty && node.job != .once)

        case (.after, .kubernetes): fate(lacking, if: !node.prerequisites.isEmpty)
        case (.after, .compose): .exported
        case (.after, .systemd): .notedElsewhere
        case (.startOrder, .kubernetes): fate(.noted(StatefulSet.noteOnOrder), if: node.mesh.start == .inTurn)
        case (.startOrder, .compose), (.startOrder, .systemd): fate(lacking, if: node.mesh.start == .inTurn)
        case (.links, _): fate(lacking, if: node.mesh.links != MeshPolicy().links)

        case (.restartPolicy, .kubernetes): fate(lacking, if: lifecycle.restart != usual.restart)
        case (.restartPolicy, .compose), (.restartPolicy, .systemd): .exported
        case (.backoff, .kubernetes), (.backoff, .compose): fate(lacking, if: lifecycle.backoff != usual.backoff)
        case (.backoff, .systemd): fate(Self.constantDelay, if: lifecycle.backoff != usual.backoff)
        case (.restartLimit, .kubernetes), (.restartLimit, .compose):
            fate(lacking, if: ![nil, usual.limit].contains(lifecycle.limit))
        case (.restartLimit, .systemd): .exported
        case (.stopSignal, .kubernetes), (.stopSignal, .compose): Self.fateOfSignal(of: node, hasShell, on: engine)
        case (.stopSignal, .systemd): .exported

        case (.readiness, .kubernetes): fate(Self.probeOverTCP, if: node.isReadyByPort && !hasShell)
        case (.readiness, .compose): fate(Self.noHealthCheck, if: node.isReadyByPort && !hasShell)
        case (.readiness, .systemd): .exported
        case (.startup, .kubernetes), (.startup, .systemd): .exported
        case (.startup, .compose):
            fate(
                node.isBuiltIn || node.readiness != nil || hasShell && node.isReadyByPort
                    ? Self.startPeriod : .omitted(because: "Compose has no health check for the node"),
                if: node.startupLimit != nil
            )
        case (.hangs, .kubernetes):
            fate(
                .noted("Kubernetes restarts a node whose port has closed, but not one that hangs"),
                if: node.hangLimit != nil && (node.isBuiltIn || node.readiness == nil)
            )
        case (.hangs, .compose), (.hangs, .systemd): fate(lacking, if: node.hangLimit != nil)

        case (.firewall, _):
            fate(
                .noted("the firewall of a private node is not exported; its program only gets PUBLIC=false"),
                if: !place.isPublic && !node.isBuiltIn
            )
        case (.regions, _): fate(unreal, if: place.region != nil)
        case (.uplink, _): fate(unreal, if: place.uplinkBytesPerSecond != nil)
        case (.downlink, _): fate(unreal, if: place.downlinkBytesPerSecond != nil)
        case (.jitter, _): fate(unreal, if: place.jitter > .zero)
        case (.nat, _): fate(unreal, if: place.nat != nil)
        case (.natTimeout, _): fate(unreal, if: place.natTimeout != NetworkPlace().natTimeout)
        }
    }

    /// Throws if a node has a setting without which it cannot run.
    static func requireExportable(_ plan: ClusterPlan, to engine: Engine) throws(Failure) {
        for node in plan.nodeNames.map(plan.node) {
            let fates = allCases.map { $0.fate(of: node, hasShell: false, on: engine) }
            for case .refused(let reason, let advice) in fates { throw Failure(.configuration, reason, advice: advice) }
        }
    }

    private static func refusalOfDirectory(of node: NodeSettings) -> Fate {
        .refused(
            "\(node.role.map { "the role \($0.name)" } ?? node.name.text) has keep_data, but would lose its data in an export, because its directory `\(node.workingDirectory)` is not on a volume",
            advice:
                "If it stores data, write directory: \"{{name}}\", or give the program a path in the folder {{name}}. "
                + "If it stores none, give it keep_data: false"
        )
    }

    private static func fateOfSignal(of node: NodeSettings, _ hasShell: Bool, on engine: Engine) -> Fate {
        let signal = node.lifecycle.stop.signal
        if hasShell {
            let tools =
                FirstProcess.ignoredSignals.contains(signal) ? "sh, sleep, grep and GNU's env" : "sh, sleep and grep"
            return .noted("a shell passes it on to the start script and its children, so the image needs \(tools)")
        }
        if engine == .kubernetes, signal != .terminate {
            return .noted("Kubernetes sends the image's signal, so build the image with STOPSIGNAL \(signal)")
        }
        if node.isBuiltIn || KnownServer(node.worker.command) != nil { return .exported }
        return .noted(
            "a container ends with its first process; if that only starts your server, write the command as [sh, -c, \"…\"]"
        )
    }

    private static func fate(ofJob kind: JobKind, on engine: Engine) -> Fate {
        switch (kind, engine) {
        case (.always, .kubernetes):
            .noted(
                "later roles do not wait for a Job, and its /data is not kept. "
                    + "Even with `always`, the job runs again only if you delete the Job and apply it again"
            )
        case (.always, .compose): .exported
        case (.always, .systemd):
            .noted(
                "with `always`, systemd runs the job at each boot, but not when you restart a role that comes after it"
            )
        case (.once, _):
            .noted(
                "with `once`, the job is switched off, and later roles start without it. "
                    + "The comment \(engine == .systemd ? "in the target" : "at the top") has the command that runs it"
            )
        }
    }

    private static func noteOnVariableFiles(on engine: Engine) -> String {
        switch engine {
        case .kubernetes:
            "the output only refers to a Secret for each file; the comment at its top shows how to make it"
        case .compose: "the output only refers to the files, so save it beside cluster.yaml"
        case .systemd: "the units only refer to the files; the comment in the target shows how to install them"
        }
    }

    private static let portForwarding = Fate.noted(
        "a manifest cannot open a port of your machine; run `kubectl port-forward` as the comment at its top shows"
    )
    private static let nameOfPod = Fate.noted(
        "other nodes can dial this name, but inside a pod, `gethostname` and HOSTNAME give the pod's name"
    )
    private static let constantDelay = Fate.noted("only `initial` is exported, so the delay of a restart never grows")
    private static let startPeriod = Fate.noted("Compose marks a slower node as unhealthy, but does not kill it")
    private static let probeOverTCP = Fate.noted(
        "without it, Kubernetes connects to PORT over TCP, and never finds a program ready that takes only UDP; "
            + "give such a program health.ready"
    )
    private static let noHealthCheck = Fate.noted(
        "without it, Compose cannot tell when a node is ready, so an update and `after` wait only for its start"
    )
    private static let refusalOfMaelstrom = Fate.refused(
        "these nodes cannot be exported: without the supervisor, nothing would carry their messages"
    )
    private static let refusalOfIDs = Fate.refused(
        "hooks.init cannot be exported: without the supervisor, nothing would tell a node the ids of the others",
        advice: "Do the hook's work beforehand or in the node's command, and export a cluster.yaml without that hook. "
            + "If the nodes need ids, write them into that file"
    )
}

extension NodeSettings {
    /// Whether the node runs a program of the user's own that is ready once it has its port.
    var isReadyByPort: Bool { !isBuiltIn && isPublic && readiness == nil && lifecycle.health != nil }

    /// Whether the working directory is the node's own folder, or lies in it.
    var runsInOwnFolder: Bool {
        !workingDirectory.hasPrefix("/")
            && workingDirectory.split(separator: "/").first { $0 != "." } == folderName[...]
            && !workingDirectory.contains("..")
    }

    /// Whether the program runs in the node's own folder, or is given a path in it.
    var usesOwnFolder: Bool {
        runsInOwnFolder
            || (worker.command + environment.values).contains { $0.contains("{{name}}/") || $0.contains("/{{name}}") }
    }

    /// How often an engine retries a job that fails. Nobody watches a deployed job, so there is always a limit.
    var retriesOfJob: Int { lifecycle.restart == .never ? 0 : (lifecycle.limit ?? IntensityLimit()).count }

    /// How long a start may take; nil unless the user has changed the limit.
    var startupLimit: Duration? { lifecycle.health.flatMap { $0.isStartupStrict ? $0.startup : nil } }

    /// How long the node may fail its health check; nil unless the user has changed the limit.
    var hangLimit: Duration? { lifecycle.health.flatMap { $0.isTimeoutStrict ? $0.timeout : nil } }
}
