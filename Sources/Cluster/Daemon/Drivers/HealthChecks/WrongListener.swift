import Basics
import Posix

/// Where a program listens, if others cannot reach it there.
enum WrongListener: Equatable {
    /// Where cluster.yaml could name the port.
    enum Declaration: Equatable {
        /// Each node has an address of its own, so all may have the same port.
        case forAll
        case forNode(String)
        case forRole(String)
    }

    case ports([UInt16], insteadOf: UInt16, declaration: Declaration? = nil)
    /// The right port at another address, such as 127.0.1.1, which Debian gives to the host's name.
    case address(SocketAddress, insteadOf: String = "127.0.0.1")
    /// The program talks to other nodes without a listener, as the worker of a queue does.
    case nowhere(role: String?)

    /// Examines the sockets of a program; nil if one is right, or if there is none yet.
    ///
    /// - Parameters:
    ///   - allowed: all ports that belong to the node.
    ///   - outlier: the node's name, if it differs from the other nodes.
    init?(
        _ sockets: [SocketAddress],
        host: String? = nil,
        port: UInt16,
        allowed: [Int],
        outlier: String? = nil,
        role: String? = nil
    ) {
        let own = sockets.filter { $0.port == port }
        let others = Set(sockets.compactMap(\.port)).filter { !allowed.contains(Int($0)) }
        if own.contains(where: { $0.isAny || $0.isLocalhost || $0.host == host }) {
            return nil
        } else if let address = own.first {
            self = .address(address, insteadOf: host ?? "127.0.0.1")
        } else if !others.isEmpty {
            self = .ports(
                others.sorted(),
                insteadOf: port,
                declaration: (host == nil ? nil : role.map(Declaration.forRole)) ?? outlier.map(Declaration.forNode)
                    ?? (host == nil ? nil : .forAll)
            )
        } else {
            return nil
        }
    }

    var text: String {
        switch self {
        case .ports(let ports, let own, _):
            "listens on \(ReadableText.few(ports.map(String.init))), not on its PORT \(own)"
        case .address(let address, let host): "listens on \(address) only, but other nodes connect to \(host)"
        case .nowhere: "talks to other nodes, but listens on no port so far"
        }
    }

    var advice: String {
        switch self {
        case .ports(let ports, _, .forAll): "Set its port in cluster.yaml, as in: worker: {port: \(ports[0])}"
        case .ports(let ports, _, .forNode(let name)):
            "Set its port in cluster.yaml, as in: overrides: {\(name): {port: \(ports[0])}}"
        case .ports(let ports, _, .forRole(let role)):
            "Set its port in cluster.yaml, as in: roles: {\(role): {port: \(ports[0])}}"
        case .nowhere(let role):
            "If it does not need a port, add `health: {check: none}` to "
                + "\(role.map { "the role \($0) in " } ?? "")cluster.yaml, then type: supervisor up --update"
        case .ports: "Make the program listen on the port in the environment variable PORT"
        case .address(_, let host): "Make the program listen on \(host)"
        }
    }
}
