import CommandKit
import Posix

/// A process that restores the terminal if this one is killed, because a killed process cannot do so itself.
///
/// It has a process group and a name of its own, so that `kill -9 %1` and `pkill top` do not hit it, too.
final class TerminalGuard {
    /// As `ps` shows it.
    private static let processName = "terminal-guard"
    /// The guard gets its end of the socket as the first descriptor behind the standard streams.
    private static let socketNumber: Int32 = 3

    private let process: ProcessHandle
    /// The socket to the guard. When it closes, the guard knows that this process is gone.
    private let ends: SocketPair

    /// Starts the guard for standard output.
    ///
    /// - Parameter settings: what to restore.
    init(_ settings: TerminalSettings) throws(Failure) {
        ends = try reporting(StreamSocket.pair())
        let terminal = StandardStream.standardOutput.rawValue
        let request = SpawnRequest(
            command: try reporting(CurrentProcess.executablePath()),
            arguments: [Verb.guardTerminal.name],
            workingDirectory: "/",
            output: .descriptors(output: terminal, error: terminal),
            standing: .groupLeader,
            inherited: [ends.second.rawValue]
        )
        do {
            process = try request.spawn()
        } catch {
            throw Failure(.failed, "cannot start the process that restores the terminal: \(error)")
        }
        send(settings.bytes)
    }

    /// Ends the guard, because the terminal is as it was.
    func dismiss() {
        send([0])
        _ = try? process.waitForEnd()
    }

    private func send(_ bytes: [UInt8]) {
        // Ignore errors: so few bytes always fit, and if somebody has killed the guard, there is nobody to tell.
        _ = try? bytes.withUnsafeBytes { try ends.first.send($0) }
    }

    /// What the guard runs: waits until the other process says that it is done, or until that has ended.
    @Sendable static func run(_: Invocation) throws(Failure) {
        // Signals to the terminal's programs are not for the guard, and SIGTTOU would stop it.
        _ = try reporting(SignalReceiver([.hangUp, .interrupt, .quit, .terminate, .terminalStop, .backgroundOutput]))
        try reporting(CurrentProcess.rename(processName))
        let group = Terminal.foregroundGroup(of: StandardStream.standardOutput.rawValue)
        let socket = FileDescriptor(owning: socketNumber)
        var received: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 256)
        while received.count <= TerminalSettings.byteCount {
            _ = try reporting(Readable.wait(for: [socket.rawValue], until: .distantFuture))
            let transfer = try? buffer.withUnsafeMutableBytes { try socket.read(into: $0) }
            guard case .bytes(let count) = transfer else {
                if received.count == TerminalSettings.byteCount {
                    try restore(TerminalSettings(bytes: received), from: group)
                }
                return
            }
            received += buffer[..<count]
        }
    }

    /// - Parameter group: the process group of the killed process.
    private static func restore(_ settings: TerminalSettings, from group: Int32?) throws(Failure) {
        let terminal = StandardStream.standardOutput
        // A shell that edits lines has settings of its own by now, and restores the old ones itself.
        if try reporting(TerminalSettings.read(from: terminal.rawValue)).isLike(settings.forSingleKeys) {
            try reporting(settings.apply(to: terminal.rawValue))
        }
        let owner = Terminal.foregroundGroup(of: terminal.rawValue)
        guard let owner, owner != group else { return try reporting(terminal.write(Array(FullScreen.exit.utf8))) }
        // The shell has already printed its prompt on the alternate screen, which disappears now.
        let note = "supervisor: top was killed; press Enter for a new prompt\r\n"
        try reporting(terminal.write(Array((FullScreen.exit + note).utf8)))
    }
}

extension Verb {
    package static let guardTerminal = Verb(
        name: "guard-terminal",
        summary: "restore the terminal after a killed `top`",
        details: "`supervisor top` runs this; you need not do so yourself.",
        examples: [("guard-terminal", "with the settings to restore from descriptor 3")],
        isHidden: true,
        run: TerminalGuard.run
    )
}
