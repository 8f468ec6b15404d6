import ClusterConfig
import ControlAPI
import JSON

/// Reads the requests that change nodes, and passes them to their operations.
extension ControlServer {
    func releaseGuard(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let text = request.head.query("thread") ?? ""
        guard let thread = Int32(text), thread > 0 else {
            throw APIError(.badRequest, "thread is \"\(text)\"; expected the id of a process or thread")
        }
        reply(.success(NodeNames([network.makeWay(forDebuggerOf: thread)].compactMap(\.self)).json))
    }

    func addNodes(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        parts.nodes.forgetLabelsOfRemovedNodes()
        cluster.up.begin(ChangeRequest(try request.addNodes(), updating: try request.flag("update"))) { [self] in
            answerStart($0, reply)
        }
    }

    func undelete(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let (entry, shell) = (try request.number("entry"), try request.shell())
        parts.nodes.forgetLabelsOfRemovedNodes()
        do {
            try cluster.undeletion.begin(entry, shell: shell) { [self] in answerStart($0, reply) }
        } catch {
            answerStart(.failure(error), reply)
        }
    }

    /// If a start fails before any node has run under this daemon, the daemon exits: it was started for this request, and
    /// a failed start leaves nothing behind except the data of earlier nodes, including removed ones.
    private func answerStart(_ result: Result<NodeNames, APIError>, _ reply: Reply) {
        guard case .failure = result, !parts.nodes.hasRunNodes, parts.activity.current != .goingDown else {
            return reply(result.map(reply.json))
        }
        goDown(keepingData: !parts.nodes.all.isEmpty || parts.pools.hasRemovedPools) { _ in
            reply(result.map(reply.json))
        }
    }

    func compare(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let shell = try request.shell()
        let mode: StartMode = try request.flag("exact") ? .update : .plain
        let comparison = cluster.changeReporter.compareAll(try request.comparisonScope(), in: shell, for: mode)
        reply(comparison)
    }

    func change(_ name: String, _ operation: Route.Operation, _ request: ControlRequest, _ reply: Reply)
        throws(APIError)
    {
        let (nodes, answer) = try select(name, reply)
        let (downtime, timeToReady) = (try request.seconds("for"), try request.seconds("ready"))
        let spawning = nodes.filter { operation == .restart || operation == .start && !$0.hasProcess }
        let updates = try request.flag("update") && [.start, .restart].contains(operation)
        for port in spawning.flatMap(\.wanted.listeningPorts) { BorrowedPort.claim(port) }
        try cluster.requests.change(
            nodes,
            operation,
            updating: updates,
            shell: updates ? try request.shell() : nil,
            downtime: downtime,
            timeToReady: timeToReady,
            done: answer
        )
    }

    func remove(_ name: String, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let (nodes, answer) = try select(name, reply)
        if parts.nodes[name] == nil, !name.contains(",") { throw needOfNode(inPlaceOf: name, nodes) }
        let isForced = try request.flag("force")
        let keeps = try request.keeps()
        if !isForced, !keeps { try cluster.marks.checkRemoval(of: nodes) }
        cluster.requests.remove(nodes, keepingFolders: keeps, isForced: isForced, done: answer)
    }

    func reset(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let reset = Reset.Request(
            size: try request.count("nodes"),
            timeToForm: try request.seconds("formed") ?? .zero,
            allowsSlowDisks: try request.flag("disks", default: true),
            allowsPowerCuts: try request.flag("power", default: parts.plan.allowsPowerCuts),
            allowsFileTraps: try request.flag("files"),
            allowsDiskErrors: try request.flag("errors")
        )
        if reset.allowsPowerCuts, !parts.plan.observesConnections {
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

extension ControlRequest {
    fileprivate func comparisonScope() throws(APIError) -> ComparisonScope {
        let hasNodes = try flag("nodes", default: true)
        let hasLists = try flag("lists")
        guard hasNodes else { return .settings }
        return hasLists ? .nodesAndPeerLists : .nodes
    }
}
