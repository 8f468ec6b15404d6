import Basics
import ClusterFiles
import EventLoop
import Posix
import WireCalls

/// Lets a dial wait for the round trip of its SYN. New faults change that time, or suspend the dial.
final class Handshakes {
    private struct Waiting {
        let dial: Dial
        let isRefused: Bool
        let began: Instant
        let finish: () throws -> Void
        var timer: TimerID?
    }

    /// The limit on waiting dials. Each may hold a descriptor.
    private static let maxWaiting = CurrentProcess.maxDescriptors / 2

    private let loop: EventLoop
    private let endpoints: Endpoints
    private let book: SocketBook
    private var waiting: [Int: Waiting] = [:]
    private var lastID = 0

    init(_ loop: EventLoop, _ endpoints: Endpoints, _ book: SocketBook) {
        self.loop = loop
        self.endpoints = endpoints
        self.book = book
    }

    var hasRoom: Bool { waiting.count < Self.maxWaiting }

    /// The ways through NATs and firewalls of the dials that have reached their targets, and wait for the answer.
    var crossings: [Crossing] { waiting.values.compactMap { $0.isRefused ? nil : $0.dial.crossing } }

    func wait(for dial: Dial, isRefused: Bool = false, then finish: @escaping () throws -> Void) {
        lastID += 1
        waiting[lastID] = Waiting(dial: dial, isRefused: isRefused, began: MonotonicClock.now(), finish: finish)
        schedule(lastID)
        guard waiting.count == Self.maxWaiting else { return }
        let text =
            "\(Self.maxWaiting) dials have waited at once, and further ones took no round trip; raise `ulimit -n`"
        book.remark(text, on: [dial.from], limitsFaults: false)
    }

    func faultsChanged() { waiting.keys.sorted().forEach(schedule) }

    private func schedule(_ id: Int) {
        guard let handshake = waiting[id] else { return }
        if let timer = waiting[id]?.timer.take() { loop.cancel(timer) }
        guard let roundTrip = endpoints.roundTrip(of: handshake.dial) else { return }
        waiting[id]?.timer = loop.schedule(at: handshake.began + roundTrip) { [weak self] in
            self?.waiting[id] = nil
            DaemonLog.noting(handshake.finish)
        }
    }
}
