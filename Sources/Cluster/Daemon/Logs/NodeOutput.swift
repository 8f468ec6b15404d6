import Basics
import ClusterFiles
import EventLoop
import Posix

/// Leads the output of a user's program through an ``OutputChannel`` to its log.
///
/// The channel's copier outlives the daemon, and exits after the last writer. A pipe and its copier also serve the node's
/// next process, so that a restart creates only one.
package final class NodeOutput {
    /// The hidden verb that copies.
    package static let verb = "copy-output"
    /// The pause before a killed copier is replaced. The output waits in the channel meanwhile.
    private static let replacementDelay: Duration = .milliseconds(100)
    /// The pause after a replacement has failed.
    private static let retryDelay: Duration = .seconds(5)
    /// How long to wait for copiers to exit. One stays if a process that nobody can trace still has its channel.
    static let exitTimeout: Duration = .milliseconds(250)

    private let logPath: () -> String
    private let loop: EventLoop
    private var channel: OutputChannel?
    /// The latest copier, which may outlast the channel by a moment.
    private var copier: ChildExitSource?

    /// - Parameter logPath: evaluated at each use, since the cluster's directory may be moved.
    init(_ logPath: @escaping () -> String, loop: EventLoop) {
        self.logPath = logPath
        self.loop = loop
    }

    /// Makes this process a copier, from descriptor 3 to standard output.
    package static func runCopier() -> Never {
        // The name is only for `ps`.
        try? CurrentProcess.rename(verb)
        OutputChannel.copy(from: FileDescriptor(owning: 3), to: FileDescriptor(owning: 1))
        CurrentProcess.exit(0)
    }

    /// The process that has the log open; nil if the program writes there itself, or to the terminal of an earlier daemon.
    var writer: Int32? { channel == nil ? nil : copier?.process.pid }

    /// Returns the output for the next process, which has to stay open until that is spawned.
    func open(asTerminal: Bool, isLarge: Bool) throws(SpawnError) -> FileDescriptor {
        if !asTerminal, let channel, !channel.isTerminal, isCopiedToLog {
            return try spawning(channel.openForProgram())
        }
        release()
        if asTerminal {
            let terminal = try spawning(PseudoTerminal())
            try startCopier(of: try spawning(.terminal(terminal)))
            return try spawning(terminal.writer.duplicate())
        }
        let pipe = try spawning(OutputChannel.pipe(isLarge: isLarge))
        try startCopier(of: pipe)
        return try spawning(pipe.openForProgram())
    }

    /// Takes over the pipe of a process that has outlived its daemon, and replaces its copier if that has not.
    func adopt(from pid: Int32) {
        DaemonLog.noting {
            guard let pipe = try OutputChannel.pipe(of: pid) else { return }
            channel = pipe
            guard let running = pipe.copier, let identity = try ProcessIdentity.of(pid: running),
                let process = try ProcessHandle.adopt(identity)
            else { return replaceCopier() }
            try watch(process)
        }
    }

    /// Brings all output so far into the log.
    func flush() {
        DaemonLog.noting { try channel?.flush(to: openLog, copier: writer) }
    }

    /// Ends the last line of a process that has exited. Otherwise followers would wait for its end, and the next process
    /// would continue it.
    func endLine() {
        let newline = [UInt8(ascii: "\n")]
        // A rotation may have left a hole in place of the last byte.
        guard channel != nil, let size = try? FileInfo(at: logPath()).sizeInBytes, size > 0,
            let last = try? File.open(logPath(), .reading).read(size - 1..<size), last != newline, last != [0]
        else { return }
        DaemonLog.noting { try openLog().writeAll(newline) }
    }

    /// Lets the copier exit, because no process follows.
    func release() {
        flush()
        channel = nil
    }

    /// Waits until the copier has closed the log.
    func awaitCopier(until deadline: Instant) {
        release()
        guard let copier else { return }
        DaemonLog.noting { _ = try Readable.wait(for: [copier.process.descriptor.rawValue], until: deadline) }
    }

    /// Whether the copier's file is still at the log's path.
    private var isCopiedToLog: Bool {
        guard let writer, let log = try? FileInfo(at: logPath()) else { return false }
        return (try? FileInfo(at: "/proc/\(writer)/fd/1", followingLinks: true))?.identity == log.identity
    }

    /// Opens the copier's file, which may have left the log's path; see ``LogRescue``.
    private func openLog() throws(SystemCallError) -> FileDescriptor {
        if let writer, let log = try? File.open("/proc/\(writer)/fd/1", .writingThrough) { return log }
        return try File.open(logPath(), .appending, mode: LogFile.mode)
    }

    private func startCopier(of channel: OutputChannel) throws(SpawnError) {
        let reader = try spawning(channel.openForCopier())
        let request = SpawnRequest(
            // This path holds even if the executable was deleted, or replaced by another release.
            command: "/proc/self/exe",
            arguments: [Self.verb],
            output: .append(toFile: logPath()),
            standing: .sessionLeader,
            inherited: [reader.rawValue]
        )
        let process = try request.spawn()
        _ = consume reader
        do {
            try watch(process)
        } catch {
            throw .system(error)
        }
        self.channel = channel
    }

    private func watch(_ process: consuming ProcessHandle) throws(SystemCallError) {
        let pid = process.pid
        copier = try ChildExitSource(process, loop: loop) { [weak self] status in
            guard let self, copier?.process.pid == pid else { return }
            copier = nil
            // A terminal ends with its program.
            if status != .code(0) { replaceCopier(after: Self.replacementDelay) }
        }
    }

    private func replaceCopier(after delay: Duration) {
        loop.schedule(after: delay) { [weak self] in self?.replaceCopier() }
    }

    private func replaceCopier() {
        guard let channel, copier == nil else { return }
        do {
            try startCopier(of: channel)
        } catch {
            DaemonLog.write("cannot start a process that writes \(logPath()): \(error)")
            replaceCopier(after: Self.retryDelay)
        }
    }

    private func spawning<Result: ~Copyable>(
        _ call: @autoclosure () throws(SystemCallError) -> Result
    ) throws(SpawnError) -> Result {
        do {
            return try call()
        } catch {
            throw .system(error)
        }
    }
}
