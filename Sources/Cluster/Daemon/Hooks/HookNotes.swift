import Basics
import ClusterConfig
import ControlAPI

/// The warnings about hooks that do not run.
enum HookNotes {
    /// Says that a hook `ready` does not run again in a node, and how to run it by hand.
    static func onSkipped(_ name: HookPlan.Name, in node: NodeSettings, among all: [NodeSettings]) -> Sentence {
        var hook = node
        hook.program = NodeProgram(command: node.hooks.commands[name] ?? [], key: "hooks.ready")
        // Filling in the placeholders cannot fail here, because `Preflight` has already done it for this command.
        let command = ((try? hook.filled(among: all)) ?? hook).program.command.map(ReadableText.forShell)
        let owner = name == .readyOfRole ? "the role \(node.role?.name ?? "")" : "the cluster"
        return
            "skipped the `ready` hook of \(owner), because it could overwrite data that the nodes have kept\n"
            + "To run the hook anyway, type: supervisor exec \(node: node.name) -- \(command.joined(separator: " "))"
    }

    static func onMissingSetup(in nodes: [NodeSettings]) -> Sentence {
        "\(nodes: nodes.map(\.name)) will not have the files that the hook `setup` created for the "
            + "other nodes. That hook runs only when a cluster is first created"
    }
}
