import Basics
import ControlAPI

/// Reports the datagrams from one node to another, applies the link's faults, and keeps those that have to wait.
///
/// Unlike the messages of a connection, datagrams do not depend on each other. A lost one stays lost, and one that a trap
/// holds is overtaken by the others.
package struct DatagramQueue {
    /// Sends a datagram that has waited.
    package typealias Delivery = (UnsafeRawBufferPointer) -> Void

    package enum Fate: Equatable {
        /// The caller sends the datagram now.
        case passes
        /// ``deliverDue(now:delivered:)`` sends it later; after the release of its traps, if it has sprung any.
        case waits(TrappedMessage?)
        case isLost
        /// It is lost because too much waits already.
        case overflows
    }

    private struct Waiting {
        let bytes: [UInt8]
        let deliver: Delivery
        /// The end of the faults' delay. The network's time follows.
        var arrival: Instant
        let transit: Transit?
        var copies = 1
        /// The ids of the traps that hold it.
        var traps: [Int] = []

        var due: Instant { transit.map { arrival + $0.latency } ?? arrival }
        var cost: Int { DatagramQueue.cost(ofBytes: bytes.count) }
    }

    /// The most memory for the datagrams that wait.
    package static let maxBytes = 8 << 20
    /// How long a reordered datagram waits for another one to overtake it.
    package static let reorderTimeout = Duration.seconds(1)

    /// Returns the memory that a datagram takes while it waits.
    package static func cost(ofBytes count: Int) -> Int { count + 160 }

    private var onTheirWay = FIFOQueue<Waiting>()
    private var trapped: [Waiting] = []
    /// A reordered datagram, held until the next one has overtaken it.
    private var reordered: Waiting?
    private var usedBytes = 0
    /// Until when a fault or a trap has last held up the queue. That wait is no lateness.
    private var heldUntil = Instant.origin

    package init() {}

    /// Whether no datagram waits, be it for a time or in a trap.
    package var isEmpty: Bool { usedBytes == 0 }

    /// When ``deliverDue(now:delivered:)`` has something to send; nil if nothing waits for a time.
    package var nextArrival: Instant? {
        [onTheirWay.first?.due, reordered.map { $0.due + Self.reorderTimeout }].compactMap(\.self).min()
    }

    /// Decides about a datagram, and reports it.
    ///
    /// - Parameters:
    ///   - isCut: whether a fault has cut the link.
    ///   - reportsOnlyLoss: whether the caller reports the datagram at its arrival.
    ///   - delivery: evaluated only if the datagram has to wait.
    package mutating func sent(
        _ bytes: UnsafeRawBufferPointer,
        isCut: Bool,
        reportsOnlyLoss: Bool = false,
        _ context: StreamContext,
        delivery: @autoclosure () -> Delivery
    ) -> Fate {
        let (link, type) = (context.link, bytes.messageType)
        var context = context
        context.marks = .datagram
        // A link without faults, distance, traps or waiting datagrams needs none of the checks below.
        if !isCut, !link.isImpaired, context.transit == nil, !context.hasTraps, isEmpty {
            if !reportsOnlyLoss { context.report(datagram: bytes, type: type, isLost: false) }
            return .passes
        }
        if isCut { link.note(.cut) }
        let isLost = isCut || link.losesDatagram(type: type, ofBytes: bytes.count)
        if isLost || usedBytes + Self.cost(ofBytes: bytes.count) > Self.maxBytes {
            context.report(datagram: bytes, type: type, isLost: true)
            return isLost ? .isLost : .overflows
        }
        let arrival = link.arrival(ofBytes: bytes.count, now: context.now)
        let caught = context.springTraps(type: type, summary: bytes.summary(as: "datagram", isText: bytes.isText))
        context = context.arriving(at: arrival)
        let isDuplicated = link.draw(.duplicate, \.duplication)
        let isReordered = reordered == nil && caught == nil && link.draw(.reorder, \.reordering)
        if isDuplicated { context.marks.insert(.duplicated) }
        if isReordered { context.marks.insert(.reordered) }
        if !reportsOnlyLoss { context.report(datagram: bytes, type: type, isLost: false) }
        let isUntouched = arrival <= context.now && caught == nil && !isDuplicated && !isReordered
        if isUntouched, context.transit == nil, onTheirWay.isEmpty, reordered == nil { return .passes }
        var waiting = Waiting(bytes: Array(bytes), deliver: delivery(), arrival: arrival, transit: context.transit)
        if isDuplicated { waiting.copies = 2 }
        usedBytes += waiting.cost
        if let caught {
            waiting.traps = caught.traps.map(\.id)
            trapped.append(waiting)
        } else if isReordered {
            reordered = waiting
        } else {
            onTheirWay.append(waiting)
            if let overtaken = reordered.take() { onTheirWay.append(overtaken) }
        }
        return .waits(caught)
    }

    /// Sends the datagrams whose time has come; a duplicated one twice.
    ///
    /// - Parameter delivered: called after each datagram that has crossed the network, with the time it was due.
    package mutating func deliverDue(now: Instant, delivered: (Transit, Instant) -> Void = { _, _ in }) {
        if let late = reordered, late.due + Self.reorderTimeout <= now {
            heldUntil = now
            reordered = nil
            onTheirWay.append(late)
        }
        while let next = onTheirWay.first, next.due <= now {
            _ = onTheirWay.popFirst()
            usedBytes -= next.cost
            for _ in 0..<next.copies { next.bytes.withUnsafeBytes(next.deliver) }
            heldUntil = max(heldUntil, next.due)
            if let transit = next.transit { delivered(transit, heldUntil) }
        }
    }

    /// Lets the datagrams arrive as early as the link's present faults allow.
    package mutating func hasten(_ link: LinkDirection, now: Instant) {
        if link.conditions?.impairment.reordering ?? 0 == 0, let waiting = reordered.take() {
            onTheirWay.append(waiting)
            heldUntil = now
        }
        let latest = link.latestArrival(now: now)
        onTheirWay.modifyAll { $0.arrival = min($0.arrival, latest) }
    }

    package mutating func releaseTraps(now: Instant, where isMeant: (_ id: Int) -> Bool) {
        if !trapped.isEmpty { heldUntil = now }
        for index in trapped.indices { trapped[index].traps.removeAll(where: isMeant) }
        for released in trapped where released.traps.isEmpty { onTheirWay.append(released) }
        trapped.removeAll(where: \.traps.isEmpty)
    }
}
