import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// Lets a role or a label stand for its nodes. The state file has both, so this needs no daemon.
extension Invocation {
    private static let separators: Set<Character> = [",", " ", "|", "/"]

    /// Replaces each role in these texts by a list of its nodes, such as `node-2,node-3`.
    package func expandingRoles(in texts: [String]) throws(Failure) -> [String] {
        let roles = try roles(in: texts)
        if roles.isEmpty { return texts }
        return texts.map { text in Self.expanding(text) { roles[$0] } }
    }

    /// Replaces each role and each label by its nodes in a cluster that has not been started yet.
    package static func expandingRoles(in text: String, by plan: ClusterPlan, _ labels: NodeLabels) -> String {
        expanding(text) { word in
            let members = plan.nodeNames.filter { plan.role(of: $0)?.name == word }
            return members.isEmpty ? labels.node(labelled: word).map { [$0] } : members
        }
    }

    /// - Parameter nodes: returns the nodes that a word stands for, or nil to keep the word.
    private static func expanding(_ text: String, nodes: (String) -> [NodeName]?) -> String {
        let words = text.split(omittingEmptySubsequences: false, whereSeparator: separators.contains).map(String.init)
        let ends = text.filter(separators.contains).map(String.init) + [""]
        return zip(words, ends).map { (nodes($0)?.map(\.text).joined(separator: ",") ?? $0) + $1 }.joined()
    }

    /// Looks up each role name and node label in the operands, and returns the nodes for each. If the cluster has no
    /// roles, the result is empty, and the caller reports unknown words.
    ///
    /// - Throws: if a word is neither a node nor a role with nodes.
    package func roles(in texts: [String]) throws(Failure) -> [String: [NodeName]] {
        let words = texts.flatMap { $0.split(whereSeparator: Self.separators.contains) }.map(String.init).filter(
            NodeLabels.canBeLabel
        )
        // The verb itself reports a cluster that cannot be found or read.
        guard !words.isEmpty, let layout = try? layout() else { return [:] }
        let record = try? StateFile.load(layout)
        let nodes = record?.nodes ?? []
        var aliases = record?.aliases.filter { $1.role != nil } ?? [:]
        let labels = NodeLabels(aliases)
        // Match the number in an operand against the node's label, not against its index in the role. Otherwise
        // `kv-2` would select the role's second node even if the user knows that node as `kv3`.
        for (name, node) in aliases {
            let label = labels.label(of: name)
            guard let role = node.role, label == node.hostName,
                let shown = label.split(whereSeparator: { !$0.isNumber }).last.flatMap({ Int($0) })
            else { continue }
            aliases[name]?.role = NodeRole(role.name, index: shown)
        }
        var roles: [String: [NodeName]] = [:]
        for word in words {
            roles[word] = nodes.filter { $0.role?.name == word }.map(\.name)
            if roles[word] == [], word != NodeName.client.text {
                roles[word] =
                    labels.node(labelled: word).map { [$0] }
                    ?? aliases.nodes(named: word.lowercased())
            }
            guard roles[word] == [] else { continue }
            let plan = try? layout.loadPlan()
            let configured = plan?.roleNames ?? []
            let known = Set(nodes.compactMap(\.role?.name) + configured).sorted()
            if known.isEmpty { return [:] }
            if word == NodeName.client.text, !configured.contains(word) {
                roles[word] = nil
                continue
            }
            guard let role = plan?.role(named: word) else {
                let names = (known + nodes.map { labels.label(of: $0.name) }).distinct
                throw .usage("\"\(word)\" is neither a node nor a role" + NearestName.advice(word, in: names), of: verb)
            }
            if nodes.isEmpty { throw .noCluster(in: layout.directory) }
            if layout.runningDaemon == nil { throw .noDaemon(layout) }
            // The role may be the new name of one that has nodes.
            let mayBeRenamed = role.nodes > 0 && known.count > configured.count
            let advice =
                mayBeRenamed
                ? Advice.update(outOfDate: []).instruction("Apply cluster.yaml")
                : Advice.add(role: role.name, isJob: role.isJob).instruction("Add one")
            throw Failure(.failed, "the role \(word) has no nodes", advice: advice)
        }
        return roles
    }

