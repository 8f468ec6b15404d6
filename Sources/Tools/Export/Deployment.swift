import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Supervision

/// A cluster as it runs elsewhere: what the manifests of Kubernetes, Compose and systemd have in common.
struct Deployment {
    let plan: ClusterPlan
    let nodes: [ExportedNode]
    /// What the user has to know or to do, one sentence each.
    let notes: [String]
    let variables: TargetVariables

    init(_ plan: ClusterPlan, _ files: ProgramFiles, at place: Place) throws(Failure) {
        var exporter = NodeExporter(plan, files, place)
        var nodes: [ExportedNode] = []
        do throws(TemplateError) {
            for name in plan.nodeNames { nodes.append(try exporter.node(name)) }
            nodes = Self.addingDialledNames(to: nodes, in: plan, files)
            notes = try exporter.notes.distinct + exporter.omissions(of: nodes)
        } catch {
            throw Failure(
                .configuration,
                Sentence(plan.node(NodeName(min(nodes.count + 1, plan.nodes))).template.describe(error))
            )
        }
        self.plan = plan
        self.nodes = nodes
        variables = TargetVariables(of: nodes, files.deferred)
    }

    /// Finds the names by which commands and variables mention a node, such as `peer2` for the second node of `peer`.
    private static func addingDialledNames(to nodes: [ExportedNode], in plan: ClusterPlan, _ files: ProgramFiles)
        -> [ExportedNode]
    {
        guard plan.hosts == .separate, nodes.contains(where: { $0.hostName != nil }) else { return nodes }
        let aliases = Dictionary(
            uniqueKeysWithValues: nodes.map { ($0.settings.name, NodeAliases(role: $0.role, hostName: $0.hostName)) }
        )
        let values = files.deferred.all.flatMap { [files.shell[$0.name], $0.fallback] }.compactMap(\.self)
        let texts = Set(nodes.flatMap { $0.texts + $0.variableFiles.flatMap(\.values.values) } + values)
        let words = texts.flatMap { $0.lowercased().split { !$0.isLetter && !$0.isNumber && !"-_".contains($0) } }
        var result = nodes
        for name in Set(words.filter { $0.last?.isNumber == true && $0.first?.isLetter == true }).sorted().map(
            String.init
        ) {
            let named = aliases.nodes(named: name)
            guard NodeName(text: name) == nil, named.count == 1 else { continue }
            result[named[0].number - 1].dialledNames.append(name)
        }
        return result
    }

    var runsOwnPrograms: Bool { nodes.contains(where: \.runsUsersCode) }

    /// Whether the nodes need the executable `supervisor`.
    var copiesFiles: Bool { nodes.contains { $0.fillCommand?.copiesFiles == true } }

    /// The files of `env_file`, each once.
    var variableFiles: [VariableFile] { nodes.flatMap(\.variableFiles).distinct }

    /// Returns a comment with the command that runs each node that is switched off; no lines if there is no such node.
    static func commentOnRunning(_ nodes: [ExportedNode], by command: (ExportedNode) -> String) -> [String] {
        nodes.filter(\.isSwitchedOff).map(command)
            .commented("A job with `job: once` never starts by itself. When the roles before it are ready, run it:")
    }

    /// Returns the nodes that start before a node. No node waits for one that is switched off.
    func prerequisites(of node: ExportedNode) -> [ExportedNode] {
        if node.settings.prerequisites.isEmpty { return [] }
        return nodes.filter { !$0.isSwitchedOff && node.settings.comesAfter($0.settings) }
    }
}

/// What an export reads besides cluster.yaml.
struct ProgramFiles {
    /// The cluster's directory.
    let directory: String
    /// The variables of the user's shell.
    let shell: [String: String]
    /// The variables that the plan leaves to the target.
    let deferred: DeferredVariables
    /// The templates that are folders.
    var templates: [TemplatePlan: TemplateFolder] = [:]
    /// The files of the templates that are lists.
    var listings: [TemplatePlan: TemplateListing] = [:]
    /// The files of `env_file`, by their paths in cluster.yaml.
    var variableFiles: [String: VariableFile] = [:]
}

/// A node as it runs elsewhere.
struct ExportedNode: Equatable, Sendable {
    /// The node's specification, with the texts and ports of this machine.
    let settings: NodeSettings
    let name: String
    /// The program and its arguments.
    let command: [String]
    /// Whether a shell starts the program, so that its image has a shell and the usual tools.
    var hasShell = false
    /// The command of `health.ready`.
    let readiness: [String]?
    let variables: [String: String]
    /// Where the node listens for other nodes and, on its named ports, for clients.
    let ports: [ExportedPort]
    /// The entries of `publish`: the node's ports, by the port of the loopback that leads to each.
    let published: [Int: Int]
    /// The absolute working directory; nil for the node's own folder.
    let directory: String?
    let variableFiles: [VariableFile]
    /// Nil unless the node's folder has to be filled at each start.
    var fillCommand: FillCommand?
    /// The names in the texts of any node that resolve to this one under `up`.
    var dialledNames: [String] = []
    /// The names of the files in ``Place/secrets`` that the node reads.
    var secrets: [String] = []

    /// The node's index in a list of all nodes.
    var place: Int { settings.name.number - 1 }
    var role: NodeRole? { settings.role }
    var isBuiltIn: Bool { settings.isBuiltIn }
    /// Whether the node needs the user's image: for its program, or for its validator.
    var runsUsersCode: Bool { settings.runsUsersCode }
    var isPublic: Bool { settings.isPublic }
    var isJob: Bool { settings.isJob }
    /// Whether the user has to start the node by hand. A job with `job: once` may overwrite data, and no engine can
    /// tell whether the database already has some.
    var isSwitchedOff: Bool { settings.job == .once }
    var lifecycle: LifecyclePolicy { settings.lifecycle }

