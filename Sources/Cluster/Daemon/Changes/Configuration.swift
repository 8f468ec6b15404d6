import ClusterConfig

// The daemon knows what each node was started with, and what it would be started with now.
//
//     Configuration   cluster.yaml as one command has read it; each node has its own
//     Comparer        reads the files again, and finds each node's Drift: keys of cluster.yaml, ProgramInputs (in Programs/)
//                     and FileChanges (in Store/)
//     Update          gives nodes the new settings and files; the Reconciler decides which of them restart
//     ChangeLedger    keeps the results of both in each node, for the status

/// cluster.yaml as one command has read it, and the variables of that command, which the nodes inherit.
final class Configuration {
    let plan: ClusterPlan
    let environment: [String: String]
    /// The renamed roles of existing nodes, as of the latest reading.
    var renames = RoleRenames()
    /// The plan for the state file.
    lazy var text = plan.yaml

    init(_ plan: ClusterPlan, environment: [String: String]) {
        self.plan = plan
        self.environment = environment
    }

    /// Returns the variables of another shell, completed by these. So a command in a second terminal does not lose a
    /// variable or a virtual environment of the first.
    func completing(_ shell: [String: String]) -> [String: String] {
        var variables = environment.merging(shell) { _, new in new }
        if let old = environment["PATH"]?.split(separator: ":"), let new = shell["PATH"]?.split(separator: ":") {
            variables["PATH"] = (new.filter { !old.contains($0) } + old).joined(separator: ":")
        }
        return variables
    }

    /// Returns the keys that have other values in another configuration, except those that only say which nodes there are.
    func keys(differingFrom other: Configuration) -> [String] {
        if plan == other.plan { return [] }
        // Nobody has edited a `ui.port` that only follows `base_port`.
        let isPageAtBase = [plan, other.plan].allSatisfy { $0.pagePort == $0.basePort }
        return plan.keys(differingFrom: other.plan).filter { key in
            let parts = key.split(separator: ".")
            let isCount = key == "nodes" || parts[0] == "roles" && (parts.count == 2 || parts.dropFirst(2) == ["nodes"])
            return !isCount && !(key == "ui.port" && isPageAtBase)
        }
    }
}

/// Holds the configuration that is in force for the cluster as a whole.
final class AppliedConfiguration {
    var current: Configuration { didSet { if current.plan != oldValue.plan { changed(oldValue.plan) } } }
    /// Called with the earlier plan.
    var changed: (ClusterPlan) -> Void = { _ in }

    init(_ current: Configuration) {
        self.current = current
    }
}
