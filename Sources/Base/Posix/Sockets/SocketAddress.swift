import Glibc

/// The address of a socket: an IP address and port, or the path of a Unix socket.
package enum SocketAddress: Codable, Hashable, Sendable {
    /// The address as a number: 127.0.0.1 is 0x7F00_0001.
    case ipv4(UInt32, port: UInt16)
    /// The address as two numbers of 64 bits: ::1 is (0, 1).
    case ipv6(high: UInt64, low: UInt64, port: UInt16)
    /// The path, at most ``maxUnixPathLength`` bytes. With a zero byte in front it is an abstract name, which has no file
    /// and ends with its socket (unix(7)).
    case unix(path: String)

    /// 127.0.0.1.
    package static func loopbackIPv4(port: UInt16) -> SocketAddress {
        .ipv4(0x7F00_0001, port: port)
    }

    /// ::1.
    package static func loopbackIPv6(port: UInt16) -> SocketAddress {
        .ipv6(high: 0, low: 1, port: port)
    }

    /// Returns those of 127.0.0.1 and ::1 that exist here; many containers lack one. If neither does, returns the first,
    /// so that using it gives the error.
    package static func loopbacks(port: UInt16) -> [SocketAddress] {
        families.map { $0 == .ipv4 ? loopbackIPv4(port: port) : loopbackIPv6(port: port) }
    }

    private static let families: [IPFamily] = {
        let present = [IPFamily.ipv4, .ipv6].filter {
            ![EADDRNOTAVAIL, EAFNOSUPPORT].contains($0.loopback.tryBinding())
        }
        return present.isEmpty ? [.ipv4] : present
    }()

    /// The longest path of a Unix socket in bytes, without its final zero.
    package static let maxUnixPathLength = 107

    /// Reads an IP address such as `127.0.0.1`, `::1` or `[::1]`; nil for anything else. Names are not looked up.
    package init?(literal: String, port: UInt16) {
        var four = in_addr()
        var six = in6_addr()
        let bare = literal.hasPrefix("[") && literal.hasSuffix("]") ? String(literal.dropFirst().dropLast()) : literal
        if inet_pton(AF_INET, literal, &four) == 1 {
            self = .ipv4(UInt32(bigEndian: four.s_addr), port: port)
        } else if inet_pton(AF_INET6, bare, &six) == 1 {
            self = Self.ipv6(six, port: port)
        } else {
            return nil
        }
    }

    /// Reads what ``description`` gives for an IP address; nil for anything else.
    package init?(literalWithPort text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[colon...].dropFirst()) else { return nil }
        self.init(literal: String(text[..<colon]), port: port)
    }

    /// The port; nil for a Unix socket.
    package var port: UInt16? {
        switch self {
        case .ipv4(_, let port), .ipv6(_, _, let port): port
        case .unix: nil
        }
    }

    static func ipv6(_ address: in6_addr, port: UInt16) -> SocketAddress {
        withUnsafeBytes(of: address) { bytes in
            .ipv6(
                high: UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 0, as: UInt64.self)),
                low: UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self)),
                port: port
            )
        }
    }
}

extension SocketAddress: CustomStringConvertible {
    /// `127.0.0.1:4001`, `[::1]:4001`, or the path.
    package var description: String { host + (port.map { ":\($0)" } ?? "") }

    /// `127.0.0.1`, `[::1]`, or the path.
    package var host: String {
        switch self {
        case .ipv4(let number, _): Self.text(AF_INET, in_addr(s_addr: number.bigEndian))
        case .ipv6(let high, let low, _): "[\(Self.text(AF_INET6, (high.bigEndian, low.bigEndian)))]"
        case .unix(let path): path
        }
    }

    private static func text<Address>(_ family: Int32, _ address: Address) -> String {
        withUnsafeBytes(of: address) { bytes in
            withUnsafeTemporaryAllocation(of: CChar.self, capacity: Int(INET6_ADDRSTRLEN)) { buffer in
                guard
                    let start = buffer.baseAddress,
                    let text = inet_ntop(family, bytes.baseAddress, start, socklen_t(INET6_ADDRSTRLEN))
                else { return "?" }
                return String(cString: text)
            }
        }
    }
}

