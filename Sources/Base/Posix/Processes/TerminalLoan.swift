import Basics
import Glibc

/// Lends the terminal to a child's process group when the child needs it, as for a password.
///
/// The kernel stops a group that is not in the foreground when it reads from the terminal or turns off the echo
/// (credentials(7)). Until then the terminal stays with this process, and with the rest of its pipeline.
package final class TerminalLoan {
    private let terminal: FileDescriptor
    private let group: ProcessGroup
    /// The terminal's settings before the loan; nil while it is not lent.
    private var settings: TerminalSettings?

    /// Returns nil if this process has no terminal.
    package init?(to group: ProcessGroup) {
        let number = open("/dev/tty", O_RDWR | O_CLOEXEC)
        guard number >= 0 else { return nil }
        terminal = FileDescriptor(owning: number)
        self.group = group
    }

    /// Whether the child has the terminal, and so gets Ctrl-C in the place of this process.
    package var isLent: Bool { settings != nil }

    /// Gives the terminal to the child if that has been stopped. Returns false if the child has to go on waiting, because
    /// this process is in the background itself.
    package func lendIfNeeded() throws(SystemCallError) -> Bool {
        let members = ProcessTree.members(under: group.id).compactMap { try? ProcessStat.read(pid: $0) }
        guard members.contains(where: { $0.group == group.id && $0.state == "T" }) else { return true }
        if isLent {
            // The user has pressed Ctrl-Z, and their shell waits for this process to stop.
            end()
            kill(0, SIGTSTP)
        }
        let number = terminal.rawValue
        guard Terminal.foregroundGroup(of: number) == getpgrp() else { return false }
        settings = try TerminalSettings.read(from: number)
        _ = try systemCall("tcsetpgrp", "the terminal") { tcsetpgrp(number, group.id) }
        try group.send(.resume)
        return true
    }

    /// Takes the terminal back, with its earlier settings.
    package func end() {
        guard let settings = settings.take() else { return }
        // Otherwise the kernel would now stop this process, which is in the background.
        let handler = signal(SIGTTOU, SIG_IGN)
        defer { signal(SIGTTOU, handler) }
        // Both calls fail only if the terminal has been closed.
        _ = tcsetpgrp(terminal.rawValue, getpgrp())
        try? settings.apply(to: terminal.rawValue)
    }
}
