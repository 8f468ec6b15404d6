/// A Linux signal, by number and by name.
package struct Signal: RawRepresentable, Hashable, Sendable {
    /// The number, 1 to 64. Signal 0 is never delivered: it tests whether a process exists.
    package let rawValue: Int32

    /// - Parameter rawValue: the number, 0 to 64.
    package init(rawValue: Int32) {
        self.rawValue = rawValue
    }

    /// Reads a name such as `HUP` or `sighup`, or a number from 1 to 64.
    package init?(text: String) {
        let name = String(text.uppercased().trimmingPrefix("SIG"))
        guard let number = Self.names.firstIndex(of: name).map({ Int32($0 + 1) }) ?? Int32(text),
            (1...64).contains(number)
        else { return nil }
        self.init(rawValue: number)
    }

    /// SIGHUP.
    package static let hangUp = Signal(rawValue: 1)
    /// SIGINT: Ctrl-C.
    package static let interrupt = Signal(rawValue: 2)
    /// SIGQUIT.
    package static let quit = Signal(rawValue: 3)
    /// SIGKILL: cannot be caught.
    package static let kill = Signal(rawValue: 9)
    /// SIGUSR1.
    package static let user1 = Signal(rawValue: 10)
    /// SIGUSR2.
    package static let user2 = Signal(rawValue: 12)
    /// SIGTERM: the usual request to exit.
    package static let terminate = Signal(rawValue: 15)
    /// SIGCONT: resumes a process after ``pause``.
    package static let resume = Signal(rawValue: 18)
    /// SIGSTOP: suspends the process; cannot be caught.
    package static let pause = Signal(rawValue: 19)
    /// SIGTSTP: Ctrl-Z.
    package static let terminalStop = Signal(rawValue: 20)
    /// SIGTTOU: the process has changed the terminal in the background.
    package static let backgroundOutput = Signal(rawValue: 22)
    /// SIGURG: tells a built-in node that its stop signal is coming. A process ignores it by default.
    package static let stopIsComing = Signal(rawValue: 23)
    /// SIGWINCH: the size of the terminal has changed.
    package static let resize = Signal(rawValue: 28)

    /// The name without `SIG`: `TERM`. A real-time signal has no name and shows its number: `40`.
    package var name: String {
        let index = Int(rawValue) - 1
        return Self.names.indices.contains(index) ? Self.names[index] : "\(rawValue)"
    }

    /// Whether the signal indicates a bug in the program, such as a failed assertion or an invalid memory access.
    package var indicatesBug: Bool { ["ILL", "TRAP", "ABRT", "BUS", "FPE", "SEGV"].contains(name) }

    /// The names of signals 1 to 31, as signal(7) lists them for x86 and ARM.
    private static let names = [
        "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE", "ALRM",
        "TERM",
        "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH",
        "POLL",
        "PWR", "SYS",
    ]
}

extension Signal: CustomStringConvertible {
    /// The name with `SIG`: `SIGTERM`.
    package var description: String { "SIG\(name)" }
}

/// How a process ended.
package enum ExitStatus: Hashable, Sendable {
    /// The process exited with this code, 0 to 255.
    case code(Int32)
    /// A signal killed it.
    case signal(Signal)
    /// Unknown, because only the parent of a process learns its exit status.
    case unknown

    /// Whether the process exited with code 0.
    package var isSuccess: Bool { self == .code(0) }
}

extension ExitStatus: CustomStringConvertible {
    /// `exit code 1` or `killed by SIGKILL`.
    package var description: String {
        switch self {
        case .code(let code): "exit code \(code)"
        case .signal(let signal): "killed by \(signal)"
        case .unknown: "exit status unknown"
        }
    }
}
