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

    private static let wireOff =
        "set `wire: off` in cluster.yaml. You then cannot watch its messages or inject network faults"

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
        case .refusedRing:
            "it tried to use io_uring, which the supervisor blocks while it intercepts the nodes' network traffic "
                + "(the setting `wire`)"
        case .noNewPrivileges: "sudo and other setuid programs do not work while `wire` is on"
        case .interruptedCall:
            "this may be a side effect of the supervisor, which watches the program's system calls and can make "
                + "them fail with EINTR"
        case .trapUnderGuard:
            "one of the node's processes died of SIGTRAP while the supervisor was tracing it. "
                + "The setting `signal_guard` turns this tracing on, and a program may mistake it for a debugger"
        case .emptyConnection:
            "this may have been caused by the supervisor's health check, which had just connected to the program "
                + "without sending anything"
        }
    }

    var advice: String {
        switch self {
        case .refusedRing: "If the program needs io_uring, \(Self.wireOff)"
        case .noNewPrivileges: "If the program needs a setuid program, \(Self.wireOff)"
        case .interruptedCall:
            "The best fix is to make the program repeat a call that fails with EINTR. "
                + "You can also change a setting in cluster.yaml. "
                + "If the call was bind, connect, sendto or fsync, set `signal_guard: all`. "
                + "If the call was epoll_wait or a similar blocking call, set `signal_guard: off`"
        case .trapUnderGuard:
            "If the program refuses to run under a debugger, set `signal_guard: off` in cluster.yaml"
        case .emptyConnection:
            "Make the program tolerate a client that sends nothing, or set `health: {check: none}` in cluster.yaml"
        }
    }
}
