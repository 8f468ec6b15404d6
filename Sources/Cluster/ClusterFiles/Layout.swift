import Posix
import Supervision

// The files of a cluster, as both the daemon and the commands use them. Layout names their paths.
//
//     Discovery/   finds the cluster that a user means, and a program of their own in it
//     Sources/     lists the project's sources, by git's rules or by the key `sources`
//     Loading/     loads cluster.yaml and a node's `.env`
//     Template/    makes a node's folder from the template
//     State/       state.json, the recent events and the saved pools, which outlive a daemon
//     Bin/         keeps what commands have deleted, for `undelete`
//     Ownership/   tells the cluster's folders and processes from others, and returns root's files to their owner
//     Sockets/     decides where the control socket lies
//     Logs/        reads, follows and rotates the nodes' logs
//     Copy/        makes the temporary copy for `hunt`, `check` and `run`

/// The paths of a cluster's files.
package struct Layout: Equatable, Sendable {
    /// Nil for the working directory, wherever it is moved.
    private let fixedDirectory: String?
    /// The configuration file, if it is not `cluster.yaml`.
    package let file: String?

    /// - Parameters:
    ///   - directory: canonical, without a trailing slash.
    ///   - file: the configuration file, if it is not `cluster.yaml`; absolute, or relative to the directory.
    package init(directory: String, file: String? = nil) {
        fixedDirectory = directory
        self.file = file
    }

    /// Returns the paths of the cluster in the working directory. They stay right if the directory is moved.
    package static func ofWorkingDirectory(file: String?) -> Layout {
        Layout(fixedDirectory: nil, file: file)
    }

    private init(fixedDirectory: String?, file: String?) {
        self.fixedDirectory = fixedDirectory
        self.file = file
    }

    /// The canonical path of the cluster's directory, without a trailing slash.
    package var directory: String {
        // If the directory was deleted, nothing is found or created below this link, even if a new one has its name.
        fixedDirectory ?? (try? CurrentProcess.workingDirectory()) ?? "/proc/self/cwd"
    }

    /// The name of the configuration file, as the user has typed it.
    package var configName: String { file ?? "cluster.yaml" }
    package var configFile: String { path(of: configName) }

    /// The daemon's folder.
    package var stateFolder: String { "\(directory)/.supervisor" }
    /// Locked by the daemon while it runs.
    package var lockPath: String { "\(stateFolder)/lock" }
    /// The process id of the daemon that holds or last held the lock; nil if unknown.
    package var lockHolder: Int32? { try? LockFile.holder(of: lockPath) }
    package var statePath: String { "\(stateFolder)/state.json" }
    package var eventsPath: String { "\(stateFolder)/events.jsonl" }
    /// A file that leads a browser to the page.
    package var pageLinkPath: String { "\(stateFolder)/ui.html" }
    package var daemonLogPath: String { "\(stateFolder)/daemon.log" }

    /// The control socket, or a link to it. ``SocketPlace`` knows where to connect and to listen.
    package var socketPath: String { "\(stateFolder)/\(Self.socketName)" }

    package static let socketName = "control.sock"

    /// A file with the path of the control socket, if the directory's file system has no sockets.
    var socketNotePath: String { "\(stateFolder)/control.path" }
    /// The folder in which `run` keeps the logs of failures.
    package static let failedRunsName = "failed-runs"
    /// The hidden verb that runs the wire process.
    package static let wireVerb = "wire"

    /// Whether a daemon runs here or has left its state or lock.
    package var hasState: Bool { hasRecord || isThere(lockPath) }

    /// Whether there is a state file.
    package var hasRecord: Bool { isThere(statePath) }

    /// Whether there is a control socket. A daemon deletes it at exit, unless it is killed.
    package var hasSocket: Bool { isThere(socketPath) || isThere(socketNotePath) }

    /// Whether a wire process sees all messages between the nodes. Otherwise built-in nodes report theirs on demand.
    package var hasWireSocket: Bool { isThere(path(of: SocketPlace(self).wirePath)) }

    private func isThere(_ path: String) -> Bool {
        do {
            return try FileInfo.ifExists(at: path) != nil
        } catch {
            // Assume that a file which cannot be inspected exists: reading it will report the error.
            return true
        }
    }

    package func nodePath(_ name: NodeName) -> String { "\(directory)/\(name)" }

    /// Whether an absolute path is the folder of any node, or lies below one.
    package func isInNodeFolder(_ path: String) -> Bool {
        let directory = directory
        guard path.isBelow(directory) else { return false }
        let name = path.utf8.dropFirst(directory.utf8.count + 1).prefix { $0 != UInt8(ascii: "/") }
        return NodeName(text: Substring(name)) != nil
    }

    /// Returns an absolute path as cluster.yaml would name it.
    package func name(of path: String) -> String { path.relative(to: directory) }

    /// Lists the entries of the cluster's directory that have the name of a node, in the order of their numbers.
    package func nodesWithFolders() throws(SystemCallError) -> [NodeName] {
        try Directory.list(directory).compactMap(NodeName.init(text:)).sorted()
    }

    package func poolPath(of name: NodeName) -> String { "\(nodePath(name))/transactions.json" }

    package func hasPoolFile(of name: NodeName) -> Bool { (try? FileInfo(at: poolPath(of: name))) != nil }

    /// A node's standard output and standard error.
    package func logPath(of name: NodeName) -> String { "\(nodePath(name))/node.log" }

    /// Where a node's folder is created before it is moved into place.
    package func unfinishedNodePath(_ name: NodeName) -> String { "\(stateFolder)/\(name).new" }

    /// Where a node's folder is moved before it is deleted.
    package func discardedNodePath(_ name: NodeName) -> String { "\(stateFolder)/\(name).old" }

    /// The value of ``ProcessMarker/variable`` for a node's processes.
    package func marker(of name: NodeName) -> String { "\(stateFolder)/\(name)" }

    /// The marker of the commands that run in a node besides its program, so that nobody takes them for the node.
    package func commandMarker(of name: NodeName) -> String { marker(of: name) + "+command" }

    /// Resolves a path relative to the cluster's directory.
    package func path(of path: String) -> String {
        path.hasPrefix("/") ? path : "\(directory)/\(path)"
    }
}
