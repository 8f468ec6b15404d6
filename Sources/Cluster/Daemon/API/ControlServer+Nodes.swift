import ControlAPI
import JSON

/// Reads the requests that change nodes, and passes them to their operations.
extension ControlServer {
    /// If this fails before any node has run under this daemon, the daemon exits: it was started for this request, and a
    /// failed start leaves nothing behind except the data of earlier nodes.
    func addNodes(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        cluster.adding.begin(try request.addNodes(), updates: try request.flag("update")) { [self] result in
            guard case .failure = result, !parts.nodes.hasRunNodes, parts.mode.current != .goingDown else {
                return reply(result.map(\.json))
            }
            goDown(keepingData: !parts.nodes.all.isEmpty) { _ in reply(result.map(\.json)) }
        }
    }

    func compare(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let comparison = cluster.comparer.compareAll(
            in: try request.shell(),
            isExact: try request.flag("exact"),
            withNodes: try request.flag("nodes", default: true),
            withLists: try request.flag("lists")
        )
        reply(.success(comparison.json))
    }

    func change(_ node: Node, _ operation: Route.Operation, _ request: ControlRequest, _ reply: Reply) throws(APIError)
    {
        let (downtime, timeToReady) = (try request.seconds("for"), try request.seconds("ready"))
        let spawns = operation == .restart || operation == .start && !node.hasProcess
        let updates = spawns ? try request.flag("update") : false
        if spawns { for port in node.planned.listeningPorts { BorrowedPort.claim(port) } }
        let shell = updates ? try request.shell() : nil
        try cluster.requests.change(
            node,
            operation,
            updates: updates,
            shell: shell,
            downtime: downtime,
            timeToReady: timeToReady
        ) {
            reply($0)
        }
    }

    func remove(_ node: Node, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let isForced = try request.flag("force")
        cluster.requests.remove(node, keepingFolder: try request.keeps(), isForced: isForced) { reply($0) }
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
        try cluster.reset(reset) { reply($0.map(\.json)) }
    }

    /// - Parameter answer: called when everything is stopped, before open streams end.
    func goDown(keepingData: Bool, answer: @escaping (DownResult) -> Void) {
        cluster.shutdown.request(keepingData: keepingData) { [eventStreams, logStreams] result in
            // The last events come before the answer, with which a command may exit.
            eventStreams.turnEnded()
            answer(result)
            eventStreams.endAll()
            logStreams.endAll()
        }
    }
}
