import Basics
import Glibc

/// A file descriptor that has one owner and is closed when its owner lets go of it.
package struct FileDescriptor: ~Copyable {
    /// The number, for calls that borrow it. Valid as long as this value lives.
    package let rawValue: Int32

    /// Takes ownership of an open descriptor.
    package init(owning rawValue: Int32) {
        precondition(rawValue >= 0, "a descriptor is never negative")
        self.rawValue = rawValue
    }

    /// Closes the descriptor without a retry: after EINTR Linux has already released the number, which may belong to
    /// another file by now.
    deinit {
        _ = close(rawValue)
    }

    /// Returns the number to a new owner, who has to close it.
    package consuming func take() -> Int32 {
        let number = rawValue
        discard self
        return number
    }

    /// Returns another descriptor of the same open file, closed on exec.
    package func duplicate() throws(SystemCallError) -> FileDescriptor {
        try Self.duplicate(of: rawValue, atLeast: 0)
    }

    /// Duplicates a descriptor that somebody else owns; the duplicate is closed on exec.
    ///
    /// - Parameter lowest: the lowest number that the duplicate may get.
    package static func duplicate(of number: Int32, atLeast lowest: Int32) throws(SystemCallError) -> FileDescriptor {
        FileDescriptor(
            owning: try systemCall("fcntl", "descriptor \(number)") { fcntl(number, F_DUPFD_CLOEXEC, lowest) }
        )
    }
}

extension FileDescriptor {
    /// Returns a duplicate of standard input.
    ///
    /// - Throws: EBADF if the process was started without one.
    package static func standardInput() throws(SystemCallError) -> FileDescriptor {
        do {
            return try duplicate(of: STDIN_FILENO, atLeast: STDERR_FILENO + 1)
        } catch {
            throw error.about("standard input")
        }
    }
}

/// The result of a read or write on a nonblocking descriptor.
package enum Transfer: Equatable, Sendable {
    /// The number of bytes moved: 0 only if none were requested.
    case bytes(Int)
    /// Nothing can be moved now; the event loop reports when that changes.
    case wouldBlock
    /// The other side has finished writing. Never the result of a write.
    case endOfFile
}

extension FileDescriptor {
    /// Reads the available bytes, up to the size of the buffer.
    package func read(into buffer: UnsafeMutableRawBufferPointer) throws(SystemCallError) -> Transfer {
        let number = rawValue
        return try Self.incoming("read", number, wanted: buffer.count) {
            Glibc.read(number, buffer.baseAddress, buffer.count)
        }
    }

    /// Reads the available bytes from a socket, up to the size of the buffer.
    package func receive(into buffer: UnsafeMutableRawBufferPointer) throws(SystemCallError) -> Transfer {
        let number = rawValue
        return try Self.incoming("recv", number, wanted: buffer.count) {
            recv(number, buffer.baseAddress, buffer.count, 0)
        }
    }

    /// Writes as much of the bytes as fits.
    package func write(_ bytes: UnsafeRawBufferPointer) throws(SystemCallError) -> Transfer {
        let number = rawValue
        return try Self.outgoing("write", number) { Glibc.write(number, bytes.baseAddress, bytes.count) }
    }

    /// Writes as much of the bytes to a socket as fits. Throws EPIPE if the peer has closed it; never raises SIGPIPE.
    package func send(_ bytes: UnsafeRawBufferPointer) throws(SystemCallError) -> Transfer {
        let number = rawValue
        return try Self.outgoing("send", number) {
            Glibc.send(number, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
        }
    }

    /// Writes several pieces in order with one call, as much as fits.
    ///
    /// - Parameter pieces: at most 1,024 (IOV_MAX); the rest is ignored.
    package func write(pieces: UnsafeBufferPointer<iovec>) throws(SystemCallError) -> Transfer {
        let number = rawValue
        var message = msghdr()
        (message.msg_iov, message.msg_iovlen) = (
            UnsafeMutablePointer(mutating: pieces.baseAddress), min(pieces.count, 1_024)
        )
        return try Self.outgoing("sendmsg", number) { sendmsg(number, &message, Int32(MSG_NOSIGNAL)) }
    }

    @inline(__always)
    private static func incoming(
        _ name: StaticString,
        _ number: Int32,
        wanted: Int,
        _ call: () -> Int
    ) throws(SystemCallError) -> Transfer {
        switch try outgoing(name, number, call) {
        case .bytes(0) where wanted > 0: .endOfFile
        case let other: other
        }
    }

    @inline(__always)
    private static func outgoing(
        _ name: StaticString,
        _ number: Int32,
        _ call: () -> Int
    ) throws(SystemCallError) -> Transfer {
        while true {
            let count = call()
            if count >= 0 { return .bytes(count) }
            switch errno {
            case EINTR: continue
            case EAGAIN: return .wouldBlock
            case let code: throw SystemCallError(name.description, "descriptor \(number)", code: code)
            }
        }
    }
}

/// Waits for readable descriptors in programs without an event loop.
package enum Readable {
    /// Whether waits end with the reader of standard output. Each process has one thread.
    nonisolated(unsafe) private static var watchesOutput = false

    /// Makes every later wait act like a write to standard output once the reader of that pipe or socket has gone: it raises
    /// SIGPIPE, or throws EPIPE if the process ignores that signal. A follower with nothing to say would never notice.
    package static func endWaitsWithReaderOfOutput(_ isOn: Bool = true) {
        var status = stat()
        watchesOutput =
            isOn && fstat(STDOUT_FILENO, &status) == 0 && [S_IFIFO, S_IFSOCK].contains(status.st_mode & S_IFMT)
    }

    /// Waits until one of the descriptors can be read or has ended.
    ///
    /// - Returns: false when the deadline has passed first.
    package static func wait(for descriptors: [Int32], until deadline: Instant) throws(SystemCallError) -> Bool {
        try !which(of: descriptors, until: deadline).isEmpty
    }

    /// Waits until some of the descriptors can be read or have ended, and returns those; none after the deadline.
    package static func which(
        of descriptors: [Int32],
        until deadline: Instant
    ) throws(SystemCallError) -> [Int32] {
        var waiting = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        // poll(2) reports errors and hang-ups without being asked.
        if watchesOutput { waiting.append(pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)) }
        while true {
            let count = poll(&waiting, nfds_t(waiting.count), milliseconds(until: deadline))
            if count > 0 {
                let readable = waiting.filter { $0.revents != 0 && $0.events != 0 }.map(\.fd)
                if !readable.isEmpty { return readable }
                raise(SIGPIPE)
                throw SystemCallError("write", "standard output", code: EPIPE)
            }
            if count < 0, errno != EINTR { throw SystemCallError("poll", "\(descriptors.count) descriptors") }
            if MonotonicClock.now() >= deadline { return [] }
        }
    }

    /// Returns the time until the deadline, rounded up so that no wait ends early.
    private static func milliseconds(until deadline: Instant) -> Int32 {
        if deadline == .distantFuture { return -1 }
        let nanoseconds = max(0, (deadline - MonotonicClock.now()).nanoseconds)
        return Int32(clamping: (nanoseconds + 999_999) / 1_000_000)
    }
}
