import EventLoop
import Posix

/// Gives programs a terminal to write to, and copies their output to their logs.
///
/// Each program has a small process that copies. That process outlives the daemon, and exits after the program.
package struct TerminalLog {
    /// The hidden verb that copies.
    package static let verb = "copy-terminal"

    /// The path of this executable.
    let program: String
    let loop: EventLoop

    /// A terminal whose output a process copies to a log.
    struct Attachment: ~Copyable {
        let terminal: PseudoTerminal
        /// The process that copies.
        let copier: Int32
    }

    /// Redirects the request's output from its log to a new terminal, and starts the process that copies it back.
    ///
    /// - Returns: the terminal, which has to stay open until the request is spawned.
    func attach(to request: inout SpawnRequest) throws(SpawnError) -> Attachment {
        let terminal: PseudoTerminal
        do {
            terminal = try PseudoTerminal()
        } catch {
            throw .system(error)
        }
        let copier = SpawnRequest(
            command: program,
            arguments: [Self.verb],
            output: request.output,
            standing: .sessionLeader,
            inherited: [terminal.reader.rawValue]
        )
        let process = try copier.spawn()
        let pid = process.pid
        do {
            // The loop keeps the source until the process has exited.
            _ = try ChildExitSource(process, loop: loop) { _ in }
        } catch {
            throw .system(error)
        }
        request.output = .descriptors(output: terminal.writer.rawValue, error: terminal.writer.rawValue)
        // Keeps colours and cursor movements out of the log.
        request.environment["TERM"] = "dumb"
        return Attachment(terminal: terminal, copier: pid)
    }
}
