import ClusterFiles
import Posix

/// Tells how long a node's log is when a reply arrives, so that a report can quote the lines that led to it.
package final class NodeLog {
    private let path: String
    private let log: OpenLog
    /// Nil if the node has no process, or has closed its output.
    private let channel: OutputChannel?

    /// Returns nil if the log is missing.
    package init?(at path: String, writtenBy pid: Int32?) {
        guard let log = OpenLog(path) else { return nil }
        self.path = path
        self.log = log
        channel = pid.flatMap { try? OutputChannel.pipe(of: $0) }
    }

    /// The position behind all that the node has written, including what still waited in its pipe.
    var end: Int64? {
        // On a full disk, the quote ends a few lines early.
        try? channel?.flush(
            to: { () throws(SystemCallError) in try File.open(path, .appending) },
            copier: channel?.copier
        )
        return log.end
    }
}
