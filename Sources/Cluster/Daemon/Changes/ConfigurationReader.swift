import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import NodeDisk
import Planning

/// Reads cluster.yaml for a request, and checks that the running daemon can apply it.
struct ConfigurationReader {
    private let applied: AppliedConfiguration
    private let layout: Layout
    private let nodes: NodeRegistry
    private let store: any NodeStore
    private let isCopy: Bool
    private let isHuntCopy: Bool

    init(_ parts: SharedParts, _ store: any NodeStore) {
        applied = parts.applied
        layout = parts.layout
        nodes = parts.nodes
        isCopy = parts.copy != nil
        isHuntCopy = parts.isHuntCopy
        self.store = store
    }

    /// Loads cluster.yaml. Returns the configuration in force if neither the file nor the variables have changed.
    ///
    /// - Parameter shell: the variables of the user's command; nil for those that the cluster has.
    func read(in shell: [String: String]? = nil, for mode: StartMode = .plain) throws(APIError) -> LoadedConfiguration {
        let current = applied.current
        // Every run of a hunt has to begin with the same cluster.
        if isHuntCopy { return current }
        let environment = environment(in: shell, for: mode)
        var plan = try store.loadPlan(variables: environment)
        plan.hostBlock = current.plan.hostBlock
        let isUnchanged = plan == current.plan && environment == current.environment
        let latest = isUnchanged ? current : LoadedConfiguration(plan, environment: environment)
        let data = FolderData(layout: layout)
        let renames = RoleRenames(of: nodes.all, in: plan, layout) { node in
            !data.entries(of: node.lastStart.settings).isEmpty
        }
        latest.renames = renames.names
        latest.refusalOfRoles = renames.refusal
        return latest
    }

    private func environment(in shell: [String: String]?, for mode: StartMode) -> [String: String] {
        // The variables of a test are not meant for the nodes of its temporary cluster.
        guard let shell, !isCopy else { return applied.current.environment }
        switch mode {
        case .plain: return applied.current.completing(shell)
        // The shell's PATH replaces the saved PATH, so the user can switch to another version of a program.
        case .update: return applied.current.environment.merging(shell) { _, new in new }
        }
    }

    /// Throws if the daemon cannot give a configuration to the chosen nodes while the others stay as they are.
    func checkCanApply(_ latest: LoadedConfiguration, to chosen: [Node]) throws(APIError) {
        if let change = latest.plan.changeOfFixedSetting(differingFrom: applied.current.plan) {
            let option = layout.file.map { " --file \(ReadableText.forShell($0))" } ?? ""
            throw APIError(
                .conflict,
                "\(layout.configName) has a change that cannot be applied to a running cluster. "
                    + "You have \(change)\n"
                    + "Apply the change with: supervisor down --keep && supervisor up\(option)"
            )
        }
        // Nodes that kept their ports would dial the old ports of the others, and might hold their new ones.
        let chosenNames = Set(chosen.map(\.name))
        let leftBehind = nodes.all.filter { node in
            !chosenNames.contains(node.name) && latest.settings(for: node).leavesPorts(of: node.wanted)
        }
        if leftBehind.isEmpty { return }
        let problem: Sentence = "the ports of \(nodes: leftBehind.map(\.name)) have changed in \(layout.configName)"
        let advice = Advice.update(outOfDate: [], resuming: leftBehind.contains { $0.state == .paused })
        throw APIError(
            .conflict,
            advice.instruction(
                "\(problem). All nodes have to switch to their new ports at the same time\nRestart them"
            )
        )
    }
}
