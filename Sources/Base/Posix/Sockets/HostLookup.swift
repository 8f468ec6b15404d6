import CLinux
import Glibc

/// Looks up a host's addresses on another thread, because name servers can take seconds to answer.
package struct HostLookup: ~Copyable {
    /// Readable when there is an answer.
    package let descriptor: FileDescriptor
    private let host: String

    package init(_ host: String) throws(SystemCallError) {
        self.host = host
        descriptor = FileDescriptor(owning: try systemCall("look up", host) { linux_look_up(host) })
    }

    /// Waits for the addresses of a host, which have port 0.
    package static func addresses(of host: String) throws(HostLookupError) -> [SocketAddress] {
        do {
            let lookup = try HostLookup(host)
            _ = try Readable.which(of: [lookup.descriptor.rawValue], until: .distantFuture)
            return try lookup.answer(port: 0) ?? []
        } catch {
            throw error as? HostLookupError ?? HostLookupError(host: host, reason: "\(error)")
        }
    }

    /// Returns the addresses in the order in which to try them; nil if there is no answer yet.
    ///
    /// - Throws: ``HostLookupError`` if the host has none, or if no name server answers.
    package func answer(port: UInt16) throws(HostLookupError) -> [SocketAddress]? {
        var found = [linux_host_address](repeating: linux_host_address(), count: Int(LINUX_HOST_ADDRESSES))
        let size = MemoryLayout<linux_host_address>.stride
        let count = read(descriptor.rawValue, &found, found.count * size)
        if count < 0, errno == EAGAIN { return nil }
        let answers = found.prefix(max(0, count) / size)
        if let problem = answers.first?.problem, problem != 0 {
            throw HostLookupError(host: host, reason: String(cString: linux_look_up_problem(problem)))
        }
        return answers.map { answer in
            withUnsafeBytes(of: answer.bytes) { bytes in
                if answer.family == AF_INET {
                    return .ipv4(UInt32(bigEndian: bytes.loadUnaligned(as: UInt32.self)), port: port)
                }
                let high = UInt64(bigEndian: bytes.loadUnaligned(as: UInt64.self))
                let low = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
                return .ipv6(high: high, low: low, port: port)
            }
        }
    }
}

/// Why a host has no address.
package struct HostLookupError: Error, CustomStringConvertible {
    let host: String
    let reason: String

    package init(host: String, reason: String) {
        self.host = host
        self.reason = reason
    }

    /// `cannot find the host db-1: Name or service not known`.
    package var description: String { "cannot find the host \(host): \(reason)" }
}
