import Posix
import WebSocket

/// Whom a node dials, and what it forgets.
extension NodeCheck {
    func neverDialsItself() throws(CheckError) {
        let client = try connect()
        let peer = try listen()
        let host = control == nil ? "localhost" : node.address.host
        sendHandshake(["ws://\(host):\(node.address.port)", peer.address], on: client)
        // The node has dialled its own address by the time it has dialled the next one.
        _ = try wait { !peer.incoming.isEmpty }
        try waitQuietly()
        let port = node.address.port
        guard let process = try checking(holderOfPort()) else {
            throw .impossible("needs a node of your own on this machine")
        }
        let held = TCPSocket.inodes(heldBy: process.pid)
        let toItself = try checking(TCPSocket.connected()).filter { socket in
            held.contains(socket.inode)
                && (node.actualAddresses?.contains(socket.remote) ?? (socket.remote.port == port))
        }
        guard toItself.isEmpty else {
            throw broken(
                "no connection from \(node.name) to itself",
                butGot: [
                    "a connection from port \(toItself[0].local.port ?? 0) of \(node.name) to its own port \(port)"
                ]
            )
        }
    }

    private func holderOfPort() throws(SystemCallError) -> PortHolder? {
        if let actual = node.actualAddresses {
            let inodes = try actual.map { address throws(SystemCallError) in try TCPSocket.inode(serving: address, .tcp)
            }
            return try inodes.compactMap(\.self).first.flatMap(PortHolder.find)
        }
        guard case .process(let process) = try PortHolder.find(port: node.address.port) else { return nil }
        return process
    }

    func dialsOnce() throws(CheckError) {
        let peer = try listen()
        peer.stallsHandshake = true
        let clients = [try connect(), try connect()]
        for client in clients { sendHandshake([peer.address], on: client) }
        guard try wait(until: { !peer.incoming.isEmpty }) else { throw broken("a connection to \(peer.address)") }
        sendHandshake([peer.address], on: clients[0])
        try waitQuietly()
        answerHandshakes(of: peer)
        _ = try wait { peer.isLinked }
        sendHandshake([peer.address], on: clients[1])
        try waitQuietly()
        let count = peer.incoming.count(where: isFromNode)
        guard count == 1 else {
            throw broken("one connection to \(peer.address)", butGot: ["\(count) connections to \(peer.address)"])
        }
    }

    func omitsLostAddress() throws(CheckError) { try omitsAddress(closedPolitely: false) }

    func dialsRestartedPeer() throws(CheckError) {
        let peer = try listen()
        try introduce(peer)
        try close(peer, politely: false)
        try waitQuietly()
        let before = peer.incoming.count
        try resume(peer)
        let client = try connect()
        sendHandshake([peer.address], on: client)
        guard try wait(until: { peer.incoming[before...].contains { $0.handshake != nil } }) else {
            throw broken("a second connection to \(peer.address), which was down for a moment, and a HANDSHAKE on it")
        }
    }

    func joinsAgain() throws(CheckError) {
        for peer in standIns {
            peer.isSubject = true
            peer.incoming = []
        }
        try control?.restart()
        let joins = { [standIns] in standIns.contains { $0.handshake != nil } }
        guard try wait(Self.startTimeout, until: joins) else {
            throw broken("after its restart, a connection to one of its known peers, and a HANDSHAKE on it")
        }
    }

    func runsWithoutPeers() throws(CheckError) {
        guard let peer = standIns.last else { throw .impossible("needs the ports of other nodes") }
        if case .withPeers(let failure) = start {
            throw .broken(
                failure.finding(expected: "\(node.name) keeps running while \(peer.address), a known peer, is down")
            )
        }
        // Only the second half of this rule takes a HANDSHAKE.
        if let verdict = earlierVerdicts.first(where: { $0.rule.number == Rule.greeting && $0.isBroken }) {
            throw .impossible(verdict.rule.asObstacle)
        }
        peer.isSubject = true
        let client = try connect()
        sendHandshake([peer.address], on: client)
        try waitForReaction(to: client) { peer.isLinked }
        guard peer.isLinked else {
            throw try missingHandshake(
                "a connection to \(peer.address), which is up now, and a HANDSHAKE on it",
                on: peer.incoming.last
            )
        }
    }
}
