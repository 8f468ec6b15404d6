import ClusterConfig

/// cluster.yaml as one command has read it, and the variables of that command, which the nodes inherit.
final class LoadedConfiguration {
    let plan: ClusterPlan
    let environment: [String: String]
    /// The renamed roles of existing nodes, as of the latest reading.
    var renames = RoleRenames()
    /// The plan for the state file.
    lazy var text = plan.yaml
    /// The part of ``environment`` for the state file. The rest of a shell does not belong on the disk.
    lazy var referencedVariables = environment.filter { plan.variableNames.contains($0.key) }

    init(_ plan: ClusterPlan, environment: [String: String]) {
        self.plan = plan
        self.environment = environment
    }

    /// Returns the settings that this configuration gives a node. A node whose role is gone keeps the settings that it has.
    func settings(for node: Node) -> NodeSettings {
        let present = node.wanted
        let role = present.role.map { NodeRole(renames.names[$0.name] ?? $0.name, index: $0.index) }
        var settings = plan.node(present.number, as: role, isPrivate: present.isPrivateByRequest)
        guard plan.hasRole(of: settings) else { return present }
        settings.id = present.id
        return settings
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
}

/// Holds the configuration that is in force for the cluster as a whole.
final class AppliedConfiguration {
    var current: LoadedConfiguration { didSet { if current.plan != oldValue.plan { changed(oldValue.plan) } } }
    /// Called with the earlier plan.
    var changed: (ClusterPlan) -> Void = { _ in }

    init(_ current: LoadedConfiguration) {
        self.current = current
    }
}
