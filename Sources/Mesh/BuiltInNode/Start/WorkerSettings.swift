import Basics
import ControlAPI
import Gossip
import Hashing
import JSON
import Posix
import WebSocket

/// The settings of a worker, from its folder's `.env` and the environment, which takes precedence.
struct WorkerSettings {
    var folder: String
    var name: String
    var port: UInt16
    /// Where to listen; empty for a private node.
    var listen: [SocketAddress]
    /// The address that others dial; nil for a private node, and for one that listens only for clients.
    var address: NodeAddress?
    var knownPeers: [NodeAddress]
    /// Whether the node uses WebSocket. If false, it uses HTTP in both directions.
    var usesWebSocket: Bool
    var topology: Topology
    var durability: PoolFile.Durability
    /// The command line of the validator; nil if the node accepts every well-formed transaction.
    var validator: String?
    var allowedOrigins: [String]
    /// Additional host names that the node accepts in the Host header. If peers reach the node through another port,
    /// for example that of a proxy, the entry includes that port, as `name:port`.
    var allowedHosts: [String]
    /// What the nodes of the mesh prove to each other; nil if it has no secret.
    var secret: MeshSecret?
    /// The hash of the token that every client has to send.
    var clientToken: Digest256?
    /// Whether everybody who reaches the node may use it.
    var isInsecure: Bool
    var logLevel: LogLevel
    /// The supervisor's control socket; nil when the node runs on its own.
    var supervisorSocket: String?
    /// Whether to wait for the supervisor's welcome, with its faults, before opening links.
    var awaitsFaults: Bool
    /// Nil when the node runs on its own.
    var cluster: ClusterMark?
    /// The odd lines of `.env`, for the log.
    var remarks: [DotEnv.Remark] = []

    static func read(folder: String, environment: [String: String]) throws(WorkerFailure) -> WorkerSettings {
        try checkFolder(folder)
        let values = try SettingValues(folder: folder, environment: environment)
        let port = try values.port()
        let isPublic = try values.bool("PUBLIC", default: true)
        let usesWebSocket = try values.bool("WEBSOCKET", default: true)
        guard isPublic || usesWebSocket else {
            throw .settings("PUBLIC and WEBSOCKET are both false; a private node reaches others by WebSocket only")
        }
        let name = try values.name(port: port)
        let listen = isPublic ? try values.listenAddresses(port: port) : []
        let address = isPublic ? try values.ownAddress(port: port, usesWebSocket: usesWebSocket) : nil
        let isInsecure = try values.bool("INSECURE", default: false)
        let secret = try values.meshSecret(of: name, isOpen: listen.contains { !$0.isLoopback }, isInsecure: isInsecure)
        let knownPeers = try knownPeers(in: folder, values)
        let clientToken = try values.clientToken()
        let provingPeers = knownPeers.filter { secret != nil && (clientToken != nil || !$0.isLoopback) }
        if let peer = provingPeers.first(where: { $0.scheme == .http }) {
            throw .settings(
                "KNOWN_PEERS holds \(peer), but only ws:// addresses can prove the secret of MESH_SECRET_FILE"
            )
        }
        return WorkerSettings(
            folder: folder,
            name: name,
            port: port,
            listen: listen,
            address: address,
            knownPeers: knownPeers,
            usesWebSocket: usesWebSocket,
            topology: try values.topology(),
            durability: try values.durability(),
            validator: values["VALIDATE"].flatMap { $0.isEmpty ? nil : $0 },
            allowedOrigins: values.list("ALLOWED_ORIGINS"),
            allowedHosts: values.list("ALLOWED_HOSTS").map { $0.lowercased() },
            secret: secret,
            clientToken: clientToken,
            isInsecure: isInsecure,
            logLevel: try values.logLevel(),
            supervisorSocket: values["SUPERVISOR_SOCKET"],
            awaitsFaults: values["SUPERVISOR_SOCKET"] != nil && environment["SUPERVISOR_FAULTS"] == "wait",
            cluster: environment[ClusterMark.variable].map(ClusterMark.init),
            remarks: values.file.remarks
        )
    }

    static func checkFolder(_ path: String) throws(WorkerFailure) {
        let info = try WorkerFailure.accessingFolder(try FileInfo.ifExists(at: path, followingLinks: true))
        guard let info else { throw .folder("there is no folder \(path)") }
        guard info.kind == .folder else { throw .folder("\(path) is not a folder") }
    }

    /// Returns the contents of a small file in the folder; nil if the file does not exist.
    fileprivate static func contents(of path: String) throws(WorkerFailure) -> [UInt8]? {
        let info = try WorkerFailure.accessingFolder(try FileInfo.ifExists(at: path, followingLinks: true))
        return info == nil ? nil : try WorkerFailure.accessingFolder(try File.read(path, limitInBytes: 1 << 20))
    }

