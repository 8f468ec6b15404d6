import Posix

/// Tells the daemon that the latest build has failed. Commands run the build, so they leave a file for `status`.
package enum BuildFailure {
    private static let limitInBytes = 4_096

    /// `down` deletes files with such names, in every release.
    private static func path(in layout: Layout) -> String { "\(layout.stateFolder)/.build-failure.tmp" }

    /// Records why the build has failed, or with nil that it has succeeded. Does nothing where there is no cluster.
    package static func record(_ problem: String?, in layout: Layout) throws(SystemCallError) {
        guard layout.hasState, try StateFolder.problem(layout) == nil else { return }
        if let problem {
            try File.replace(path(in: layout), with: Array(problem.utf8), isDurable: false)
        } else if read(in: layout) != nil {
            try File.remove(path(in: layout))
        }
    }

    /// Returns why the latest build has failed; nil if it has not.
    package static func read(in layout: Layout) -> String? {
        (try? File.read(path(in: layout), limitInBytes: limitInBytes)).map { String(decoding: $0, as: UTF8.self) }
    }
}
