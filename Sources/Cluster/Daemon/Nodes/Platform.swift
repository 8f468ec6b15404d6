import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import Planning
import Posix
import Supervision
import Transport

/// The operating system on which the nodes run: a ``LinuxPlatform``, or a simulated one in tests.
package protocol Platform: AnyObject {
    func makeSpawner(for node: Node) -> any Spawner
    func makeDriver(for node: Node) -> any NodeDriver
    /// Closes the files of a removed node, before its folder is deleted.
    func release(_ node: Node)
    func forget(_ node: Node)
    /// Stops watching a log that is about to be deleted.
    func forgetLog(of node: Node)
    /// Checks that the selected nodes have programs, ports and enough open files.
    ///
    /// - Parameter isInUse: whether this daemon has run nodes, so that it stays if the check fails.
    func check(_ needs: MachineNeeds, in configuration: LoadedConfiguration, isInUse: Bool) throws(APIError)
    /// Checks that a program exists which is to run in place of the configured one.
    func check(_ program: NodeProgram, in node: NodeSettings) throws(APIError)
    /// Returns what a process with these settings would be made of now.
    func inputs(of node: NodeSettings, environment: [String: String]) -> ProgramInputs
    /// Records in each node's ledger which files its processes have mapped or opened for writing, and compares the
    /// mapped files with the disk. This reads /proc for every process, which is too slow to do for each status request.
    func observeFiles(of nodes: [Node])
    /// Takes the settings of the cluster as a whole from a new plan.
    func follow(_ plan: ClusterPlan)
    /// Kills the hooks of an earlier daemon, and the processes of nodes that have lost their folders.
    func killRemains(of record: ClusterRecord, withoutFolder: [NodeName]) throws(SystemCallError)
    /// Kills the background processes of nodes, hooks and clients. Returns true when none is left.
    func killStrays() -> Bool
    /// Stops watching the logs. A rotation of a log that is kept goes on, and ``isRotatingLogs`` tells of it.
    func stopWatchingLogs(areToBeDeleted: Bool)
    var isRotatingLogs: Bool { get }
    /// Releases everything, after all nodes have stopped.
    func close(after nodes: [Node])

    /// Passes an event on to the drivers that it concerns.
    func notice(_ event: NetworkEvent)
    /// Takes a connection over which a process wants to report for a node.
    func accept(link connection: Connection, from pid: Int32)
    func findDetachedProcesses()
    /// Measures the memory of those of these nodes whose figures are missing or old.
    func measureMemory(of nodes: [Node])
    /// Adds what the drivers know about all nodes together.
    func describe(in status: inout ClusterStatus)
}

/// Starts, signals and watches the processes of one node.
///
/// It reports an exit with ``Node/mainProcessExited(_:_:)``, and that of the last other process with ``Node/checkRemainingProcesses(of:)``.
package protocol Spawner: AnyObject {
    /// The running process, or the exited one whose group is being cleared.
    var process: LatestProcess? { get }
    /// The same for the state file.
    var record: NodeRecord.Process? { get }
    var hangInspector: (any SilenceInspector)? { get }

    func spawn(_ id: SpawnID) throws(SpawnFailure)
    /// Begins to watch what an earlier daemon has left of the node; nil if there is nothing.
    func adopt(_ recorded: NodeRecord, in record: ClusterRecord) throws(SystemCallError) -> Survivor?
    /// Reports the exit of the main process, as soon as the others have had their time.
    func mainProcessExited(_ id: SpawnID, _ status: ExitStatus)
    /// Signals all processes.
    func send(_ signal: Signal, to id: SpawnID)
    /// Signals only the main process. A server reloads on SIGHUP, but its workers might exit if they got the signal
    /// too.
    func signalMainProcess(_ signal: Signal) throws(SystemCallError)
    /// Keeps the node from replacing peers that stop before it. Returns false if the node is left to run.
    func holdUntilSignalled() -> Bool
    /// Forgets the processes and returns true if all have exited.
    func releaseIfAllExited() -> Bool
    func becameReady()
    /// No process follows.
    func cameToRest()
    /// Waits until the log is closed. FUSE and NFS cannot delete its folder before that.
    func closeOutput(by deadline: Instant)

    /// Runs a hook or a readiness check, with the working directory and the environment of the node's program.
    ///
    /// - Returns: a function that kills the command.
    func run(_ command: [String], timeout: Duration, splitsOutput: Bool, done: @escaping (NodeCommand.Result) -> Void)
        -> () -> Void
    /// Runs a hook in the same way, but inside a seal. `done` also receives what the seal has refused.
    func runSealed(
        _ command: [String],
        timeout: Duration,
        done: @escaping (NodeCommand.Result, RefusedAttempt?) -> Void
    ) -> () -> Void
    /// Runs the hook `setup` in the same way, but in the cluster's directory.
    func setUp(_ command: [String], timeout: Duration, done: @escaping (NodeCommand.Result) -> Void) -> () -> Void
    /// Returns the folder and the variables for a command that the user runs beside the node's program.
    func surroundings() throws(APIError) -> NodeSurroundings
    /// Fills in memory and processor time, and the actual addresses in a copy.
    func describe(in status: inout NodeStatus)
}

/// Examines a program while it does not answer. ``HangInspector`` describes the members.
package protocol SilenceInspector {
    var nextSample: Instant? { get }
    var activity: String? { get }
    var activityAndLastLine: String? { get }
    var wasStopped: Bool { get }
    func sampleIfDue()
    func hungTimeAtDeadline() -> Duration?
    func remark(after reason: Sentence?) -> Sentence?
}

/// The main process of a node, which leads its group.
package struct LatestProcess {
    let spawn: SpawnID
    package let pid: Int32
    /// Whether it has exited, so that its id may be reused.
    let isReaped: Bool
}

/// What a daemon finds of a node that an earlier one has run.
package struct Survivor {
    package enum Kind: Equatable {
        case recorded
        /// The earlier daemon was killed after starting the process, and before recording it.
        case unrecorded
        /// The main process has exited while no daemon was running.
        case lost(hasLeftOthers: Bool)
    }

    let kind: Kind
    let spawn: SpawnID
    let startedAt: Timestamp
}

/// An operation of a job or a hook that the seal has blocked.
package struct RefusedAttempt {
    /// Words such as `tried to reach localhost:5432 (postgres)`.
    let text: String
    /// Whether the command tried to connect to a server on this machine. The command is then treated as failed even if
    /// it exits with 0, because a script may ignore the error of its database client. Other blocked operations, such as
    /// writing a log or checking for updates, are often harmless.
    let isAtLocalServer: Bool
    /// The entry of `allow_outside` that would allow it; nil if the file is unknown.
    let entry: String?
}
