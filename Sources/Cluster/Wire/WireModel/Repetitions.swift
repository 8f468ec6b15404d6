import Basics
import Supervision

/// How far the repetition of transactions on a connection has gone.
package enum RepetitionStage: Comparable, Sendable {
    case none
    /// Many copies in a short time, which a correct program may send, too.
    case burst
    /// Copies keep coming although they are thinned out.
    case endless
}

/// Finds the transactions that a program sends over one connection again and again, and thins them out on request.
///
/// Nodes that pass on known transactions multiply each of them until the machine does nothing else. Delaying the copies
/// would only pile them up. So one copy at a time is delayed, which keeps the loop visible, and the others are dropped.
package struct Repetitions {
    enum Fate: Equatable {
        case passes
        case waits(until: Instant)
        case isDropped
    }

    /// How many copies within ``period`` make a burst. A program that resends its pool on a timer sends fewer.
    static let copies = 16
    static let period = Duration.milliseconds(500)
    /// How long a copy waits.
    static let pause = Duration.milliseconds(500)
    /// A burst is endless once so many copies have waited, and over after such a time without a copy.
    static let endlessPauses = 4
    static let silence = Duration.seconds(2)
    /// How many different transactions are counted in a period, and how many repeated ones are remembered.
    private static let maxCounted = 64
    private static let maxRepeated = 1_024

    /// Whether the copies of repeated transactions are thinned out.
    private(set) var isSlowed = false
    /// The copies in this period, by the hash of the transaction.
    private var counts: [Int: Int] = [:]
    private var periodEnd = Instant.origin
    private var repeated: Set<Int> = []
    private var pauseEnd = Instant.origin
    private var pauses = 0
    private var lastCopy = Instant.origin

    package var stage: RepetitionStage { repeated.isEmpty ? .none : pauses < Self.endlessPauses ? .burst : .endless }

    package mutating func slowDown() { isSlowed = stage != .none }

    package mutating func forgetIfOver(now: Instant) {
        if stage != .none, now - lastCopy > Self.silence { self = Repetitions() }
    }

    /// Counts a message, and decides what becomes of it.
    mutating func sent(_ message: UnsafeRawBufferPointer, now: Instant) -> Fate {
        guard let hash = Self.hash(ofTransactionIn: message) else { return .passes }
        forgetIfOver(now: now)
        if !repeated.contains(hash) {
            count(hash, now: now)
            return .passes
        }
        lastCopy = now
        guard isSlowed else { return .passes }
        guard now >= pauseEnd else { return .isDropped }
        pauseEnd = now + Self.pause
        pauses += 1
        return .waits(until: pauseEnd)
    }

    private mutating func count(_ hash: Int, now: Instant) {
        if now >= periodEnd {
            counts.removeAll(keepingCapacity: true)
            periodEnd = now + Self.period
        }
        guard counts.count < Self.maxCounted || counts[hash] != nil else { return }
        counts[hash, default: 0] += 1
        // A program that repeats one transaction repeats all of them.
        guard counts[hash, default: 0] >= (isSlowed ? 2 : Self.copies) else { return }
        lastCopy = now
        if repeated.count == Self.maxRepeated { repeated.removeFirst() }
        repeated.insert(hash)
    }

    private static func hash(ofTransactionIn message: UnsafeRawBufferPointer) -> Int? {
        guard message.messageType.elementsEqual("TRANSACTION".utf8) else { return nil }
        var hasher = Hasher()
        // The whole message: a program may tell equal data apart by another member, such as an id.
        hasher.combine(bytes: message)
        return hasher.finalize()
    }
}

extension LinkDirection {
    /// Returns the senders that are in a cycle of these directions, or behind one. Without a cycle, repetitions come
    /// from a client and end when it stops.
    package static func sendersInLoop(_ repeating: [LinkDirection]) -> Set<NodeName> {
        var rest = repeating
        while true {
            let receivers = Set(rest.map(\.to))
            let fed = rest.filter { receivers.contains($0.from) }
            if fed.count == rest.count { return Set(fed.map(\.from)) }
            rest = fed
        }
    }
}
