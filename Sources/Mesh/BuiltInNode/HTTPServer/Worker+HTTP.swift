import Gossip
import HTTP1
import JSON
import Transport

/// Answers HTTP requests. Handshakes and transactions take the same path as WebSocket messages.
extension Worker {
    /// Refuses web pages, strangers, other clusters, and clients beyond the limit on connections.
    func refusal(of request: HTTPRequestHead, on connection: Connection) -> HTTPResponse? {
        // A proxy may write any Host into a peer's request. The proof covers the address that the peer has dialled.
        if let reason = requestGuard.refusal(of: request, checksHost: !accessPolicy.hasProof(request)) {
            return .refusal(status: 403, code: "forbidden", reason)
        }
        // Let a preflight request pass, because browsers send no token with it.
        if CrossOrigin.preflightFields(for: request) != nil { return nil }
        if let (status, reason) = accessPolicy.refusal(of: request, on: connection) {
            return .refusal(status: status, code: "unauthorized", reason)
        }
        if let refusal = refusal(ofOtherCluster: request) { return refusal }
        guard connection.isSurplus, !mayUseReservedConnection(request) else { return nil }
        let limit = connection.listener?.maxConnections ?? 0
        return .refusal(
            status: 503,
            code: "unavailable",
            "\(limit) connections are open, the most allowed; try again later"
        )
    }

    /// Returns whether a request may use a reserved connection. Those of peers and health checks may.
    private func mayUseReservedConnection(_ request: HTTPRequestHead) -> Bool {
        if request.isUpgrade { return accessPolicy.hasProof(request) }
        return request.fields[HTTPLink.field] != nil || request.isHealthCheck
    }

    func handle(_ request: IncomingRequest, on connection: Connection) {
        if let fields = CrossOrigin.preflightFields(for: request.head) {
            connection.respond(fields, [], status: 204)
            return
        }
        if request.head.isUpgrade {
            upgrade(connection, for: request.head)
            return
        }
        let path = request.head.path ?? request.head.target
        let prefixOfID = "/transactions/"
        switch (request.head.method, path) {
        case ("POST", "/handshake"): receiveHandshake(request, on: connection)
        case ("POST", "/broadcast"): receiveBroadcast(request, on: connection)
        case ("POST", "/gossip"), ("DELETE", "/gossip"): receiveGossip(request, on: connection)
        case ("GET", "/transactions"): sendPool(on: connection)
        case ("HEAD", "/transactions"): sendPoolHead(on: connection)
        case ("GET", "/feed"), ("HEAD", "/feed"): beginFeed(request.head, on: connection)
        case ("GET", "/status"), ("HEAD", "/status"): connection.respond(json: status)
        case ("GET", "/healthz"), ("HEAD", "/healthz"): answerCheck(obstacleToHealth, on: connection)
        case ("GET", "/readyz"), ("HEAD", "/readyz"): answerCheck(obstacleToReadiness, on: connection)
        case ("GET", "/metrics"), ("HEAD", "/metrics"): sendMetrics(on: connection)
        case (_, "/handshake"), (_, "/broadcast"): refuseMethod(on: connection, allowed: "POST")
        case (_, "/gossip"): refuseMethod(on: connection, allowed: "POST, DELETE")
        case (_, "/transactions"), (_, "/feed"), (_, "/status"), (_, "/healthz"), (_, "/readyz"), (_, "/metrics"):
            refuseMethod(on: connection, allowed: "GET, HEAD")
        case (let method, _) where path.hasPrefix(prefixOfID):
            guard method == "GET" || method == "HEAD" else { return refuseMethod(on: connection, allowed: "GET, HEAD") }
            sendTransaction(withID: String(path.dropFirst(prefixOfID.count)), on: connection)
        default:
            connection.respondError(
                status: 404,
                code: "not_found",
                "no such path; there are /status, /transactions, /transactions/ID, /feed, /healthz, /readyz, /metrics, "
                    + "/handshake, /broadcast and /gossip"
            )
        }
    }

