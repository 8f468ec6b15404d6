import Posix

/// Tells which files git tracks, from the paths in its index (gitformat-index(5)).
///
/// It finds none in a linked work tree, and only some in an index of version 4, which abbreviates its paths.
package struct GitIndex {
    private static let limitInBytes = 64 << 20

    private let top: String?
    private var version: FileInfo?
    private var bytes: [UInt8] = []
    private var answers: [String: Bool] = [:]

    package init(around folder: String) {
        top = sequence(first: folder) { $0.count > 1 ? File.split($0).folder : nil }
            .first { (try? FileInfo(at: "\($0)/.git")) != nil }
    }

    package mutating func tracks(_ path: String) -> Bool {
        guard let top, path.isBelow(top) else { return false }
        let file = "\(top)/.git/index"
        if case let present = try? FileInfo(at: file), present != version {
            version = present
            // A repository has no index until its first `git add`.
            bytes = (try? File.read(file, limitInBytes: Self.limitInBytes)) ?? []
            answers = [:]
        }
        // An entry ends with the path's length, the path and a null byte.
        let name = Array(path.dropFirst(top.count + 1).utf8)
        let isTracked = answers[path] ?? bytes.contains([UInt8(truncatingIfNeeded: name.count)] + name + [0])
        answers[path] = isTracked
        return isTracked
    }
}
