import ClusterFiles
import EventLoop
import Posix
import Supervision

/// Shows a command the loopback of a cluster: a hook, a readiness check, a sealed job, a client of the hunt, or
/// what `exec` runs.
package final class CommandCalls: EventSource {
    /// Takes a command's sync of a file, or of all files if the path is nil. The command waits until `done` is called.
    package typealias SyncObserver = (_ path: String?, _ done: @escaping () -> Void) -> Void

    /// Whoever has to know of the command's calls. The calls of a kind without an observer are not intercepted.
    package struct Observers {
        /// Nil unless a power cut may follow.
        package let syncs: SyncObserver?
        /// Takes each path that the command opens for writing.
        let opens: ((String) -> Void)?
        /// Takes the thread to which the command is about to attach as a debugger.
        let attaches: ((Int32) -> Void)?

        package init(syncs: SyncObserver? = nil, opens: ((String) -> Void)? = nil, attaches: ((Int32) -> Void)? = nil) {
            self.syncs = syncs
            self.opens = opens
            self.attaches = attaches
        }

        package var kinds: [InterceptedCall.Kind] {
            (syncs == nil ? [] : [.sync]) + (opens == nil ? [] : [.file]) + (attaches == nil ? [] : [.tracing])
        }
    }

    private let observers: Observers
    private let ended: () -> Void
    private let sockets: SocketCalls
    private let loop: EventLoop

    /// Starts a command. Its calls are answered in the loop until its last process has exited.
    ///
    /// - Parameters:
    ///   - host: the node whose `localhost` the command has; nil for none.
    ///   - seal: a seal around this command alone.
    ///   - ended: called when no process is left whose calls are intercepted.
    package static func spawn(
        _ request: SpawnRequest,
        on host: NodeName?,
        _ book: SocketBook,
        _ loop: EventLoop,
        _ observers: Observers = Observers(),
        in seal: Seal? = nil,
        ended: @escaping () -> Void = {}
    ) throws(SpawnError) -> ProcessHandle {
        var kinds = (book.loopback.isPlain && seal == nil ? [] : book.loopback.interceptedCalls) + observers.kinds
        if seal != nil { kinds += [.kill, .outputMode] }
        if kinds.isEmpty { return try request.spawn() }
        var source: CommandCalls?
        let process = try request.spawn(intercepting: kinds) { _, calls in
            source = CommandCalls(SocketCalls(calls, on: host, book, in: seal), loop, observers, ended)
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

    private init(_ sockets: SocketCalls, _ loop: EventLoop, _ observers: Observers, _ ended: @escaping () -> Void) {
        self.observers = observers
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
        if call.kind == .sync, let syncs = observers.syncs {
            let path: String? = if case .sync(let path) = try? call.fileEffect() { path } else { nil }
            return syncs(path) { [sockets] in sockets.calls.proceed(call.id) }
        }
        // A call whose arguments cannot be read is going to fail.
        if call.kind == .file, case .open(let path, _, _, _) = try? call.fileEffect() { observers.opens?(path) }
        if call.kind == .signals, case .tracing(let thread) = try? call.signalEffect() { observers.attaches?(thread) }
        do {
            try sockets.answer(call)
        } catch {
            sockets.answerBlindly(call, after: error)
        }
    }
}
