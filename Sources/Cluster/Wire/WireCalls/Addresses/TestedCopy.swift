import ClusterConfig
import ClusterFiles
import ControlAPI
import JSON
import Posix

/// What ``TestCalls`` knows of a copy.
package struct TestedCopy {
    /// The loopback as a test sees it.
    let loopback: Loopback
    /// The directory of the user's own cluster.
    private let original: String
    /// Whether the nodes believe that they have the ports of that cluster.
    private let translatesPorts: Bool
    /// The copy's directory with `--client-faults`; otherwise nil.
    package var clientOf: String?

    package init(_ loopback: Loopback, of original: String, translatesPorts: Bool) {
        var copy = loopback.copy
        copy?.spared = original
        self.loopback = Loopback(hosts: loopback.hosts, copy: copy)
        self.original = original
        self.translatesPorts = translatesPorts
    }

    init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        guard case .loopback(let loopback) = try BookChange(fields.json("loopback") ?? nil) else {
            throw fields.bad("loopback", "a loopback")
        }
        self.init(loopback, of: try fields.string("original"), translatesPorts: try fields.bool("translates"))
        clientOf = try fields.optional("client_of", fields.string)
    }

    var json: JSONValue {
        [
            "loopback": BookChange.loopback(loopback).json, "original": .string(original),
            "translates": .bool(translatesPorts), "client_of": .optional(clientOf, JSONValue.string),
        ]
    }

    /// Whether an address that a node gives to a client is also that of a running node of the user's.
    var sharesPortsWithRunningCluster: Bool { translatesPorts && Layout(directory: original).runningDaemon != nil }

    /// Whether the user has a cluster, running or kept, that a hard-coded or translated address would lead to.
    var mayReachOriginal: Bool { !loopback.isPlain && Layout(directory: original).hasRecord }

    /// The separate hosts of the user's cluster. A test may find them in a file that a hook has written there.
    var originalHosts: HostBlock? {
        loopback.hosts == nil ? nil : (try? StateFile.load(Layout(directory: original)))?.hosts
    }

    /// Returns whether the kernel has a socket of this copy at an address.
    func has(actual address: SocketAddress) -> Bool {
        loopback.node(at: address) != nil || address.port.flatMap { loopback.copy?.ports.port(at: $0) } != nil
    }

    /// Returns whether the nodes of this copy know a socket by an address.
    func translates(_ address: SocketAddress) -> Bool {
        address.port.flatMap { loopback.copy?.ports.actual(of: $0) } != nil
    }
}
