import Basics
import ClusterConfig
import ControlAPI
import Daemon
import Planning

/// Reads the requests that change nodes, and passes them to their operations.
extension ControlServer {
    func releaseGuard(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        guard let thread = request.query.thread else {
            throw APIError(.badRequest, "thread is missing; expected the id of a process or thread")
        }
        reply(.success(AffectedNodes([network.makeWay(forDebuggerOf: thread)].compactMap(\.self)).json))
    }

    func addNodes(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        parts.nodes.forgetLabelsOfRemovedNodes()
        let change = ChangeRequest(try request.addNodes(), updating: request.query.updates)
        cluster.up.begin(change) { [self] in answerStart($0, reply) }
    }

    func undelete(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let (entry, shell) = (request.query.binEntry, try request.shell())
        parts.nodes.forgetLabelsOfRemovedNodes()
        do {
            try cluster.undeletion.begin(entry, shell: shell) { [self] in answerStart($0, reply) }
        } catch {
            answerStart(.failure(error), reply)
        }
    }

    /// If a start fails before any node has run under this daemon, the daemon exits: it was started for this request, and
    /// a failed start leaves nothing behind except the data of earlier nodes, including removed ones.
    private func answerStart(_ result: Result<AffectedNodes, APIError>, _ reply: Reply) {
        guard case .failure = result, !parts.nodes.hasRunNodes, parts.activity.current != .goingDown else {
            return reply(result.map(reply.json))
        }
        goDown(keepingData: !parts.nodes.all.isEmpty || parts.pools.hasRemovedPools) { _ in
            reply(result.map(reply.json))
        }
    }

    func compare(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let shell = try request.shell()
        let mode: StartMode = request.query.isExact ? .update : .plain
        let comparison = cluster.changeReporter.compareAll(request.query.comparisonScope, in: shell, for: mode)
        reply(comparison)
    }

    func change(_ name: String, _ operation: Route.Operation, _ request: ControlRequest, _ reply: Reply)
        throws(APIError)
    {
        if let signal = request.query.signal, signal != .kill { return try send(signal, to: name, request, reply) }
        let (nodes, answer) = try select(name, reply)
        let spawning = nodes.filter { operation == .restart || operation == .start && !$0.hasProcess }
        for port in spawning.flatMap(\.wanted.listeningPorts) { BorrowedPort.claim(port) }
        try cluster.requests.change(
            nodes,
            operation,
            updating: request.query.updates,
            shell: request.query.updates ? try request.shell() : nil,
            downtime: request.query.downtime,
            timeToReady: request.query.timeToReady,
            done: answer
        )
    }

    private func send(_ signal: Signal, to name: String, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        if request.query.downtime != nil { throw APIError(.badRequest, "signal cannot be combined with for") }
        // The daemon has to know which nodes are suspended, or it would kill them as hung.
        if signal == .pause || signal == .resume {
            throw APIError(.badRequest, "cannot send \(signal); use `pause` and `resume` instead")
        }
        try forEach(named: name, reply) { node, reply throws(APIError) in
            try node.send(signal)
            reply(.success(node.statusJSON))
        }
    }

    func remove(_ name: String, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let (nodes, answer) = try select(name, reply)
        if parts.nodes[typed: name] == nil, !name.contains(",") { throw needOfNode(inPlaceOf: name, nodes) }
        let isForced = request.query.isForced
        let keeps = try request.keeps()
        if !isForced, !keeps { try cluster.marks.checkRemoval(of: nodes) }
        cluster.requests.remove(nodes, keepingFolders: keeps, isForced: isForced, done: answer)
    }

    func reset(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let reset = request.query
        if reset.allowsPowerCuts ?? parts.plan.allowsPowerCuts, !parts.plan.observesConnections {
            throw APIError(.conflict, "power cuts need `power_cuts: true` or `wire: all` in cluster.yaml")
        }
        if reset.size != nil { try requireCopy() }
        if let node = cluster.marks.protectedNodes().first {
            throw APIError(
                .conflict,
                "a reset would empty \(node: node.name), which `keep_data` protects; nothing was changed"
            )
        }
        try cluster.reset(reset) { reply($0.map(\.json)) }
    }

    /// - Parameter answer: called when everything is stopped, before open streams end.
    func goDown(keepingData: Bool, withVolumes: Bool = false, answer: @escaping (DownResult) -> Void) {
        cluster.shutdown.request(keepingData: keepingData, withVolumes: withVolumes) {
            [eventStreams, logStreams] result in
            // The last events come before the answer, with which a command may exit.
            eventStreams.turnEnded()
            answer(result)
            eventStreams.endAll()
            logStreams.endAll()
        }
    }
}

extension APIQuery {
    fileprivate var comparisonScope: ComparisonScope {
        guard comparesNodes else { return .settings }
        return findsPeerLists ? .nodesAndPeerLists : .nodes
    }
}
