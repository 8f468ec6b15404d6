import Basics
import CLinux
import Glibc

/// Receives signals in programs without an event loop, instead of their default effect.
package final class SignalReceiver {
    private let descriptor: FileDescriptor

    /// Blocks and watches the signals; see ``FileDescriptor/receiving(_:)`` for the conditions.
    ///
    /// Signals that the process ignores stay ignored: after `nohup`, SIGHUP must have no effect.
    package init(_ signals: [Signal]) throws(SystemCallError) {
        descriptor = try .receiving(signals.filter { !Self.isIgnored($0) })
    }

    /// The descriptor to poll: readable from the first signal until ``clear()``.
    package var rawValue: Int32 { descriptor.rawValue }

    /// Discards the received signals, so that the descriptor becomes readable with the next one.
    package func clear() throws(SystemCallError) {
        _ = try take()
    }

    /// Returns the signals received since the last call.
    package func take() throws(SystemCallError) -> Set<Signal> {
        // A signal takes 128 bytes (signalfd(2)), and only whole ones are read.
        let size = MemoryLayout<signalfd_siginfo>.size
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 8 * size, alignment: 8)
        defer { buffer.deallocate() }
        var signals: Set<Signal> = []
        while case .bytes(let count) = try descriptor.read(into: buffer) {
            for start in stride(from: 0, to: count, by: size) {
                let number = buffer.load(fromByteOffset: start, as: signalfd_siginfo.self).ssi_signo
                signals.insert(Signal(rawValue: Int32(number)))
            }
        }
        return signals
    }

    /// Gives signals their default effect again.
    package static func unblock(_ signals: [Signal]) {
        var mask = sigset_t()
        sigemptyset(&mask)
        for signal in signals { sigaddset(&mask, signal.rawValue) }
        pthread_sigmask(SIG_UNBLOCK, &mask, nil)
    }

    /// Lets a watched signal have its default effect on this process after all. Returns if that is none, or when the
    /// process has been resumed.
    package static func obey(_ signal: Signal) {
        var mask = sigset_t()
        sigemptyset(&mask)
        sigaddset(&mask, signal.rawValue)
        raise(signal.rawValue)
        pthread_sigmask(SIG_UNBLOCK, &mask, nil)
        pthread_sigmask(SIG_BLOCK, &mask, nil)
    }

    static func isIgnored(_ signal: Signal) -> Bool {
        var action = sigaction()
        guard sigaction(signal.rawValue, nil, &action) == 0 else { return false }
        // Swift cannot compare functions, so compare the addresses.
        let handler = unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
        return handler == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}

extension FileDescriptor {
    /// Blocks the signals on this thread and returns a nonblocking descriptor to read them from (signalfd(2)).
    ///
    /// Call this before the process starts other threads, which would still receive the signals in the default way. The
    /// signals stay blocked after the descriptor is closed.
    package static func receiving(_ signals: [Signal]) throws(SystemCallError) -> FileDescriptor {
        var mask = sigset_t()
        sigemptyset(&mask)
        for signal in signals { sigaddset(&mask, signal.rawValue) }
        let code = pthread_sigmask(SIG_BLOCK, &mask, nil)
        if code != 0 { throw SystemCallError("pthread_sigmask", "signals", code: code) }
        return FileDescriptor(
            owning: try systemCall("signalfd", "signals") {
                signalfd(-1, &mask, Int32(SFD_CLOEXEC) | Int32(SFD_NONBLOCK))
            }
        )
    }
}
