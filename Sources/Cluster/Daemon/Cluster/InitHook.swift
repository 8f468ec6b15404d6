import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Gives new nodes their ids. A node's files and command may name the ids of all others, so this takes two rounds:
///
/// 1. ``Hooks`` runs `init` in each node in turn, and saves the result in the node's `InitRecord`.
/// 2. Each node gets the template's files that contain ids. Then ``StartGate`` lets the nodes start.
///
/// Only the records say how far this has come, so the next daemon continues where a killed one has stopped.
struct InitHook {
    let cluster: Cluster

    private var pending: [Node] { cluster.nodes.filter(\.settings.awaitsID) }

    /// Whether a node is kept from starting because it has no id.
    var isAwaited: Bool {
        cluster.setup.plan.hooks.givesIDs && pending.contains { $0.lifecycle.state == .starting && $0.process == nil }
    }

    /// Gives a node the id in its folder, if it is initialised.
    func loadID(of node: Node) {
        guard node.settings.awaitsID else { return }
        DaemonLog.noting {
            if let found = try record(of: node).read(), found.stage == .complete { node.settings.id = .known(found.id) }
        }
    }

    /// Returns the next node in which the hook has to run; nil if all have printed their ids.
    func nextNode() throws(APIError) -> Node? {
        for node in pending {
            guard try onDisk(node, cluster.folders.isOurs(node.name, node.folder)) else {
                let advice = "put it back, or type: supervisor remove \(node.number)"
                throw APIError(
                    .conflict,
                    "the hook `init` cannot run, because the folder of \(node.name) is gone; \(advice)"
                )
            }
            if try onDisk(node, record(of: node).read()) != nil { continue }
            if try onDisk(node, record(of: node).exists()) { return node }
            let older = pending.map(record).filter { (try? $0.exists()) == false }
            throw APIError(
                .conflict,
                "\(node.name) has no id: it is older than the hook `init`, which might overwrite its keys. Delete the nodes "
                    + "with `supervisor down`, or let the hook run in them with: mkdir "
                    + older.map { ReadableText.forShell($0.path) }.joined(separator: " ")
            )
        }
        return nil
    }

    /// Saves the id that a successful hook has printed. Returns an error message, or nil on success.
    func accept(_ output: [String], of node: Node) -> String? {
        switch PrintedID(lines: output) {
        case .invalid(let reason): return reason
        case .valid(let id):
            do {
                let values = cluster.setup.plan.values(of: node.settings, among: cluster.nodes.map(\.settings))
                try record(of: node).save(id: id, template: try cluster.currentTemplate().render(values))
                return nil
            } catch {
                return "cannot keep its id and its files: \(error)"
            }
        }
    }

    /// Returns what to add to the complaint about a failed hook, which may have needed a file that comes only later.
    ///
    /// The hook gets no such file with empty ids, because a key generator that finds one reads it, and may reject it.
    func noteOnMissingFiles(in node: Node) -> String {
        let values = cluster.setup.plan.values(of: node.settings, among: cluster.nodes.map(\.settings))
        let paths = cluster.setup.template.template.pathsHeldBack(values)
        if paths.isEmpty { return "" }
        return
            "; the hook runs without \(ReadableText.few(paths)), since the template's files with ids are written after it. "
            + "If it needs such a file, give it a version without ids under another name"
    }

    /// Completes the folders, and gives the nodes their ids. All hooks must have run.
    func complete() throws(APIError) {
        let nodes = pending
        let template = try cluster.currentTemplate()
        var found: [Int: (id: String, stage: InitRecord.Stage)] = [:]
        for node in nodes { found[node.number] = try onDisk(node, record(of: node).read()) }
        var all = cluster.nodes.map(\.settings)
        for index in all.indices {
            if let id = found[all[index].number]?.id { all[index].id = .known(id) }
        }
        // When a node joins a running copy, the changes are those of a life, and must not outlast it.
        if !cluster.hooks.hasMembers, let new = nodes.first(where: { found[$0.number]?.stage == .printed }) {
            try onDisk(new, cluster.copy?.keepChanges())
        }
        for (node, settings) in zip(cluster.nodes, all) {
            guard let stage = found[node.number]?.stage else { continue }
            let values = cluster.setup.plan.values(of: settings, among: all)
            let paths = template.template.pathsWithIDs(values)
            let files = try template.render(values)
            if stage == .reset {
                try onDisk(node, cluster.folders.renew(node.name, files) { $0 == NodeTemplate.initRecord })
                try onDisk(node, record(of: node).restoreFiles())
            }
            if stage != .complete {
                try onDisk(node, cluster.folders.install(files.filter { paths.contains($0.path) }, in: node.name))
            }
            try onDisk(node, record(of: node).move(to: .complete))
            if stage == .printed, let twin = cluster.nodes.first(where: { $0.settings.id == settings.id }) {
                node.warn("has the same id as \(twin.name)", advice: "Let the hook `init` make a key for each node")
            }
            node.settings.id = settings.id
        }
        cluster.syncFoldersToDisk(of: nodes)
    }

    /// Gives up the start of all nodes without an id.
    func refuseStarts(_ reason: String) {
        for node in pending { cluster.startGate.refuse(node, reason) }
    }

    /// Resets a node's folder. For a node with an id, ``complete()`` does that before its next start, so that a daemon
    /// which is killed meanwhile leaves no id without its keys.
    func reset(_ node: Node, to files: [NodeFile]) throws(SystemCallError) {
        if try record(of: node).read() == nil {
            try cluster.folders.renew(node.name, files + [InitRecord.empty])
        } else {
            try record(of: node).move(to: .reset)
        }
        node.settings.id = .awaited
    }

    private func record(of node: Node) -> InitRecord { InitRecord(in: node.folderPath) }

    private func onDisk<Value>(_ node: Node, _ work: @autoclosure () throws -> Value) throws(APIError) -> Value {
        try withAPIError(.internalError, "cannot initialise \(node.name)", work)
    }
}