    /// The number at the end of its name.
    var ordinal: Int { role?.index ?? settings.name.number }

    /// The variables, sorted by name.
    var sortedVariables: [(name: String, value: String)] {
        variables.sorted(on: \.key).map { ($0.key, $0.value) }
    }

    var sortedPublished: [(outer: Int, inner: Int)] { published.sorted(on: \.key).map { ($0.key, $0.value) } }

    /// The value of `hostname`, in which `{{name}}` is the node's name in the export.
    var hostName: String? {
        var renamed = settings
        renamed.exportedName = name
        return renamed.configuredHostName
    }

    /// The other names that resolve to the node under `up` with separate hosts, except for `node-N`.
    var aliases: [String] {
        let ofRole: [String] = role.map { [$0.name, "\($0.name)-\($0.index)"] } ?? []
        return (ofRole + [hostName ?? name] + dialledNames).distinct.filter { $0 != name }
    }

    /// The words of its commands, and the values of its variables.
    var texts: [String] { command + (readiness ?? []) + variables.values }

    /// Whether the node reaches a file beside cluster.yaml from its own folder.
    var usesClusterFiles: Bool { settings.runsInOwnFolder && texts.contains { $0.contains("../") } }

    /// Whether the export or a file of `env_file` gives the node this variable.
    func hasVariable(_ name: String) -> Bool { variables[name] != nil || variableFiles.sets(name) }

    /// The command that succeeds once a socket listens on the node's port, for TCP or UDP; nil if the port does not decide.
    var portCheck: [String]? {
        guard settings.isReadyByPort else { return nil }
        // /proc/net lists sockets in hexadecimal. State 0A means a TCP listener, and 07 an unconnected UDP socket.
        let port = ("000" + String(ports[0].number, radix: 16, uppercase: true)).suffix(4)
        return ["grep", "-Eqs", ":\(port) [0:]+ 0[7A]"] + ["tcp", "tcp6", "udp", "udp6"].map { "/proc/net/\($0)" }
    }

    /// Where an image has the built-in node.
    static let builtInPath = "/node-worker"

    /// The working directory of the node's container; nil for that of the image, from which it gets its files.
    var containerDirectory: String? {
        guard let fillCommand else { return directory ?? "/data" }
        return fillCommand.copiesFiles ? nil : "/data"
    }

    /// The command of the node's container.
    var containerCommand: [String] {
        let program = isBuiltIn ? [Self.builtInPath, "/data"] : command
        let first =
            hasShell ? FirstProcess.command(running: program, stoppedBy: lifecycle.stop.signal, isJob: isJob) : program
        return fillCommand?.command(running: first) ?? first
    }

    /// The command that succeeds in the container once the node is ready; nil if the image may have none.
    var containerCheck: [String]? {
        isBuiltIn ? [Self.builtInPath, "--ready", "/data"] : readiness ?? (hasShell ? portCheck : nil)
    }
}

struct ExportedPort: Equatable, Sendable {
    /// The name in `worker.ports`; nil for the port at which other nodes connect.
    let name: String?
    let number: Int
    /// The port on the user's machine, which no other node has. With shared hosts, the node listens there now.
    /// Nil if `publish` takes that port, or if `base_port` is too high for it.
    let local: Int?
}

/// Where a cluster is exported to.
struct Place: Sendable {
    let engine: Engine
    /// Where and how programs of the user's own run.
    var noteOnFolder = "/data, a volume that hides what the image has there"
    /// Where `../` leads, and how the files get there.
    var noteOnParent = "the root of the image; copy the program's files there"
    /// The folder that stands for the cluster's directory.
    var root = "/"
    /// Returns the folder that keeps the data of the node with a name.
    var folder: @Sendable (String) -> String = { _ in "/data" }
    /// Returns the host name of the node with a number; nil if all nodes are on one machine and use only its loopback.
    var host: (@Sendable (NodeName) -> String)?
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
    func port(_ index: Int, of node: NodeName, _ plan: ClusterPlan) -> Int {
        let worker = plan.worker(of: node)
        let written = index == 0 ? plan.ownPort(of: node) : worker.portNumbers[worker.ports[index - 1]]
        return written ?? derivedPort(index, of: node, plan)
    }

    /// Returns a port that follows from `worker.port` or from `base_port`. Nodes that share their texts also have the
    /// same ports, those of an imaginary node 0.
    func derivedPort(_ index: Int, of node: NodeName, _ plan: ClusterPlan) -> Int {
        (plan.worker(of: node).port ?? plan.basePort + (shared == nil ? node.number : 0)) + index * NamedPort.distance
    }
}

extension ClusterPlan {
    func worker(of node: NodeName) -> WorkerPlan { role(named: role(of: node)?.name)?.worker ?? worker }

    /// Returns a node's name in an export: `node-4`, or `peer-3` with roles. The name counts within the role. Node
    /// numbers shift when an earlier role grows, and a node with a new name would lose its volume.
    func exportedName(of node: NodeName) -> String {
        role(of: node).map { "\($0.name.asHostName)-\($0.index)" } ?? node.text
    }
}

extension String {
    /// A role's name without `_`, which a host name cannot contain.
    var asHostName: String { replacing("_", with: "-") }
}
