import Basics
import Supervision

/// Decides whether the empty connection of the ``PortProbe`` may have ended a process or made it hang.
///
/// Only the first connection that a process accepts is a suspect: a program that has survived one will survive more.
struct ProbeHarm {
    /// How soon after the connection an error or an exit counts as its consequence.
    static let reactionTime: Duration = .seconds(1)

    /// The end of the log when the first connection was made.
    private(set) var logPosition: Int64?
    /// The error that the program logged right after it had accepted that connection.
    private(set) var error: CrashReason?
    private var acceptedAt: Instant?
    private var acceptedCount = 0
    /// How often the program was found serving since it accepted, which includes that very connection.
    private var servingCount = 0

    mutating func queued(logEnd: @autoclosure () -> Int64) {
        if acceptedCount == 0 { logPosition = logEnd() }
    }

    /// Returns whether this was the first connection.
    mutating func accepted(at now: Instant) -> Bool {
        acceptedCount += 1
        if acceptedAt == nil { acceptedAt = now }
        return acceptedCount == 1
    }

    mutating func served() {
        if acceptedCount > 0 { servingCount += 1 }
    }

    mutating func logged(_ lines: [String]) {
        error = CrashReason(log: lines)
    }

    func explainsExit(at now: Instant) -> Bool {
        guard acceptedCount == 1, let acceptedAt else { return false }
        return now - acceptedAt <= Self.reactionTime
    }

    /// Whether the program has accepted nothing since, and has either logged an error or never served again.
    var explainsHang: Bool { acceptedCount == 1 && (error != nil || servingCount <= 1) }
}
