import ControlAPI
import Gossip
import HTTP1
import Transport

/// Opens, serves and closes links over HTTP. Their messages take the same path as WebSocket messages.
extension Worker {
    /// Number of open HTTP links at which the node rejects further ones.
    private static let maxHTTPLinks = 1024
    private static let linkNameBytes = 64

    /// Dials an address with the protocol that its scheme names. A node without WebSocket dials every address over
    /// HTTP, on the same port.
    ///
    /// - Parameter greeting: the first message on a WebSocket link, if it is known already.
    /// - Returns: nil if the address needs HTTP and this node is private, since the peer could not send requests back.
    ///   Nor may HTTP lead to another machine in a mesh with a secret, since only WebSocket links prove it.
    func dialledConnection(to address: NodeAddress, greeting: [UInt8]?) -> Connection? {
        if address.scheme == .webSocket && settings.usesWebSocket {
            return transport.dial(address, fields: clusterFields(for: address), firstMessage: greeting)
        }
        let isLocal = address.isLoopback && transport.localTrust != .nobody
        guard settings.address != nil, settings.secret == nil || isLocal else { return nil }
        return transport.dial(requestsTo: address)
    }

    /// What the sender of an HTTP request may do. In a mesh with a secret, only processes on this machine get this far.
    private var privilegeOverHTTP: LinkTable.Privilege { settings.secret == nil ? .member(name: nil) : .local }

    /// Creates the link for a dial that has connected over HTTP. The state machine then sends HANDSHAKE.
    func openedHTTPLink(_ dial: DialID, to address: NodeAddress, over connection: Connection) {
        var random = SystemRandomNumberGenerator()
        let name = String(random.next() as UInt64, radix: 16) + String(random.next() as UInt64, radix: 16)
        let link = HTTPLink(dialled: address, name: name, over: connection, worker: self)
        httpLinks.add(link)
        opened(dial, as: link.id, privilegeOverHTTP)
    }

    /// Removes an HTTP link that has ended, and rejects the peer's requests that still wait for a response.
    func httpLinkEnded(_ link: HTTPLink, _ reason: String, unanswered: [UInt64]) {
        log.write(.debug, "link ended", ["address": link.address.text, "reason": reason])
        httpLinks.remove(link)
        faults?.closed(link.id)
        paces[link.id] = nil
        for connection in unanswered { refuseLink(on: transport.connection(connection)) }
        execute(node.closed(link.id, now: loop.now))
        stopIfDone()
    }

    // MARK: Requests of peers

    /// Handles POST /handshake. A request with a link name opens a link; a request without one only shares addresses.
    func receiveHandshake(_ request: IncomingRequest, on connection: Connection) {
        let name = request.head.fields[HTTPLink.field]
        if let name, let problem = problem(withLinkName: name) {
            connection.respondError(status: problem.status, code: problem.code, problem.info)
            return
        }
        if isCut(sayingHandshake: request.body) {
            connection.drop()
            return
        }
        // If the name is already in use, this node has dialled itself. The response lets the dialling side find out.
        let link = name.flatMap { httpLinks[$0] == nil ? LinkID(number: transport.takeID()) : nil }
        if let link { node.accepted(link, privilegeOverHTTP) }
        do {
            let now = loop.now
            var actions = try request.body.withUnsafeBytes { body throws(MessageError) in
                try node.receivedHandshake(
                    body,
                    on: link ?? LinkID(number: connection.id),
                    privilegeOverHTTP,
                    now: now
                )
            }
            if let link, let address = node.links[link]?.addresses.first, httpLinks.isUnconfirmed(address) {
                execute(actions + node.closed(link, now: now))
                let info = "another link to \(address) has yet to be answered"
                connection.respondError(status: 503, code: "unavailable", info)
                return
            }
            if let link { count(ByteCounts(received: request.body.count), on: link) }
            let greeting = actions.takeFirstMessage(to: link)
            let accepted = link.flatMap { id in name.flatMap { acceptHTTPLink(id, named: $0) } }
            execute(actions)
            if accepted == nil, let link { execute(node.closed(link, now: now)) }
            answerHandshake(accepted, accepted == nil ? nil : greeting, on: connection)
        } catch {
            if let link { execute(node.closed(link, now: loop.now)) }
            connection.respondError(status: 400, code: "malformed_message", "\(error)")
        }
    }

    private func problem(withLinkName name: String) -> (status: Int, code: String, info: String)? {
        if isStopping || awaitsFaults {
            return (503, "unavailable", isStopping ? "the node is stopping" : "the node is starting")
        }
        guard (1...Self.linkNameBytes).contains(name.utf8.count) else {
            return (400, "malformed_message", "\(HTTPLink.field) has \(name.utf8.count) bytes; expected 1 to 64")
        }
        guard httpLinks.count < Self.maxHTTPLinks else {
            return (503, "unavailable", "\(Self.maxHTTPLinks) links over HTTP are open, the most allowed")
        }
        return nil
    }

