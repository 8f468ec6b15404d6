import Basics
import ClusterConfig
import CommandKit

/// A cluster as it runs elsewhere: what the manifests of Kubernetes, Compose and systemd have in common.
struct Deployment: Sendable {
    let plan: ClusterPlan
    let nodes: [ExportedNode]
    /// What the user has to know or to do, one sentence each.
    let notes: [String]

    /// - Parameter template: the files of the nodes' folders. Only the variables in `.env` are exported.
    init(_ plan: ClusterPlan, _ template: NodeTemplate, at place: Place) throws(Failure) {
        var exporter = NodeExporter(plan, template, place)
        var nodes: [ExportedNode] = []
        do throws(TemplateError) {
            for number in 1...plan.nodes { nodes.append(try exporter.node(number)) }
            notes = try exporter.notes + exporter.omissions()
        } catch {
            throw Failure(.configuration, "\(plan.template)/\(error)")
        }
        self.plan = plan
        self.nodes = nodes
    }

    var runsOwnPrograms: Bool { nodes.contains { !$0.isBuiltIn } }

    /// Whether a program of the user's own has a host to itself. It may then dial node names, and use any port for UDP.
    var hasProgramsOnSeparateHosts: Bool { plan.hosts == .separate && runsOwnPrograms }
}

/// A node as it runs elsewhere.
struct ExportedNode: Equatable, Sendable {
    let number: Int
    let name: String
    let isBuiltIn: Bool
    /// Whether other nodes can connect to the node.
    let isPublic: Bool
    /// The program and its arguments.
    let command: [String]
    /// The command that succeeds once the node is ready; nil to look at its port instead.
    let readiness: [String]?
    let variables: [String: String]
    /// Where the node listens for other nodes and, on its named ports, for clients.
    let ports: [ExportedPort]

    /// The variables, sorted by name.
    var sortedVariables: [(name: String, value: String)] {
        variables.sorted(on: \.key).map { ($0.key, $0.value) }
    }
}

struct ExportedPort: Equatable, Sendable {
    /// The name in `worker.ports`; nil for the port at which other nodes connect.
    let name: String?
    let number: Int
    /// The port on the user's machine, which no other node has. With shared hosts, the node listens there now.
    let local: Int
}

/// Where a cluster is exported to.
struct Place: Sendable {
    /// `Kubernetes`, `Compose` or `systemd`.
    let name: String
    /// The keys of cluster.yaml that have a counterpart there, among those in ``NodeExporter/omissions()``.
    let supportedKeys: Set<String>
    /// The folder in which the nodes run, for a note to users with programs of their own.
    let folder: String
    /// Returns the host name of the node with a number; nil if all nodes are on one machine and use only its loopback.
    var host: (@Sendable (Int) -> String)?
    /// What stands for a node's own name and host name in its texts, if nodes share these texts.
    var shared: (name: String, host: String)?
    /// Whether a node may get another IP address when it is started again.
    var changesAddresses = false
    /// The value of BIND.
    var bind = "0.0.0.0"
    /// Further host names by which clients ask for the nodes.
    var clientHosts: [String] = []
    /// The folder with the files `mesh-secret` and `client-token`.
    var secrets = "/run/secrets"

    /// Returns the port of a node.
    ///
    /// - Parameter index: 0 for the port of the mesh, 1 for the first name in `worker.ports`.
    func port(_ index: Int, of number: Int, _ plan: ClusterPlan) -> Int {
        let written = index == 0 ? plan.overrides[number]?.port : plan.worker.portNumbers[plan.worker.ports[index - 1]]
        return written ?? derivedPort(index, of: number, plan)
    }

    /// Returns a port that follows from `worker.port` or from `base_port`. Nodes that share their texts also have the
    /// same ports, those of an imaginary node 0.
    func derivedPort(_ index: Int, of number: Int, _ plan: ClusterPlan) -> Int {
        (plan.worker.port ?? plan.basePort + (shared == nil ? number : 0)) + index * NamedPort.distance
    }
}
