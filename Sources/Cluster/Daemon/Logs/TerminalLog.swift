import EventLoop
import Posix

/// Starts programs that write to a terminal, and copies their output to their logs.
///
/// Each program has a small process that copies. That process outlives the daemon, and exits after the program.
package struct TerminalLog {
    /// The hidden verb that copies.
    package static let verb = "copy-terminal"

    /// The path of this executable.
    let program: String
    let loop: EventLoop

    /// Starts a program whose output is a terminal. The request names the log.
    ///
    /// - Parameter start: starts the program as requested; also receives the id of the process that copies.
    func spawn(
        _ request: SpawnRequest,
        _ start: (SpawnRequest, _ copier: Int32) throws(SpawnError) -> ProcessHandle
    ) throws(SpawnError) -> ProcessHandle {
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
        var request = request
        request.output = .descriptors(output: terminal.writer.rawValue, error: terminal.writer.rawValue)
        // Colours and moving cursors are for people.
        request.environment["TERM"] = "dumb"
        return try start(request, pid)
    }
}
