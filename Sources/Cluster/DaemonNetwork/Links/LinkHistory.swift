import Basics
import ControlAPI
import Supervision
import WireModel

/// Decides whether two programs still count as linked after their connection closes, and explains lost links.
///
/// Some programs make a connection for each request; their link outlasts it. Others keep one WebSocket connection, and
/// have lost the link until they dial again.
struct LinkHistory {
    /// The ends of a connection.
    struct Ends: Hashable {
        /// The node that dialled.
        let from: NodeName
        let to: NodeName

        var reversed: Ends { Ends(from: to, to: from) }
    }

    struct Connection {
        let ends: Ends
        let openedAt: Instant
        var form: StreamProtocol?
    }

    /// What has ended a connection, other than its programs.
    enum Cause {
        case partition
        case fault
        case exitOfPeer
        case exitOfWire
    }

    private struct Loss {
        let at: Instant
        var cause: Cause?
        /// Whether the peer had dialled a connection, too.
        let wasMutual: Bool
        var dialledAt: Instant?
        /// Whether the node has since used the connection that the peer has dialled.
        var hasSpoken = false
    }

    /// How long a link outlasts a request.
    static let linger = Duration.seconds(10)
    /// How long a program may take to dial again before `status` reports the lost link.
    static let timeout = Duration.seconds(2)
    /// Events within this time belong together: a connection's start and end, or an exit and the connections it closes.
    private static let moment = Duration.seconds(1)

    private var lingering: [Ends: (until: Instant, isHTTP: Bool)] = [:]
    private var losses: [Ends: Loss] = [:]
    private var closedAt: [Ends: Instant] = [:]
    private var exitedAt: [NodeName: Instant] = [:]
    private var disturbedAt: [NodeName: Instant] = [:]

    /// The links that were lost, and not dialled again with success.
    var lost: some Collection<Ends> { losses.keys }

    var nextExpiry: Instant? { lingering.values.map(\.until).min() }

    var allLingeringLinks: some Sequence<Ends> { lingering.keys }

    func lingers(_ ends: Ends) -> Bool { lingering[ends] != nil }

    /// Returns the lingering links. A connection that has just closed counts only if it spoke HTTP, because the exit of a
    /// process may have ended a lasting one.
    func lingeringLinks(at now: Instant) -> some Sequence<Ends> {
        lingering.lazy.filter { $1.isHTTP || $1.until - now < Self.linger - Self.moment }.map(\.key)
    }

    mutating func dialled(_ ends: Ends, now: Instant) { losses[ends]?.dialledAt = now }

    mutating func opened(_ ends: Ends) { losses[ends] = nil }

    mutating func spoke(_ ends: Ends) { losses[ends]?.hasSpoken = true }

    /// Undoes ``spoke(_:)`` in both directions.
    mutating func forgetMessages(between ends: Ends) {
        losses[ends]?.hasSpoken = false
        losses[ends.reversed]?.hasSpoken = false
    }

    /// A node's state or faults have changed, so the others get time to dial it.
    mutating func disturbed(_ node: NodeName, now: Instant) { disturbedAt[node] = now }

    /// The last connection with these ends has closed.
    mutating func closed(_ connection: Connection, by cause: Cause?, isReverseOpen: Bool, now: Instant) {
        let ends = connection.ends
        closedAt[ends] = now
        guard let form = connection.form, !hasExited(ends.from, since: connection.openedAt) else { return }
        let cause = cause ?? (hasExited(ends.to, since: connection.openedAt) ? .exitOfPeer : nil)
        if form == .webSocket {
            let wasMutual = isReverseOpen || closedAt[ends.reversed].map { now - $0 < Self.moment } == true
            losses[ends] = Loss(at: now, cause: cause, wasMutual: wasMutual)
        } else if cause == nil, form == .http || now - connection.openedAt < Self.moment {
            lingering[ends] = (now + Self.linger, form == .http)
        }
    }

    /// A node's process has exited. Its connections close shortly before or after this call.
    mutating func exited(_ node: NodeName, now: Instant) {
        exitedAt[node] = now
        losses = losses.filter { $0.key.from != node }
        for (ends, loss) in losses where ends.to == node && loss.cause == nil && now - loss.at < Self.moment {
            losses[ends]?.cause = .exitOfPeer
        }
    }

    /// Removes and returns the lingering links whose time is over, or that are broken.
    mutating func expire(now: Instant, orWhere isBroken: (Ends) -> Bool) -> [Ends] {
        let over = lingering.filter { $0.value.until <= now || isBroken($0.key) }.map(\.key)
        for ends in over { lingering[ends] = nil }
        return over
    }

    /// Describes a lost link between two ready nodes that no fault keeps apart; nil if nothing seems wrong.
    func finding(about ends: Ends, isReverseOpen: Bool, now: Instant) -> Sentence? {
        // Programs may close connections on purpose.
        guard let loss = losses[ends], let cause = loss.cause else { return nil }
        guard now - max(loss.at, disturbedAt[ends.to] ?? loss.at) >= Self.timeout else { return nil }
        let ago = { (instant: Instant) in ReadableText.duration(seconds: (now - instant).seconds) + " ago" }
        let dial = loss.dialledAt.map { "last dialled it \(ago($0))" } ?? "has not dialled it since"
        let story: Sentence =
            "\(node: ends.from) lost its connection to \(node: ends.to) \(ago(loss.at)) "
            + "\(cause.text(ends)), and \(dial)"
        guard isReverseOpen else { return story }
        return loss.wasMutual && !loss.hasSpoken
            ? "\(story). "
                + "But the connection in the other direction, from \(node: ends.to) to \(node: ends.from), is open"
            : nil
    }

    private func hasExited(_ node: NodeName, since instant: Instant) -> Bool {
        exitedAt[node].map { $0 > instant } ?? false
    }
}

extension LinkHistory.Cause {
    fileprivate func text(_ ends: LinkHistory.Ends) -> Sentence {
        switch self {
        case .partition: "in a partition"
        case .fault: "when a fault cut it"
        case .exitOfPeer: "when \(node: ends.to) exited"
        case .exitOfWire: "when the wire process exited"
        }
    }
}
