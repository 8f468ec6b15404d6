import EventLoop
import Posix

/// Shows a command the loopback of a cluster: a hook, a readiness check, a client of the hunt, or what `exec` runs.
package final class CommandCalls: EventSource {
    /// Takes a command's sync of a file, or of all files if the path is nil. The command waits until `done` is called.
    package typealias SyncObserver = (_ path: String?, _ done: @escaping () -> Void) -> Void

    private let syncs: SyncObserver?
    private let ended: () -> Void
    private let sockets: SocketCalls
    private let loop: EventLoop

    /// Starts a command. Its calls are answered in the loop until its last process has exited.
    ///
    /// - Parameters:
    ///   - host: the node whose `localhost` the command has; nil for none.
    ///   - syncs: nil unless a power cut may follow.
    ///   - ended: called when no process is left whose calls are intercepted.
    package static func spawn(
        _ request: SpawnRequest,
        on host: Int?,
        _ book: SocketBook,
        _ loop: EventLoop,
        syncs: SyncObserver? = nil,
        ended: @escaping () -> Void = {}
    ) throws(SpawnError) -> ProcessHandle {
        let kinds = (book.loopback.isPlain ? [] : book.loopback.interceptedCalls) + (syncs == nil ? [] : [.sync])
        if kinds.isEmpty { return try request.spawn() }
        var source: CommandCalls?
        let process = try request.spawn(intercepting: kinds) { _, calls in
            source = CommandCalls(SocketCalls(calls, on: host, book), loop, syncs, ended)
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

    private init(_ sockets: SocketCalls, _ loop: EventLoop, _ syncs: SyncObserver?, _ ended: @escaping () -> Void) {
        self.syncs = syncs
        self.ended = ended
        self.sockets = sockets
        self.loop = loop
    }

    package override func ready(_ readiness: Readiness) {
        guard readiness.contains(.readable) else {
            loop.deregister(self)
            return ended()
        }
        guard let call = try? sockets.calls.next() else { return }
        if call.kind == .sync, let syncs {
            let path: String? = if case .sync(let path) = try? call.fileEffect() { path } else { nil }
            return syncs(path) { [sockets] in sockets.calls.proceed(call.id) }
        }
        do {
            try sockets.answer(call)
        } catch {
            sockets.answerBlindly(call, after: error)
        }
    }
}