    /// Checks the operands such as `node-1` that are the number of one node, and the host name of another. The number
    /// takes precedence, but the user may have meant the other node.
    ///
    /// - Parameter isDestructive: whether the command stops nodes, deletes data or sets faults. For such a command, an
    ///   ambiguous operand is an error. Other commands only print a note.
    package func checkAmbiguousNames(isDestructive: Bool) throws(Failure) {
        // The dots separate the ends of a range such as `node-2..node-4`.
        let words = arguments.operands.flatMap { $0.split { Self.separators.contains($0) || $0 == "." } }
        for word in words.map(String.init) {
            guard let number = NodeName(text: word)?.number,
                let host = console.labels.node(withHostName: word)?.number
            else { continue }
            let problem =
                "`\(word)` is ambiguous. It could mean node number \(number), or it could mean node number "
                + "\(host), whose host name is `\(word)`"
            guard isDestructive else {
                return console.note(
                    "\(problem)\n"
                        + "The supervisor assumes that you meant number \(number). "
                        + "If you meant the other node, repeat the command with \(host) in place of `\(word)`"
                )
            }
            guard verb.name == "remove" else {
                throw Failure(
                    .usage,
                    "\(problem); nothing was changed",
                    advice:
                        "To choose one of the two nodes, type only its number: \(number) or \(host)"
                )
            }
            throw Failure(
                .usage,
                "\(problem); nothing was removed",
                advice: Advice.remove(NodeName(host)).offered(
                    "If you meant the node whose host name is `\(word)`, remove it by its number"
                )
            )
        }
    }

    /// Returns the full name of a node, typed as `node-3`, as `3`, or as a role that has no other.
    package func node(named text: String) throws(Failure) -> NodeName {
        guard let nodes = try roles(in: [text])[text] else { return try NodeSelection.name(text, of: verb) }
        guard nodes.count == 1 else {
            throw .usage(
                "\(text) is a role with several nodes (\(console.labels.text(of: nodes))); choose one of them",
                of: verb
            )
        }
        return nodes[0]
    }
}

extension ClusterPlan {
    /// Gives a copy the nodes that `up N` would start.
    ///
    /// The exception is the size of the whole cluster, which changes nothing, because scripts rely on that.
    ///
    /// - Parameter source: where the number comes from, such as `--nodes`.
    package mutating func setNodes(_ count: Int?, from source: String, _ console: Console) throws(Failure) {
        guard let count else { return }
        guard let total = size(afterUp: count) else { throw refusal(of: count, from: source) }
        if count != nodes {
            try setTotalNodes(total, from: source)
        } else if total != nodes, let role = growingRole(among: []), let name = role.name {
            console.note(
                "the cluster already has \(count) nodes in total, so the role \(name) stays at "
                    + "\(ReadableText.count(role.nodes, "node")). "
                    + "To give that role \(share(of: role, in: count)) nodes, set its `nodes` in cluster.yaml"
            )
        }
    }

    /// Sets the number of nodes of all roles together, which is how a story counts them.
    package mutating func setTotalNodes(_ total: Int, from source: String) throws(Failure) {
        guard resize(to: total) else { throw refusal(of: total, from: source) }
    }

    private func refusal(of count: Int, from source: String) -> Failure {
        Failure(
            .configuration,
            "\(source) asks for \(ReadableText.count(count, "node")), but the roles \(ReadableText.list(roleNames)) have \(nodes)",
            advice:
                "Set `nodes` for each role in cluster.yaml. "
                + "To choose the number in your shell, use a variable, as in nodes: ${PEERS:-3}"
        )
    }
}
