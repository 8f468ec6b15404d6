import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

extension Cluster {
    /// Starts existing nodes that are not running, and creates new ones.
    ///
    /// - Parameter updates: whether existing nodes get the files that have changed in the template.
    /// - Returns: the nodes being started, and the paths that were skipped.
    func addNodes(_ request: AddNodes, updates: Bool) throws(APIError) -> NodeNames {
        try requireStarting()
        try wire.requireForNodes()
        try checkMembers(request)
        // Reread the template, which may have been fixed since. Other changes to the configuration need a new daemon.
        let fresh = ClusterSetup(plan: setup.plan, template: try TemplateFolder.load(setup.plan, layout))
        let idle = nodes.filter(\.isIdle)
        let running = Set(nodes.map(\.number)).subtracting(idle.map(\.number))
        let leaving = nodes.filter { $0.lifecycle.state == .stopping }
        let outcome = try Preflight(layout, fresh, loopback).check(
            request,
            known: record.nodes,
            running: running,
            deleted: folderWatch.deleted,
            isInUse: hasRunNodes
        )
        let new = try createNodes(outcome, fresh, isPublic: request.isPublic)
        folderWatch.deleted.subtract(outcome.selection.new)
        for node in nodes { node.program = outcome.programs[node.number] ?? node.program }
        let waiting = (idle + leaving).filter { outcome.selection.existing.contains($0.number) }
        for node in waiting { (node.updated, node.outdated) = ([], []) }
        let inPlace = new.filter { outcome.files[$0.number] == nil }
        try compareWithTemplate(waiting + inPlace, fresh.template, updates: updates)
        let starting = waiting + new
        for node in starting { node.handle { $0.startRequested(at: loop.now) } }
        hooks.retry()
        syncFoldersToDisk(of: new.filter { outcome.files[$0.number] != nil })
        let skipped = outcome.selection.skipped.map { layout.nodePath(NodeName.name(of: $0)) }
        let takenBack = new.filter { outcome.kept[$0.number] != nil }
        return NodeNames(starting.map(\.name), skipped: skipped, takenBack: takenBack.map(\.name))
    }

    /// The policy of a new node, and of one that is reset.
    var lifecyclePolicy: LifecyclePolicy {
        var policy = setup.plan.lifecycle
        if !options.killsUnresponsiveNodes { policy.health = nil }
        return policy
    }

    /// Checks that the cluster can run the hook `adding`, which needs nodes that are members already.
    private func checkMembers(_ request: AddNodes) throws(APIError) {
        guard case .more = request.amount, setup.plan.hooks.commands[.adding] != nil, !hooks.hasMembers,
            let node = nodes.first(where: { $0.lifecycle.state != .ready })
        else { return }
        throw APIError(
            .conflict,
            "cannot add nodes: \(node.name) is \(node.lifecycle.state.rawValue), and the hook `adding` has to wait until all nodes are ready\n"
                + "Start or remove \(node.name) first"
        )
    }

    /// Flushes the folders to the disk once the mesh has formed. Flushing earlier would slow the start.
    func syncFoldersToDisk(of nodes: [Node]) {
        if nodes.isEmpty || copy != nil { return }
        folderSync.add(nodes.map { layout.nodePath($0.name) })
        waiters.once({ [unowned self] in isComplete }, orAfter: Self.meshTimeout, then: folderSync.begin)
    }

    private static let meshTimeout: Duration = .seconds(5)

    /// Whether every node that shall run is ready and linked.
    private var isComplete: Bool {
        formation.isFormed && formation.readyCount == nodes.count(where: \.isMeantToRun)
    }

    /// - Throws: if the cluster is going down, or if this daemon only finishes an interrupted `down`.
    func requireStarting() throws(APIError) {
        if shutdown != nil { throw .goingDown }
        if !setup.canStart {
            throw APIError(.unavailable, "a `supervisor down` was interrupted; finish it with: supervisor down")
        }
    }

    /// Creates the folders, records them in the state file, then moves them into place, so that a crash never leaves a
    /// folder of unknown origin.
    private func createNodes(_ outcome: Preflight.Outcome, _ setup: ClusterSetup, isPublic: Bool) throws(APIError)
        -> [Node]
    {
        if outcome.selection.new.isEmpty { return [] }
        do throws(SystemCallError) {
            var new: [Node] = []
            for number in outcome.selection.new {
                let settings = setup.settings(number, isPrivateByRequest: !isPublic)
                // Kept folders and the user's own have no files to be made.
                let files = outcome.files[number]
                let folder =
                    if let files { try folders.prepare(settings.name, files) } else {
                        outcome.kept[number] ?? .original
                    }
                let lifecycle = NodeLifecycle(policy: lifecyclePolicy)
                let node = Node(self, settings, isPrivateByRequest: !isPublic, folder: folder, lifecycle)
                node.updated = try outcome.clones[number]?.complete() ?? []
                new.append(node)
            }
            try commit(new, prepared: new.filter { outcome.files[$0.number] != nil })
            return new
        } catch {
            DaemonLog.noting { _ = try folders.clearLeftovers() }
            let advice = error.isDiskFull ? "; make room on the disk, then try again" : ""
            throw APIError(.internalError, "cannot create the nodes' folders: \(error)\(advice)")
        }
    }

    /// Adds the nodes to the cluster; all of them or none.
    ///
    /// - Parameter prepared: those of them whose folders have just been made.
    private func commit(_ new: [Node], prepared: [Node]) throws(SystemCallError) {
        for node in new { insert(node) }
        do {
            try stateSaver.saveNow()
            for node in prepared { try folders.moveIntoPlace(node.name) }
        } catch {
            for node in new { forget(node) }
            for node in prepared {
                DaemonLog.noting { _ = try folders.delete(node.name, node.folder) }
            }
            throw error
        }
        for node in new {
            events.record(.nodeAdded, node: node.name, message: "\(node.name): created", state: .created)
        }
    }
}

extension Node {
    /// Whether `up` starts the node.
    fileprivate var isIdle: Bool {
        switch lifecycle.state {
        case .created, .stopped, .failed, .backoff: true
        case .starting, .ready, .unready, .paused, .stopping: false
        }
    }
}

extension APIError {
    static let goingDown = APIError(.unavailable, "the cluster is going down")
}
