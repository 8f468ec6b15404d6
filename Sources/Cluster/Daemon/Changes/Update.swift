import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Gives nodes the settings and the files that their next processes are to have. It starts none of them.
struct Update {
    let applied: AppliedConfiguration
    let nodes: NodeRegistry
    let comparer: Comparer
    let store: any NodeStore
    let platform: any Platform
    let gate: StartGate
    let saver: StateSaver
    let events: EventLog

    /// Prepares the `start` or `restart` of one node. Without `--update`, it keeps its settings.
    func prepareStart(of node: Node, isRequested: Bool, shell: [String: String]?) throws(APIError) {
        guard isRequested else { return try keepSettings(of: [node]) }
        let latest = try comparer.read(in: shell, isExact: true)
        try comparer.check(latest, for: [node])
        try store.reloadTemplates(of: latest.plan, for: .edits)
        let own = try comparer.compare([node], with: latest, inDetail: true)
        // `restart all` sends a request for each node, and only the first has to look at the others.
        let others = try comparer.compare(
            latest === applied.current ? [] : nodes.all.filter { $0 !== node },
            with: latest
        )
        try requirePrograms(of: own)
        var changes = Changes(existing: own.map(\.wanted), all: nodes.all.map { $0.wanted(by: latest) })
        changes.replace(own.map { ($0.node.settings, $0.wanted) })
        try platform.check(changes, in: latest, isInUse: true)
        try renew(own, from: latest, isRequested: true)
        apply(latest, to: others)
    }

    /// Prepares starts with the nodes' present settings. Clones still get the changes of node-1.
    func keepSettings(of starting: [Node]) throws(APIError) {
        for node in starting {
            do throws(APIError) {
                try store.reloadTemplate(node.planned.template, for: .edits)
                let files = try store.changedFiles(
                    of: node.stored,
                    among: nodes.planned,
                    in: node.configuration.plan,
                    inDetail: true
                )
                try install([Drift(node: node, wanted: node.planned, files: files)], isRequested: false)
            } catch {
                if applied.current.plan.original != nil { throw error }
                // A node that keeps its files starts without the template.
                DaemonLog.write("cannot tell whether the template has changed: \(error)")
            }
        }
    }

    /// Throws if a program is gone, as in the middle of a clean build. The old processes are better than none.
    func requirePrograms(of drifts: [Drift]) throws(APIError) {
        guard let drift = drifts.first(where: { !$0.missing.isEmpty }) else { return }
        throw APIError(
            .configuration,
            "the command needs \(drift.missing[0]), which is not there; nothing was restarted. "
                + (drift.keys.contains("command")
                    ? "Make it, or correct the command" : "If it is not needed: supervisor restart all")
        )
    }

    /// Gives nodes that are about to start the settings of a configuration, and their files.
    ///
    /// - Parameter isRequested: whether the user has asked for the template's changes.
    func renew(_ drifts: [Drift], from latest: Configuration, isRequested: Bool) throws(APIError) {
        try install(drifts, isRequested: isRequested)
        gate.awaitMoves(of: drifts.filter { $0.wanted.leavesPorts(of: $0.node.settings) }.map(\.node))
        for drift in drifts { drift.node.plan(drift.wanted, from: latest) }
        saver.changed()
    }

    /// Puts a configuration in force for the cluster as a whole, and for those of these nodes that need no new process.
    ///
    /// - Parameter startsNodes: false keeps the variables for later nodes, unless cluster.yaml has changed.
    func apply(_ latest: Configuration, to drifts: [Drift], startsNodes: Bool = true) {
        for drift in drifts where drift.reasons.isEmpty { drift.node.follow(drift.wanted, from: latest) }
        if startsNodes || latest.plan != applied.current.plan { applied.current = latest }
        saver.changed()
    }

    private func install(_ drifts: [Drift], isRequested: Bool) throws(APIError) {
        // Clones of the user's node-1 are there to run what it runs.
        let takesAll = isRequested || applied.current.plan.original != nil
        let haveMoved = drifts.contains { $0.wanted.leavesPorts(of: $0.node.settings) }
        let taken = drifts.map { drift in
            takesAll ? drift.files : haveMoved || drift.files.hasOtherPort ? drift.files.rendered : FileChanges()
        }
        try markAsReplaced(zip(drifts.map(\.node), taken))
        for (var drift, files) in zip(drifts, taken) {
            let node = drift.node
            try store.install(files, in: node.stored)
            let outdated = drift.files.paths.filter { !files.paths.contains($0) }
            drift.files = files
            let data = files.incidental.filter { $0.kind == .regular && $0.roster == nil }.map(\.path)
            node.outOfDate = []
            node.renewal = Node.Renewal(
                reasons: node.renewal.reasons + drift.reasons + data,
                updated: node.renewal.updated + files.written.filter { $0.kind == .regular }.map(\.path),
                outdated: outdated
            )
            warn(node, keeps: files.spared, Self.reasonToSpare)
            warn(node, keeps: files.keptWithOldPeers, "changed in its folder, so without the present peers")
            if node.renewal.reasons.isEmpty { continue }
            // The advice on the last crash is about what has just been replaced.
            node.history.explanation = nil
            let message = "\(node.name): gets the new \(ReadableText.few(node.renewal.reasons))"
            events.record(.nodeState, node: node.name, message: message)
        }
    }

    /// Says once which files stay in nodes that are not restarted, although they have left the template.
    func spareFiles(of drifts: [Drift]) throws(APIError) {
        for drift in drifts where !drift.files.spared.isEmpty {
            try store.install(FileChanges(spared: drift.files.spared), in: drift.node.stored)
            warn(drift.node, keeps: drift.files.spared, Self.reasonToSpare)
        }
    }

    private static let reasonToSpare = "gone from the template, but changed or in use in the node"

    private func warn(_ node: Node, keeps paths: [String], _ reason: String) {
        if paths.isEmpty { return }
        events.record(
            .warning,
            node: node.name,
            message: "\(node.name) keeps its own \(ReadableText.few(paths)): \(reason)"
        )
    }

    /// Records that running processes have older files than their folders are about to have. If this daemon is killed
    /// before the restart, the next one still finds them out of date.
    private func markAsReplaced(_ changes: some Sequence<(Node, FileChanges)>) throws(APIError) {
        var isMarked = false
        for (node, files) in changes where node.hasProcess {
            for path in files.paths {
                node.started?.inputs?[path] = .replaced
                isMarked = true
            }
        }
        if isMarked { try withAPIError(.internalError, "cannot update the nodes") { try saver.saveNow() } }
    }
}
