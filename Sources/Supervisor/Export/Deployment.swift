import Basics
import ClusterConfig
import CommandKit
import Supervision

/// A cluster as it runs elsewhere: what the manifests of Kubernetes, Compose and systemd have in common.
struct Deployment: Sendable {
    let plan: ClusterPlan
    let nodes: [ExportedNode]
    /// What the user has to know or to do, one sentence each.
    let notes: [String]

    /// - Parameter templates: the files of the nodes' folders. Only the variables in `.env` are exported.
    init(_ plan: ClusterPlan, _ templates: NodeTemplates, at place: Place) throws(Failure) {
        var exporter = NodeExporter(plan, templates, place)
        var nodes: [ExportedNode] = []
        do throws(TemplateError) {
            for number in 1...plan.nodes { nodes.append(try exporter.node(number)) }
            notes = try exporter.notes + exporter.omissions()
        } catch {
            throw Failure(.configuration, "\(plan.node(min(nodes.count + 1, plan.nodes)).template)/\(error)")
        }
        self.plan = plan
        self.nodes = nodes
    }

    var runsOwnPrograms: Bool { nodes.contains { !$0.isBuiltIn } }

    /// Whether a program of the user's own has a host to itself. It may then dial node names, and use any port for UDP.
    var hasProgramsOnSeparateHosts: Bool { plan.hosts == .separate && runsOwnPrograms }
}

/// The templates of a cluster, by their names in cluster.yaml.
typealias NodeTemplates = [String: NodeTemplate]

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
    var role: NodeRole?
    /// The roles whose nodes start before this one.
    var prerequisites: Set<String> = []
    var lifecycle = LifecyclePolicy()
    var usesTerminal = false

    /// The number at the end of its name.
    var ordinal: Int { role?.index ?? number }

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
    /// What stands for a node's own name, host name and `{{index}}` in its texts, if nodes share these texts.
    var shared: (name: String, host: String, index: String)?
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
        let worker = plan.worker(of: number)
        let written = index == 0 ? plan.overrides[number]?.port : worker.portNumbers[worker.ports[index - 1]]
        return written ?? derivedPort(index, of: number, plan)
    }

    /// Returns a port that follows from `worker.port` or from `base_port`. Nodes that share their texts also have the
    /// same ports, those of an imaginary node 0.
    func derivedPort(_ index: Int, of number: Int, _ plan: ClusterPlan) -> Int {
        (plan.worker(of: number).port ?? plan.basePort + (shared == nil ? number : 0)) + index * NamedPort.distance
    }
}

extension ClusterPlan {
    func worker(of number: Int) -> WorkerPlan { roles.first { $0.name == role(of: number)?.name }?.worker ?? worker }

    /// Returns a node's name in an export: `node-4`, or `peer-3` with roles. A volume takes this name, so the name must
    /// stay the same when another role grows and shifts the node numbers.
    func exportedName(of number: Int) -> String {
        role(of: number).map { "\($0.name.asHostName)-\($0.index)" } ?? NodeName.name(of: number)
    }
}

extension String {
    /// A role's name without `_`, which a host name cannot contain.
    var asHostName: String { replacing("_", with: "-") }
}
