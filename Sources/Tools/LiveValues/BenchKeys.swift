import ClusterFiles
import CommandKit
import HuntStories
import Posix

/// The keys that `bench broadcast` has invented in a cluster, which `wait --converged` has to compare too.
///
/// Each run has a file in the daemon's folder, with the number of a key in each line. The file is named like a
/// temporary one, because `down` deletes those with a daemon of any release.
package struct BenchKeys {
    private static let prefix = ".bench-keys."
    /// Enough for the most writes of a run.
    private static let maxFileBytes = 1 << 20

    private let path: String

    package init(ofRun run: Int, in layout: Layout) {
        path = "\(layout.stateFolder)/\(Self.prefix)\(run).tmp"
    }

    /// Records a key and returns its name. This precedes the write, because the bench may be killed at any time.
    package func add(_ number: Int) throws(Failure) -> String {
        try reporting(File.open(path, .appending).writeAll(Array("\(number)\n".utf8)))
        return ClientRequest.key(number)
    }

    package static func all(in layout: Layout) throws(Failure) -> [String] {
        var numbers: Set<Int> = []
        for name in try reporting(Directory.list(layout.stateFolder)) where name.hasPrefix(prefix) {
            let bytes = try reporting(File.read("\(layout.stateFolder)/\(name)", limitInBytes: maxFileBytes))
            numbers.formUnion(String(decoding: bytes, as: UTF8.self).split(separator: "\n").compactMap { Int($0) })
        }
        return numbers.sorted().map(ClientRequest.key)
    }
}

extension LiveCluster {
    /// Returns the keys of the bench; none if a read shows the values of all keys anyway.
    package func keysOfBench() throws(Failure) -> [String] {
        plan.traits.readsKeys ? try BenchKeys.all(in: control.layout) : []
    }
}
