import Basics
import ClusterConfig

/// Notices when nodes write a file that their command names, so that each restart causes the next.
struct RestartLoop {
    private static let maxRestarts = 5
    /// A person needs longer from one save to the next.
    private static let maxPause: Duration = .seconds(2)

    private var last: (files: Set<String>, at: Instant, count: Int)?
    private var written: Set<String> = []

    /// Whether only files that the nodes write are out of date.
    func isCaused(by files: Set<String>) -> Bool { !files.isEmpty && files.isSubset(of: written) }

    /// Records a restart. Returns true after too many quick restarts for the same files: the nodes probably write them.
    mutating func restarted(for files: Set<String>, at now: Instant) -> Bool {
        let count = last.map { $0.files == files && now - $0.at < Self.maxPause ? $0.count + 1 : 1 } ?? 1
        last = (files, now, count)
        let mayBeData = !files.isEmpty && files.allSatisfy { $0.hasSuffix(".json") || NodeTemplate.isSettings($0) }
        guard mayBeData, count == Self.maxRestarts else { return false }
        written.formUnion(files)
        return true
    }
}
