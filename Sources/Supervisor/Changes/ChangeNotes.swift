import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Supervision

// How the verbs deal with edits. The daemon compares and applies; see its folder Changes.
//
//     ChangeNotes        says what a verb has applied, and what is still out of date
//     UnexplainedEdits   names the changed files that no node is known to use
//     WatchMode          applies each save, for `up --watch`
//     SourceFileWatcher  notices changed files; WatchModeState, in ClusterFiles, decides what they call for

/// The sentences about a comparison.
struct ChangeNotes {
    static let option = CommandOption(
        "update",
        "apply your changes to the nodes: changes to cluster.yaml, to your program, or to the template (the "
            + "files that are copied into each node's folder)"
    )

    private typealias Group = (nodes: [Comparison.Node], items: [String])

    private let comparison: Comparison
    private let console: Console

    init(_ comparison: Comparison, _ console: Console) {
        self.comparison = comparison
        self.console = console
    }

    /// The current labels. They are read only when a sentence names a node, which most commands never need.
    private var labels: NodeLabels { console.labels }

    private func text(of nodes: [Comparison.Node]) -> String { labels.text(of: nodes.map(\.name)) }

    /// Lists changed files and settings.
    /// A name such as `command` is quoted, so that it is not read as part of the sentence.
    private static func list(ofChanges names: [String]) -> String {
        let quoted = names.map { name -> String in
            if case .workingFolder(let path) = InputName(text: name) { return "the working folder `\(path)`" }
            return name.allSatisfy(\.isLetter) ? "`\(name)`" : name
        }
        return ReadableText.few(quoted)
    }

    /// - Parameter doubt: what the search for changes could not find out.
    func noChange(doubt: String?) -> String {
        var doubts = [doubt].compactMap(\.self)
        let adopted = comparison.nodes.filter { !$0.areVariablesKnown }
        if !adopted.isEmpty {
            doubts.append(
                "The environment variables of \(text(of: adopted)) were not checked, because their old values "
                    + "were lost at an earlier restart of the daemon. "
                    + "If you have changed a variable, restart the nodes that use it"
            )
        }
        if !comparison.unresolved.isEmpty {
            let words = ReadableText.few(comparison.unresolved.map(ReadableText.harmless))
            return
                "no node was restarted, but a change may have been missed. "
                + "The supervisor looks for changes in the files that a node's command refers to, and it cannot do "
                + "that for \(words)\n"
                + "If changes to some files should restart the nodes, list those files in \(comparison.file), "
                + "under \(comparison.placeOfSources). If there are no such files, write `sources: []`"
        }
        return (["found no change"] + doubts).joined(separator: ". ")
    }

    /// Groups the named nodes by a list of theirs, and leaves out those whose list is empty.
    private func groups(of names: [NodeName]?, by items: (Comparison.Node) -> [String]) -> [Group] {
        let wanted = names.map(Set.init)
        let nodes = comparison.nodes.filter { wanted?.contains($0.name) != false && !items($0).isEmpty }
        return Dictionary(grouping: nodes, by: items).map { ($1, $0) }
            .sorted { $0.nodes[0].name < $1.nodes[0].name }
    }

    /// Why `up --update` has restarted these nodes.
    func restarts(of names: [NodeName]) -> [String] {
        // A node that comes after a job stays down if that fails.
        let verb = comparison.nodes.contains(where: \.isJob) ? "restarting" : "restarted"
        return groups(of: names, by: \.changesOfServer).map { nodes, items in
            "\(verb) \(text(of: nodes)) because of changes to \(Self.list(ofChanges: items))"
        }
    }

    /// Which inherited variables these nodes have got anew with their start.
    func newVariables(of names: [NodeName]) -> [String] {
        groups(of: names, by: \.changedVariables).map { nodes, items in
            "\(text(of: nodes)) \(nodes.count == 1 ? "was" : "were") started with the environment variables of "
                + "your current shell, which differ from the earlier ones: \(Self.differences(in: items))"
        }
    }

