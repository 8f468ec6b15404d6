import Basics
import EventLoop
import Posix

/// One run of the user's validator: writes requests to its standard input, and passes on the lines that it prints.
final class ValidatorProcess {
    enum Event {
        /// A line of standard output, which is valid only during the call.
        case output(UnsafeRawBufferPointer)
        /// A line of standard error.
        case remark(String)
        /// The process has exited, and all its output has been passed on.
        case exited(ExitStatus?)
    }

    private static let gatherTime: Duration = .milliseconds(1)

    private let loop: EventLoop
    private lazy var gatherTimer = DeadlineTimer(loop) { [weak self] in self?.endGathering() }
    private let report: (Event) -> Void
    private let input: Pipe
    private var unwritten: [UInt8] = []
    private lazy var room = CallbackSource { [unowned self] in writeRequests() }
    private let output: LineSource
    private let errors: LineSource
    private var exit: ChildExitSource?

    /// - Parameter command: a command line for the shell.
    init(_ command: String, in folder: String, as node: String, loop: EventLoop, report: @escaping (Event) -> Void)
        throws
    {
        self.loop = loop
        self.report = report
        // This process keeps the other end open too, so a write never fails, and only the exit ends a run.
        input = try Pipe(nonblocking: .writer)
        output = try LineSource(loop) { report(.output($0)) }
        errors = try LineSource(loop) { report(.remark(String(decoding: $0, as: UTF8.self))) }
        var request = SpawnRequest(
            command: "/bin/sh",
            arguments: ["-c", command],
            environment: CurrentProcess.environment().merging(["NODE_ID": node]) { _, name in name },
            workingDirectory: folder,
            output: .descriptors(output: output.writer, error: errors.writer)
        )
        request.input = input.reader.rawValue
        request.endsWithParent = true
        exit = try ChildExitSource(try request.spawn(), loop: loop) { [weak self] in self?.exited($0) }
        try output.watch()
        try errors.watch()
    }

    func write(_ requests: [UInt8]) {
        if requests.isEmpty { return }
        unwritten += requests
        if !room.isRegistered { writeRequests() }
    }

    /// Lets the output gather for a moment.
    ///
    /// A validator flushes each verdict. If the node woke for every line, it would store and forward the transactions
    /// one by one, and take the processor from the validator.
    func gatherOutput() {
        guard output.isRegistered, !gatherTimer.isSet else { return }
        do {
            try loop.modify(output, interest: [])
            gatherTimer.set(after: Self.gatherTime)
        } catch {
            // The node then reads each line as it comes.
        }
    }

    private func endGathering() {
        guard output.isRegistered else { return }
        // If this fails, the validator runs into its timeout.
        try? loop.modify(output, interest: .readable)
        output.read()
    }

    /// Closes the pipes, and kills the process with all that it has started. No event follows.
    func end() {
        output.close()
        errors.close()
        loop.deregister(room)
        // The exit source stays in the loop until it has reaped the process. If the kill fails, the process is gone.
        if let pid = exit.take()?.process.pid { _ = try? ProcessGroup(id: pid).send(.kill) }
    }

    private func writeRequests() {
        do throws(SystemCallError) {
            let transfer = try unwritten.withUnsafeBufferPointer { bytes throws(SystemCallError) in
                try input.writer.write(UnsafeRawBufferPointer(bytes))
            }
            if case .bytes(let count) = transfer { unwritten.removeFirst(count) }
            if unwritten.isEmpty {
                loop.deregister(room)
            } else if !room.isRegistered {
                try loop.register(input.writer.rawValue, source: room, interest: .writable)
            }
        } catch {
            // The validator gets no further requests, and so runs into its timeout, which quotes this.
            report(.remark("cannot write to the validator: \(error)"))
            loop.deregister(room)
        }
    }

    private func exited(_ status: ExitStatus?) {
        if exit == nil { return }
        errors.read()
        output.read()
        if exit != nil { report(.exited(status)) }
    }
}

/// Splits what a child writes into a pipe into lines.
private final class LineSource: EventSource {
    /// The capacity of a pipe, so that one read empties it. A longer line is passed on in pieces.
    private static let bufferBytes = 64 << 10

    private let loop: EventLoop
    private let pipe: Pipe
    private let take: (UnsafeRawBufferPointer) -> Void
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 2 * bufferBytes, alignment: 1)
    /// The length of the incomplete line at the start of the buffer.
    private var heldCount = 0

    init(_ loop: EventLoop, take: @escaping (UnsafeRawBufferPointer) -> Void) throws(SystemCallError) {
        pipe = try Pipe(nonblocking: .reader)
        self.loop = loop
        self.take = take
    }

    deinit { buffer.deallocate() }

    var writer: Int32 { pipe.writer.rawValue }

    func watch() throws(SystemCallError) { try loop.register(pipe.reader.rawValue, source: self, interest: .readable) }

    func close() { loop.deregister(self) }

    override func ready(_ readiness: Readiness) { read() }

    func read() {
        // Both ends of the pipe are open in this process, so reading neither fails nor ends.
        guard case .bytes(let count) = try? pipe.reader.read(into: .init(rebasing: buffer[heldCount...])) else {
            return
        }
        var rest = UnsafeRawBufferPointer(rebasing: buffer[..<(heldCount + count)])
        while isRegistered, let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
            take(UnsafeRawBufferPointer(rebasing: rest[..<end]))
            rest = UnsafeRawBufferPointer(rebasing: rest[(end + 1)...])
        }
        heldCount = rest.count < Self.bufferBytes ? rest.count : 0
        if heldCount == rest.count { buffer.copyMemory(from: rest) } else if isRegistered { take(rest) }
    }
}