    /// Creates a link if the peer is native and has an address to post to. Other peers have only shared their
    /// addresses.
    private func acceptHTTPLink(_ id: LinkID, named name: String) -> HTTPLink? {
        guard let known = node.links[id], known.isNative, let address = known.addresses.first else { return nil }
        let link = HTTPLink(accepted: id, name: name, from: address, worker: self)
        httpLinks.add(link)
        return link
    }

    /// Responds to POST /handshake.
    ///
    /// - Parameter greeting: the HANDSHAKE for this link; nil to send the general one.
    private func answerHandshake(_ link: HTTPLink?, _ greeting: [UInt8]?, on connection: Connection) {
        var fields = HTTPFields.json
        if let link { fields.add(HTTPLink.field, link.name) }
        if reports != nil, let link, let greeting { report(greeting, on: link.id) }
        let body = (greeting ?? node.handshake(for: privilegeOverHTTP)) + [0x0A]
        if let link { count(ByteCounts(sent: body.count), on: link.id) }
        connection.respond(fields, body)
        link?.probe()
    }

    /// Handles POST /broadcast and POST /gossip with a link name. The body holds the peer's messages, one per line.
    func receiveMessages(_ request: IncomingRequest, onLinkNamed name: String, on connection: Connection) {
        guard let link = httpLinks[name] else {
            refuseLink(on: connection)
            return
        }
        if link.isGreeted {
            receiveMessages(request.body, on: link, answering: connection.id)
        } else if !link.hold(request.body, answering: connection.id) {
            connection.respondError(status: 503, code: "unavailable", "the link is not open yet")
        }
    }

    /// Passes the messages of a request to the state machine and responds 204. As over WebSocket, the response does not
    /// say whether the messages were accepted.
    func receiveMessages(_ body: [UInt8], on link: HTTPLink, answering connection: UInt64) {
        count(ByteCounts(received: body.count), on: link.id)
        body.withUnsafeBytes { bytes in
            for line in bytes.split(separator: 0x0A) {
                execute(node.received(UnsafeRawBufferPointer(rebasing: line), on: link.id, now: loop.now))
            }
        }
        transport.connection(connection)?.respond(HTTPFields(), [], status: 204)
    }

    /// Handles POST and DELETE /gossip.
    func receiveGossip(_ request: IncomingRequest, on connection: Connection) {
        guard let name = request.head.fields[HTTPLink.field] else {
            let info = "only peers gossip; POST /handshake with a \(HTTPLink.field) field begins a link"
            connection.respondError(status: 400, code: "unknown_link", info)
            return
        }
        guard request.head.method == "DELETE" else {
            receiveMessages(request, onLinkNamed: name, on: connection)
            return
        }
        httpLinks[name]?.end("closed by the other side")
        connection.respond(HTTPFields(), [], status: 204)
    }

    private func refuseLink(on connection: Connection?) {
        connection?.respondError(status: 404, code: "unknown_link", "this node has no link of that name")
    }
}

extension [GossipAction] {
    /// Removes and returns the first message to be sent on `link`.
    fileprivate mutating func takeFirstMessage(to link: LinkID?) -> [UInt8]? {
        for (index, action) in enumerated() {
            guard case .send(let target, let message) = action, target == link else { continue }
            remove(at: index)
            return message
        }
        return nil
    }
}

/// The node's HTTP links, indexed by identifier, name and current connection.
struct HTTPLinkTable {
    private var byID: [LinkID: HTTPLink] = [:]
    private var byName: [String: HTTPLink] = [:]
    /// The links by the connection that each currently posts over.
    private var byConnection: [UInt64: HTTPLink] = [:]

    var count: Int { byID.count }

    /// The link with this identifier in the state machine.
    subscript(id: LinkID) -> HTTPLink? { byID[id] }

    /// The link with the name that both nodes use.
    subscript(name: String) -> HTTPLink? { byName[name] }

    /// Returns the link that currently posts over a connection.
    func posting(over connection: Connection) -> HTTPLink? { byConnection[connection.id] }

    /// Returns whether an accepted link is still unconfirmed: no peer has answered at this address yet.
    func isUnconfirmed(_ address: NodeAddress) -> Bool {
        byID.values.contains { $0.isGreeted && !$0.isConfirmed && $0.address.key == address.key }
    }

    mutating func add(_ link: HTTPLink) {
        byID[link.id] = link
        byName[link.name] = link
    }

    mutating func remove(_ link: HTTPLink) {
        byID[link.id] = nil
        byName[link.name] = nil
    }

    mutating func attach(_ link: HTTPLink, to connection: Connection) {
        byConnection[connection.id] = link
    }

    mutating func detach(_ connection: Connection) {
        byConnection[connection.id] = nil
    }
}