extension SocketAddress {
    /// The protocol family: AF_INET, AF_INET6 or AF_UNIX.
    var family: Int32 {
        switch self {
        case .ipv4: AF_INET
        case .ipv6: AF_INET6
        case .unix: AF_UNIX
        }
    }

    /// Whether the system can represent the address; false only for a Unix path that is too long, empty or has a zero
    /// byte inside.
    package var isRepresentable: Bool {
        guard case .unix(let path) = self else { return true }
        return (1...Self.maxUnixPathLength).contains(path.utf8.count) && !path.utf8.dropFirst().contains(0)
    }

    /// Calls `body` with the address as a `sockaddr`.
    ///
    /// - Throws: ENAMETOOLONG for a Unix path that does not fit.
    func withSystemAddress<Result>(
        _ body: (UnsafePointer<sockaddr>, socklen_t) throws(SystemCallError) -> Result
    ) throws(SystemCallError) -> Result {
        switch self {
        case .ipv4(let number, let port):
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = port.bigEndian
            address.sin_addr.s_addr = number.bigEndian
            return try Self.lend(address, to: body)
        case .ipv6(let high, let low, let port):
            var address = sockaddr_in6()
            address.sin6_family = sa_family_t(AF_INET6)
            address.sin6_port = port.bigEndian
            withUnsafeMutableBytes(of: &address.sin6_addr) { bytes in
                bytes.storeBytes(of: high.bigEndian, toByteOffset: 0, as: UInt64.self)
                bytes.storeBytes(of: low.bigEndian, toByteOffset: 8, as: UInt64.self)
            }
            return try Self.lend(address, to: body)
        case .unix(let path):
            guard isRepresentable else { throw SystemCallError("socket", path, code: ENAMETOOLONG) }
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
            return try Self.lend(address, to: body)
        }
    }

    /// Reads a `sockaddr`; nil for any other family, or if the kernel would refuse its length.
    init?(_ storage: sockaddr_storage, length: Int = .max) {
        let parsed = withUnsafeBytes(of: storage) { bytes -> SocketAddress? in
            switch Int32(storage.ss_family) {
            case AF_INET where length >= MemoryLayout<sockaddr_in>.size:
                let address = bytes.loadUnaligned(as: sockaddr_in.self)
                return .ipv4(UInt32(bigEndian: address.sin_addr.s_addr), port: UInt16(bigEndian: address.sin_port))
            // The last member, the scope, is optional (RFC 2133).
            case AF_INET6 where length >= MemoryLayout<sockaddr_in6>.size - MemoryLayout<UInt32>.size:
                let address = bytes.loadUnaligned(as: sockaddr_in6.self)
                return .ipv6(address.sin6_addr, port: UInt16(bigEndian: address.sin6_port))
            case AF_UNIX:
                let name = bytes.dropFirst(MemoryLayout<sa_family_t>.size)
                let rest = name.dropFirst().prefix { $0 != 0 }
                let path = name.first == 0 && rest.isEmpty ? rest : name.prefix(1 + rest.count)
                return .unix(path: String(decoding: path, as: UTF8.self))
            default:
                return nil
            }
        }
        guard let parsed else { return nil }
        self = parsed
    }

    private static func lend<Address, Result>(
        _ address: Address,
        to body: (UnsafePointer<sockaddr>, socklen_t) throws(SystemCallError) -> Result
    ) throws(SystemCallError) -> Result {
        try withUnsafePointer(to: address) { pointer throws(SystemCallError) in
            try UnsafeRawPointer(pointer).withMemoryRebound(to: sockaddr.self, capacity: 1) {
                generic throws(SystemCallError) in
                try body(generic, socklen_t(MemoryLayout<Address>.size))
            }
        }
    }
}
