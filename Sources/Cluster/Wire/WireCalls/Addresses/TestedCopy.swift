import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// What ``TestCalls`` knows of a copy.
package struct TestedCopy: Codable {
    /// The loopback as a test sees it.
    let loopback: Loopback
    let directory: String
    /// The directory of the user's own cluster.
    private let original: String
    /// Whether the nodes believe that they have the ports of that cluster.
    private let translatesPorts: Bool
    /// The copy's directory with `--client-faults`; otherwise nil.
    package var clientOf: String?
    /// The copy's port for each port that a node has under `up`, if the copy runs on free ports.
    package var movedPorts: [Int: Int] = [:]
    /// The seal around the copy's nodes.
    package var seal: Seal?
    package var signalGuard = SignalGuardPolicy.on

    package init(_ loopback: Loopback, in directory: String, of original: String, translatesPorts: Bool) {
        var copy = loopback.copy
        copy?.spared = original
        self.loopback = Loopback(hosts: loopback.hosts, copy: copy)
        self.directory = directory
        self.original = original
        self.translatesPorts = translatesPorts
    }

    /// Whether an address that a client is meant to dial is also that of a running node of the user's.
    var sharesPortsWithRunningCluster: Bool {
        Layout(directory: original).runningDaemon != nil
            && (translatesPorts || !originalAddresses.aliases.current.published.isEmpty)
    }

    /// Whether the user has a cluster, running or kept, that a hard-coded or translated address would lead to.
    var mayReachOriginal: Bool { !loopback.isPlain && Layout(directory: original).hasRecord }

    /// What a test may have found in the user's status, or in a file that a hook has written there.
    var originalAddresses: OriginalAddresses {
        let layout = Layout(directory: original)
        let hosts = (try? StateFile.load(layout))?.hosts ?? HostBlock(choosingBy: original.fingerprint)
        return OriginalAddresses(
            hosts: loopback.hosts == nil ? nil : hosts,
            movedPorts: movedPorts,
            aliases: RecordedAliases(of: layout)
        )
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