    /// Which inherited variables of the running nodes differ from those of this shell.
    var otherVariables: [String] {
        groups(of: nil, by: \.variables).map { nodes, items in
            let have = nodes.count == 1 ? "has" : "have"
            let restart = Advice.restart(nodes, of: comparison.nodes.count, updating: true)
            return
                "\(text(of: nodes)) still \(have) the environment variables of an earlier shell. "
                + "In your current shell, \(Self.differences(in: items))\n"
                + restart.offered("To use the variables of this shell").text(with: labels)
        }
    }

    /// Leaves out the values, which may be secret.
    private static func differences(in variables: [String]) -> String {
        "\(ReadableText.list(variables)) \(variables.count == 1 ? "has a new value" : "have new values")"
    }

    /// What these nodes have got with their start.
    func renewals(of names: [NodeName]) -> [String] {
        groups(of: names, by: \.changesOfServer).map {
            "started \(text(of: $0)) with your changes to \(Self.list(ofChanges: $1))"
        }
    }

    /// The same as the end of a sentence that names these nodes.
    func suffix(for names: [NodeName]) -> String {
        let all = groups(of: names, by: \.changed)
        if all.count == 1, all[0].nodes.count == names.count {
            return " with your changes to \(Self.list(ofChanges: all[0].items))"
        }
        return renewals(of: names).map { "; " + $0 }.joined()
    }

    /// Which changes of the template these nodes do not get; nil for all nodes.
    func keptFiles(of names: [NodeName]?) -> [String] {
        groups(of: names, by: \.kept).map { nodes, items in
            let (keep, folder) =
                nodes.count == 1 ? ("keeps its", "the node's folder") : ("keep their", "the nodes' folders")
            return "\(text(of: nodes)) \(keep) own \(ReadableText.few(items)) instead of the template's version, "
                + "because the supervisor does not overwrite a file that was changed in \(folder). "
                + "To get the template's version, delete the node's file (if it is a database, delete its journal "
                + "too), then type: supervisor up --update"
        }
    }

    /// Names the nodes whose lists have other members than the cluster, with one command that renews them all. Such a
    /// list causes no restart, since many programs read it only to join.
    var oldLists: [String] {
        let nodes = comparison.nodes.filter { !$0.oldLists.isEmpty }
        if nodes.isEmpty { return [] }
        let lists = ReadableText.few(nodes.flatMap(\.oldLists).distinct.map { "`\($0)`" })
        let problem =
            "\(text(of: nodes)) still \(nodes.count == 1 ? "has" : "have") the old list of nodes in \(lists)"
        let purpose: Sentence = "If your program does not discover other nodes by itself, update the list"
        return ["\(problem)\n" + Advice.restart(nodes, updating: true).instruction(purpose).text(with: labels)]
    }

    /// Prints ``oldLists`` after a command has added or removed nodes.
    static func reportOldLists(_ client: ControlClient, _ console: Console) {
        guard (try? client.layout.loadPlan())?.lists.isEmpty != true else { return }
        do {
            ChangeNotes(try client.compare(.nodesAndPeerLists), console).oldLists.forEach(console.note)
        } catch {
            // The nodes have been added or removed, so a daemon that no longer answers must not fail the command.
            console.note(
                sentence: "cannot tell whether the running nodes still have the old list of nodes: \(error.message)"
            )
        }
    }

    /// What the files say and the cluster does not do, with the command that applies it.
    func unapplied(paused: [NodeName] = []) -> [String] {
        if let problem = comparison.problem {
            return ["your changes have not been applied: \(problem.text(with: labels))"]
        }
        let behind = groups(of: nil, by: \.outOfDate)
        guard !behind.isEmpty else {
            let keys = ReadableText.few(comparison.settings)
            let advice = Advice.update(outOfDate: [], resuming: !paused.isEmpty)
            let purpose: Sentence = "\(comparison.file) has changes to \(keys) that are not applied yet. To apply them"
            return keys.isEmpty ? [] : [advice.offered(purpose).text(with: labels)]
        }
        let lines = behind.map { nodes, items in
            let (are, them) = nodes.count == 1 ? ("is", "it") : ("are", "them")
            let isPaused = nodes.contains { paused.contains($0.name) }
            let advice = Advice.update(outOfDate: comparison.nodes.filter { !$0.outOfDate.isEmpty }, resuming: isPaused)
            return
                "\(text(of: nodes)) \(are) out of date because of changes to \(Self.list(ofChanges: items))"
                + advice.offered(". To restart \(them)").text(with: labels)
        }
        return lines
            + [noteOnRestartingAtOnce(paused: paused) ?? adviceOnSparingJobs(paused: paused)].compactMap(\.self)
    }

