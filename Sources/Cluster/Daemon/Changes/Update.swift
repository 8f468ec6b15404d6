import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Gives nodes the settings and the files that their next processes are to have. It starts none of them.
///
/// A node gets files only while it has no process. A running program may have them open, or write to them as it stops.
struct Update {
    let applied: AppliedConfiguration
    let nodes: NodeRegistry
    let comparer: Comparer
    let store: any NodeStore
    let platform: any Platform
    let gate: StartGate
    let saver: StateSaver
    let events: EventLog
    let data: FolderData

    /// Prepares a `start` or a `restart`. Without `--update`, the nodes keep their settings.
    func prepareStart(of chosen: [Node], isRequested: Bool, shell: [String: String]?) throws(APIError) {
        guard isRequested, !chosen.isEmpty else { return try keepSettings(of: chosen) }
        let latest = try comparer.read(in: shell, isExact: true)
        try comparer.check(latest, for: chosen)
        try data.check(latest, for: chosen, among: nodes.all)
        try store.reloadTemplates(of: latest.plan, for: .edits)
        platform.observe(chosen)
        let own = try comparer.compare(chosen, with: latest)
        // `restart all` may send a request for each node, and only the first has to look at the others.
        let rest = latest === applied.current ? [] : nodes.all.filter { node in !chosen.contains { $0 === node } }
        let others = try comparer.compare(rest, with: latest)
        try requirePrograms(of: own)
        var changes = Changes(existing: own.map(\.wanted), all: nodes.all.map { $0.wanted(by: latest) })
        changes.replace(own.map { ($0.node.settings, $0.wanted) })
        try platform.check(changes, in: latest, isInUse: true)
        try renew(own, from: latest, isRequested: true)
        apply(latest, to: others)
    }

    /// Prepares starts with the nodes' present settings. Clones still get the changes of node-1.
    func keepSettings(of starting: [Node]) throws(APIError) {
        let members = nodes.planned
        for node in starting {
            do throws(APIError) {
                try store.reloadTemplate(node.planned.template, for: .edits)
                let drift = Drift(node: node, wanted: node.planned)
                try deliver([drift], among: members, in: node.configuration.plan, isRequested: false)
            } catch {
                if applied.current.plan.original != nil { throw error }
                // A node that keeps its files starts without the template.
                DaemonLog.write("cannot tell whether the template has changed: \(error)")
            }
        }
    }

    /// Throws if a program is gone, as in the middle of a clean build. The old processes are better than none.
    func requirePrograms(of drifts: [Drift]) throws(APIError) {
        let lacking = drifts.filter { !$0.missing.isEmpty }
        guard let first = lacking.first else { return }
        let problem = "the command needs \(first.missing[0]), which is not there; nothing was restarted"
        let restart = Advice.restart(lacking.map(\.node), of: nodes.all.count).offered("If it is not needed")
        let advice = first.keys.contains("command") ? "Make it, or correct the command" : restart
        throw APIError(.configuration, "\(problem). \(advice)")
    }

    /// Gives nodes that are about to start the settings of a configuration, and their files.
    ///
    /// - Parameter isRequested: whether the user has asked for the template's changes.
    func renew(_ drifts: [Drift], from latest: Configuration, isRequested: Bool) throws(APIError) {
        if drifts.isEmpty { return }
        let members = nodes.all.map { $0.wanted(by: latest) }
        let described = drifts.filter { latest.plan.describes($0.wanted) }
        try deliver(described, among: members, in: latest.plan, isRequested: isRequested)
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

    // MARK: Files

    /// Copies the template's changes into the folders of stopped nodes. For a running node it only records a pending
    /// delivery, which ``deliverFiles(to:)`` carries out after the node's processes have exited.
    private func deliver(_ drifts: [Drift], among members: [NodeSettings], in plan: ClusterPlan, isRequested: Bool)
        throws(APIError)
    {
        // Two kinds of node get the template's changes even without --update. Clones of the user's node-1 must run the
        // same code as node-1. A job that ran with old files would be out of date at once, and run a second time.
        let takesAll = isRequested || applied.current.plan.original != nil
        let haveMoved = drifts.contains { $0.wanted.leavesPorts(of: $0.node.settings) }
        // A delivery includes the files that are no reason for a restart, such as lists of the present members.
        let changes = try drifts.map { drift throws(APIError) in
            try store.changedFiles(of: drift.stored, among: members, in: plan, inDetail: true)
        }
        for (var drift, files) in zip(drifts, changes) {
            let node = drift.node
            let isComplete = takesAll || node.isJob || node.ledger.delivery?.isComplete == true
            let takesAny = isComplete || haveMoved || files.hasOtherPort
            let required = takesAny ? files.rendered : FileChanges()
            drift.files = isComplete ? files : required
            if !node.hasProcesses {
                try install(drift.files, in: node)
            } else if takesAny {
                node.ledger.delivery = .init(isComplete: isComplete, expected: drift.files.paths)
            }
            noteRenewal(drift, leavingOut: files.paths.filter { !drift.files.paths.contains($0) })
        }
    }

    /// Compares the folder of a node whose processes have just ended, and installs the files that it is waiting for.
    func deliverFiles(to node: Node) {
        guard let delivery = node.ledger.delivery.take() else { return }
        store.forgetComparison(of: node.stored)
        do throws(APIError) {
            let files = try store.changedFiles(
                of: node.stored,
                among: nodes.all.map { $0.wanted(by: node.configuration) },
                in: node.configuration.plan,
                inDetail: true
            )
            try install(delivery.isComplete ? files : files.rendered, in: node)
            let written = files.kept.filter(delivery.expected.contains)
            warn(node, keeps: written, "changed in its folder while it stopped")
            node.ledger.renewal.updated.removeAll(where: written.contains)
            node.ledger.renewal.reasons.removeAll(where: written.contains)
        } catch {
            node.warn(error.message, advice: "Remove the cause, then type: supervisor up --update")
            if node.isWanted { node.ledger.failure = error.message }
        }
    }

    private func install(_ files: FileChanges, in node: Node) throws(APIError) {
        try store.install(files, in: node.stored)
        warn(node, keeps: files.spared, "gone from the template, but changed or in use in the node")
        warn(node, keeps: files.keptWithOldPeers, "changed in its folder, so without the present peers")
    }

    private func noteRenewal(_ drift: Drift, leavingOut outdated: [String]) {
        let (node, files) = (drift.node, drift.files)
        node.ledger.renewal.reasons +=
            drift.reasons + files.incidental.filter { $0.kind == .regular && $0.roster == nil }.map(\.path)
        node.ledger.renewal.updated += files.written.filter { $0.kind == .regular }.map(\.path)
        node.ledger.renewal.outdated = outdated
        node.ledger.renewal.variables = drift.variables
        node.ledger.outOfDate = []
        let reasons = ReadableText.few(node.ledger.renewal.reasons)
        if reasons.isEmpty { return }
        // The advice on the last crash is about what is being replaced.
        node.explainExit(nil)
        events.record(.nodeState, node: node.name, message: "\(node.name): gets the new \(reasons)")
    }

    /// Says once which files stay in nodes that are not restarted, although they have left the template.
    func spareFiles(of drifts: [Drift]) throws(APIError) {
        for drift in drifts { try install(FileChanges(spared: drift.files.spared), in: drift.node) }
    }

    private func warn(_ node: Node, keeps paths: [String], _ reason: String) {
        if paths.isEmpty { return }
        let message = "\(node.name) keeps its own \(ReadableText.few(paths)): \(reason)"
        events.record(.warning, node: node.name, message: message)
    }
}
