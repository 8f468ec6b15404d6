import APIDescription
import ClusterFiles
import ControlAPI
import Daemon
import DaemonNetwork
import HTTP1
import JSON
import Posix
import Transport
import WebSocket

/// Serves the control API: to commands and workers at the control socket, and to the page at its own listener.
final class ControlServer: ConnectionDelegate {
    let cluster: Cluster
    let transport: Transport
    let eventStreams: EventStreams
    let logStreams: LogStreams
    let feedStreams: FeedStreams
    let page: PageListener
    let status: StatusReport
    var parts: SharedParts { cluster.parts }
    var network: Network { cluster.parts.network }
    private let memory: MemoryTrimmer
    private var clients = ClientConnections()

    init(_ cluster: Cluster, _ transport: Transport) {
        self.cluster = cluster
        self.transport = transport
        let parts = cluster.parts
        eventStreams = EventStreams(parts.loop)
        logStreams = LogStreams(parts.layout, parts.loop)
        feedStreams = FeedStreams(parts.loop)
        memory = MemoryTrimmer(parts.loop)
        status = StatusReport(parts, cluster.platform, cluster.hooks, cluster.changeReporter)
        page = PageListener(parts.layout)
        page.moved = { [unowned cluster] address, note in
            cluster.page = address
            parts.events.record(
                .warning,
                message: "the web page has a new address, because \(note); open it with: supervisor ui"
            )
        }
        cluster.pageChanged = { [unowned self] in
            page.open(self.parts.plan, last: self.cluster.page, on: transport)
            self.cluster.page = page.address ?? self.cluster.page
        }
        transport.delegate = self
        transport.report = DaemonLog.write
        transport.turnEnds = { [unowned self] in turnEnded() }
    }

    private func turnEnded() {
        if cluster.turnEnded() { memory.trimWhenIdle() }
        parts.events.flush()
        eventStreams.turnEnded()
        feedStreams.turnEnded(isClusterGoingDown: cluster.shutdown.hasBegun)
    }

    // MARK: Connections

    func received(_ request: IncomingRequest, on connection: Connection) {
        var reply = Reply(transport, to: connection, about: parts.nodes)
        memory.trimWhenIdle()
        do {
            var client: PeerCredentials?
            if connection.listener === page.listener {
                guard try page.passes(request, reply) else { return }
            } else if connection.isAbandoned {
                // The command has timed out or was interrupted while this process was busy. Its user believes that
                // nothing has happened, and may have tried something else since.
                return connection.drop()
            } else {
                client = try authorise(request, connection)
            }
            try route(request, from: client, on: connection, &reply)
        } catch {
            reply.fail(error.error, fields: error.fields, endingConnection: error.endsConnection)
        }
    }

    /// Every WebSocket connection has an owner, which gets its messages.
    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {}

    func drained(_ connection: Connection) {
        logStreams.drained(connection)
        eventStreams.drained(connection)
    }

    func ended(_ connection: Connection, _ end: ConnectionEnd) {
        memory.trimWhenIdle()
        eventStreams.ended(connection)
        clients.remove(connection.id)
        logStreams.ended(connection)
        feedStreams.ended(connection)
        network.traps.clientLeft(connection.id)
    }

    /// Refuses other users, web pages that reach the socket through a proxy, and processes with too many connections.
    private func authorise(_ request: IncomingRequest, _ connection: Connection) throws(RequestRefusal)
        -> PeerCredentials
    {
        let credentials: PeerCredentials?
        do {
            credentials = try connection.peerCredentials()
        } catch {
            throw RequestRefusal(.forbidden, "cannot identify the client process: \(error)")
        }
        guard let credentials, credentials.uid == CurrentProcess.uid || credentials.uid == 0 else {
            throw RequestRefusal(.forbidden, "the cluster belongs to another user")
        }
        guard request.head.fields["Origin"] == nil else {
            throw RequestRefusal(.forbidden, "requests from web pages are not allowed")
        }
        do {
            try clients.add(connection.id, of: credentials.pid)
        } catch {
            throw RequestRefusal(error, endsConnection: true)
        }
        return credentials
    }

    // MARK: Routes

    /// - Parameter client: the process at the control socket; nil for the page.
    private func route(
        _ request: IncomingRequest,
        from client: PeerCredentials?,
        on connection: Connection,
        _ reply: inout Reply
    ) throws(RequestRefusal) {
        guard let path = request.head.path else { throw RequestRefusal(.badRequest, "invalid path") }
        switch Route.match(method: request.head.method, path: path) {
        case .unknown:
            throw RequestRefusal(.notFound, "unknown path \(path); GET /v1/openapi.json lists all")
        case .wrongMethod(let allowed):
            throw RequestRefusal(method: request.head.method, at: path, allowed: allowed)
        case .operation(let operation, _) where client == nil && !operation.isForPage:
            throw RequestRefusal(.forbidden, "\(path) is for the control socket only")
        case .operation(let operation, let name):
            do throws(APIError) {
                var request = try ControlRequest(request, for: operation)
                reply.ignored = request.ignored
                // Only the cluster's owner may pass variables, on the control socket: LD_PRELOAD can run any program.
                request.takesShell = client?.uid == CurrentProcess.uid
                // A refused `up` may have to end the daemon, so `UpOperation` makes this check itself.
                if operation != .addNodes { try parts.activity.check(operation) }
                try perform(operation, name ?? "", request, from: client?.pid, on: connection, reply)
            } catch {
                throw RequestRefusal(error)
            }
        }
    }

