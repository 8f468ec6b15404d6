import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

/// Carries out `up --recover`: enters the nodes' folders into the state file again, after that was lost or damaged.
///
/// A folder with an id may also be a copy that the user has made, and `down` deletes whatever the state file names. So
/// this happens only on request.
struct TakeBack {
    static let option = CommandOption(
        "recover",
        "use the existing node folders again after the state file in .supervisor was lost"
    )

    let layout: Layout
    let plan: ClusterPlan
    let console: Console

    func run() throws(Failure) {
        try converting(StateFolder.make(layout))
        switch try Self.lock(layout) {
        case .held:
            throw Failure(
                .failed,
                "--recover works only while the cluster is down",
                advice: "Type: supervisor down --keep && supervisor up --recover"
            )
        case .acquired(let lock):
            try extendRecord()
            _ = consume lock
        }
    }

    private static func lock(_ layout: Layout) throws(Failure) -> LockFile.Attempt {
        do {
            return try LockFile.acquire(layout.lockPath)
        } catch {
            throw Failure(.failed, "cannot lock the cluster's directory: \(error)")
        }
    }

    private func extendRecord() throws(Failure) {
        let bootID = try reporting(ProcessIdentity.currentBootID())
        let earlier = try converting(StateFile.load(layout, ignoringDamage: true))
        if earlier?.hasIncompatibleNodes(in: layout) == true { throw .incompatibleCluster }
        var record = earlier ?? ClusterRecord(directory: layout.directory, bootID: bootID, name: plan.name, nodes: [])
        let names = try reporting(layout.nodesWithFolders())
        var found: [(node: NodeRecord, twin: NodeRecord?)] = []
        for name in names where !record.nodes.contains(where: { $0.name == name }) {
            guard let node = try node(name) else { continue }
            if let twin = record.nodes.first(where: { $0.folder == node.folder && node.folder != .original }) {
                found.append((node, twin))
                continue
            }
            record.nodes.append(node)
            // The hook `setup` would overwrite what the folders have.
            record.isSetUp = true
            if node.folder != .original { found.append((node, nil)) }
        }
        record.nodes = record.nodes.sorted(on: \.name)
        try reporting(StateFile.save(record, layout))
        if found.isEmpty { console.note("there were no node folders to recover") }
        // The labels come from the state file, so they are known only now.
        for (node, twin) in found {
            if let twin {
                let label = console.labels.label(of: twin.name)
                console.note(
                    "skipped \(node.name). Its folder has the same identity as the folder of \(label), probably "
                        + "because one was copied from the other. Only one of the two can be recovered"
                )
            } else {
                console.note(note(on: node))
            }
        }
    }

    /// Returns the record of a stopped node; nil if its folder is not one that a lost state file may have named.
    private func node(_ name: NodeName) throws(Failure) -> NodeRecord? {
        let path = layout.nodePath(name)
        let id = FolderOrigin(of: path) == .unrecorded ? try reporting(FolderIdentity.read(in: path)) : nil
        guard let folder = name == plan.original ? .original : id else { return nil }
        let made = InstalledFiles(in: path).roster?.nodes(in: plan).first { $0.name == name }
        let role = FolderIdentity.role(in: path) ?? made?.role ?? plan.role(of: name)
        let settings = plan.node(name, as: role, isPrivate: made?.isPrivateByRequest == true)
        var node = NodeRecord(
            name: settings.name,
            port: settings.port,
            isPrivateByRequest: settings.isPrivateByRequest,
            folder: folder,
            intent: .stopped,
            lastSpawn: SpawnID(0),
            restarts: 0
        )
        node.role = role
        return node
    }

    private func note(on node: NodeRecord) -> String {
        let taken = "recovered \(node.name)\(node.role.map { " (role \($0.name))" } ?? "")"
        return plan.node(node.name, as: node.role).isJob ? taken : "\(taken) with its data"
    }
}
