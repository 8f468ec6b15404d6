import ClusterConfig
import ControlAPI

/// cluster.yaml as one command has read it, and the variables of that command, which the nodes inherit.
package final class LoadedConfiguration {
    package let plan: ClusterPlan
    package let environment: [String: String]
    /// Maps the old name of each renamed role to its new name. Updated whenever cluster.yaml is read.
    package var renames: [String: String] = [:]
    /// The error that blocks new roles from starting, if one of them may be a renamed role whose nodes hold data.
    package var refusalOfRoles: APIError?
    /// The plan for the state file.
    package lazy var text = plan.yaml
    /// The variables that cluster.yaml refers to. Only these are saved in the state file, because others may be
    /// secrets.
    package lazy var referencedVariables = environment.filter { plan.variableNames.contains($0.key) }

    package init(_ plan: ClusterPlan, environment: [String: String]) {
        self.plan = plan
        self.environment = environment
    }

    /// Returns the settings that this configuration gives a node. A node whose role is gone keeps the settings that it has.
    package func settings(after present: NodeSettings) -> NodeSettings {
        let role = present.role.map { NodeRole(renames[$0.name] ?? $0.name, index: $0.index) }
        var settings = plan.node(present.name, as: role, isPrivate: present.isPrivateByRequest)
        guard plan.hasRole(of: settings) else { return present }
        settings.id = present.id
        return settings
    }

    /// Returns the variables of another shell, completed by these. So a command in a second terminal does not lose a
    /// variable or a virtual environment of the first.
    package func completing(_ shell: [String: String]) -> [String: String] {
        var variables = environment.merging(shell) { _, new in new }
        if let old = environment["PATH"]?.split(separator: ":"), let new = shell["PATH"]?.split(separator: ":") {
            variables["PATH"] = (new.filter { !old.contains($0) } + old).joined(separator: ":")
        }
        return variables
    }
}

/// Holds the configuration that is in force for the cluster as a whole.
package final class AppliedConfiguration {
    package var current: LoadedConfiguration { didSet { if current.plan != oldValue.plan { changed(oldValue.plan) } } }
    /// Called with the earlier plan.
    package var changed: (ClusterPlan) -> Void = { _ in }

    package init(_ current: LoadedConfiguration) {
        self.current = current
    }
}
