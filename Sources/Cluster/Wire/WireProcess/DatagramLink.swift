import Basics
import ControlAPI
import EventLoop
import WireCalls
import WireModel

/// Carries the datagrams from one node to another, and sends each delayed one when it is due.
final class DatagramLink {
    let link: LinkDirection
    private unowned let wire: WireProcess
    private var queue = DatagramQueue()
    private lazy var timer = DeadlineTimer(wire.loop) { [unowned self] in sendDue() }
    private var isCut: Bool
    /// What the daemon was told: nil until a datagram has had a receiver, then whether any had a type.
    private var areTyped: Bool?
    /// How many datagrams were dropped since the last report, because too many waited: at a line, or else on their way.
    private var overflow: [DropReason?: Int] = [:]
    /// The datagrams that wait for the sender's uplink. They meet faults and traps, and are reported, at their turn.
    private var backlog = FIFOQueue<(bytes: [UInt8], hasReceiver: Bool?, delivery: DatagramQueue.Delivery)>()
    private var backlogBytes = 0
    private var awaitsUplink = false
    private var hasLoggedFailure = false

    init(_ link: LinkDirection, _ faults: Faults, _ wire: WireProcess) {
        self.link = link
        self.wire = wire
        isCut = faults.isCut(link.from, link.to)
    }

    /// Whether the next datagram will pass untouched.
    var isClear: Bool { !isCut && link.conditions == nil && link.path == nil && wire.traps.isEmpty && queue.isEmpty }

    /// Takes a datagram, and returns true if the caller is to send it at once.
    func carry(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) -> Bool {
        let passes = carry(
            payload,
            hasReceiver: route.hasReceiver,
            delivery: { [unowned self] payload in
                send(payload, route)
                if route.hasReceiver { link.bytes.received += payload.count }
            }
        )
        if passes, route.hasReceiver { link.bytes.received += payload.count }
        return passes
    }

    /// Takes a datagram that the receiver's NAT or firewall filters at its arrival.
    ///
    /// A hole may open while the datagram is on its way, so one that would be dropped now is reported only then. If a
    /// hole closes meanwhile, the datagram is reported again, as lost.
    func carryToFilter(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) {
        let hasReceiver = try? wire.gateways.admit(route).hasReceiver
        let arrive: DatagramQueue.Delivery = { [unowned self] payload in
            do throws(DropReason) {
                let admitted = try wire.gateways.admit(route)
                send(payload, admitted)
                if hasReceiver == nil { wire.report(payload, on: link, droppedFor: nil) }
                guard admitted.hasReceiver else { return }
                link.bytes.received += payload.count
                if hasReceiver == nil { noteReceiver(of: payload) }
            } catch {
                wire.report(payload, on: link, droppedFor: error)
            }
        }
        if carry(payload, hasReceiver: hasReceiver, delivery: arrive) { arrive(payload) }
    }

    /// Takes a message and counts its bytes as sent. The caller counts those that arrive.
    ///
    /// - Parameters:
    ///   - hasReceiver: nil if only the arrival will tell. The caller reports the message then.
    ///   - delivery: sends the datagram if it has had to wait.
    func carry(
        _ payload: UnsafeRawBufferPointer,
        hasReceiver: Bool?,
        delivery: @autoclosure () -> DatagramQueue.Delivery
    ) -> Bool {
        link.bytes.sent += payload.count
        guard let uplink = link.path?.uplink, !isCut else {
            return depart(payload, hasReceiver: hasReceiver, delivery: delivery())
        }
        guard backlogBytes < uplink.queueBytes else {
            drop(payload, for: .uplinkFull)
            return false
        }
        backlog.append((Array(payload), hasReceiver, delivery()))
        backlogBytes += DatagramQueue.cost(ofBytes: payload.count)
        if !exchange(&awaitsUplink, with: true) {
            wire.network.enqueue(on: uplink) { [self] maxBytes in
                sendBacklog(maxBytes: maxBytes)
                awaitsUplink = !backlog.isEmpty
                return awaitsUplink
            }
        }
        return false
    }

