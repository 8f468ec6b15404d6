import Basics
import ControlAPI
import DaemonNetwork
import JSON
import Posix
import Submitting
import Supervision

/// Everything that the daemon knows of a node's program, and may ask of it.
///
/// A ``ReportingNode`` asks the program over its link. An ``ObservedNode`` finds out from outside: from the port, the wire
/// and the files. A ``PipedNode`` has the wire talk to the program on its standard input and output. The node, the
/// cluster and the API do not know which of them they talk to.
///
/// A node gets a new driver with the first process that has other settings. The driver announces readiness with
/// ``Node/readinessChanged(_:)``, pools and links to the ``MeshTracker``, and messages to the ``MessageLog``.
package protocol NodeDriver: AnyObject {
    typealias Answer = (Result<Receipt, APIError>) -> Void

    // MARK: Processes

    /// What the next process has to wait for; nil if it can start.
    var startCondition: StartCondition? { get }
    var environment: NodeEnvironment.Additions { get }
    /// Whether the next process writes to a terminal, instead of a pipe.
    var usesTerminal: Bool { get }
    /// A process is about to be spawned. The driver may connect its standard streams.
    func willSpawn(_ request: inout SpawnRequest) throws(SpawnError)
    /// A process was spawned or adopted.
    func attach(to process: LatestProcess)
    /// The section `health` has changed, while the process goes on.
    func healthPolicyChanged()
    /// The process has missed a deadline and is being killed.
    func hung(_ reason: KillReason)
    func exited(_ status: ExitStatus)

    // MARK: Questions

    /// Why the process is not ready; nil if it is, or if nobody knows.
    var complaint: String? { get }
    /// Whether waiting will not cure the ``complaint``.
    var cannotGetReady: Bool { get }
    /// Whether the process works with other nodes, and is not ready only because it listens nowhere.
    var seemsToNeedNoPort: Bool { get }
    /// False if nothing could tell whether the process serves, so that it is healthy as long as it runs.
    var isHealthChecked: Bool { get }
    /// Fills in peers, pool and problems.
    func describe(in status: inout NodeStatus)
    /// The bytes that the program has counted itself; nil if it cannot tell.
    var traffic: TrafficPoll<PeerTraffic>? { get }
    func requestTraffic()
    /// Asks the driver to announce everything that has happened so far. Each request has a higher number than the last.
    func sync(request: Int)
    func hasSynced(_ request: Int) -> Bool

    // MARK: Requests

    /// Nil unless the node reports its own pool.
    var member: MeshMember? { get }
    var intake: Intake { get }
    /// Passes on what a client has submitted, and answers with its identity.
    func submit(_ submission: Submission, answer: @escaping Answer) throws(APIError)
    /// Sends the network's faults to a program that applies them itself.
    func applyFaults()
    /// ``MessageLog/rateOfEachNode`` has changed.
    func reportRateChanged()
}

extension NodeDriver {
    func healthPolicyChanged() {}
    var cannotGetReady: Bool { false }
    var seemsToNeedNoPort: Bool { false }
    var isHealthChecked: Bool { true }
    var traffic: TrafficPoll<PeerTraffic>? { nil }
    func requestTraffic() {}
    var member: MeshMember? { nil }

    // Unless a program reports itself, the wire applies the faults and reports the messages, for all nodes at once.
    func applyFaults() {}
    func reportRateChanged() {}
}

/// A JSON object that a client has submitted to a node.
package struct Submission {
    let object: JSONObject
    private let text: String

    init(_ body: [UInt8]) throws(APIError) {
        let value: JSONValue
        do {
            value = try JSONValue(parsing: body)
        } catch {
            throw APIError(.badRequest, "the transaction is not JSON: \(error.description(in: body))")
        }
        guard let object = value.object else { throw APIError(.badRequest, "the transaction is not a JSON object") }
        (self.object, text) = (object, String(decoding: body, as: UTF8.self))
    }

    /// The submitted text as a TRANSACTION message, wrapped if necessary.
    var transactionMessage: String {
        object["type"] == "TRANSACTION" && object["data"] != nil ? text : TransactionClient.message(data: text)
    }
}

/// How a node takes transactions.
package enum Intake {
    /// Nobody can connect to it.
    case never
    /// It cannot be reached at the moment.
    case later
    /// The answer means that the program has received the transaction.
    case receives
    /// The answer means that the program has stored the transaction.
    case stores
}
