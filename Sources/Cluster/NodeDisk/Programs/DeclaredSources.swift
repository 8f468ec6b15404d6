import Basics
import ClusterConfig
import ClusterFiles
import Planning
import Posix

/// The files that one value of `sources` names, as inputs that all its nodes share.
///
/// A save makes the daemon look three times within milliseconds: to compare, to update, and to start the nodes. So it lists
/// the folders once, and then only checks the files that it has found.
struct DeclaredSources {
    private static let maxAgeOfListing: Duration = .seconds(1)

    /// The files outside the nodes' folders.
    private(set) var inputs: [InputName: ProgramInputs.Input] = [:]
    /// The others, whose names as inputs depend on the node.
    private(set) var pathsInNodes: [String] = []
    private(set) var tree = SourceTree()
    private var folders: [(path: String, info: FileInfo?)] = []
    private var listedAt: Instant?
    private var checkedAt: Instant?

    /// Brings the inputs up to date, once in a turn of the loop.
    mutating func refresh(_ patterns: [String], at now: Instant, _ facts: FileFacts) {
        guard exchange(&checkedAt, with: now) != now, !isUnchanged(at: now) else { return }
        let layout = facts.layout
        let settled = FileInfo.latestSettledMilliseconds
        let earlier = exchange(&tree, with: SourceTree(SourcePatterns(patterns, in: layout.directory)))
        folders = tree.folders.map { ($0, FileInfo.ofTarget(at: $0)) }
        listedAt = folders.allSatisfy { $0.info?.modifiedMilliseconds ?? 0 < settled } ? now : nil
        pathsInNodes = tree.files.keys.filter(layout.isInNodeFolder)
        for path in tree.changes(since: earlier) where !layout.isInNodeFolder(path) {
            facts.forgetInfo(of: path)
            let name = InputName(ofFile: path, in: layout)
            inputs[name] = tree.files[path] == nil ? nil : facts.input(at: path, .declared)
        }
    }

    private func isUnchanged(at now: Instant) -> Bool {
        guard let listedAt, now - listedAt < Self.maxAgeOfListing else { return false }
        return folders.allSatisfy { FileInfo.ofTarget(at: $0) == $1 }
            && tree.files.allSatisfy { FileInfo.ofTarget(at: $0) == $1 }
    }
}
