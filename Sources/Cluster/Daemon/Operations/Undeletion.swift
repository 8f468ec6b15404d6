import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix
import Supervision

/// Carries out `undelete`: stops the nodes that are in the way, swaps their folders with those in an entry of the bin, and
/// starts the nodes that have come back.
package struct Undeletion {
    /// An entry that can be put back as the cluster is now.
    private struct Choice {
        let bin: Bin
        let entry: BinEntry
        let items: [BinEntry.Item]
        let plan: UndeletePlan
        /// The nodes that give way, and those that get another pool.
        let affected: [Node]
    }

    let parts: SharedParts
    let disposal: Disposal
    let executor: StepExecutor
    let hooks: Hooks
    let saver: StateSaver
    let up: UpOperation
    let presentState: () -> ClusterRecord

    private var nodes: NodeRegistry { parts.nodes }

    /// - Parameters:
    ///   - number: the entry's number; nil for the newest entry.
    ///   - done: gets the nodes that are being started.
    /// - Throws: if the request is refused. Nothing has changed then, and `done` is not called.
    package func begin(
        _ number: Int?,
        shell: [String: String]?,
        done: @escaping (Result<AffectedNodes, APIError>) -> Void
    )
        throws(APIError)
    {
        let choice = try choose(number)
        let wasDown = !nodes.all.contains(where: \.isWanted)
        executor.begin(.stop(.request), for: choice.affected)
        let haveStopped = {
            hooks.running == nil && !choice.affected.contains { nodes.activity(of: $0) == .stopping || $0.isEnding }
        }
        parts.waiters.once(haveStopped) {
            do throws(APIError) {
                // Other requests may have changed the cluster meanwhile.
                try parts.activity.check(.undelete)
                let choice = try choose(choice.entry.number)
                try swap(choice)
                start(after: choice, all: wasDown, shell: shell, done: done)
            } catch {
                done(.failure(error))
            }
            parts.waiters.checkInNextTurn()
        }
    }

    // MARK: Deciding

    private func choose(_ number: Int?) throws(APIError) -> Choice {
        guard let bin = disposal.store.bin else { throw APIError(.conflict, "a temporary cluster has no bin") }
        if disposal.isRemoving { throw APIError(.conflict, "nodes are being removed; try again when they are gone") }
        let entry = try bin.entry(number)
        let items = try withAPIError(.internalError, "cannot read the bin") { try entry.items() }
        var earlier = try entry.record()
        try earlier?.requireFile(for: parts.plan, in: parts.layout)
        try earlier?.assignRoles(by: parts.plan, in: parts.layout)
        let plan = UndeletePlan(entry.command, items, from: earlier, into: presentState())
        var affected = plan.displaced.compactMap { nodes[$0.name] }
        let roles = plan.returning.map(\.role?.name)
        if let node = affected.first(where: { $0.isMarked && !roles.contains($0.role) }) {
            let way = Advice.remove([node]).then("supervisor undelete \(entry.number)")
            let problem: Sentence =
                "\(node: node.name) has the place of a deleted node of another role, and `keep_data` protects it"
            throw APIError(.conflict, way.offered("\(problem); nothing was changed\nTo move it into the bin anyway"))
        }
        for item in items {
            if let obstacle = obstacle(to: item, plan) {
                throw APIError(.conflict, "cannot bring back \(entry.path(of: item)), because \(obstacle)")
            }
            if case .pool(let name) = item, let node = nodes[name] { affected.append(node) }
        }
        return Choice(bin: bin, entry: entry, items: items, plan: plan, affected: affected)
    }

    private func obstacle(to item: BinEntry.Item, _ plan: UndeletePlan) -> String? {
        switch item {
        case .savedPool:
            return nil
        case .pool(let name):
            return nodes[name] == nil ? "the cluster has no \(name). Bring back that node first" : nil
        case .folder(let name):
            guard plan.returning.contains(where: { $0.name == name }) else {
                return "the entry has no record of that node. Move the folder out of the bin yourself"
            }
            // The bin erases its entries in the end, so it must not get a folder that the user owns or has kept.
            let path = parts.layout.nodePath(name)
            let isOurs = nodes[name].map { $0.folder != .original && $0.folder == (try? FolderIdentity.read(in: path)) }
            guard isOurs != true, (try? FileInfo(at: path)) != nil else { return nil }
            return "\(path) is in its place, and `down` would not delete that folder. Move it away, and try again"
        }
    }

    // MARK: Acting

    private func swap(_ choice: Choice) throws(APIError) {
        if let node = choice.affected.first(where: { !$0.lifecycle.isAtRest }) {
            throw APIError(.conflict, "another request has started \(node: node.name); nothing was brought back")
        }
        let made = try withAPIError(.internalError, "cannot write to the bin") {
            try saver.saveNow()
            return try disposal.makeEntry(for: .undelete)
        }
        guard let new = made else { preconditionFailure("the cluster has a bin") }
        let displaced = choice.plan.displaced.compactMap { nodes[$0.name] }
        for node in displaced { disposal.platform.release(node) }
        let result = Result { () throws(APIError) in
            try choice.bin.swap(choice.entry, with: new, leadingTo: choice.plan.next)
        }

        // After an error, only some folders have moved, so the nodes follow what is on the disk.
        let isIn = { (entry: BinEntry, name: NodeName) in
            (try? FileInfo(at: entry.path(of: .folder(ofNode: name)))) != nil
        }
        disposal.forget(displaced.filter { isIn(new, $0.name) || (try? result.get()) != nil })
        try add(choice.plan.returning.filter { !isIn(choice.entry, $0.name) && nodes[$0.name] == nil })
        nodes.isSetUp = choice.plan.next.isSetUp
        saver.restore()
        disposal.trimBin()
        try result.get()
    }

    private func add(_ returning: [NodeRecord]) throws(APIError) {
        let recorded = RecordedNodes(configuration: parts.applied.current, mayStart: true, disposal: disposal)
        let added = try withAPIError(.internalError, "cannot read the folders that have come back") {
            try recorded.add(returning, at: parts.loop.now).map(\.node)
        }
        if added.contains(where: \.runsUsersCode) { nodes.isCreated = true }
        for node in added {
            disposal.store.forgetComparison(of: node.stored)
            parts.events.record(
                .nodeAdded,
                node: node.name,
                message: "\(node: node.name): brought back",
                state: node.state
            )
        }
    }

    /// - Parameter all: whether the other nodes start too, because the whole cluster was down.
    private func start(
        after choice: Choice,
        all: Bool,
        shell: [String: String]?,
        done: @escaping (Result<AffectedNodes, APIError>) -> Void
    ) {
        let returned = choice.plan.returning.map(\.name)
        let withOtherPool = choice.affected.filter { nodes[$0.name] === $0 }.map(\.name)
        let starting = (returned + withOtherPool).compactMap { nodes[$0]?.wanted }
        let request = ChangeRequest(returning: all ? nil : starting, shell: shell)

        var notes: [Sentence] = ["brought back \(choice.items.text(naming: returned))"]
        if !choice.affected.isEmpty {
            // The returning nodes have taken the names of the displaced ones, so only their roles can tell them apart.
            let roles = ReadableText.list(choice.affected.compactMap(\.role).distinct)
            let displaced = roles.isEmpty ? "the data in their place" : "the present data of \(roles)"
            notes.append("moved \(displaced) into the bin. To reverse this: supervisor undelete")
        }
        up.begin(request) { result in
            switch result {
            case .success(var answer):
                answer.takenBack = returned
                answer.notes = notes + answer.notes
                done(.success(answer))
            case .failure(let error):
                done(.failure(APIError(error.code, "\(notes[0]), but cannot start the nodes: \(error.message)")))
            }
        }
    }
}