    private func perform(
        _ operation: Route.Operation,
        _ name: String,
        _ request: ControlRequest,
        from client: Int32?,
        on connection: Connection,
        _ reply: Reply
    ) throws(APIError) {
        // The other verbs and the page ask for the status often, and get the result of the latest comparison.
        let compares =
            [.status, .node, .nodes].contains(operation) && client != nil && !request.isMinimal && parts.copy == nil
        let problem = compares ? cluster.changeReporter.compareAll().problem : nil
        switch operation {
        case .status: answerStatus(request, noting: problem, reply)
        case .start, .stop, .restart, .kill, .pause, .resume: try change(name, operation, request, reply)
        case .node, .environment, .rebind, .clock, .disk, .wipe:
            try forEach(named: name, reply) { node, reply throws(APIError) in
                try perform(operation, on: node, request, reply)
            }
        case .compare: try compare(request, reply)
        case .nodes: status.ofCluster { reply(.success(["nodes": .array($0.nodes.map(reply.json))])) }
        case .addNodes: try addNodes(request, reply)
        case .removeNode: try remove(name, request, reply)
        case .undelete: try undelete(request, reply)
        case .cutPower: try cutPower(request, reply)
        case .fileCalls: reply(.success(network.traps.files.takeCalls()))
        case .writeBack: try writeBack(request, reply)
        case .releaseGuard: try releaseGuard(request, reply)
        case .join, .leave: try advanceHooks(of: try findNode(name), joining: operation == .join, reply)
        case .setCommand: try setCommand(try request.otherCommand(), reply)
        case .reset: try reset(request, reply)
        case .events, .messages:
            let rate = client == nil ? PageListener.messagesPerSecond : .max
            try eventStreams.begin(request, of: try logs(for: operation, request), on: connection, rate: rate)
        case .logs:
            try logStreams.begin(request, of: request.query.node.map(findNodes)?.map(\.name), on: connection)
        case .transaction: try lookUp(name, request, reply)
        case .feed: try beginFeed(request, on: connection, reply)
        case .submit: submit(request, reply)
        case .submitBatch: try submitBatch(request, reply)
        case .reportWave: reply(.success(["watched": .bool(parts.events.record(try request.wave()))]))
        case .failedDials: reply(.success(FailedDials(dials: network.failedDials).json))
        case .faults: reply(.success(cluster.faults.current.json))
        case .setFaults: try answerSetFaults(request, reply)
        case .heal: try answerHeal(reply)
        case .setTrap: try setTrap(name, request, on: connection, reply)
        case .releaseTrap:
            let call = network.traps.unreportedCall(in: name)
            let answer: JSONValue = ["released": .bool(network.traps.release(name))]
            reply(.success(call.map { answer.adding("delayed", $0.json) } ?? answer))
        case .down:
            goDown(keepingData: try request.keeps(), withVolumes: request.query.erasesVolumes) {
                reply(.success($0.json))
            }
        case .metrics:
            status.ofCluster { [self] status in
                let text = Metrics.text(of: status, events: parts.events.count, logReaders: logStreams.count)
                reply.send(text, type: Metrics.contentType)
            }
        case .openAPI: reply(.success(OpenAPI.document))
        case .page: reply(.success(page.document.json))
        case .link:
            if let client { cluster.platform.accept(link: connection, from: client) }
            connection.upgrade()
        }
    }

    private func perform(_ operation: Route.Operation, on node: Node, _ request: ControlRequest, _ reply: Reply)
        throws(APIError)
    {
        switch operation {
        case .node: status.of(node) { reply($0) }
        case .environment: reply(.success(try node.spawner.surroundings().json))
        case .rebind: try rebind(node, reply)
        case .clock: try setClock(of: node, request, reply)
        case .disk: try setDisk(of: node, request, reply)
        case .wipe: try wipe(node, reply)
        default: preconditionFailure("\(operation) has its own case in the caller")
        }
    }

    /// Returns the logs that a request for events or messages reads. A page reads both in one stream, because all windows
    /// of a browser share six connections.
    private func logs(
        for operation: Route.Operation,
        _ request: ControlRequest
    ) throws(APIError) -> [EventStreams.Start] {
        let cursor = try request.cursor()
        if operation == .messages { return [(try messageLog(), cursor)] }
        guard let messageCursor = request.query.messageCursor else { return [(parts.events, cursor)] }
        return [(parts.events, cursor), (try messageLog(), messageCursor)]
    }

    private func messageLog() throws(APIError) -> MessageLog {
        if !parts.messages.isFedOnDemand { try network.require(for: "messages") }
        return parts.messages
    }

    /// With `sync`, answers only when every worker has reported its current pool or the time is up.
    ///
    /// - Parameter problem: why the files cannot be applied.
    private func answerStatus(_ request: ControlRequest, noting problem: Sentence?, _ reply: Reply) {
        let measures = request.query.measures ?? (!request.isMinimal && status.measuresByDefault)
        let answer = { [status] sync in
            status.ofCluster(since: sync, measuring: measures) { status in
                var status = status
                if let problem { status.notes.append("your changes have not been applied: \(problem)") }
                reply(status)
            }
        }
        guard let timeout = request.query.syncTimeout else { return answer(0) }
        parts.syncs.request(within: timeout, done: answer)
    }
}
