import Posix

/// An empty file that tells the next `up` that it does not create the cluster, so that no job with `job: once` runs.
///
/// `down` leaves the mark when it deletes the state file, and `down --volumes` deletes the mark too. If all nodes are
/// built-in nodes, `down` leaves no mark, because they store no data outside their folders.
package struct CreationMark {
    private let path: String

    package init(_ layout: Layout) {
        path = "\(layout.stateFolder)/created"
    }

    /// True also if the file cannot be inspected, which is the answer that runs no job.
    package var exists: Bool { (try? FileInfo.ifExists(at: path) == nil) != true }

    package func set() throws(SystemCallError) {
        if !exists { try File.create(path, with: []) }
    }

    package func remove() throws(SystemCallError) { try File.remove(path) }
}
