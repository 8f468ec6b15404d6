import CLinux
import Glibc

/// A failed system call: its name, its errno and what it was called for.
package struct SystemCallError: Error, Equatable, Sendable {
    /// The call as the manual names it: "bind".
    package let call: String

    /// The `errno` it failed with.
    package let code: Int32

    /// The path, address or process that it was called for.
    package let subject: String

    /// - Parameter code: by default the `errno` of the thread's last call.
    package init(_ call: String, _ subject: String, code: Int32 = errno) {
        self.call = call
        self.code = code
        self.subject = subject
    }

    /// Returns the error of a process that would need more descriptors than its limit allows.
    package static func tooManyFiles(_ deed: String, _ subject: String) -> SystemCallError {
        SystemCallError(deed, subject, code: EMFILE)
    }

    /// Returns the error for a payload that fits into no datagram.
    package static func tooLong(datagram address: SocketAddress) -> SystemCallError {
        SystemCallError("send", "\(address)", code: EMSGSIZE)
    }

    /// Returns the error for a file of ours that cannot be read as what it should be.
    package static func damaged(_ path: String) -> SystemCallError { SystemCallError("read", path, code: EBADMSG) }

    package static func noFreePort(in range: Range<Int>) -> SystemCallError {
        SystemCallError("bind", "a port from \(range.lowerBound) to \(range.upperBound)", code: EADDRINUSE)
    }

    /// Returns the same failure with a subject that users recognise: a URL instead of a descriptor.
    package func about(_ subject: String) -> SystemCallError {
        SystemCallError(call, subject, code: code)
    }
}

extension SystemCallError: CustomStringConvertible {
    /// For example `bind ws://localhost:4002: address already in use (EADDRINUSE)`.
    package var description: String {
        "\(call) \(subject): \(Self.reason(of: code)) (\(Self.name(of: code)))"
    }

    private static func name(of code: Int32) -> String {
        linux_error_name(code).map { String(cString: $0) } ?? "errno \(code)"
    }

    private static func reason(of code: Int32) -> String {
        guard let text = linux_error_description(code) else { return "unknown error" }
        let sentence = String(cString: text)
        return sentence.prefix(1).lowercased() + sentence.dropFirst()
    }
}

/// Makes a system call and returns its result; retries it when a signal interrupts it, and throws when it fails.
@inline(__always)
func systemCall<Result: SignedInteger>(
    _ name: StaticString,
    _ subject: @autoclosure () -> String,
    _ call: () -> Result
) throws(SystemCallError) -> Result {
    while true {
        let result = call()
        if result >= 0 { return result }
        let code = errno
        if code != EINTR { throw SystemCallError(name.description, subject(), code: code) }
    }
}

/// The kinds of failure that other modules handle, so that only this one needs the numbers of errno(3).
extension SystemCallError {
    /// Whether no such file exists: a part of the path is missing, is no folder, or is too long.
    package var isNoSuchPath: Bool { [ENOENT, ENOTDIR, ENAMETOOLONG].contains(code) }

    /// Whether a path is not UTF-8.
    package var isNotUTF8: Bool { code == EILSEQ }

    /// Whether the name is taken.
    package var isExistingPath: Bool { code == EEXIST }

    /// Whether the peer has closed the connection. Data that it sent before may still be readable.
    package var isPeerGone: Bool { code == EPIPE || code == ECONNRESET }

    package var isPermissionDenied: Bool { code == EACCES || code == EPERM }

    /// Whether a nonblocking call would have waited, or a blocking one timed out.
    package var wouldBlock: Bool { code == EAGAIN }

    /// Whether this process or the system has no descriptors left.
    package var isOutOfDescriptors: Bool { code == EMFILE || code == ENFILE }

    /// Whether a file is larger than the caller accepts.
    package var isTooLarge: Bool { code == EFBIG }

    /// Whether the disk or the user's share of it is full.
    package var isDiskFull: Bool { code == ENOSPC || code == EDQUOT }

    /// Whether something is mounted on the folder, or the system uses the file in another way.
    package var isBusy: Bool { code == EBUSY }

    /// Whether nobody listens at the address.
    package var isConnectionRefused: Bool { code == ECONNREFUSED }

    /// Whether another socket has the address.
    package var isAddressInUse: Bool { code == EADDRINUSE }

    /// Whether this machine lacks the IP address, or its whole family.
    package var isMissingAddress: Bool { code == EADDRNOTAVAIL || code == EAFNOSUPPORT }

    /// Whether the file system, the kernel or a sandbox does not offer the operation.
    package var isUnsupported: Bool { [EOPNOTSUPP, ENOSYS, EPERM].contains(code) }
}
