import Basics

/// What an exit that nobody has asked for says about the program.
package enum ExitBlame: String, CaseIterable, Sendable {
    /// The program has a bug: it has died of a signal such as SIGSEGV, or of a panic.
    case bug
    /// The program has given up with an error, or has hung. That may be intended.
    case error
    /// The program has ended without an error, another process has killed it, or an injected fault explains the exit.
    case nothing = "none"

    private static let signalsFromOutside: Set<String> = ["HUP", "INT", "QUIT", "KILL", "TERM"]
    /// These signals also come from the program's own calls. SIGPIPE follows a write to a closed connection.
    private static let signalsOfCalls: Set<String> = ["PIPE", "SYS"]
    /// A shell reports the signal that has killed its child as an exit code in this range.
    private static let codesOfSignals: ClosedRange<Int32> = 129...159

    /// Judges by the exit status alone, which does not show a panic.
    package init(_ status: ExitStatus) {
        switch status {
        case .code(0), .unknown: self = .nothing
        case .code(let code) where Self.codesOfSignals.contains(code):
            self = Self(.signal(Signal(rawValue: code - 128)))
        case .code: self = .error
        case .signal(let signal) where signal.indicatesBug || Self.signalsOfCalls.contains(signal.name): self = .bug
        case .signal(let signal): self = Self.signalsFromOutside.contains(signal.name) ? .nothing : .error
        }
    }
}
