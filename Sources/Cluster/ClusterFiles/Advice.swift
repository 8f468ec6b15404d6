import Basics
import ClusterConfig
import ControlAPI

/// A node, as far as ``Advice`` has to know it.
package protocol AdvisedNode {
    var name: String { get }
    var role: String? { get }
    var isJob: Bool { get }
    /// Whether `keep_data` protects its folder.
    var keepsData: Bool { get }
    /// The jobs that may run again if the node is made anew. Only the daemon knows them.
    var laterJobs: [any AdvisedNode] { get }
}

extension AdvisedNode {
    package var laterJobs: [any AdvisedNode] { [] }
}

extension NodeStatus: AdvisedNode {}
extension Comparison.Node: AdvisedNode {}

/// A command that a message tells the user to type. It prints itself together with what it deletes and which jobs it runs.
package struct Advice {
    private let command: String
    private var consequences: [String] = []

    /// Returns a line such as `Remove it (this deletes the data of node-3): supervisor remove node-3`.
    package func offered(_ purpose: String) -> String {
        if consequences.isEmpty { return "\(purpose): \(command)" }
        // "Try again with (this runs…):" would not read well.
        let lead = purpose.hasSuffix(" with") ? purpose.dropLast(" with".count) : purpose[...]
        return "\(lead) (this \(ReadableText.list(consequences))): \(command)"
    }

    /// Appends a command that deletes nothing.
    package func then(_ next: String) -> Advice { Advice(command: "\(command) && \(next)", consequences: consequences) }

    /// - Parameter count: the number of nodes in the cluster, so that the command can say `all`.
    package static func start(_ nodes: [any AdvisedNode], of count: Int? = nil) -> Advice {
        Advice(command: "supervisor start \(operands(nodes, of: count))", consequences: effect("runs", onJobsIn: nodes))
    }

    package static func stop(_ nodes: [any AdvisedNode]) -> Advice {
        Advice(command: "supervisor stop \(operands(nodes))", consequences: effect("cuts short", onJobsIn: nodes))
    }

    package static func restart(_ nodes: [any AdvisedNode], of count: Int? = nil, option: String? = nil) -> Advice {
        Advice(
            command: "supervisor restart \(operands(nodes, of: count))" + (option.map { " --\($0)" } ?? ""),
            consequences: effect("runs", onJobsIn: nodes)
        )
    }

    /// Restarts all nodes of a cluster but its jobs.
    package static func restartServers(among all: [any AdvisedNode], option: String? = nil) -> Advice {
        restart(all.allSatisfy(\.isJob) ? all : all.filter { !$0.isJob }, of: all.count, option: option)
    }

    /// The same for a caller that does not know the cluster's nodes.
    package static func restartAll(option: String) -> Advice {
        Advice(command: "supervisor restart all --\(option)", consequences: ["runs any job again"])
    }

    package static func update(outOfDate nodes: [any AdvisedNode], resuming: Bool = false) -> Advice {
        Advice(
            command: (resuming ? "supervisor resume all; " : "") + "supervisor up --update",
            consequences: effect("runs", onJobsIn: nodes)
        )
    }

    package static func add(_ role: RolePlan) -> Advice {
        Advice(command: "supervisor add \(role.name ?? "")", consequences: role.isJob ? ["runs the job"] : [])
    }

    package static func remove(_ nodes: [any AdvisedNode], keepingFolders: Bool = false, isForced: Bool = false)
        -> Advice
    {
        let needsForce = isForced || !keepingFolders && nodes.contains(where: \.keepsData)
        let command = "supervisor remove \(operands(nodes))" + (needsForce ? " --force" : "")
        if keepingFolders { return Advice(command: command + " --keep") }
        let loss = "deletes the data in \(NodeName.text(of: nodes.map(\.name)))"
        return Advice(
            command: command,
            consequences: [loss] + effect("lets a later `up` repeat", onJobsIn: nodes + nodes.flatMap(\.laterJobs))
        )
    }

    /// Removes a node by its bare number, for a caller that knows nothing else about it.
    package static func remove(number: Int) -> Advice {
        Advice(command: "supervisor remove \(number)", consequences: ["deletes the node's data"])
    }

    /// Deletes all nodes of a cluster.
    package static func down(withMarkedData: Bool = false) -> Advice {
        Advice(
            command: "supervisor down" + (withMarkedData ? " --volumes" : ""),
            consequences: ["deletes the data in the nodes' folders"]
        )
    }

    private static func operands(_ nodes: [any AdvisedNode], of count: Int? = nil) -> String {
        nodes.count == count && !nodes.contains(where: \.isJob) ? "all" : NodeName.operands(for: nodes.map(\.name))
    }

    private static func effect(_ verb: String, onJobsIn nodes: [any AdvisedNode]) -> [String] {
        let jobs = nodes.filter(\.isJob).compactMap(\.role).distinct
        return jobs.isEmpty ? [] : ["\(verb) the \(jobs.count == 1 ? "job" : "jobs") \(ReadableText.list(jobs))"]
    }
}
