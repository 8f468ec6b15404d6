import Gossip
import Transport
import WebSocket

/// Handles the events of all connections: links of the mesh, clients, HTTP requests and the supervisor's link.
extension Worker: ConnectionDelegate {
    func received(_ request: IncomingRequest, on connection: Connection) {
        handle(request, on: connection)
    }

    func opened(_ connection: Connection) {
        if let supervisor, supervisor.isMine(connection) {
            supervisor.opened()
            return
        }
        let link = LinkID(number: connection.id)
        guard connection.isDialled else {
            node.accepted(link, privilege(of: connection), dialledAs: hostOfUpgrade.take())
            return
        }
        connection.pausesWhenCongested = false
        // An existing HTTP link has opened another connection.
        if httpLinks.posting(over: connection) != nil { return }
        guard let attempt = dials.removeValue(forKey: connection.id) else {
            connection.drop()
            return
        }
        dialConnections[attempt.dial] = nil
        failedDials[attempt.address.key] = nil
        if connection.carriesRequests {
            openedHTTPLink(attempt.dial, to: attempt.address, over: connection)
        } else {
            opened(attempt.dial, as: link, privilege(of: connection), isGreeted: attempt.greeting != nil)
            if reports != nil, let greeting = attempt.greeting { report(greeting, on: link, sentAt: attempt.begunAt) }
        }
    }

    /// Returns what the other side may do. In a mesh with a secret, that depends on its proof in the opening handshake.
    private func privilege(of connection: Connection) -> LinkTable.Privilege {
        guard settings.secret != nil else { return .member(name: nil) }
        if let name = connection.provenName { return name == MeshSecret.guestName ? .local : .member(name: name) }
        return connection.isTrusted ? .local : .client
    }

    /// Tells the state machine that a dial has opened a link.
    func opened(_ dial: DialID, as link: LinkID, _ privilege: LinkTable.Privilege, isGreeted: Bool = false) {
        let actions = node.opened(dial, as: link, privilege, isGreeted: isGreeted, now: loop.now)
        if faults != nil, endIfCut(link) { return }
        execute(actions)
    }

    func received(_ response: IncomingResponse, on connection: Connection) {
        httpLinks.posting(over: connection)?.received(response)
    }

    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {
        if let supervisor, supervisor.isMine(connection) {
            supervisor.received(payload)
            return
        }
        guard case .text = kind else {
            connection.close(.unsupportedData, reason: "messages are text")
            return
        }
        let link = LinkID(number: connection.id)
        if faults != nil, endIfCut(link, saying: payload) { return }
        execute(node.received(payload, on: link, now: loop.now))
        holdForValidator(link)
        // Always read from peers: two congested nodes that both stopped reading would block each other forever.
        if connection.pausesWhenCongested, node.isPeer(link) { connection.pausesWhenCongested = false }
    }

    func drained(_ connection: Connection) {
        if downloads[connection.id] != nil {
            continueDownload(on: connection)
        } else {
            peerCaughtUp(LinkID(number: connection.id))
            execute(node.drained(LinkID(number: connection.id)))
        }
    }

    func ended(_ connection: Connection, _ end: ConnectionEnd) {
        downloads[connection.id] = nil
        readers.remove(connection.id)
        if let supervisor, supervisor.isMine(connection) {
            supervisor.ended(end)
        } else if let link = httpLinks.posting(over: connection) {
            link.connectionEnded(end)
        } else if let attempt = dials.removeValue(forKey: connection.id) {
            dialConnections[attempt.dial] = nil
            log.write(.debug, "dial failed", ["reason": "\(end)"])
            count(connection.byteCounts, with: attempt.address.key)
            noteFailure(to: attempt.address, end, wasAnswered: connection.bytesReceived > 0)
            execute(node.failed(attempt.dial, now: loop.now))
        } else {
            let link = LinkID(number: connection.id)
            if node.links[link] != nil { log.write(.debug, "link ended", ["reason": "\(end)"]) }
            count(connection.byteCounts, on: link)
            faults?.closed(link)
            paces[link] = nil
            peerCaughtUp(link)
            execute(node.closed(link, now: loop.now))
            stopIfDone()
        }
    }
}
