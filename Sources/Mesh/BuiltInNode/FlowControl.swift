import Basics
import Gossip
import Transport

/// Makes clients wait for peers that are behind, and for the validator.
///
/// A client can send transactions faster than a peer reads them. If the worker skipped the ones that do not fit the
/// peer's backlog, the peer would have to fetch them later by comparing pools, which costs both nodes far more work. So
/// the worker stops reading from its clients until the peer has caught up, for at most ``timeout``.
struct FlowControl {
    /// The peers that the clients wait for, each with its deadline.
    private var awaited: [LinkID: Instant] = [:]
    /// The peers that did not catch up in time. The worker sends them no transactions until they have.
    private var leftBehind: Set<LinkID> = []
    /// The connections of the clients that wait.
    private var waiting: [UInt64] = []

    /// Whether too many transactions wait for the validator. Clients wait for it as long as it gives verdicts.
    var isValidatorBehind = false

    /// The longest time that clients wait for a peer.
    static let timeout: Duration = .milliseconds(500)

    /// When to call ``leaveBehind(now:)``.
    var deadline: Instant { awaited.values.min() ?? .distantFuture }

    var isAwaiting: Bool { !awaited.isEmpty }

    func isAwaiting(_ peer: LinkID) -> Bool { awaited[peer] != nil }

    /// Records that a peer has too much left to read.
    mutating func fellBehind(_ peer: LinkID, now: Instant) {
        if awaited[peer] == nil && !leftBehind.contains(peer) { awaited[peer] = now + Self.timeout }
    }

    /// Records that a peer has caught up, or that its link has closed.
    mutating func caughtUp(_ peer: LinkID) {
        awaited[peer] = nil
        leftBehind.remove(peer)
    }

    /// Gives up waiting for the peers whose time is over.
    mutating func leaveBehind(now: Instant) {
        for (peer, deadline) in awaited where deadline <= now {
            awaited[peer] = nil
            leftBehind.insert(peer)
        }
    }

    mutating func wait(_ client: UInt64) {
        waiting.append(client)
    }

    /// Returns the clients that need not wait any longer.
    mutating func takeReleased() -> [UInt64] {
        guard awaited.isEmpty, !isValidatorBehind else { return [] }
        defer { waiting = [] }
        return waiting
    }
}

extension Worker {
    /// Makes the clients wait for a peer that has too much left to read.
    func peerFellBehind(_ peer: LinkID) {
        flow.fellBehind(peer, now: loop.now)
        flowTimer.set(to: flow.deadline)
    }

    /// Stops reading from a client that has sent transactions, if peers are behind.
    func holdIfAhead(_ client: LinkID) {
        if flow.isAwaiting { hold(client) }
    }

    /// Stops reading from a client or a peer whose transactions need a verdict, if the validator is behind.
    func holdForValidator(_ link: LinkID) {
        if flow.isValidatorBehind, node.needsValidation(on: link) { hold(link) }
    }

    private func hold(_ link: LinkID) {
        guard let connection = transport.connection(link.number), !connection.isPaused else { return }
        connection.isPaused = true
        flow.wait(link.number)
    }

    func validatorCaughtUp() {
        flow.isValidatorBehind = false
        resumeClients()
    }

    func peerCaughtUp(_ peer: LinkID) {
        flow.caughtUp(peer)
        resumeClients()
    }

    /// Leaves the peers behind that are too slow.
    func flowTimedOut() {
        flow.leaveBehind(now: loop.now)
        resumeClients()
    }

    private func resumeClients() {
        flowTimer.set(to: flow.deadline)
        for client in flow.takeReleased() { transport.connection(client)?.isPaused = false }
    }
}
