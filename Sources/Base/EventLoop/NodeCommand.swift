import Basics
import Posix

/// A running command that serves a node: a hook, a readiness check, or a client.
package final class NodeCommand {
    /// How a command has ended.
    package struct Result {
        /// Why it has failed, such as `exit code 1`; nil if it has succeeded.
        package var problem: String?
        /// The lines that it wrote. Of a long output, only the end is kept.
        package var lines: [String] = []
        /// The command's standard output, with `splitsOutput`. ``lines`` then holds only its standard error.
        package var output: [String] = []
        /// Whether the beginning of the output is missing from ``lines``.
        package var isTruncated = false
        /// Nil if the command has not started, or has timed out.
        package var status: ExitStatus?
        /// Whether the system has refused to start the command, for example because its program does not exist.
        package var isSpawnFailure = false

        /// The problem with the last line of the output, where most programs say what is wrong, or with the error
        /// above a stack trace.
        package var complaint: String? {
            problem.map { problem in
                if let error = ErrorLine.aboveTrace(in: lines) {
                    return "\(problem); last error: \(error.prefix(Self.maxQuoteLength))"
                }
                return problem
                    + ((lines.last ?? output.last).map { "; last output: \($0.prefix(Self.maxQuoteLength))" } ?? "")
            }
        }

        private static let maxQuoteLength = 200
    }

    private let loop: EventLoop
    private let done: (Result) -> Void
    private var maxOutputBytes: Int?
    private lazy var log = CommandOutput(loop, maxBytes: maxOutputBytes)
    private lazy var output = CommandOutput(loop, maxBytes: maxOutputBytes)
    private var report: (SystemCallError) -> Void = { _ in }
    private var process: ChildExitSource?
    private var timer: TimerID?
    private var isSpawnFailure = false

    /// Starts the command.
    ///
    /// - Parameters:
    ///   - command: the program and its arguments.
    ///   - request: how the node's own process would be started.
    ///   - timeout: nil for a command that runs until ``stop()``. If it exits earlier, its children are killed.
    ///   - splitsOutput: whether standard output is kept apart from standard error.
    ///   - spawn: starts the process.
    ///   - report: called if the command cannot be killed.
    ///   - done: called once, in a later turn of the loop, unless the command is cancelled.
    package init(
        _ command: [String],
        like request: SpawnRequest,
        timeout: Duration?,
        maxOutputBytes: Int? = nil,
        splitsOutput: Bool = false,
        loop: EventLoop,
        spawn: (SpawnRequest) throws(SpawnError) -> ProcessHandle = SpawnRequest.plainly,
        report: @escaping (SystemCallError) -> Void,
        done: @escaping (Result) -> Void
    ) {
        self.loop = loop
        self.maxOutputBytes = maxOutputBytes
        self.report = report
        self.done = done
        var request = request
        request.command = command.first ?? ""
        request.arguments = Array(command.dropFirst())
        request.standing = .groupLeader
        do {
            let handle = try request.spawn(
                with: { request throws(SpawnError) in
                    guard splitsOutput else { return try spawn(request) }
                    return try request.spawn(with: spawn, includingErrors: false) { output.take($0) }
                },
                readingOutput: { log.take($0) }
            )
            process = try ChildExitSource(handle, loop: loop) { [weak self] status in self?.ended(status) }
            try log.watch()
            try output.watch()
            guard let timeout else { return }
            timer = loop.schedule(timeout: timeout) { [self] in
                finish(problem: "timed out after \(timeout.brief)")
            }
        } catch {
            isSpawnFailure = true
            fail("cannot start: \(error)")
        }
    }

    /// Reports a command that cannot run, because one of its placeholders has no value.
    package init(problem: String, loop: EventLoop, done: @escaping (Result) -> Void) {
        self.loop = loop
        self.done = done
        fail(problem)
    }

    private func fail(_ problem: String) {
        timer = loop.schedule(at: loop.now) { [weak self] in self?.finish(problem: problem) }
    }

    /// Kills the command, if it still runs.
    package func cancel() {
        if let timer { loop.cancel(timer) }
        timer = nil
        log.close()
        output.close()
        guard let pid = process?.process.pid else { return }
        // The loop keeps the source, which reaps the process.
        process = nil
        do {
            try ProcessGroup(id: pid).send(.kill)
        } catch {
            report(error)
        }
    }

    /// Kills the command, and returns the lines that it has written.
    package func stop() -> [String] {
        log.read()
        cancel()
        return log.lines
    }

    private func ended(_ status: ExitStatus?) {
        if process == nil { return }
        // `finish` kills the whole process group unless `process` is nil. Spare the group of a command with a timeout,
        // because a hook may start a server that has to outlive the hook.
        if timer != nil { process = nil }
        // Do not wait for the end of the output: a background process may keep the pipe open.
        log.read()
        output.read()
        finish(problem: status?.isSuccess == true ? nil : "\(status ?? .unknown)", status: status)
    }

    private func finish(problem: String?, status: ExitStatus? = nil) {
        cancel()
        done(
            Result(
                problem: problem,
                lines: log.lines,
                output: output.lines,
                isTruncated: log.isTruncated,
                status: status,
                isSpawnFailure: isSpawnFailure
            )
        )
    }
}