    /// Returns the addresses in KNOWN_PEERS, separated by commas. Without that setting, reads them from
    /// `known-peers.json`.
    private static func knownPeers(in folder: String, _ values: SettingValues) throws(WorkerFailure) -> [NodeAddress] {
        if values["KNOWN_PEERS"] != nil {
            return try addresses(values.list("KNOWN_PEERS"), from: "KNOWN_PEERS")
        }
        let path = folder + "/known-peers.json"
        guard let bytes = try contents(of: path).map({ TextDecoder.decode($0) }) else { return [] }
        let value: JSONValue
        do {
            value = try JSONValue(parsing: bytes)
        } catch {
            throw .settings("\(path): \(error.description(in: bytes))")
        }
        let texts = value.array?.map(\.string) ?? [nil]
        guard !texts.contains(nil) else {
            throw .settings("\(path): expected an array of addresses, such as [\"ws://localhost:4001\"]")
        }
        return try addresses(texts.compactMap { $0 }, from: path)
    }

    private static func addresses(_ texts: [String], from source: String) throws(WorkerFailure) -> [NodeAddress] {
        var result: [NodeAddress] = []
        for text in texts {
            do {
                result.append(try NodeAddress(text))
            } catch {
                throw .settings("\(source): \(error)")
            }
        }
        return result
    }
}

/// Reads settings by name. The environment takes precedence over the file.
struct SettingValues {
    let folder: String
    let file: DotEnv
    let environment: [String: String]

    init(folder: String, environment: [String: String]) throws(WorkerFailure) {
        self.folder = folder
        self.environment = environment
        file = DotEnv(try WorkerSettings.contents(of: folder + "/.env") ?? [])
    }

    subscript(name: String) -> String? {
        environment[name] ?? file[name]
    }

    func list(_ name: String) -> [String] {
        (self[name] ?? "").split(separator: ",").map { $0.trimmingSpaces() }.filter { !$0.isEmpty }
    }

    func bool(_ name: String, default fallback: Bool) throws(WorkerFailure) -> Bool {
        switch self[name] {
        case nil: return fallback
        case "true", "1": return true
        case "false", "0": return false
        case let text?: throw .settings("\(name) is \"\(text)\"; expected true or false")
        }
    }

    func port() throws(WorkerFailure) -> UInt16 {
        guard let text = self["PORT"] else {
            let cause = file.remarks.first.map { " (.env:\($0.line): \($0.reason))" } ?? ""
            throw .settings(
                "PORT is not set: write PORT=4001 into the folder's .env, or set it in the environment\(cause)"
            )
        }
        guard let port = UInt16(text), port > 0 else {
            throw .settings("PORT is \"\(text)\"; expected a number from 1 to 65535")
        }
        return port
    }

    func name(port: UInt16) throws(WorkerFailure) -> String {
        let name = self["NODE_ID"] ?? "node-\(port)"
        guard (1...GossipLimits.nameBytes).contains(name.utf8.count), name.utf8.allSatisfy({ $0 >= 0x20 }) else {
            throw .settings(
                "NODE_ID has \(name.utf8.count) bytes; expected 1 to \(GossipLimits.nameBytes) without control characters,"
                    + " such as node-1"
            )
        }
        return name
    }

    func listenAddresses(port: UInt16) throws(WorkerFailure) -> [SocketAddress] {
        let texts = list("BIND")
        guard !texts.isEmpty else { return SocketAddress.loopbacks(port: port) }
        var result: [SocketAddress] = []
        for text in texts {
            guard let address = SocketAddress(literal: text, port: port) else {
                throw .settings(
                    "BIND holds \"\(text)\"; expected IP addresses with commas between, such as 127.0.0.1,::1"
                )
            }
            result.append(address)
        }
        return result
    }

    /// Returns nil for `ADVERTISE=none`, which suits a node behind a NAT: its peers would dial any address in vain.
    func ownAddress(port: UInt16, usesWebSocket: Bool) throws(WorkerFailure) -> NodeAddress? {
        if self["ADVERTISE"] == "none" {
            if usesWebSocket { return nil }
            throw .settings("ADVERTISE is none and WEBSOCKET is false; a node without an address needs WebSocket")
        }
        let address: NodeAddress
        do {
            address = try NodeAddress(self["ADVERTISE"] ?? "\(usesWebSocket ? "ws" : "http")://localhost:\(port)")
        } catch {
            throw .settings("ADVERTISE: \(error)")
        }
        guard address.canBeNamed else {
            throw .settings(
                "ADVERTISE is \(address); expected an address without a path, of at most \(GossipLimits.nameBytes) bytes:"
                    + " the other nodes would not dial this one"
            )
        }
        let isOpen = try listenAddresses(port: port).contains { !$0.isLoopback }
        if isOpen, address.isLoopback {
            throw .settings(
                "BIND lets other machines reach this node, but they would be told the address \(address), which leads each of "
                    + "them to itself; set ADVERTISE, such as \(usesWebSocket ? "ws" : "http")://node-1.example.org:\(port)"
            )
        }
        guard usesWebSocket || address.scheme == .http else {
            throw .settings("ADVERTISE is \(address), but WEBSOCKET is false; expected http://")
        }
        return address
    }

