import ClusterConfig
import ClusterFiles
import ControlAPI
import JSON
import Posix
import Supervision

/// A socket of a node. ``Loopback`` explains its addresses; none of them is in mapped form.
package struct Binding: Equatable, Sendable {
    /// How the socket has got its port.
    package enum Origin: String, Sendable {
        /// The program has named it.
        case program
        /// The program has named it for a TCP socket that does not listen, or not yet.
        case reserved
        /// The program has bound port 0, or listens without having bound.
        case kernel
        /// A UDP socket has sent without having bound.
        case sending
    }

    package let node: Int
    package let transport: IPProtocol
    package let asked: SocketAddress
    package let actual: SocketAddress
    package let origin: Origin
    package let inode: UInt64
    /// The actual address to which a UDP socket is connected. It receives from no other.
    var peer: SocketAddress?
    /// Whether a UDP socket has SO_REUSEADDR only because the wire has set it.
    var isExclusive = false

    package init(
        node: Int,
        _ transport: IPProtocol,
        asked: SocketAddress,
        actual: SocketAddress,
        origin: Origin,
        inode: UInt64
    ) {
        self.node = node
        self.transport = transport
        self.asked = asked
        self.actual = actual
        self.origin = origin
        self.inode = inode
    }
}

/// A socket that is connected to another address than its program has dialled.
package struct Detour: Equatable, Sendable {
    let inode: UInt64
    let dialled: SocketAddress
    let actual: SocketAddress
}

/// Something that users have to know about the traffic of some nodes.
package struct Remark: Hashable, Sendable {
    let parts: [SentencePart]
    /// The remark ends with a process of these nodes.
    let nodes: [Int]
    /// Whether it names traffic that faults do not reach.
    package let limitsFaults: Bool
    /// Whether it names a Unix socket outside a temporary copy. A hunt then runs only one copy at a time.
    let isAboutSharedSocket: Bool

    package var sentence: Sentence { Sentence(parts: parts) }
}

/// A change of the ``SocketBook``. The daemon and the wire process send these to each other to keep their books equal.
package enum BookChange: Equatable {
    case loopback(Loopback)
    /// The node exists, and is expected at the ports that cluster.yaml declares.
    case added(node: Int, ports: [Int])
    /// The node has another place in the network than the usual one.
    case placed(node: Int, NetworkPlace)
    case aliased(node: Int, NodeAliases)
    /// The node's NAT or firewall has forgotten all that has passed it.
    case rebound(node: Int)
    /// A connection crosses a NAT or a firewall; nil once it has closed.
    case crossed(connection: Int, Crossing?)
    /// A node has had a socket at this published address, and is expected there again.
    case expected(node: Int, SocketAddress)
    case bound(Binding)
    case connected(Detour)
    case boundUnixSocket(node: Int, path: String)
    case usedOutsideServer(node: Int, SocketAddress)
    case remark(Remark)
    /// The node has lost its power, and with it the bytes that it had not sent.
    case unplugged(node: Int)
    /// The node's sockets are closed.
    case exited(node: Int)
    case removed(node: Int)
}

extension BookChange {
    package init(_ json: JSONValue) throws(DocumentError) {
        let fields = try FieldReader(json)
        switch try fields.string("change") {
        case "loopback": self = .loopback(try Loopback(fields))
        case "added": self = .added(node: try fields.integer("node"), ports: try fields.integers("ports"))
        case "placed": self = .placed(node: try fields.integer("node"), try NetworkPlace(try fields.object("place")))
        case "aliased": self = .aliased(node: try fields.integer("node"), try NodeAliases(fields))
        case "expected": self = .expected(node: try fields.integer("node"), try fields.address("at"))
        case "outside": self = .usedOutsideServer(node: try fields.integer("node"), try fields.address("at"))
        case "bound": self = .bound(try Binding(fields))
        case "connected":
            let (dialled, actual) = (try fields.address("dialled"), try fields.address("actual"))
            self = .connected(Detour(inode: try fields.unsigned("inode"), dialled: dialled, actual: actual))
        case "unix": self = .boundUnixSocket(node: try fields.integer("node"), path: try fields.string("path"))
        case "remark":
            let remark = Remark(
                parts: try fields.objects("parts").map(SentencePart.init),
                nodes: try fields.integers("nodes"),
                limitsFaults: try fields.bool("limits"),
                isAboutSharedSocket: try fields.bool("shared_socket")
            )
            self = .remark(remark)
        case "rebound": self = .rebound(node: try fields.integer("node"))
        case "crossed":
            let crossing = fields.has("crossing") ? try Crossing(try fields.object("crossing")) : nil
            self = .crossed(connection: try fields.integer("id"), crossing)
        case "unplugged": self = .unplugged(node: try fields.integer("node"))
        case "exited": self = .exited(node: try fields.integer("node"))
        case "removed": self = .removed(node: try fields.integer("node"))
        default: throw fields.bad("change", "a change of the address book")
        }
    }

