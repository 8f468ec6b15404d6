import Basics
import Posix

/// A running command that serves a node: a hook, a readiness check, or a client.
package final class NodeCommand: EventSource {
    /// How a command has ended.
    package struct Result {
        /// Why it has failed, such as `exit code 1`; nil if it has succeeded.
        package var problem: String?
        /// The lines that it wrote. Of a long output, only the end is kept.
        package var lines: [String] = []
        /// Whether the beginning of the output is missing from ``lines``.
        package var isTruncated = false
        /// Nil if the command has not started, or has timed out.
        package var status: ExitStatus?

        /// The problem with the last line of the output, where most programs say what is wrong.
        package var complaint: String? {
            problem.map { problem in
                problem + (lines.last.map { "; last output: \($0.prefix(Self.maxQuoteLength))" } ?? "")
            }
        }

        private static let maxQuoteLength = 200
    }

    private static let maxOutputBytes = 64 << 10

    private let loop: EventLoop
    private let done: (Result) -> Void
    private var output: FileDescriptor?
    private var text: [UInt8] = []
    private var isTruncated = false
    private var report: (SystemCallError) -> Void = { _ in }
    private var process: ChildExitSource?
    private var timer: TimerID?

    /// Starts the command.
    ///
    /// - Parameters:
    ///   - command: the program and its arguments.
    ///   - request: how the node's own process would be started.
    ///   - spawn: starts the process.
    ///   - report: called if the command cannot be killed.
    ///   - done: called once, in a later turn of the loop, unless the command is cancelled.
    package init(
        _ command: [String],
        like request: SpawnRequest,
        timeout: Duration,
        loop: EventLoop,
        spawn: (SpawnRequest) throws(SpawnError) -> ProcessHandle = SpawnRequest.plainly,
        report: @escaping (SystemCallError) -> Void,
        done: @escaping (Result) -> Void
    ) {
        self.loop = loop
        self.report = report
        self.done = done
        super.init()
        var request = request
        request.command = command.first ?? ""
        request.arguments = Array(command.dropFirst())
        request.standing = .groupLeader
        do {
            let handle = try request.spawn(with: spawn) { reader in output = consume reader }
            process = try ChildExitSource(handle, loop: loop) { [weak self] status in self?.ended(status) }
            if let number = output?.rawValue { try loop.register(number, source: self, interest: .readable) }
            timer = loop.schedule(timeout: timeout) { [weak self] in
                self?.finish(problem: "timed out after \(timeout.brief)")
            }
        } catch {
            fail("cannot start: \(error)")
        }
    }

    /// Reports a command that cannot run, because one of its placeholders has no value.
    package init(problem: String, loop: EventLoop, done: @escaping (Result) -> Void) {
        self.loop = loop
        self.done = done
        super.init()
        fail(problem)
    }

    private func fail(_ problem: String) {
        timer = loop.schedule(at: loop.now) { [weak self] in self?.finish(problem: problem) }
    }

    /// Kills the command, if it still runs.
    package func cancel() {
        if let timer { loop.cancel(timer) }
        timer = nil
        loop.deregister(self)
        output = nil
        guard let pid = process?.process.pid else { return }
        // The loop keeps the source, which reaps the process.
        process = nil
        do {
            try ProcessGroup(id: pid).send(.kill)
        } catch {
            report(error)
        }
    }

    package override func ready(_ readiness: Readiness) {
        if !readOutput() { loop.deregister(self) }
    }

    /// Reads some of what has arrived; returns false at the end of the output.
    ///
    /// Reads only once per call, so that a program that writes all the time does not block the loop.
    private func readOutput() -> Bool {
        var buffer = [UInt8](repeating: 0, count: Self.maxOutputBytes)
        let transfer = buffer.withUnsafeMutableBytes { buffer in
            (try? output?.read(into: buffer)) ?? .endOfFile
        }
        guard case .bytes(let count) = transfer else { return transfer != .endOfFile }
        text += buffer[..<count]
        if text.count > Self.maxOutputBytes { isTruncated = true }
        text.removeFirst(max(0, text.count - Self.maxOutputBytes))
        return true
    }

    private func ended(_ status: ExitStatus?) {
        if process == nil { return }
        process = nil
        // Do not wait for the end of the output: a background process may keep the pipe open.
        _ = readOutput()
        finish(problem: status?.isSuccess == true ? nil : "\(status ?? .unknown)", status: status)
    }

    private func finish(problem: String?, status: ExitStatus? = nil) {
        cancel()
        let lines = text.split(separator: UInt8(ascii: "\n")).map {
            String(decoding: Self.withoutColours($0), as: UTF8.self)
        }
        let written = lines.filter { !$0.allSatisfy(\.isWhitespace) }
        done(Result(problem: problem, lines: written, isTruncated: isTruncated, status: status))
    }

    /// Removes the codes for colours (ECMA-48, section 5.4), which some programs write even to a pipe.
    static func withoutColours(_ line: ArraySlice<UInt8>) -> [UInt8] {
        var plain: [UInt8] = []
        var rest = line
        while let byte = rest.popFirst() {
            if byte == 0x1B, rest.first == UInt8(ascii: "[") {
                rest = rest.dropFirst().drop { !(0x40...0x7E).contains($0) }.dropFirst()
            } else {
                plain.append(byte)
            }
        }
        return plain
    }
}