    private func upgrade(_ connection: Connection, for request: HTTPRequestHead) {
        guard settings.usesWebSocket, !isStopping, !awaitsFaults else {
            let reason =
                isStopping
                ? "the node is stopping"
                : awaitsFaults ? "the node is starting" : "this node takes no WebSocket connections"
            connection.respondError(status: isStopping || awaitsFaults ? 503 : 403, code: "unavailable", reason)
            return
        }
        // `opened` is called during the upgrade, when the connection no longer has its request.
        hostOfUpgrade = request.fields["Host"]
        switch accessPolicy.checkProof(in: request, now: loop.now) {
        case .accepted(let member): connection.upgrade(to: member)
        case .refused(let status, let fields, let reason):
            connection.respondError(status: status, code: "unauthorized", reason, fields: fields)
        case nil: connection.upgrade(subprotocol: AccessPolicy.subprotocol(for: request))
        }
    }

    private func refuseMethod(on connection: Connection, allowed: String) {
        connection.respondError(
            status: 405,
            code: "method_not_allowed",
            "allowed: \(allowed)",
            fields: HTTPFields([("Allow", allowed), ("Content-Type", "application/json")])
        )
    }

    // MARK: The mesh

    private func receiveBroadcast(_ request: IncomingRequest, on connection: Connection) {
        if let name = request.head.fields[HTTPLink.field] {
            receiveMessages(request, onLinkNamed: name, on: connection)
            return
        }
        let number = expectAnswer(.http(connection.id))
        request.body.withUnsafeBytes { node.submitted($0, by: number) }
    }

    /// Registers a submitter that waits for an answer, and returns the request number for the state machine.
    func expectAnswer(_ origin: RequestOrigin) -> UInt64 {
        defer { nextRequest += 1 }
        waiting[nextRequest] = origin
        return nextRequest
    }

    // MARK: Looking inside

    /// Why the node cannot store transactions; nil if it can.
    private var obstacleToHealth: String? {
        isStopping ? "stopping" : poolFile.failure.map { "\($0)" }
    }

    /// Why clients should use another node for now; nil if this one is healthy and has caught up.
    private var obstacleToReadiness: String? { obstacleToHealth ?? obstacleToCatchingUp }

    /// Why the node may lack transactions that its peers have had for a while; nil if it has caught up.
    var obstacleToCatchingUp: String? {
        if awaitsFaults || node.awaitsFirstPeer(now: loop.now) { return "waiting for the first answer from a peer" }
        return node.catchUpGoal(now: loop.now) == nil ? nil : "catching up with its peers"
    }

    private func answerCheck(_ problem: String?, on connection: Connection) {
        if let problem {
            connection.respondError(status: 503, code: "unavailable", problem)
        } else {
            connection.respond(HTTPFields([("Content-Type", "text/plain")]), Array("ok\n".utf8))
        }
    }

    private func sendMetrics(on connection: Connection) {
        connection.respond(
            HTTPFields([("Content-Type", "text/plain; version=0.0.4")]),
            Array(metricsText.utf8)
        )
    }
}

extension HTTPFields {
    static let json = HTTPFields([("Content-Type", "application/json")])
}

extension HTTPResponse {
    /// An ERROR message that web pages cannot read, after which the connection closes.
    static func refusal(status: Int, code: String, _ reason: String) -> HTTPResponse {
        HTTPResponse(status: status, fields: .json, body: Connection.errorMessage(code, reason), keepsAlive: false)
    }
}

extension Connection {
    func respond(_ fields: HTTPFields, _ body: [UInt8], status: Int = 200) {
        let fields = fields.readable(byOriginOf: requestFields)
        respond(HTTPResponse(status: status, fields: fields, body: body, keepsAlive: keepsAlive))
    }

    func respond(json: JSONValue) {
        respond(.json, json.bytes(.compact) + [0x0A])
    }

    /// Answers with an ERROR message.
    func respondError(status: Int, code: String, _ message: String, fields: HTTPFields = .json) {
        respond(fields, Self.errorMessage(code, message), status: status)
    }

    /// The text of an ERROR message.
    static func errorMessage(_ code: String, _ message: String) -> [UInt8] {
        MessageEncoder.error(code: code, info: message) + [0x0A]
    }
}