    package var json: JSONValue {
        switch self {
        case .loopback(let loopback):
            [
                "change": "loopback", "hosts": .optional(loopback.hosts?.base, JSONValue.integer),
                "gateways": .optional(loopback.gateways?.base, JSONValue.integer),
                "port": .optional(loopback.copy?.closedPort, JSONValue.integer),
                "ports": .optional(loopback.copy?.ports.folder, JSONValue.string),
                "directory": .optional(loopback.copy?.directory, JSONValue.string),
                "seal": loopback.seal?.json ?? .null,
            ]
        case .added(let node, let ports):
            ["change": "added", "node": .integer(node), "ports": .array(ports.map(JSONValue.integer))]
        case .placed(let node, let place): ["change": "placed", "node": .integer(node), "place": place.json]
        case .aliased(let node, let aliases): aliases.json(addedTo: ["change": "aliased", "node": .integer(node)])
        case .expected(let node, let address): ["change": "expected", "node": .integer(node), "at": .address(address)]
        case .usedOutsideServer(let node, let address):
            ["change": "outside", "node": .integer(node), "at": .address(address)]
        case .bound(let binding):
            [
                "change": "bound", "node": .integer(binding.node), "protocol": .string(binding.transport.rawValue),
                "asked": .address(binding.asked), "actual": .address(binding.actual),
                "origin": .string(binding.origin.rawValue), "inode": .integer(binding.inode),
                "peer": .optional(binding.peer, JSONValue.address), "exclusive": .bool(binding.isExclusive),
            ]
        case .connected(let detour):
            [
                "change": "connected", "inode": .integer(detour.inode), "dialled": .address(detour.dialled),
                "actual": .address(detour.actual),
            ]
        case .boundUnixSocket(let node, let path): ["change": "unix", "node": .integer(node), "path": .string(path)]
        case .remark(let remark):
            [
                "change": "remark", "nodes": .array(remark.nodes.map(JSONValue.integer)),
                "limits": .bool(remark.limitsFaults), "shared_socket": .bool(remark.isAboutSharedSocket),
                "parts": .array(remark.parts.map(\.json)),
            ]
        case .rebound(let node): ["change": "rebound", "node": .integer(node)]
        case .crossed(let id, let crossing):
            ["change": "crossed", "id": .integer(id), "crossing": crossing?.json ?? .null]
        case .unplugged(let node): ["change": "unplugged", "node": .integer(node)]
        case .exited(let node): ["change": "exited", "node": .integer(node)]
        case .removed(let node): ["change": "removed", "node": .integer(node)]
        }
    }
}

extension Loopback {
    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        var (hosts, copy): (HostBlock?, Copy?)
        if fields.has("hosts") { hosts = HostBlock(base: UInt32(try fields.integer("hosts"))) }
        if fields.has("port") {
            copy = Copy(
                ports: PortMap(in: try fields.string("ports")),
                closedPort: UInt16(try fields.integer("port", in: 1...65_535)),
                directory: try fields.string("directory")
            )
        }
        let gateways = try fields.optionalInteger("gateways").map { HostBlock(base: UInt32($0)) }
        self.init(
            hosts: hosts,
            copy: copy,
            gateways: gateways,
            seal: fields.has("seal") ? try Seal(try fields.object("seal")) : nil
        )
    }
}

extension Binding {
    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        guard let transport = IPProtocol(rawValue: try fields.string("protocol")),
            let origin = Origin(rawValue: try fields.string("origin"))
        else { throw fields.bad("protocol", "tcp or udp, with the origin of the port") }
        self.init(
            node: try fields.integer("node"),
            transport,
            asked: try fields.address("asked"),
            actual: try fields.address("actual"),
            origin: origin,
            inode: try fields.unsigned("inode")
        )
        peer = try fields.optional("peer", fields.address)
        isExclusive = try fields.bool("exclusive")
    }
}

extension JSONValue {
    static func address(_ address: SocketAddress) -> JSONValue { .string("\(address)") }
}

extension FieldReader {
    func address(_ name: String) throws(DocumentError) -> SocketAddress {
        guard let address = SocketAddress(literalWithPort: try string(name)) else {
            throw bad(name, "an address with a port")
        }
        return address
    }
}
