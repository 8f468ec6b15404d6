import ClusterConfig
import ClusterFiles
import ControlAPI
import NodeDisk
import Planning

/// A node, and how it differs from what the user's files say.
struct ComparedNode {
    let node: Node
    let diff: NodeDiff
}

/// Gathers the ``NodeFacts`` of nodes, and has ``NodeDiff`` compare them. It changes no node and no folder.
struct ChangeFinder {
    let layout: Layout
    let nodes: NodeRegistry
    let store: any NodeStore
    let platform: any Platform

    /// Compares nodes with a configuration, and with the templates as the store has last read them.
    ///
    /// - Parameter joining: nodes that are about to be created, and that lists of peers should already contain.
    func compare(
        _ chosen: [Node],
        with latest: LoadedConfiguration,
        joinedBy joining: [NodeSettings] = [],
        detail: FileChanges.Detail = .reasonsForRestart
    ) throws(APIError) -> [ComparedNode] {
        if chosen.isEmpty { return [] }
        let members = Members(nodes.all, joinedBy: joining)
        let directory = layout.directory
        return try chosen.map { node throws(APIError) in
            let wanted = latest.settings(for: node)
            // There is nothing to compare with if the node's role has left cluster.yaml.
            guard latest.plan.hasRole(of: wanted) else {
                return ComparedNode(node: node, diff: NodeDiff(wanted: wanted))
            }
            let facts = try facts(of: node, wanted, in: latest, among: members, detail: detail)
            return ComparedNode(node: node, diff: NodeDiff(facts, in: directory))
        }
    }

    private func facts(
        of node: Node,
        _ wanted: NodeSettings,
        in latest: LoadedConfiguration,
        among members: Members,
        detail: FileChanges.Detail
    ) throws(APIError) -> NodeFacts {
        let start = node.lastStart
        var facts = NodeFacts(started: start.settings, wanted: wanted)
        facts.folder = try store.changedFiles(
            of: StoredNode(settings: wanted, folder: node.folder),
            among: members.settings(in: latest),
            in: latest.plan,
            detail: detail
        )
        if start.settings != wanted || start.configuration.plan != latest.plan {
            facts.filled = try withAPIError(.configuration, Sentence(layout.configFile)) {
                let new = try wanted.filled(among: members.settings(in: latest))
                let old = try start.settings.filled(among: members.settings(in: start.configuration))
                return (started: old, wanted: new)
            }
        }
        noteProgram(of: node, wanted, in: latest, into: &facts.program)
        facts.otherShellVariables = otherShellVariables(of: node, wanted, in: latest)
        facts.commandOfLastRun = start.commandOfLastRun
        return facts
    }

    private func noteProgram(
        of node: Node,
        _ wanted: NodeSettings,
        in latest: LoadedConfiguration,
        into facts: inout ProgramFacts
    ) {
        facts.now = platform.inputs(of: wanted, environment: latest.environment)
        facts.atStart = node.knownStart?.inputs
        facts.libraries = node.ledger.mapped.paths
        facts.changedLibraries = node.ledger.mapped.changed
        facts.written = node.ledger.mapped.written
        let outputs = facts.now.possibleOutputs.keys.filter { name in
            nodes.all.contains { $0.knownStart?.inputs?[name] == .output }
        }
        facts.outputsOfAnyNode = Set(outputs)
    }

    private func otherShellVariables(of node: Node, _ wanted: NodeSettings, in latest: LoadedConfiguration) -> [String]
    {
        // If a file of `env_file` cannot be read, the node's next start reports that.
        let complete = (try? wanted.withVariablesOfFiles(in: layout, inheriting: latest.environment)) ?? wanted
        return NodeEnvironment(inherited: node.environment).names(differingIn: latest.environment, for: complete)
    }
}

/// The settings of all members under each configuration, for filling in placeholders such as a list of peers.
///
/// The old and the new settings of a node are both filled in with today's members. Otherwise every `add` and `remove`
/// would make all other nodes out of date.
private final class Members {
    private let nodes: [Node]
    private let joining: [NodeSettings]
    private var known: [ObjectIdentifier: [NodeSettings]] = [:]

    init(_ nodes: [Node], joinedBy joining: [NodeSettings]) {
        self.nodes = nodes
        self.joining = joining
    }

    func settings(in configuration: LoadedConfiguration) -> [NodeSettings] {
        if let settings = known[ObjectIdentifier(configuration)] { return settings }
        let settings = nodes.map(configuration.settings(for:)) + joining
        known[ObjectIdentifier(configuration)] = settings
        return settings
    }
}
