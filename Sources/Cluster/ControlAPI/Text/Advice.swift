import Basics
import Supervision

/// A node, as far as ``Advice`` has to know it.
package protocol AdvisedNode {
    var name: NodeName { get }
    var role: String? { get }
    var isJob: Bool { get }
    /// Whether the node is known to run the built-in program, which keeps all its data on the disk.
    var comesWithSupervisor: Bool { get }
    /// Whether `keep_data` protects its folder.
    var keepsData: Bool { get }
}

extension NodeStatus: AdvisedNode {
    package var comesWithSupervisor: Bool { false }
}

extension Comparison.Node: AdvisedNode {}

/// A command that a message tells the user to type. It prints itself together with what it deletes and which jobs it runs.
package struct Advice {
    private static let lossOfMemory: Sentence = "may lose data that is only in memory"

    private let command: Sentence
    private var consequences: [Sentence] = []

    /// Returns a line such as `Remove it (this deletes the data of node-3): supervisor remove node-3`.
    package func offered(_ purpose: Sentence) -> Sentence {
        if consequences.isEmpty { return "\(purpose): \(command)" }
        return "\(purpose) (this \(Sentence.list(consequences))): \(command)"
    }

    /// Returns a line such as `Start it with: supervisor start node-3`. If the command has consequences, they take the
    /// place of the word "with".
    package func instruction(_ task: Sentence) -> Sentence {
        offered(consequences.isEmpty ? "\(task) with" : task)
    }

    /// Appends a command that deletes nothing.
    package func then(_ next: String) -> Advice { Advice(command: "\(command) && \(next)", consequences: consequences) }

    /// - Parameter count: the number of nodes in the cluster, so that the command can say `all`.
    package static func start(
        _ nodes: [any AdvisedNode],
        of count: Int? = nil,
        updating: Bool = false
    ) -> Advice {
        Advice(
            command: "supervisor start \(operands(nodes, of: count))" + (updating ? " --update" : ""),
            consequences: effect("runs", onJobsIn: nodes)
        )
    }

    package static func stop(_ nodes: [any AdvisedNode]) -> Advice {
        Advice(
            command: "supervisor stop \(operands(nodes))",
            consequences: effect("interrupts", onJobsIn: nodes)
        )
    }

    /// Returns the command that restarts these nodes.
    ///
    /// If several of them have the same role, the command uses `--rolling`. Each restarted node can then fetch its data
    /// from the others, which are still running.
    package static func restart(
        _ nodes: [any AdvisedNode],
        of count: Int? = nil,
        updating: Bool = false
    ) -> Advice {
        let peers = peers(among: nodes)
        let options = (updating ? " --update" : "") + (peers.isEmpty ? "" : " --rolling")
        let loss = peers.allSatisfy(\.comesWithSupervisor) ? [] : [lossOfMemory]
        return Advice(
            command: "supervisor restart \(operands(nodes, of: count))\(options)",
            consequences: effect("runs", onJobsIn: nodes) + loss
        )
    }

    /// Restarts all nodes of a cluster but its jobs.
    package static func restartServers(
        among all: [any AdvisedNode],
        updating: Bool = false
    ) -> Advice {
        restart(
            all.allSatisfy(\.isJob) ? all : all.filter { !$0.isJob },
            of: all.count,
            updating: updating
        )
    }

    /// Restarts all nodes, for a caller that does not know the cluster's nodes.
    package static func restartAll(updating: Bool = false) -> Advice {
        Advice(
            command: "supervisor restart all\(updating ? " --update" : "") --rolling",
            consequences: ["runs all jobs again except those with `job: once`", lossOfMemory]
        )
    }

    /// Returns the nodes of each server role that occurs at least twice in the list. Jobs are left out.
    package static func peers(among nodes: [any AdvisedNode]) -> [any AdvisedNode] {
        let servers = nodes.filter { !$0.isJob }
        let roles = Dictionary(grouping: servers, by: \.role)
        return servers.filter { roles[$0.role, default: []].count > 1 }
    }

    package static func update(outOfDate nodes: [any AdvisedNode], resuming: Bool = false) -> Advice {
        Advice(
            command: (resuming ? "supervisor resume all; " : "") + "supervisor up --update",
            consequences: effect("runs", onJobsIn: nodes)
        )
    }

    package static func add(role: String?, isJob: Bool) -> Advice {
        Advice(command: "supervisor add \(role ?? "")", consequences: isJob ? ["runs the job"] : [])
    }

    package static func remove(
        _ nodes: [any AdvisedNode],
        keepingFolders: Bool = false,
        isForced: Bool = false
    ) -> Advice {
        let needsForce = isForced || !keepingFolders && nodes.contains(where: \.keepsData)
        let command: Sentence = "supervisor remove \(operands(nodes))" + (needsForce ? " --force" : "")
        if keepingFolders { return Advice(command: command + " --keep") }
        return Advice(command: command, consequences: ["deletes the data in \(nodes: nodes.map(\.name))"])
    }

    /// Removes built-in nodes while others stay. Each node hands its transactions to another node. If it cannot, for
    /// example during a partition, the daemon keeps its pool file and `remove` says how to send that file again.
    package static func removeAfterHandover(_ nodes: [any AdvisedNode]) -> Advice {
        var advice = remove(nodes)
        let folders = nodes.count == 1 ? "folder" : "folders"
        advice.consequences[0] =
            "passes the transactions to the other nodes, and then deletes the \(folders) of "
            + "\(nodes: nodes.map(\.name))"
        return advice
    }

    /// Removes a node by its bare number, for a caller that knows nothing else about it.
    package static func remove(_ node: NodeName) -> Advice {
        Advice(command: "supervisor remove \(node.number)", consequences: ["deletes the node's data"])
    }

    /// Deletes all nodes of a cluster.
    package static func down(withMarkedData: Bool = false) -> Advice {
        Advice(
            command: "supervisor down" + (withMarkedData ? " --volumes" : ""),
            consequences: ["deletes the data in the nodes' folders" + (withMarkedData ? " for good" : "")]
        )
    }

    private static func operands(_ nodes: [any AdvisedNode], of count: Int? = nil) -> Sentence {
        nodes.count == count && !nodes.contains(where: \.isJob) ? "all" : "\(operands: nodes.map(\.name))"
    }

    private static func effect(_ verb: String, onJobsIn nodes: [any AdvisedNode]) -> [Sentence] {
        let jobs = nodes.filter(\.isJob).compactMap(\.role).distinct
        let names = ReadableText.list(jobs.map { "`\($0)`" })
        return jobs.isEmpty ? [] : ["\(verb) the \(jobs.count == 1 ? "job" : "jobs") \(names)"]
    }
}
