import EventLoop
import Posix

/// Returns unused heap memory to the system after a burst of work, such as the forming of a mesh or a status request.
final class MemoryTrimmer {
    /// The burst is over when nothing has happened for this long.
    private static let idleTime: Duration = .seconds(1)

    private let timer: DeadlineTimer

    init(_ loop: EventLoop) {
        timer = DeadlineTimer(loop, SpareMemory.release)
    }

    /// Call this after work that allocates much memory.
    func trimWhenIdle() { timer.set(after: Self.idleTime) }
}
