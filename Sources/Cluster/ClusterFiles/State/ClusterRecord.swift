import Basics
import ClusterConfig
import ControlAPI
import Posix
import Supervision

/// The contents of `state.json`: the nodes with their processes and folders, for the next daemon.
package struct ClusterRecord: Equatable, Sendable {
    /// Raised when a field changes its meaning. Every earlier schema stays readable; see `StateMigration`.
    package static let schema = 2

    /// The version that has written the record.
    package var version = Version.current
    /// The ``Version/compatibility`` of the build that has started the processes; 0 before 0.30.0.
    package var compatibility = Version.compatibility
    /// The cluster's directory when the record was written; empty if that is unknown.
    package var directory: String
    /// Identifies the boot in which the processes were started.
    package var bootID: String
    package var name: String
    /// Ordered by number.
    package var nodes: [NodeRecord]
    /// The faults that the user has set between nodes.
    package var faults = Faults()
    /// The latest address of the page; nil if the cluster never had one.
    package var page: PageRecord?
    /// The addresses of the nodes; nil if they share those of the machine.
    package var hosts: HostBlock?
    /// Whether the hook `setup` has succeeded.
    package var isSetUp = false
    /// Whether the cluster counts as created, even if no node is left; see ``CreationMark``.
    package var isCreated = false
    /// The values of the shell's variables that cluster.yaml refers to, for a later shell that lacks them. They may be secret.
    package var variables: [String: String] = [:]

    package init(
        directory: String,
        bootID: String,
        name: String,
        nodes: [NodeRecord],
        faults: Faults = Faults(),
        page: PageRecord? = nil,
        hosts: HostBlock? = nil
    ) {
        self.directory = directory
        self.bootID = bootID
        self.name = name
        self.nodes = nodes
        self.faults = faults
        self.page = page
        self.hosts = hosts
    }

    /// Returns the identity of a node's recorded process, or nil if it has none.
    ///
    /// The directory may be a copy of a running cluster. So if it differs from the recorded one, the process counts
    /// only if it works in the node's folder: then the cluster was moved, not copied.
    package func identity(of node: NodeRecord, in layout: Layout) -> ProcessIdentity? {
        guard let process = node.process, isFrom(layout) || hasMoved(process, of: node, to: layout) else {
            return nil
        }
        return ProcessIdentity(pid: process.pid, startTicks: process.startTicks, bootID: bootID)
    }

    private func hasMoved(_ process: NodeRecord.Process, of node: NodeRecord, to layout: Layout) -> Bool {
        guard let own = node.workingDirectory else { return process.worksIn(layout.nodePath(node.name)) }
        // A cluster and its copy may share a directory such as `..`.
        return process.worksIn(Directory.resolved(layout.path(of: own))) && !Layout(directory: directory).hasRecord
    }

    /// Returns the variables of a shell, and the recorded ones that it does not set.
    package func variables(under shell: [String: String]) -> [String: String] {
        variables.merging(shell) { _, ofShell in ofShell }
    }

    /// Whether the node's recorded process still runs.
    package func isAlive(_ node: NodeRecord, in layout: Layout) -> Bool {
        (try? identity(of: node, in: layout)?.isAlive()) == true
    }

    /// Whether this build can work with the processes that the recorded daemon has started.
    package var isCompatible: Bool { compatibility == Version.compatibility }

    /// Whether nodes still run that this build cannot work with.
    package func hasIncompatibleNodes(in layout: Layout) -> Bool {
        if isCompatible { return false }
        if nodes.contains(where: { isAlive($0, in: layout) }) { return true }
        // A daemon may be killed before it has recorded a new process. If /proc cannot be read, assume that it was.
        let marked = try? ProcessMarker.processes(of: layout)
        return nodes.contains { marked == nil || marked?[layout.marker(of: $0.name)] != nil }
    }

    /// Whether the directory is a copy of the recorded one, or has been moved, and none of the nodes runs here.
    package func isCopy(in layout: Layout) -> Bool {
        !isFrom(layout) && !nodes.contains { isAlive($0, in: layout) }
    }

    /// Whether the cluster is still in the recorded directory.
    package func isFrom(_ layout: Layout) -> Bool {
        guard directory.isEmpty else { return directory == layout.directory }
        // Schema 1 names no directory, but the folders of a copy have other inodes.
        return nodes.contains { node in
            node.folder == (try? FolderIdentity.inode(FileInfo(at: layout.nodePath(node.name)).identity))
        }
    }
}

