import Posix
import Time

/// Finds out why a program cannot be reached on its port, or cannot have it.
extension Node {
    /// How long a program may take to listen on its port before the supervisor looks elsewhere.
    static let timeToListen: Duration = .seconds(2)
    /// Linux keeps a closed connection for up to a minute in FIN_WAIT2, and for another in TIME_WAIT.
    private static let longestPortWait: Duration = .seconds(130)
    private static let portCheckInterval: Duration = .milliseconds(250)

    /// What is wrong with the port; nil if nothing is known to be.
    var portProblem: String? {
        if let blockedPort { return "waits for port \(blockedPort), which old connections block for about a minute" }
        if let turnedAway, hasNoLink(with: turnedAway) { return ipv6Only.text }
        return wrongListener?.text
    }

    // MARK: Listening elsewhere

    /// Checks where a program listens that does not get ready.
    func lookForWrongListener() {
        guard let process, !process.wasLookedAt, let uptime = lifecycle.uptime(at: loop.now),
            uptime >= Self.timeToListen, let port = UInt16(exactly: settings.port)
        else { return }
        // Without the kernel's tables there is nothing to tell.
        guard let (tcp, udp) = try? TCPSocket.addressesServed(by: ProcessTree.members(under: process.pid)) else {
            return
        }
        let found = WrongListener(tcp: tcp, udp: udp, port: port, allowed: settings.listeningPorts)
        process.wasLookedAt = !tcp.isEmpty || found != nil
        // A program with a readiness command may use its port as it likes.
        if cluster.setup.plan.readiness != nil, (tcp + udp).contains(where: { $0.port == port }) { return }
        if let found, found != wrongListener { warn(found.text, advice: found.advice) }
        wrongListener = found
    }

    /// Another node has dialled an address in vain. If the program listens on ::1 only, it is ready but out of reach.
    func refusedDial(at address: SocketAddress, from peer: String) {
        guard let process, !process.hasRefusedDial, address.ipFamily == .ipv4, let port = address.port,
            Int(port) == settings.port, (try? AcceptQueue.count(at: .loopbackIPv6(port: port))) != nil,
            (try? AcceptQueue.count(at: address)) == nil
        else { return }
        process.hasRefusedDial = true
        // A peer that dials `localhost` tries ::1 next.
        _ = loop.schedule(after: Self.timeToListen) { [weak self, id = process.spawn] in
            guard let self, lifecycle.process == id, hasNoLink(with: peer) else { return }
            turnedAway = peer
            warn(ipv6Only.text, advice: ipv6Only.advice)
        }
    }

    private var ipv6Only: WrongListener { .address(.loopbackIPv6(port: UInt16(clamping: settings.port))) }

    private func hasNoLink(with peer: String) -> Bool { cluster.peers(of: self)?.contains(peer) != true }

    // MARK: Old connections

    /// Holds back the next start while closed connections block a port, as they do after a server without SO_REUSEADDR.
    /// Otherwise the node would use up its restarts within seconds.
    func awaitPortIfBlocked() {
        guard blockedPort == nil, !hasAwaitedPortInVain else { return }
        blockedPort = firstBlockedPort()
        guard blockedPort != nil, let portProblem else { return }
        warn(portProblem, advice: "A program that sets SO_REUSEADDR before it binds need not wait")
        checkPortLater(until: loop.now + Self.longestPortWait)
    }

    private func checkPortLater(until end: Instant) {
        _ = loop.schedule(after: Self.portCheckInterval) { [weak self] in
            guard let self else { return }
            hasAwaitedPortInVain = loop.now >= end
            blockedPort = hasAwaitedPortInVain ? nil : firstBlockedPort()
            if blockedPort == nil { cluster.startGate.look() } else { checkPortLater(until: end) }
        }
    }

    private func firstBlockedPort() -> UInt16? {
        settings.listeningPorts.compactMap(UInt16.init(exactly:)).first(where: StreamSocket.isBlockedWithoutListener)
    }
}
