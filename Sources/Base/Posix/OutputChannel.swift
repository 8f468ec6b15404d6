import Basics
import Glibc

/// A pipe or a terminal that programs write to, and from which a process of its own, the copier, appends to their log.
///
/// A program must not get the log itself: `> /dev/stderr` opens the file behind that descriptor anew, and truncates it.
///
/// Whoever moves bytes to the log holds a lock on the channel (fcntl(2)) from the read until the write. So the owner of
/// the channel can ``flush(to:copier:)`` it at any time, and the lines keep their order.
package final class OutputChannel {
    /// The buffer sizes of an output pipe. Without the wire, Node.js discards what does not fit at
    /// `process.exit`. By default, Linux allows 1 MiB for one pipe and 64 MiB for all pipes of a user (pipe(7)).
    private static let capacityBytes = 256 << 10
    private static let largeCapacityBytes = 1 << 20
    /// How often a copier tries to mark a gap while the program is silent.
    private static let gapRetryMilliseconds: Int32 = 500
    /// The permissions of a pipe, which tell it from the pipes of programs. A server that has changed its user needs them
    /// to open /dev/stderr.
    private static let mode: UInt32 = 0o666
    /// F_SETPIPE_SZ, which Glibc declares only for _GNU_SOURCE.
    private static let setPipeSize: Int32 = 1_031
    /// How long to wait for the lock, whose holder may be suspended.
    private static let lockTimeout: Duration = .milliseconds(100)
    /// The byte that a copier locks for as long as it runs. Its lock for copying is on the byte that its pid names, because
    /// all terminals share one file.
    private static let presenceByte: Int32 = 0

    /// Open for reading and writing. The copier of a pipe therefore stays between two programs.
    private let descriptor: FileDescriptor
    package let isTerminal: Bool

    private init(_ descriptor: consuming FileDescriptor, isTerminal: Bool) {
        // This call cannot fail for an open descriptor.
        _ = fcntl(descriptor.rawValue, F_SETFL, O_NONBLOCK)
        self.descriptor = descriptor
        self.isTerminal = isTerminal
    }

    package static func pipe(isLarge: Bool = false) throws(SystemCallError) -> OutputChannel {
        let ends = try Pipe(nonblocking: .reader)
        let both = try File.open("/proc/self/fd/\(ends.reader.rawValue)", .reopening)
        _ = consume ends
        let number = both.rawValue
        _ = try systemCall("fchmod", "a new pipe") { fchmod(number, mode) }
        // Beyond the user's limit, the pipe keeps its usual size.
        if !isLarge || fcntl(number, setPipeSize, Int32(largeCapacityBytes)) < 0 {
            _ = fcntl(number, setPipeSize, Int32(capacityBytes))
        }
        return OutputChannel(both, isTerminal: false)
    }

    package static func terminal(_ terminal: borrowing PseudoTerminal) throws(SystemCallError) -> OutputChannel {
        OutputChannel(try terminal.reader.duplicate(), isTerminal: true)
    }

    /// Opens the pipe that a running process has got from an earlier owner; nil if its output goes elsewhere.
    package static func pipe(of pid: Int32) throws(SystemCallError) -> OutputChannel? {
        guard let path = pathOfPipe(of: pid) else { return nil }
        return OutputChannel(try File.open(path, .reopening), isTerminal: false)
    }

    /// Returns the identity of that pipe.
    package static func identityOfPipe(of pid: Int32) -> FileInfo.Identity? {
        pathOfPipe(of: pid).flatMap { try? FileInfo(at: $0, followingLinks: true).identity }
    }

    private static func pathOfPipe(of pid: Int32) -> String? {
        ["/proc/\(pid)/fd/2", "/proc/\(pid)/fd/1"].first(where: isPipe)
    }

    /// Returns whether a descriptor in /proc is such a pipe; false if its process has exited or closed it.
    static func isPipe(at path: String) -> Bool {
        (try? FileInfo(at: path, followingLinks: true))?.mode == mode
            && (try? Directory.linkTarget(path))?.hasPrefix("pipe:") == true
    }

    /// Opens a pipe for a program. The program counts as a reader, so it gets no SIGPIPE while there is no copier.
    package func openForProgram() throws(SystemCallError) -> FileDescriptor {
        try File.open("/proc/self/fd/\(descriptor.rawValue)", .reopening)
    }

    package func openForCopier() throws(SystemCallError) -> FileDescriptor {
        if isTerminal { return try descriptor.duplicate() }
        return try File.open("/proc/self/fd/\(descriptor.rawValue)", .reading)
    }

    /// The process that copies from a pipe; nil if there is none.
    package var copier: Int32? {
        var range = Self.range(F_WRLCK, Self.presenceByte)
        guard fcntl(descriptor.rawValue, F_GETLK, &range) == 0, range.l_type != F_UNLCK, range.l_pid > 0 else {
            return nil
        }
        return range.l_pid
    }

    /// Appends what the copier has not read yet, so that the log has all earlier output. Does nothing if the copier is stuck.
    ///
    /// - Parameter openLog: called only if there is something to append.
    package func flush(to openLog: () throws(SystemCallError) -> FileDescriptor, copier: Int32?) throws(SystemCallError)
    {
        let byte = copier ?? Self.presenceByte
        guard Self.lock(descriptor.rawValue, F_WRLCK, byte) else { return }
        defer { Self.lock(descriptor.rawValue, F_UNLCK, byte) }
        guard try Readable.wait(for: [descriptor.rawValue], until: .origin) else { return }
        let log = try openLog()
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.capacityBytes, alignment: 1)
        defer { buffer.deallocate() }
        // A terminal returns 4 KiB at a time, and a program may write for ever.
        var left = Self.largeCapacityBytes
        var appender = LogAppender()
        while left > 0, case let count = read(descriptor.rawValue, buffer.baseAddress, buffer.count), count > 0 {
            appender.append(UnsafeRawBufferPointer(rebasing: buffer[..<count]), to: log)
            left -= count
        }
        appender.finish(log)
    }

    /// Does the work of a copier. Returns when all writers have closed the channel.
    ///
    /// If the disk is full, output is lost, but the programs keep running; see ``LogAppender``.
    package static func copy(from channel: borrowing FileDescriptor, to log: borrowing FileDescriptor) {
        // A signal for all processes, as at the end of a session, must not cost the programs' last lines.
        for number in [SIGHUP, SIGINT, SIGTERM, SIGXFSZ] { _ = signal(number, SIG_IGN) }
        let (number, pid) = (channel.rawValue, getpid())
        lock(number, F_RDLCK, presenceByte)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: capacityBytes, alignment: 1)
        defer { buffer.deallocate() }
        var waiting = pollfd(fd: number, events: Int16(POLLIN), revents: 0)
        var appender = LogAppender()
        defer { appender.finish(log) }
        while true {
            if poll(&waiting, 1, appender.hasUnmarkedGap ? gapRetryMilliseconds : -1) == 0 {
                appender.markGap(in: log)
                continue
            }
            // Without the lock, two pieces may change places. That is better than a program that waits.
            lock(number, F_RDLCK, pid)
            defer { lock(number, F_UNLCK, pid) }
            let count = read(number, buffer.baseAddress, buffer.count)
            if count < 0, errno == EINTR || errno == EAGAIN { continue }
            // A terminal reports its end as EIO.
            if count <= 0 { return }
            appender.append(UnsafeRawBufferPointer(rebasing: buffer[..<count]), to: log)
        }
    }

    /// Locks or unlocks one byte. Returns false if that has failed or timed out.
    @discardableResult
    private static func lock(_ descriptor: Int32, _ type: Int32, _ byte: Int32) -> Bool {
        var range = range(type, byte)
        let deadline = MonotonicClock.now() + lockTimeout
        while fcntl(descriptor, F_SETLK, &range) != 0 {
            guard errno == EAGAIN || errno == EACCES, MonotonicClock.now() < deadline else { return false }
            // F_SETLKW has no timeout.
            usleep(50)
        }
        return true
    }

    private static func range(_ type: Int32, _ byte: Int32) -> flock {
        .init(l_type: Int16(type), l_whence: Int16(SEEK_SET), l_start: off_t(byte), l_len: 1, l_pid: 0)
    }
}
