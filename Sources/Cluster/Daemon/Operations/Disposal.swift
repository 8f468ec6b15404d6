import ClusterFiles
import ControlAPI
import NodeDisk
import Posix
import Supervision

/// Deletes the folders of nodes whose last process has exited, and forgets the nodes. Folders with data go into the bin.
final class Disposal {
    /// One request to remove nodes. Their folders share an entry of the bin, so that one `undelete` brings them all back.
    final class Removal {
        fileprivate let hasSeveralNodes: Bool
        fileprivate var entry: BinEntry?
        fileprivate var holdsData = false

        init(ofSeveralNodes: Bool) {
            hasSeveralNodes = ofSeveralNodes
        }
    }

    /// Why a folder is left, although the request was to delete it.
    static let keptByOther = "another request has asked to keep it"

    let nodes: NodeRegistry
    let store: any NodeStore
    let platform: any Platform
    let events: EventLog
    let handovers: Handovers
    private let layout: Layout
    private let saver: StateSaver
    /// The folders that removed nodes have left against the request, each with the reason, by the node's name.
    private(set) var leftBehind: [NodeName: String] = [:]
    /// The request that removes each node, by the node's name.
    private var removals: [NodeName: Removal] = [:]

    init(_ parts: SharedParts, _ store: any NodeStore, _ platform: any Platform, _ saver: StateSaver) {
        nodes = parts.nodes
        events = parts.events
        layout = parts.layout
        handovers = Handovers(parts)
        self.store = store
        self.platform = platform
        self.saver = saver
    }

    // MARK: `remove`

    var isRemoving: Bool { !removals.isEmpty }

    func begin(_ removal: Removal, of chosen: [Node]) {
        for node in chosen where removals[node.name] == nil { removals[node.name] = removal }
    }

    func end(_ removal: Removal) {
        removals = removals.filter { $0.value !== removal }
        if let entry = removal.entry, !removal.holdsData { DaemonLog.noting { try store.bin?.erase(entry) } }
        trimBin()
    }

    func finishRemoval(of node: Node) {
        platform.release(node)
        do throws(SystemCallError) {
            try handovers.begin(node)
            leftBehind[node.name] = node.keepsFolder ? nil : try deleteFolder(ofRemoved: node)
        } catch {
            leftBehind[node.name] = "\(node.folderPath): its data could not be saved elsewhere: \(error)"
            node.keepFolder()
        }
        if node.keepsFolder { DaemonLog.noting { try store.markAsKept(node.stored) } }
        forget([node])
    }

    /// Forgets nodes whose folders are gone or kept, and tells the readers of events.
    func forget(_ gone: [Node]) {
        nodes.forget(gone)
        for node in gone { events.record(.nodeRemoved, node: node.name, message: "\(node: node.name): removed") }
    }

    /// Returns why the folder remains; nil if it is gone.
    private func deleteFolder(ofRemoved node: Node) throws(SystemCallError) -> String? {
        // No request is waiting for a removal that an earlier daemon has begun.
        let removal = removals[node.name] ?? Removal(ofSeveralNodes: false)
        let holdsData = store.bin != nil && store.holdsData(node.stored)
        if holdsData { removal.holdsData = true }
        // An empty folder goes into the bin too, in case a later node of the request has data.
        if removal.entry == nil, holdsData || removal.hasSeveralNodes {
            do {
                removal.entry = try makeEntry(for: .remove)
            } catch {
                if holdsData { throw error }
            }
        }
        guard let rest = deleteFolder(of: node, into: removal.entry) else { return nil }
        // The node is about to be forgotten, so a folder that is still in its place has to be one that `up` takes back.
        if !rest.isForeign { node.keepFolder() }
        return rest.problem
    }

    // MARK: `down`

    /// Deletes the folders of all nodes but those in `result.kept`, and says in the result what is left. A node whose
    /// folder cannot be deleted stays recorded, so that the next `down` retries.
    ///
    /// - Parameter erasing: whether to erase the folders and the whole bin.
    func deleteAll(erasing: Bool, _ result: inout DownResult) {
        let doomed = nodes.all.filter { !result.kept.contains($0.name) }
        let usesBin = !erasing && store.bin != nil
        result.failed = store.clearLeftovers()
        do throws(SystemCallError) {
            var entry = usesBin && doomed.contains { store.holdsData($0.stored) } ? try makeEntry(for: .down) : nil
            defer { result.binEntry = entry?.number }
            deleteFolders(of: doomed, into: entry, &result)
            for path in nodes.all.isEmpty ? try store.loosePools() : [] {
                if usesBin, entry == nil { entry = try makeEntry(for: .down) }
                if let entry {
                    try entry.take(.savedPool(name: File.split(path).name), from: layout)
                } else {
                    try File.remove(path)
                }
            }
            if erasing { try store.bin?.eraseAll() } else { trimBin() }
        } catch {
            if error.isDiskFull, usesBin { result.lacksRoom = true } else { result.failed.append("\(error)") }
        }
        let named = result.left + result.failed + nodes.all.map { "\($0.folderPath):" }
        result.left += store.foreignFolders(besides: named)
    }

    private func deleteFolders(of doomed: [Node], into entry: BinEntry?, _ result: inout DownResult) {
        var gone: [Node] = []
        for node in doomed {
            let rest = deleteFolder(of: node, into: entry, savingSetup: !result.kept.isEmpty)
            if let rest, !rest.isForeign {
                result.failed.append(rest.problem)
                continue
            }
            if let rest { result.left.append(rest.problem) }
            gone.append(node)
        }
        nodes.forget(gone)
    }

    // MARK: The bin

    /// Returns nil in a cluster without a bin.
    func makeEntry(for command: BinEntry.Command) throws(SystemCallError) -> BinEntry? {
        guard let bin = store.bin else { return nil }
        // If the disk is full, the entry gets an earlier state, which has the same nodes.
        saver.restore()
        return try bin.makeEntry(for: command)
    }

    func trimBin() {
        do throws(SystemCallError) {
            try store.bin?.trim()
        } catch {
            events.warn("cannot erase an old entry of the bin: \(error)")
        }
    }

    /// Deletes a node's folder. If it remains, warns and returns its path with the reason.
    private func deleteFolder(of node: Node, into entry: BinEntry?, savingSetup: Bool = false)
        -> (problem: String, isForeign: Bool)?
    {
        let left: (problem: String, isForeign: Bool)
        do throws(SystemCallError) {
            if savingSetup { try store.saveSetup(of: node.stored) }
            if try store.delete(node.stored, into: entry) == .deleted { return nil }
            let reason =
                "the supervisor cannot be sure that it created this folder, "
                + "because the file \(FolderIdentity.fileName) in it is missing or has changed"
            left = ("\(node.folderPath): \(reason). Delete the folder yourself if you do not need it", isForeign: true)
        } catch {
            left = ("\(node.folderPath): \(error)", isForeign: false)
        }
        events.record(.warning, node: node.name, message: "not deleted: \(left.problem)")
        return left
    }
}
