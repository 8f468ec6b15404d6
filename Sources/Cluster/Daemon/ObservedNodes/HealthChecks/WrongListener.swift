import Basics
import Posix

/// Where a program listens, if others cannot reach it there.
enum WrongListener: Equatable {
    /// - Parameter canDeclare: whether each node has an address of its own, so that all may have the same port.
    case ports([UInt16], insteadOf: UInt16, canDeclare: Bool = false)
    /// The right port at another address, such as 127.0.1.1, which Debian gives to the host's name.
    case address(SocketAddress, insteadOf: String = "127.0.0.1")

    /// Judges the sockets of a program; nil if one is right, or if there is none yet.
    ///
    /// - Parameter allowed: all ports that belong to the node.
    init?(_ sockets: [SocketAddress], host: String? = nil, port: UInt16, allowed: [Int]) {
        let own = sockets.filter { $0.port == port }
        let others = Set(sockets.compactMap(\.port)).filter { !allowed.contains(Int($0)) }
        if own.contains(where: { $0.isAny || $0.isLocalhost || $0.host == host }) {
            return nil
        } else if let address = own.first {
            self = .address(address, insteadOf: host ?? "127.0.0.1")
        } else if !others.isEmpty {
            self = .ports(others.sorted(), insteadOf: port, canDeclare: host != nil)
        } else {
            return nil
        }
    }

    var text: String {
        switch self {
        case .ports(let ports, let own, _):
            "listens on \(ReadableText.few(ports.map(String.init))), not on its PORT \(own)"
        case .address(let address, let host): "listens on \(address) only, but others dial \(host)"
        }
    }

    var advice: String {
        switch self {
        case .ports(let ports, _, canDeclare: true): "Name its port in cluster.yaml, as in: worker: {port: \(ports[0])}"
        case .ports: "Listen on the port in the variable PORT"
        case .address(_, let host): "Listen on \(host)"
        }
    }
}
