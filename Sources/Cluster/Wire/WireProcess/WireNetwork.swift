import Basics
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireModel

/// Gives each link its ``WireModel/NetworkPath``, drives the uplinks, and measures how late this machine is.
///
/// A message can be late twice: it waits to be read, and it is delivered after its time. The kernel does not tell how long
/// a call has waited, so a timer, the *probe*, estimates that: whatever keeps the probe waiting keeps the messages waiting.
final class WireNetwork {
    /// The probe's period while messages flow, and otherwise. A shorter stall may go unnoticed.
    private static let busyPeriod = Duration.milliseconds(5)
    private static let idlePeriod = Duration.milliseconds(100)
    private static let reportPeriod = Duration.milliseconds(250)

    private unowned let wire: WireProcess
    private let loop: EventLoop
    private var uplinks: [NodeName: Uplink] = [:]
    private var downlinks: [NodeName: Downlink] = [:]
    private lazy var probe = DeadlineTimer(loop) { [unowned self] in probed() }
    /// When the probe is due, or was if it has just run. It moves on one turn later, because a stall can fall between
    /// a turn's look for events and its timers.
    private var probeDue = Instant.distantFuture
    private var busyUntil = Instant.origin
    private var nextReport = Instant.origin
    private var unreported = Lateness()

    init(_ wire: WireProcess) {
        self.wire = wire
        loop = wire.loop
    }

    // MARK: Paths and uplinks

    /// Gives a link the path between the present places of its nodes.
    func route(_ link: LinkDirection) {
        let (from, to) = (link.from, link.to)
        if from == to || from == .client || to == .client { return }
        let sender = wire.book.places[from] ?? NetworkPlace()
        if uplinks[from]?.bytesPerSecond != sender.uplinkBytesPerSecond {
            uplinks[from] = sender.uplinkBytesPerSecond.map(Uplink.init)
        }
        let receiver = wire.book.places[to] ?? NetworkPlace()
        if downlinks[to]?.bytesPerSecond != receiver.downlinkBytesPerSecond {
            downlinks[to] = receiver.downlinkBytesPerSecond.map(Downlink.init)
        }
        link.path = NetworkPath(
            from: sender,
            to: receiver,
            uplink: uplinks[from],
            downlink: downlinks[to],
            seed: UInt64(from.number << 32 | to.number)
        )
    }

    /// Calls a sender at each of its turns on an uplink; the first time at once if the line is free.
    func enqueue(on uplink: Uplink, _ sender: @escaping Uplink.Sender) {
        let wasIdle = uplink.nextTurn == nil
        uplink.enqueue(now: loop.now, sender)
        if wasIdle { serve(uplink) }
    }

    private func serve(_ uplink: Uplink) {
        uplink.serve(now: loop.now)
        if let next = uplink.nextTurn { loop.schedule(at: next) { [unowned self] in serve(uplink) } }
    }

    /// Sends bytes over a link's path; returns nil if it has none.
    func transit(ofBytes count: Int, on link: LinkDirection) -> Transit? {
        let now = loop.now
        guard var transit = link.path?.transit(ofBytes: count, now: now) else { return nil }
        if probeDue < now { transit.lag = max(transit.lag, now - probeDue) }
        if probeDue > now + Self.busyPeriod { setProbe(after: Self.busyPeriod) }
        busyUntil = max(busyUntil, now + transit.latency + Self.idlePeriod)
        return transit
    }

    // MARK: Lateness

    /// Counts a message that its receiver has just got. Reads the clock, because a busy turn of the loop is long.
    func delivered(_ transit: Transit, due: Instant) {
        unreported.count(excess: MonotonicClock.now() - due + transit.lag, over: transit.latency)
    }

    func reportLateness() {
        nextReport = loop.now + Self.reportPeriod
        if unreported.messages > 0 { wire.report(.lateness(exchange(&unreported, with: Lateness()))) }
    }

    private func probed() {
        if loop.now >= nextReport { reportLateness() }
        loop.schedule(at: loop.now) { [unowned self] in
            setProbe(after: loop.now < busyUntil ? Self.busyPeriod : Self.idlePeriod)
        }
    }

    private func setProbe(after period: Duration) {
        probeDue = loop.now + period
        probe.set(to: probeDue)
    }
}
