import CLinux
import Glibc

/// Where an address leads.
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

        /// The wildcard address, with a port that the system chooses.
        package var any: SocketAddress {
            switch self {
            case .ipv4: .ipv4(0, port: 0)
            case .ipv6: .ipv6(high: 0, low: 0, port: 0)
            }
        }
    }

    /// Connections to an IPv4 address in IPv6 form, such as `::ffff:127.0.0.1`, are IPv4 connections.
    package var ipFamily: IPFamily {
        if case .ipv6 = unmapped { .ipv6 } else { .ipv4 }
    }

    /// Returns this IPv4 address in IPv6 form if `other` is an IPv6 address, so that a socket for `other` can use it.
    package func mapped(like other: SocketAddress) -> SocketAddress {
        guard case .ipv4(let number, let port) = self, case .ipv6 = other else { return self }
        return .ipv6(high: 0, low: 0xFFFF_0000_0000 | UInt64(number), port: port)
    }

    /// The address in IPv4 form, if it has one.
    package var unmapped: SocketAddress {
        guard case .ipv6(0, let low, let port) = self, low >> 32 == 0xFFFF else { return self }
        return .ipv4(UInt32(truncatingIfNeeded: low), port: port)
    }

    /// The peer of a socket that has dialled this address, in IPv4 form if it has one. The wildcard means `localhost`.
    package var asPeer: SocketAddress { isAny ? ipFamily.loopback.with(port: port ?? 0) : unmapped }

    /// Returns where the packets of a socket with this address come from, on their way to one of this machine.
    package func asSource(towards target: SocketAddress) -> SocketAddress {
        if !isAny, !isGroup, ipFamily == target.ipFamily { return self }
        return (target.isLoopback ? target.ipFamily.loopback : target).with(port: port ?? 0)
    }

    package func with(port: UInt16) -> SocketAddress {
        switch self {
        case .ipv4(let number, _): .ipv4(number, port: port)
        case .ipv6(let high, let low, _): .ipv6(high: high, low: low, port: port)
        case .unix: self
        }
    }

    /// Whether only this machine can reach the address.
    package var isLoopback: Bool {
        switch unmapped {
        case .ipv4(let number, _): number >> 24 == 127
        case .ipv6(let high, let low, _): (high, low) == (0, 1)
        case .unix: true
        }
    }

    /// Whether this is 127.0.0.1 or ::1.
    package var isLocalhost: Bool { unmapped.with(port: 0) == ipFamily.loopback }

    /// Whether this stands for all addresses of the machine, as 0.0.0.0 does.
    package var isAny: Bool { unmapped.with(port: 0) == ipFamily.any }

    /// Whether the address is valid only together with an interface, which this type does not store.
    package var isLinkLocal: Bool {
        if case .ipv6(let high, _, _) = self { high >> 54 == 0xFE80 >> 6 || high >> 48 == 0xFF02 } else { false }
    }

    package var isMulticast: Bool {
        switch unmapped {
        case .ipv4(let number, _): number >> 28 == 0xE
        case .ipv6(let high, _, _): high >> 56 == 0xFF
        case .unix: false
        }
    }

    /// Whether this is 255.255.255.255, or the broadcast address of one of this machine's networks.
    package var isBroadcast: Bool {
        guard case .ipv4(let number, _) = unmapped, number & 3 == 3 else { return false }
        if isLoopback { return number == 0x7FFF_FFFF }
        // Without SO_BROADCAST, the kernel refuses to connect a socket to such an address.
        return number == .max || unmapped.tryOut(Glibc.connect) == EACCES
    }

    /// Whether datagrams to the address are for several hosts.
    package var isGroup: Bool { isMulticast || isBroadcast }

    /// Whether connections to the address stay on this machine.
    package var isOfThisMachine: Bool {
        isLoopback || isAny || tryBinding() == 0
    }

    /// Returns 0 if a socket can have this address, as only those of this machine can; otherwise the error number.
    func tryBinding() -> Int32 { with(port: 0).tryOut(Glibc.bind) }

    /// Returns the error number of a call with this address on a new UDP socket; 0 if it succeeds.
    private func tryOut(_ call: (Int32, UnsafePointer<sockaddr>?, socklen_t) -> Int32) -> Int32 {
        let socket = socket(family, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return errno }
        let owned = FileDescriptor(owning: socket)
        let code = try? withSystemAddress { pointer, length throws(SystemCallError) in
            call(owned.rawValue, pointer, length) == 0 ? 0 : errno
        }
        return code ?? EINVAL
    }
}
