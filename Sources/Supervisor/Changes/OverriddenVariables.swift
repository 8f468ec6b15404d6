import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// Names the variables of the user's shell that an `env_file` overrides.
enum OverriddenVariables {
    static func note(for plan: ClusterPlan, in layout: Layout) -> String? {
        guard plan.runsOwnPrograms else { return nil }
        let shell = CurrentProcess.environment()
        var overridden: Set<String> = []
        var valuesByFiles: [[String]: [String: String]] = [:]
        for node in plan.nodeNames.map(plan.node) where !node.isBuiltIn {
            let files = node.worker.environmentFiles
            // If a file cannot be read, the node's start reports that.
            let values = valuesByFiles[files] ?? (try? node.variablesOfFiles(in: layout, inheriting: shell)) ?? [:]
            valuesByFiles[files] = values
            // A value such as `PATH=bin:$PATH` extends the shell's value, and does not count as overriding it.
            for (name, value) in values where node.environment[name] == nil {
                if let own = shell[name], !value.split(separator: ":").contains(own.split(separator: ":")) {
                    overridden.insert(name)
                }
            }
        }
        if overridden.isEmpty { return nil }
        return "your shell and `env_file` both set \(ReadableText.list(overridden.sorted())). "
            + "The nodes get the value from `env_file`. If the nodes need the shell's value, set it under `env` in cluster.yaml"
    }
}
