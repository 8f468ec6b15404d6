import Basics

/// Whether the program is at fault for an unexpected exit.
package enum ExitBlame: String, CaseIterable, Sendable {
    /// The program has a bug: it has died of a signal such as SIGSEGV, or of a panic.
    case bug
    /// The program has exited with an error code, which may be intended, or has hung.
    case error
    /// The program has exited with code 0, or another process has killed it. A user's test may have caused that.
    case unclear
    /// The program is not at fault: it has reacted to an injected fault.
    case nothing = "none"

    private static let signalsFromOutside: Set<String> = ["HUP", "INT", "QUIT", "KILL", "TERM"]
    /// These signals also come from the program's own calls. SIGPIPE follows a write to a closed connection.
    private static let signalsOfCalls: Set<String> = ["PIPE", "SYS"]
    /// If a signal kills a shell's child, the shell exits with 128 plus the signal's number.
    private static let codesOfSignals: ClosedRange<Int32> = 129...159

    /// Judges by the exit status alone, which does not show a panic.
    package init(_ status: ExitStatus) {
        switch status {
        case .code(0), .unknown: self = .unclear
        case .code(let code) where Self.codesOfSignals.contains(code):
            self = Self(.signal(Signal(rawValue: code - 128)))
        case .code: self = .error
        case .signal(let signal) where signal.indicatesBug || Self.signalsOfCalls.contains(signal.name): self = .bug
        case .signal(let signal): self = Self.signalsFromOutside.contains(signal.name) ? .unclear : .error
        }
    }
}
