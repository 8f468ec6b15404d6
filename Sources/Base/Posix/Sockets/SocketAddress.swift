import Glibc

/// The address of a stream socket: an IP address and port, or the path of a Unix socket.
package enum SocketAddress: Hashable, Sendable {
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
    package var description: String {
        switch self {
        case .ipv4(let number, let port):
            let address = in_addr(s_addr: number.bigEndian)
            return "\(Self.text(AF_INET, address)):\(port)"
        case .ipv6(let high, let low, let port):
            return "[\(Self.text(AF_INET6, (high.bigEndian, low.bigEndian)))]:\(port)"
        case .unix(let path):
            return path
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

    /// Reads a `sockaddr`; nil for any other family.
    init?(_ storage: sockaddr_storage) {
        let parsed = withUnsafeBytes(of: storage) { bytes -> SocketAddress? in
            switch Int32(storage.ss_family) {
            case AF_INET:
                let address = bytes.loadUnaligned(as: sockaddr_in.self)
                return .ipv4(UInt32(bigEndian: address.sin_addr.s_addr), port: UInt16(bigEndian: address.sin_port))
            case AF_INET6:
                let address = bytes.loadUnaligned(as: sockaddr_in6.self)
                return .ipv6(address.sin6_addr, port: UInt16(bigEndian: address.sin6_port))
            case AF_UNIX:
                let path = bytes.dropFirst(MemoryLayout<sa_family_t>.size).prefix { $0 != 0 }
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

/// What redirecting a connection needs to know about its address.
extension SocketAddress {
    /// The protocol that carries a connection.
    package enum IPFamily: Hashable, Sendable {
        case ipv4
        case ipv6

        /// The loopback address, with a port that the system chooses.
        package var loopback: SocketAddress {
            switch self {
            case .ipv4: .loopbackIPv4(port: 0)
            case .ipv6: .loopbackIPv6(port: 0)
            }
        }
    }

    /// Connections to an IPv4 address in IPv6 form, such as `::ffff:127.0.0.1`, are IPv4 connections.
    package var ipFamily: IPFamily {
        if case .ipv6(let high, let low, _) = self, high != 0 || low >> 32 != 0xFFFF { return .ipv6 }
        return .ipv4
    }

    /// Returns this IPv4 address in IPv6 form if `other` is an IPv6 address, so that a socket for `other` can use it.
    package func mapped(like other: SocketAddress) -> SocketAddress {
        guard case .ipv4(let number, let port) = self, case .ipv6 = other else { return self }
        return .ipv6(high: 0, low: 0xFFFF_0000_0000 | UInt64(number), port: port)
    }

    /// Whether only this machine can reach the address.
    package var isLoopback: Bool {
        switch self {
        case .ipv4(let number, _): number >> 24 == 127
        case .ipv6(let high, let low, _): (high, low) == (0, 1)
        case .unix: true
        }
    }

    /// Whether this stands for all addresses of the machine, as 0.0.0.0 does.
    package var isAny: Bool {
        switch self {
        case .ipv4(0, _), .ipv6(0, 0, _): true
        case .ipv4, .ipv6, .unix: false
        }
    }

    /// Whether connections to the address stay on this machine.
    package var isOfThisMachine: Bool {
        isLoopback || isAny || tryBinding() == 0
    }

    /// Returns 0 if a socket can have this address, as only those of this machine can; otherwise the error number.
    private func tryBinding() -> Int32 {
        let socket = socket(family, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return errno }
        let owned = FileDescriptor(owning: socket)
        let code = try? withAnyPort.withSystemAddress { pointer, length throws(SystemCallError) in
            bind(owned.rawValue, pointer, length) == 0 ? 0 : errno
        }
        return code ?? EINVAL
    }

    private var withAnyPort: SocketAddress {
        switch self {
        case .ipv4(let number, _): .ipv4(number, port: 0)
        case .ipv6(let high, let low, _): .ipv6(high: high, low: low, port: 0)
        case .unix: self
        }
    }
}
