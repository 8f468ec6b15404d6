import Basics

/// Detects dead peers: pings a silent peer, and declares it dead after several unanswered pings.
package struct Liveness: Sendable {
    package enum Action: Equatable, Sendable {
        case wait
        case ping
        case dead
    }

    private var unanswered = 0
    /// When the last bytes arrived or the last ping was sent.
    private var since: Instant

    package init(at now: Instant) {
        since = now
    }

    /// Returns when the next ping is due, unless bytes arrive before: after one interval of silence, rounded down to a
    /// tenth of it. So a process pings all its links at the same time. Rounding up would spread them again, because an
    /// answer arrives shortly after its ping and each round would then take a tenth longer.
    package func nextTick(_ limits: borrowing WebSocketLimits) -> Instant {
        (since + limits.pingInterval).roundedDown(to: limits.pingInterval / 10)
    }

    /// Notes that bytes have arrived. Any bytes count, since a peer that is sending a large message cannot answer a
    /// ping.
    package mutating func heard(at now: Instant) {
        since = now
        unanswered = 0
    }

    package mutating func tick(_ now: Instant, _ limits: borrowing WebSocketLimits) -> Action {
        guard now >= nextTick(limits) else { return .wait }
        guard unanswered < limits.unansweredPings else { return .dead }
        unanswered += 1
        since = now
        return .ping
    }
}

/// Limits the pings of a peer in one interval, since each costs an answer.
struct PingBudget: Sendable {
    private var used = 0
    private var end = Instant.origin

    /// Counts a ping; false if it exceeds the limit.
    mutating func spend(at now: Instant, limits: borrowing WebSocketLimits) -> Bool {
        if now >= end {
            used = 0
            end = now + limits.pingInterval
        }
        used += 1
        return used <= limits.pings
    }
}

/// The payloads of unanswered pings, oldest first. Owns no memory while empty.
struct WaitingPongs {
    private var payloads: [[UInt8]] = []

    var isEmpty: Bool { payloads.isEmpty }

    /// Adds the answer to a ping. If `limit` answers are waiting, it replaces the newest.
    mutating func add(_ payload: UnsafeRawBufferPointer, limit: Int) {
        if payloads.count >= limit, !payloads.isEmpty { payloads.removeLast() }
        payloads.append(Array(payload))
    }

    /// Removes and returns all payloads.
    mutating func takeAll() -> [[UInt8]] {
        defer { payloads = [] }
        return payloads
    }
}
