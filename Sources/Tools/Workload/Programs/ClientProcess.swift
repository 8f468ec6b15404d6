import Basics
import EventLoop
import MaelstromLines
import Posix

/// One process of the user's client, with its pipes.
final class ClientProcess {
    enum Event {
        case line([UInt8])
        case lineTooLong
        /// The process has exited, or could not start.
        case ended(NodeCommand.Result)
    }

    /// Starts a command. It passes the request through `prepare`, which connects the pipes.
    typealias Launch = (_ prepare: (inout SpawnRequest) -> Void, _ ended: @escaping (NodeCommand.Result) -> Void)
        throws -> NodeCommand

    private let channel: LineChannel
    /// The process's end of its standard input. While we hold it, writing to a dead process raises no SIGPIPE.
    private let input: FileDescriptor
    private var command: NodeCommand?
    var handler: (Event) -> Void = { _ in }

    init(_ loop: EventLoop, launch: Launch) throws {
        let requests = try Pipe(nonblocking: .writer)
        let answers = try Pipe(nonblocking: .reader)
        input = try requests.reader.duplicate()
        channel = try LineChannel(
            reading: try answers.reader.duplicate(),
            writing: try requests.writer.duplicate(),
            loop
        )
        channel.handler = { [weak self] event in
            switch event {
            case .line(let line): self?.handler(.line(Array(line)))
            case .tooLong: self?.handler(.lineTooLong)
            case .unfinishedLine, .end: break
            }
        }
        let (input, output) = (input.rawValue, answers.writer.rawValue)
        command = try launch { request in
            request.input = input
            request.endsWithParent = true
            if case .descriptors(_, let error) = request.output {
                request.output = .descriptors(output: output, error: error)
            }
        } _: { [weak self] result in
            // An answer counts even if the process has exited right after it.
            self?.channel.read()
            self?.handler(.ended(result))
        }
        _ = consume answers
    }

    /// What the process has written behind its last line end.
    var unfinishedLine: [UInt8] { channel.unfinishedLine }

    /// Whether a request is still in the pipe.
    var hasUnreadInput: Bool { (try? Readable.which(of: [input.rawValue], until: .origin))?.isEmpty == false }

    func send(_ line: [UInt8]) {
        channel.append { $0 += line + [UInt8(ascii: "\n")] }
        channel.flush()
    }

    /// Kills the process and its children, and returns the lines of its standard error. No event follows.
    func kill() -> [String] {
        handler = { _ in }
        channel.close()
        return command.take()?.stop() ?? []
    }
}