/// The address of the page. The next daemon uses it again, so that an open page goes on.
package struct PageRecord: Equatable, Sendable {
    package var port: UInt16
    /// The page's access key. Whoever knows it may do everything that the page does.
    package var key: String

    package init(port: UInt16, key: String) {
        self.port = port
        self.key = key
    }

    package static func makeKey() -> String { String(UInt128.random(in: .min ... .max), radix: 36) }
}

package struct NodeRecord: Equatable, Sendable {
    /// The latest process of the node, running or not.
    package struct Process: Equatable, Sendable {
        package var pid: Int32
        /// The start of the process in clock ticks since the boot.
        package var startTicks: UInt64
        package var startedAt: Timestamp

        package init(pid: Int32, startTicks: UInt64, startedAt: Timestamp) {
            self.pid = pid
            self.startTicks = startTicks
            self.startedAt = startedAt
        }
    }

    package var name: NodeName
    package var aliases = NodeAliases()
    package var role: NodeRole? {
        get { aliases.role }
        set { aliases.role = newValue }
    }
    /// The value of `directory`; nil if the node works in its own folder.
    package var workingDirectory: String?
    /// Whether the node is a job whose latest run has succeeded.
    package var isDone = false
    /// The ids of the folders on which a job has succeeded.
    package var succeededOn: Set<String> = []
    /// Whether the node has the mark of `keep_data`.
    package var isMarked = false
    package var port: Int
    /// Whether the node was added with `--private`, whatever the configuration says.
    package var isPrivateByRequest: Bool
    package var folder: FolderIdentity
    package var process: Process?
    /// How far the wall clock of ``process`` has been moved. The process keeps that offset when the daemon exits.
    package var clockOffsetSeconds = 0
    package var intent: LifecycleRecord.Intent
    package var lastSpawn: SpawnID
    /// The number of restarts by policy.
    package var restarts: Int
    package var lastExit: RecordedExit?
    /// Whether to keep the folder when the node is removed.
    package var keepsFolder = false
    package var membership = Membership.member
    /// The text of the cluster.yaml with which its latest process was started, with defaults and variables filled in;
    /// nil in records of earlier releases.
    package var configuration: String?
    /// The files and variables that the node's latest process started with; nil in the state of earlier releases.
    package var inputs: RecordedInputs?
    /// The command with which a job has last run, if ``configuration`` has another one by now.
    package var commandOfLastRun: [String]?

    package init(
        name: NodeName,
        port: Int,
        isPrivateByRequest: Bool,
        folder: FolderIdentity,
        process: Process? = nil,
        intent: LifecycleRecord.Intent,
        lastSpawn: SpawnID,
        restarts: Int,
        lastExit: RecordedExit? = nil,
        keepsFolder: Bool = false
    ) {
        self.name = name
        self.port = port
        self.isPrivateByRequest = isPrivateByRequest
        self.folder = folder
        self.process = process
        self.intent = intent
        self.lastSpawn = lastSpawn
        self.restarts = restarts
        self.lastExit = lastExit
        self.keepsFolder = keepsFolder
    }
}

extension NodeRecord.Process {
    fileprivate func worksIn(_ folder: String) -> Bool {
        // The link is unreadable if the process has exited or belongs to another user.
        guard let place = try? FileInfo(at: "/proc/\(pid)/cwd", followingLinks: true) else { return false }
        return place.identity == (try? FileInfo(at: folder))?.identity
    }
}

/// How and when a process exited, by the calendar: instants mean nothing after a reboot.
package struct RecordedExit: Equatable, Sendable {
    package var status: ExitStatus
    package var at: Timestamp

    package init(status: ExitStatus, at: Timestamp) {
        self.status = status
        self.at = at
    }
}
