import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Names the variables of the user's shell that their programs do not get.
enum WithheldVariables {
    static func notes(for plan: ClusterPlan, in layout: Layout) -> [String] {
        guard plan.runsOwnPrograms else { return [] }
        let shell = CurrentProcess.environment()
        var overridden: Set<String> = []
        var withheld: Set<String> = []
        var valuesByFiles: [[String]: [String: String]] = [:]
        for node in stride(from: 1, through: plan.nodes, by: 1).map(plan.node) where !node.isBuiltIn {
            let files = node.worker.environmentFiles
            // If a file cannot be read, the node's start reports that.
            let values = valuesByFiles[files] ?? (try? node.variablesOfFiles(in: layout, inheriting: shell)) ?? [:]
            valuesByFiles[files] = values
            let complete = values.merging(node.environment) { _, own in own }
            // A value such as `PATH=bin:$PATH` extends the shell's value, and does not count as overriding it.
            for (name, value) in complete where node.environment[name] == nil {
                if let own = shell[name], !value.split(separator: ":").contains(own.split(separator: ":")) {
                    overridden.insert(name)
                }
            }
            withheld.formUnion(NodeSettings.uninheritedVariables.filter { shell[$0] != nil && complete[$0] == nil })
        }
        var notes: [String] = []
        if !overridden.isEmpty {
            let names = ReadableText.list(overridden.sorted())
            notes.append("your shell and `env_file` both set \(names). The nodes get the value from `env_file`")
        }
        if !withheld.isEmpty {
            notes.append("the nodes do not inherit \(ReadableText.list(withheld.sorted())) from your shell")
        }
        return notes.map { "\($0). If the nodes need the shell's value, set it under `env` in cluster.yaml" }
    }
}
