import Basics
import EventLoop

/// Delays a node's calls of `fsync` and `fdatasync`.
final class SlowDisk {
    private let loop: EventLoop
    /// The oldest first. Each call suspends its thread, so a thread adds only one.
    private var waiting: [(since: Instant, proceed: () -> Void)] = []
    private lazy var timer = DeadlineTimer(loop) { [weak self] in self?.releaseDue() }
    /// A change also applies to the calls that are waiting.
    var delay = Duration.zero { didSet { releaseDue() } }

    init(_ loop: EventLoop) {
        self.loop = loop
    }

    func hold(_ proceed: @escaping () -> Void) {
        waiting.append((loop.now, proceed))
        releaseDue()
    }

    func releaseAll() {
        while !waiting.isEmpty { waiting.removeFirst().proceed() }
    }

    private func releaseDue() {
        while let first = waiting.first {
            guard first.since + delay <= loop.now else { return timer.set(to: first.since + delay) }
            waiting.removeFirst().proceed()
        }
    }
}
