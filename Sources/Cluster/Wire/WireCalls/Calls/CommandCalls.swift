import EventLoop
import Posix

/// Shows a command the loopback of a cluster: a hook, a readiness check, a client of the hunt, or what `exec` runs.
package final class CommandCalls: EventSource {
    private let sockets: SocketCalls
    private let loop: EventLoop

    /// Starts a command. Its calls are answered in the loop until its last process has exited.
    ///
    /// - Parameter host: the node whose `localhost` the command has; nil for none.
    package static func spawn(
        _ request: SpawnRequest,
        on host: Int?,
        _ book: AddressBook,
        _ loop: EventLoop
    ) throws(SpawnError) -> ProcessHandle {
        if book.loopback.isPlain { return try request.spawn() }
        var source: CommandCalls?
        let process = try request.spawn(intercepting: book.loopback.interceptedCalls) { _, calls in
            source = CommandCalls(SocketCalls(calls, on: host, book), loop)
        }
        guard let source else { return process }
        do {
            try loop.register(source.sockets.calls.descriptor.rawValue, source: source, interest: .readable)
        } catch {
            _ = try? process.send(.kill)
            _ = try? process.waitForEnd()
            throw .system(error)
        }
        return process
    }

    private init(_ sockets: SocketCalls, _ loop: EventLoop) {
        self.sockets = sockets
        self.loop = loop
    }

    package override func ready(_ readiness: Readiness) {
        guard readiness.contains(.readable) else { return loop.deregister(self) }
        guard let call = try? sockets.calls.next() else { return }
        do {
            try sockets.answer(call)
        } catch {
            sockets.answerBlindly(call, after: error)
        }
    }
}
