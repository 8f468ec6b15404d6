/// A server of the examples, which needs more than other addresses to run on several hosts.
enum KnownServer: CaseIterable {
    case redis, nats, serf, etcd

    /// Returns the server that a command starts, also from a shell's script; nil for any other program.
    init?(_ command: [String]) {
        let programs = Set(Self.words(of: command).compactMap { $0.split(separator: "/").last })
        guard let server = Self.allCases.first(where: { $0.programs.contains(where: programs.contains) }) else {
            return nil
        }
        self = server
    }

    private static func words(of command: [String]) -> [Substring] {
        command.flatMap { $0.split(whereSeparator: \.isWhitespace) }
    }

    private var programs: [Substring] {
        switch self {
        case .redis: ["redis-server", "valkey-server"]
        case .nats: ["nats-server"]
        case .serf: ["serf"]
        case .etcd: ["etcd"]
        }
    }

    /// The options that set an address to listen on, although their names contain neither "bind" nor "listen".
    ///
    /// The node's host name would not do there: Debian resolves a machine's own name to 127.0.1.1.
    var listeningOptions: [Substring] {
        switch self {
        case .nats: ["a", "addr", "net", "cluster"]
        case .serf: ["rpc-addr"]
        case .redis, .etcd: []
        }
    }

    /// Returns the variables without which the server takes clients only on its loopback; none if the user has chosen
    /// these addresses.
    func clientVariables(for command: [String], _ variables: [String: String], host: String) -> [String: String] {
        guard self == .etcd, !command.contains(where: { $0.contains("-client-urls") || $0.contains("-config-file") })
        else { return [:] }
        let added = [
            "ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379", "ETCD_ADVERTISE_CLIENT_URLS": "http://\(host):2379",
        ]
        return (added.keys + ["ETCD_CONFIG_FILE"]).contains { variables[$0] != nil } ? [:] : added
    }

    /// Returns what the user has to do before other hosts connect to a server with this command.
    func notes(on command: [String], at place: Place) -> [String] {
        switch self {
        case .redis: Self.protectedMode(command) + (place.changesAddresses ? Self.clusterAddresses(command) : [])
        case .nats: ["NATS lets in everybody who reaches its ports, unless you give it --auth or a user"]
        case .serf: ["Serf obeys everybody who reaches its ports, unless you give it -encrypt and rpc_auth"]
        case .etcd: ["etcd lets everybody who reaches its ports read and write, unless you give it certificates"]
        }
    }

    private static func protectedMode(_ command: [String]) -> [String] {
        let words = words(of: command)
        if words.contains("--requirepass")
            || zip(words, words.dropFirst()).contains(where: { $0 == ("--protected-mode", "no") })
        {
            return []
        }
        return [
            "Redis refuses clients and replicas on other hosts while it is in protected mode: add --requirepass and "
                + "--masterauth with one password to its command, and give redis-cli that password as REDISCLI_AUTH. "
                + "In a network that you trust, --protected-mode no is enough"
        ]
    }

    private static func clusterAddresses(_ command: [String]) -> [String] {
        guard words(of: command).contains("--cluster-enabled") else { return [] }
        return [
            "Redis remembers the IP addresses of its peers, and a new container may get another; "
                + "if all get new ones at once, introduce them again with CLUSTER MEET"
        ]
    }
}
