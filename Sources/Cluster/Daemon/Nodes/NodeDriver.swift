import Basics
import ControlAPI
import Posix
import Supervision

/// Everything that the daemon knows of a node's program, and may ask of it.
///
/// A ``ReportingNode`` asks the program over its link. An ``ObservedNode`` finds out from outside: from the port, the wire
/// and the files. The node, the cluster and the API do not know which of them they talk to.
///
/// A node keeps its driver through all of its processes. It announces readiness with
/// ``Node/readinessChanged(_:)``, pools with ``Node/poolChanged(_:)``, links in ``Cluster/formation`` and messages in
/// ``Cluster/messages``.
protocol NodeDriver: AnyObject {
    typealias Answer = (Result<(id: String, isDuplicate: Bool), APIError>) -> Void

    // MARK: Processes

    /// What the next process has to wait for; nil if it can start.
    var startCondition: StartCondition? { get }
    var environment: NodeEnvironment.Additions { get }
    /// Whether the next process writes to a terminal, instead of straight to its log.
    var usesTerminal: Bool { get }
    /// A process is about to be spawned.
    func willSpawn()
    /// A process was spawned or adopted.
    func attach(to process: NodeProcess)
    /// The process has missed a deadline and is being killed.
    func hung(_ reason: KillReason)
    func exited(_ status: ExitStatus)

    // MARK: Questions

    /// Why the process is not ready; nil if it is, or if nobody knows.
    var complaint: String? { get }
    /// Fills in peers, pool and problems.
    func describe(in status: inout NodeStatus)
    func memoryBytes(of pid: Int32) throws(SystemCallError) -> Int?
    /// Asks the driver to announce everything that has happened so far. Each request has a higher number than the last.
    func sync(request: Int)
    func hasSynced(_ request: Int) -> Bool

    // MARK: Requests

    var intake: Intake { get }
    /// Passes on a TRANSACTION message, and answers with the transaction's identity.
    func submit(_ message: String, answer: @escaping Answer) throws(APIError)
    /// Whether the process reports no messages and knows only cuts, delay and loss, as in the first release.
    var isOutdated: Bool { get }
    /// Sends ``Cluster/faults`` to a program that applies them itself.
    func applyFaults()
    /// ``Cluster/reportRate`` has changed.
    func reportRateChanged()
}

enum StartCondition {
    /// Closed connections block one of the node's ports.
    case freePort
    /// The program may dial only once, so one of its known peers should listen by then.
    case knownPeer
}

/// How a node takes transactions.
enum Intake {
    /// Nobody can connect to it.
    case never
    /// It cannot be reached at the moment.
    case later
    /// The answer means that the program has received the transaction.
    case receives
    /// The answer means that the program has stored the transaction.
    case stores
}