    private func drop(_ payload: UnsafeRawBufferPointer, for reason: DropReason) {
        overflow[reason, default: 0] += 1
        wire.report(payload, on: link, droppedFor: reason)
    }

    /// Drops the datagrams that wait for the uplink.
    func dropUnsent() {
        backlog = FIFOQueue()
        backlogBytes = 0
    }

    /// Lets datagrams depart until they have at least so many bytes.
    private func sendBacklog(maxBytes: Int) {
        var count = 0
        while count < maxBytes, let next = backlog.popFirst() {
            count += next.bytes.count
            backlogBytes -= DatagramQueue.cost(ofBytes: next.bytes.count)
            next.bytes.withUnsafeBytes {
                if depart($0, hasReceiver: next.hasReceiver, delivery: next.delivery) { next.delivery($0) }
            }
        }
    }

    /// Puts a datagram on its way, and returns true if it arrives at once.
    private func depart(
        _ payload: UnsafeRawBufferPointer,
        hasReceiver: Bool?,
        delivery: @autoclosure () -> DatagramQueue.Delivery
    ) -> Bool {
        if !isCut, link.path?.downlink?.isFull(now: wire.loop.now) == true {
            _ = link.path?.uplink?.transmit(payload.count)
            drop(payload, for: .downlinkFull)
            return false
        }
        var context = wire.context(on: link)
        if link.path != nil, !isCut { context.transit = wire.network.transit(ofBytes: payload.count, on: link) }
        let fate = queue.sent(payload, isCut: isCut, reportsOnlyLoss: hasReceiver == nil, context, delivery: delivery())
        wire.recorded()
        switch fate {
        case .isLost: return false
        case .overflows:
            overflow[nil, default: 0] += 1
            return false
        case .waits(let caught):
            if let caught { wire.report(caught, on: link) }
            awaitNext()
        case .passes: break
        }
        if hasReceiver == true { noteReceiver(of: payload) }
        return fate == .passes
    }

    private func noteReceiver(of payload: UnsafeRawBufferPointer) {
        guard areTyped != true, areTyped != payload.hasType else { return }
        areTyped = payload.hasType
        reportLink()
    }

    func reportLink() {
        if let areTyped { wire.report(.sendsDatagrams(from: link.from, to: link.to, areTyped: areTyped)) }
    }

    func reportOverflow() {
        for (reason, count) in exchange(&overflow, with: [:]) {
            wire.report(.overflowed(from: link.from, to: link.to, count: count, reason: reason))
        }
    }

    /// One of the two nodes has exited, so the next datagram makes a new link.
    func unlink() { areTyped = nil }

    /// Drops what waits on a link that is cut now, or releases what waits because of earlier faults.
    func apply(_ faults: Faults) {
        isCut = faults.isCut(link.from, link.to)
        if isCut { sendBacklog(maxBytes: .max) }
        if isCut, !queue.isEmpty { link.note(.cut) }
        if isCut { (queue, areTyped) = (DatagramQueue(), nil) }
        queue.hasten(link, now: wire.loop.now)
        sendDue()
    }

    func releaseTraps(where isMeant: (_ id: Int) -> Bool) {
        queue.releaseTraps(now: wire.loop.now, where: isMeant)
        sendDue()
    }

    private func sendDue() {
        queue.deliverDue(now: wire.loop.now) { wire.network.delivered($0, due: $1) }
        awaitNext()
    }

    func send(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) {
        do {
            try route.send(payload, noting: wire.book)
        } catch {
            if !hasLoggedFailure { WireProcess.log("cannot send a datagram from \(link.from) to \(link.to): \(error)") }
            hasLoggedFailure = true
        }
    }

    private func awaitNext() {
        guard let next = queue.nextArrival else { return timer.cancel() }
        if next != timer.deadline { timer.set(to: next) }
    }
}