    /// Reads the file that MESH_SECRET_FILE names.
    ///
    /// - Parameter isOpen: whether other machines can reach the node. Without a secret, it then has to be INSECURE.
    func meshSecret(of name: String, isOpen: Bool, isInsecure: Bool) throws(WorkerFailure) -> MeshSecret? {
        guard let secret = try secretFile("MESH_SECRET_FILE") else {
            guard isInsecure || !isOpen else {
                throw .settings(
                    "BIND lets other machines reach this node, and anybody there could read, write and join; set "
                        + "MESH_SECRET_FILE to a file with the same secret on all nodes (openssl rand -hex 32 > mesh-secret), "
                        + "or INSECURE=true if everybody who reaches the node may use it"
                )
            }
            return nil
        }
        guard !isInsecure else {
            throw .settings("MESH_SECRET_FILE and INSECURE=true contradict each other; remove one of them")
        }
        guard try bool("WEBSOCKET", default: true) else {
            throw .settings("WEBSOCKET is false, but only links by WebSocket can prove the secret of MESH_SECRET_FILE")
        }
        return MeshSecret(secret, nodeName: name)
    }

    func clientToken() throws(WorkerFailure) -> Digest256? {
        guard let token = try secretFile("CLIENT_TOKEN_FILE") else { return nil }
        guard let secret = try secretFile("MESH_SECRET_FILE") else {
            throw .settings("CLIENT_TOKEN_FILE is set, but clients need a token only if MESH_SECRET_FILE is set, too")
        }
        guard token != secret else {
            throw .settings("CLIENT_TOKEN_FILE holds the mesh's secret, which must never travel; make another token")
        }
        return SHA256.hash(token)
    }

    /// Returns the contents of the file that a setting names, without white space at the end; nil if it is not set. In
    /// `.env`, the path starts in the node's folder.
    private func secretFile(_ setting: String) throws(WorkerFailure) -> [UInt8]? {
        guard var path = self[setting] else { return nil }
        if environment[setting] == nil, !path.hasPrefix("/") { path = "\(folder)/\(path)" }
        let secret: [UInt8]
        do {
            secret = try File.readPassword(path)
        } catch {
            throw .settings("\(setting): \(error)")
        }
        guard secret.count >= MeshSecret.minBytes else {
            throw .settings(
                "\(setting): \(path) has \(secret.count) bytes; expected at least \(MeshSecret.minBytes), as from "
                    + "openssl rand -hex 32"
            )
        }
        return secret
    }

    func durability() throws(WorkerFailure) -> PoolFile.Durability {
        switch self["DURABILITY"] {
        case nil, "normal": return .normal
        case "strict": return .strict
        case let text?: throw .settings("DURABILITY is \"\(text)\"; expected normal or strict")
        }
    }

    /// Reads TOPOLOGY and DEGREE. DEGREE has to be valid even in a full mesh.
    func topology() throws(WorkerFailure) -> Topology {
        let degrees = Topology.degrees
        let text = self["DEGREE"] ?? "8"
        guard let degree = Int(text), degrees.contains(degree) else {
            throw .settings(
                "DEGREE is \"\(text)\"; expected a number from \(degrees.lowerBound) to \(degrees.upperBound)"
            )
        }
        switch self["TOPOLOGY"] {
        case nil, "full": return .full
        case "partial": return .partial(degree: degree)
        case let text?: throw .settings("TOPOLOGY is \"\(text)\"; expected full or partial")
        }
    }

    func logLevel() throws(WorkerFailure) -> LogLevel {
        let text = self["LOG_LEVEL"] ?? "info"
        guard let level = LogLevel(rawValue: text) else {
            throw .settings("LOG_LEVEL is \"\(text)\"; expected debug, info, warn or error")
        }
        return level
    }
}

extension Substring {
    fileprivate func trimmingSpaces() -> String {
        let text = drop(while: \.isWhitespace)
        return text.lastIndex { !$0.isWhitespace }.map { String(text[...$0]) } ?? ""
    }
}
