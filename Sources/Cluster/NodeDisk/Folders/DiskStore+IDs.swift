import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Keeps each node's id in the `InitRecord` in its folder.
extension DiskStore: IDStore {
    func initRecord(of name: NodeName) -> InitRecord { InitRecord(in: layout.nodePath(name)) }

    package func id(of node: NodeSettings) -> String? {
        var id: String?
        DaemonLog.noting {
            if try isOlderThanHook(node) { return }
            id = try initRecord(of: node.name).read().flatMap { $0.stage == .complete ? $0.id : nil }
        }
        return id
    }

    private func isOlderThanHook(_ node: NodeSettings) throws(SystemCallError) -> Bool {
        if node.hooks.givesIDs { try initRecord(of: node.name).isOlderThanHook() } else { false }
    }

    package func firstUninitialised(among pending: [StoredNode]) throws(APIError) -> Int? {
        for (index, node) in pending.enumerated() {
            guard try onDisk(node, folders.isOurs(node.name, node.folder)) else {
                let advice =
                    "put the folder back. To remove the node instead, type: "
                    + "supervisor remove \(node.name.number) --keep"
                throw APIError(
                    .conflict,
                    "the hook `init` cannot run, because the folder of \(node: node.name) is gone; \(advice)"
                )
            }
            guard try onDisk(node, isOlderThanHook(node.settings)) else {
                if try onDisk(node, initRecord(of: node.name).read()) != nil { continue }
                return index
            }
            let older = pending.filter { (try? isOlderThanHook($0.settings)) == true }.map { initRecord(of: $0.name) }
            let paths = older.map { ReadableText.forShell($0.path) }.joined(separator: " ")
            let removal = older.contains { (try? $0.exists()) == true } ? "rm -rf \(paths) && " : ""
            throw APIError(
                .conflict,
                "\(node: node.name) has no id, because it was created before you added the hook `init`. "
                    + "That hook provides the id. But running it now might overwrite files in the node's folder, "
                    + "such as a private key\n"
                    + layout.deletion.offered("Start from scratch")
                    + "\nOr keep the data, and allow the hook to run in the existing folders. "
                    + "The supervisor takes an empty marker folder as your permission. To create it, type: "
                    + "\(removal)mkdir \(paths)"
            )
        }
        return nil
    }

    package func save(_ id: String, of node: NodeSettings, among all: [NodeSettings]) -> String? {
        do {
            try reloadTemplate(node.template, for: .edits)
            if !node.hooks.givesIDs { try initRecord(of: node.name).set(.withoutInit) }
            try initRecord(of: node.name).save(id: id, template: try templates.files(of: node, among: all))
            return nil
        } catch {
            return "cannot keep its id and its files: \(error)"
        }
    }

    /// The hook gets no file with empty ids, because a key generator that finds one reads it, and may reject it.
    package func noteOnWithheldFiles(of node: NodeSettings, among all: [NodeSettings]) -> String {
        let paths = (try? templates.named(node.template))?.template.pathsHeldBack(node.values(among: all)) ?? []
        if paths.isEmpty { return "" }
        return
            ". Perhaps the hook needs \(ReadableText.few(paths)), which the supervisor has not created yet. "
            + "The supervisor can write a file that contains node ids only after the hook has ended, because the "
            + "hook provides those ids. Move the settings that the hook needs into a separate file without ids"
    }

    package func complete(_ pending: [StoredNode], among known: [NodeSettings], isFirst: Bool) throws(APIError) -> [(
        id: String, isNew: Bool
    )] {
        for name in Set(pending.map(\.settings.template)) { try reloadTemplate(name, for: .edits) }
        var all = known
        var found: [(node: StoredNode, index: Int, id: String, stage: InitRecord.Stage)] = []
        for node in pending {
            guard let (id, stage) = try onDisk(node, initRecord(of: node.name).read()),
                let index = all.firstIndex(where: { $0.name == node.name })
            else {
                throw APIError(.internalError, "cannot initialise \(node: node.name): its id has just been deleted")
            }
            all[index].id = .known(id)
            found.append((node, index, id, stage))
        }
        // Only the first nodes' hooks change a copy for good. Those of a node that joins belong to one life.
        if isFirst, let new = found.first(where: { $0.stage == .printed }) { try onDisk(new.node, copy?.keepChanges()) }
        for (node, index, _, stage) in found {
            let files = try templates.files(of: all[index], among: all)
            if stage == .reset {
                try onDisk(node, maker.refill(node.name, with: files) { $0 == NodeTemplate.initRecord })
                try onDisk(node, initRecord(of: node.name).restoreFiles())
            }
            if stage != .complete {
                let withIDs = templates.withIDs(files, of: all[index], among: all)
                try onDisk(node, InstalledFiles.install(withIDs, in: layout.nodePath(node.name)))
            }
            try onDisk(node, initRecord(of: node.name).move(to: .complete))
        }
        bringToDisk(pending.map(\.name))
        return found.map { ($0.id, $0.stage == .printed) }
    }

    package func isSetUp(_ node: StoredNode) -> Bool {
        var isSetUp = false
        DaemonLog.noting { isSetUp = try initRecord(of: node.name).has(.setUp) }
        return isSetUp
    }

    package func keepSetup(of nodes: [StoredNode]) throws(APIError) {
        let all = nodes.map(\.settings)
        for node in nodes where node.folder != .original {
            let files = try templates.files(of: node.settings, among: all)
            let record = initRecord(of: node.name)
            if !node.settings.hooks.givesIDs { try onDisk(node, record.set(.withoutInit)) }
            try onDisk(node, record.saveFiles(besides: files))
            try onDisk(node, record.set(.setUp))
        }
        try withAPIError(.internalError, "cannot keep the files of the hook `setup`") { try copy?.keepChanges() }
        bringToDisk(all.map(\.name))
    }

    private func onDisk<Value>(_ node: StoredNode, _ work: @autoclosure () throws -> Value) throws(APIError) -> Value {
        try withAPIError(.internalError, "cannot initialise \(node: node.name)", work)
    }
}
