import WireCalls

/// Something that the supervisor has done to a program, and that would not have happened to it when started by hand.
///
/// Nobody can know whether it is the cause of a failure, so the texts state the fact and make the advice conditional.
enum Interference: Equatable {
    /// The wire has refused io_uring.
    case refusedRing
    /// Under the wire, setuid programs gain no rights.
    case noNewPrivileges
    /// Before Linux 7.4, a signal can interrupt a call that the wire has suspended.
    case interruptedCall
    /// SIGTRAP has killed a process that the signal guard traced, and that may have taken the guard for a debugger.
    case trapUnderGuard
    /// The health check has connected, and closed the connection without sending anything.
    case emptyConnection

    /// How runtimes and libraries word io_uring, or the error with which it is refused; in lower case.
    private static let ringSigns = [
        "io_uring", "io-uring", "iouring", "liburing", "enosys", "not implemented", "errno 38", "error 38", "code: 38",
    ]
    /// How sudo, su and their like word it.
    private static let privilegeSigns = ["no new privileges", "no_new_privs", "effective uid is not 0", "setuid root"]

    private static let wireOff = "set `wire: off` in cluster.yaml, and do without messages and faults"

    /// Finds what the wire may have done to a process that has failed; nil if nothing points to the wire.
    ///
    /// - Parameters:
    ///   - log: the last lines of the process.
    ///   - isEarly: whether it failed at its start. A program that has run for long without io_uring does not need it.
    init?(ofWireIn log: [String], wasRefusedRing: Bool, isEarly: Bool) {
        let lines = log.map { $0.lowercased() }
        let has = { (signs: [String]) in lines.contains { line in signs.contains { line.contains($0) } } }
        if has(Self.privilegeSigns) {
            self = .noNewPrivileges
        } else if SignalGuard.isInterruption(in: log) {
            self = .interruptedCall
        } else if wasRefusedRing, isEarly || has(Self.ringSigns) {
            self = .refusedRing
        } else {
            return nil
        }
    }

    var text: String {
        switch self {
        case .refusedRing: "it had asked for io_uring, which the wire refuses"
        case .noNewPrivileges: "under the wire, sudo and other setuid programs gain no rights"
        case .interruptedCall:
            "under the wire, before Linux 7.4, a signal can interrupt calls such as bind, connect, sendto and fsync, "
                + "and the `signal_guard` that prevents this can interrupt waits such as epoll_wait"
        case .trapUnderGuard: "one of its processes died of SIGTRAP while the signal guard traced it"
        case .emptyConnection: "the supervisor's health probe had just made an empty connection"
        }
    }

    var advice: String {
        switch self {
        case .refusedRing: "If the program needs io_uring, \(Self.wireOff)"
        case .noNewPrivileges: "If the program needs a setuid program, \(Self.wireOff)"
        case .interruptedCall:
            "If a call such as bind has failed with EINTR, set `signal_guard: all` in cluster.yaml, "
                + "or give the signal's handler SA_RESTART. If a wait has failed, retry it, or set `signal_guard: off`"
        case .trapUnderGuard:
            "If the program takes the guard for a debugger, set `signal_guard: off` in cluster.yaml"
        case .emptyConnection:
            "Let the program survive a client that sends nothing, as the health probe does, or set `health: {check: none}` in cluster.yaml"
        }
    }
}