    /// Says how to update the servers without running a job; nil unless both are out of date.
    private func adviceOnSparingJobs(paused: [NodeName]) -> String? {
        let behind = comparison.nodes.filter { !$0.outOfDate.isEmpty }
        let servers = behind.filter { !$0.isJob }
        guard !servers.isEmpty, servers.count < behind.count, canRestartOneByOne(servers, paused: paused) else {
            return nil
        }
        return Advice.restart(servers, updating: true).offered("To restart only the nodes that are not jobs")
            .text(with: labels)
    }

    /// Nodes get new ports or a new role only together, and a paused node would hold up the others.
    private func canRestartOneByOne(_ servers: [Comparison.Node], paused: [NodeName]) -> Bool {
        paused.isEmpty && servers.allSatisfy { Set($0.outOfDate).isDisjoint(with: ["port", "ports", "role"]) }
    }

    /// Warns that an update would restart several members of a role at once; nil if it would not, or if that is harmless.
    private func noteOnRestartingAtOnce(paused: [NodeName]) -> String? {
        let servers = comparison.nodes.filter { !$0.outOfDate.isEmpty && !$0.isJob }
        if Advice.peers(among: servers).allSatisfy(\.comesWithSupervisor) { return nil }
        let warning =
            "`up --update` restarts several nodes of the same role at once, so data that is only in memory may be lost"
        guard canRestartOneByOne(servers, paused: paused) else { return warning }
        let rolling = Advice.restart(servers, of: comparison.nodes.count, updating: true)
        return "\(warning)\n"
            + rolling.offered(
                "If you restart them one at a time instead, each node has a chance to get its data back from the "
                    + "others. To do that"
            ).text(with: labels)
    }

    /// Names the nodes beyond a count, and those whose role is gone. `up` removes none of them.
    func surplus(over count: Int?) -> [String] {
        let roles = Dictionary(grouping: comparison.nodes, by: \.role).sorted { $0.key ?? "" < $1.key ?? "" }
        return roles.compactMap { role, nodes in
            let ofRole = comparison.roles.first { $0.name == role }?.nodes
            guard let configured = role == nil ? comparison.configuredNodes : ofRole else {
                return
                    "\(comparison.file) no longer has the role \(role ?? "") (\(NodeName.text(of: nodes.map(\.name)))), "
                    + Advice.remove(nodes).offered(
                        "but `up` never removes nodes\nPut the role back into the file, or remove its \(nodes.count == 1 ? "node" : "nodes")"
                    ).text(with: labels)
            }
            let wanted = count ?? configured
            guard nodes.count > wanted, !nodes[0].isJob, count == nil || roles.count == 1 else { return nil }
            let source = count == nil ? "but \(comparison.file) asks for" : "not"
            let extra = Array(nodes.dropFirst(wanted))
            let handsOver = role == nil && wanted > 0 && nodes.allSatisfy(\.comesWithSupervisor)
            let removal = handsOver ? Advice.removeAfterHandover(extra) : Advice.remove(extra)
            return
                "the \(role.map { "role \($0)" } ?? "cluster") has \(ReadableText.count(nodes.count, "node")), \(source) \(wanted); "
                + "`up` never removes nodes\n"
                + removal.offered("To remove the extra \(extra.count == 1 ? "node" : "nodes")").text(with: labels)
        }
    }

    /// What an update that has started no node has done, if this comparison was made before it; nil if nothing.
    var appliedSettings: String? {
        if comparison.settings.isEmpty { return nil }
        let ports = ". Nodes that have their own `port` in cluster.yaml are not affected by base_port"
        return "applied the change to \(ReadableText.few(comparison.settings)) without a restart"
            + (comparison.settings.contains("base_port") ? ports : "")
    }
}

extension ClusterStatus {
    var pausedNodes: [NodeName] { nodes.filter { $0.state == .paused }.map(\.name) }
}

extension Comparison.Node {
    /// The daemon announces the run of a job itself.
    fileprivate var changesOfServer: [String] { isJob ? [] : changed }
}
