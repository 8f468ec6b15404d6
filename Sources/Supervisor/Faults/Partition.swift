import CommandKit
import ControlAPI
import Supervision

extension Verb {
    static let partition = Verb(
        name: "partition",
        summary: "split the network into groups of nodes that cannot reach each other",
        operands: "GROUP…",
        operandCount: 1...1_000,
        options: [Partition.silent],
        details: """
            Cuts the links between the groups until you run `heal`. A GROUP is a list of nodes, such as 1,2,5 or 1-5. If
            cluster.yaml gives the nodes roles, you can write a role's name to mean all nodes with that role. A new
            partition replaces the previous one.

            If you give one group, it is cut off from all other nodes. If you give several groups, a node that is in
            none of them stays connected to all groups, and forwards transactions between them. A node that you
            add later joins one of the groups.

            Separate the groups with spaces, with /, or with a quoted |, as in '1,2 | 3'.
            """,
        examples: [
            ("partition 1,2 3-5", "split five nodes into two groups"),
            ("partition 1,2 / 3 / 4,5", "split them into three groups"),
            ("partition node-3", "cut node-3 off from all others"),
            ("partition 1,2 3 --silent", "let new connections hang instead of refusing them"),
        ],
        run: Partition.run
    )
}

enum Partition {
    static let silent = CommandOption("silent", "let connections between groups hang instead of refusing them")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let groups = try groups(invocation.expandingRoles(in: invocation.arguments.operands), of: invocation.verb)
        let change = try FaultChange(invocation)
        let (before, faults) = try change.make { faults, status throws(FaultError) in
            // The other nodes form the second group, unless there are none.
            let others = status.servers.map(\.name).filter { !groups[0].contains($0) }
            try faults.divide(
                into: groups.count == 1 && !others.isEmpty ? groups + [others] : groups,
                silently: invocation.arguments.has(silent)
            )
        }
        let members = Set(faults.partition.joined())
        let bridges = before.members.map(\.name).filter { !members.contains($0) }
        let labels = NodeLabels(before)
        var lines = [faults.partitionLine(naming: labels.shortName) ?? ""]
        if !bridges.isEmpty {
            let verbs = bridges.count == 1 ? "is in no group and stays" : "are in no group and stay"
            lines.append("\(labels.list(bridges)) \(verbs) linked with all")
        }
        try change.show(faults, lines, unreached: try change.limits(after: before))
    }

    /// Returns the full names of the nodes of each group.
    ///
    /// If there is a `|` or a `/` anywhere, these separate the groups, and words between them belong together: `1,2 / 3`,
    /// `'1,2|3'`, `1 2 / 3`. Otherwise each word is a group: `1,2 3`, also typed as `1, 2 3`.
    static func groups(_ operands: [String], of verb: Verb) throws(Failure) -> [[NodeName]] {
        let bars: Set<Character> = ["|", "/"]
        let hasBars = operands.contains { $0.contains(where: bars.contains) }
        let texts =
            hasBars
            ? operands.joined(separator: " ").split(omittingEmptySubsequences: false, whereSeparator: bars.contains)
            : NodeSelection.lists(in: operands).map { $0[...] }
        return try texts.map { text throws(Failure) in
            let nodes = text.split { $0 == "," || $0 == " " }
            if nodes.isEmpty { throw Failure.usage("a group has no nodes", of: verb) }
            var names: [NodeName] = []
            for node in nodes { names += try NodeSelection.names(String(node), of: verb, orClient: true) }
            return names
        }
    }
}
