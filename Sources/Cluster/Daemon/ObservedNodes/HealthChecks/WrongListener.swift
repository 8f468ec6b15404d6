import Basics
import Posix

/// Where a program listens, if others cannot reach it there.
enum WrongListener: Equatable {
    case ports([UInt16], insteadOf: UInt16)
    /// The right port at another address, such as 127.0.1.1, which Debian gives to the host's name.
    case address(SocketAddress)
    case udp(port: UInt16)

    /// Judges the sockets of a program; nil if one is right, or if there is none yet.
    ///
    /// - Parameter allowed: all ports that belong to the node.
    init?(tcp: [SocketAddress], udp: [SocketAddress], port: UInt16, allowed: [Int]) {
        let own = tcp.filter { $0.port == port }
        let others = Set(tcp.compactMap(\.port)).filter { !allowed.contains(Int($0)) }
        if own.contains(where: { $0.isAny || $0 == .loopbackIPv4(port: port) || $0 == .loopbackIPv6(port: port) }) {
            return nil
        } else if let address = own.first {
            self = .address(address)
        } else if udp.contains(where: { $0.port == port }) {
            self = .udp(port: port)
        } else if !others.isEmpty {
            self = .ports(others.sorted(), insteadOf: port)
        } else {
            return nil
        }
    }

    var text: String {
        switch self {
        case .ports(let ports, let own):
            "listens on \(ReadableText.few(ports.map(String.init))), not on its PORT \(own)"
        case .address(let address): "listens on \(address) only, but others dial 127.0.0.1"
        case .udp(let port): "listens on UDP port \(port), but others dial TCP"
        }
    }

    var advice: String {
        switch self {
        case .ports: "Listen on the port in the variable PORT"
        case .address: "Listen on 127.0.0.1"
        case .udp: "Listen on TCP; or, if your nodes talk UDP, put this into cluster.yaml: health: {check: none}"
        }
    }
}
