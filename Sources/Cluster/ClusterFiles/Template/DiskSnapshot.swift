import Posix

/// The metadata of everything that a walk has depended on. Checking it again is several times cheaper than a new walk,
/// which each `status` would otherwise need. A folder's time changes whenever a name in it does.
struct DiskSnapshot: Sendable {
    private let directory: String
    private let settledBefore = FileInfo.latestSettledMilliseconds
    private var seen: [(path: String, info: FileInfo?)] = []
    /// The time of the cluster's directory changes with each new node, so its names are compared instead.
    private var namesInDirectory: [String]?
    var isComplete = true

    init(in layout: Layout) {
        directory = layout.directory
    }

    /// Call this for a folder before you list it.
    mutating func add(_ path: String, _ info: FileInfo?) {
        if path == directory {
            namesInDirectory = namesInDirectory ?? usersNames
        } else {
            seen.append((path, info))
            if info?.changedMilliseconds ?? 0 > settledBefore { isComplete = false }
        }
    }

    mutating func add(_ path: String) { add(path, FileInfo.ofTarget(at: path)) }

    func isCurrent(in layout: Layout) -> Bool {
        let hasSameNames = namesInDirectory?.joined(separator: "/").utf8.elementsEqual(
            usersNames.joined(separator: "/").utf8
        )
        return isComplete && layout.directory == directory && hasSameNames != false
            && seen.allSatisfy { FileInfo.ofTarget(at: $0.path) == $0.info }
    }

    private var usersNames: [String] {
        ((try? Directory.list(directory)) ?? []).filter { !CopyContents.isClustersOwn($0) }
    }
}
