import Basics
import BenchLoad
import ClusterFiles
import Copies
import EventLoop
import Posix
import Submitting
import Supervision
import Transport
import WebSocket
import WireCalls

/// A node under test.
package struct CheckedNode: Sendable {
    /// `node-1`, or the address of a node that somebody else has started.
    package let name: String
    package let address: WebSocketURL
    /// Its folder; nil if somebody else has started it.
    package let folder: String?
    /// The folder in which its program runs, if `directory` names another than its own.
    package var directory: String?
    /// Where it is in a copy with a loopback of its own; nil if its address tells.
    let actualAddresses: [SocketAddress]?

    package init(name: String, address: WebSocketURL, folder: String? = nil, actualAddresses: [SocketAddress]? = nil) {
        self.actualAddresses = actualAddresses
        self.name = name
        self.address = address
        self.folder = folder
    }
}

/// What the supervisor knows and does about the first node, if it has started it.
package struct NodeControl {
    package struct Condition: Equatable, Sendable {
        package var crashCount: Int
        /// How the process has ended the last time: `code 1`; nil if it never has.
        package var lastExit: String?
        /// Whether the program accepts connections on its port, in whatever protocol.
        package var isReady: Bool
        /// The reason why the program is not ready, such as `listens on 8099, not on its PORT 4001`; nil if it is unknown.
        package var reason: String?
        /// What the daemon advises about the last exit; nil if it knows nothing.
        package var exitAdvice: String?

        package init(crashCount: Int, lastExit: String?, isReady: Bool, reason: String?, exitAdvice: String? = nil) {
            self.exitAdvice = exitAdvice
            self.crashCount = crashCount
            self.lastExit = lastExit
            self.isReady = isReady
            self.reason = reason
        }
    }

    package struct Log: Equatable, Sendable {
        /// The last lines, without stack traces.
        let lines: [String]
        /// The last error.
        let crash: CrashReason?

        package init(lines: [String], crash: CrashReason?) {
            self.lines = lines
            self.crash = crash
        }
    }

    let original: TemporaryMesh.Original
    /// The node's command, in which a script's source file is named.
    let arguments: [String]
    let restart: () throws(CheckError) -> Void
    let condition: () throws(CheckError) -> Condition
    /// Returns what the node has logged since the last call.
    let newLog: () -> Log
    /// Returns why a node of the mesh keeps crashing; nil if none does, or if nobody knows.
    var repeatedCrash: () throws(CheckError) -> String? = { nil }

    package init(
        original: TemporaryMesh.Original,
        arguments: [String],
        restart: @escaping () throws(CheckError) -> Void,
        condition: @escaping () throws(CheckError) -> Condition,
        newLog: @escaping () -> Log
    ) {
        self.original = original
        self.arguments = arguments
        self.restart = restart
        self.condition = condition
        self.newLog = newLog
    }
}

/// Plays the clients and peers of a node, to find out which rules it keeps.
///
/// A rule's check is a function that reads from top to bottom: it sends something and waits for what has to follow. The
/// event loop runs only while it waits. Peers keep listening after their check, so that a node that cannot bear a lost
/// peer fails only where that is the subject.
package final class NodeCheck {
    /// How long a node may take to react.
    static let timeout: Duration = .seconds(4)
    /// How long a program may take to start.
    static let startTimeout: Duration = .seconds(10)
    /// How long to wait for what must not happen.
    static let quiet: Duration = .milliseconds(100)
    /// The interval for polling something that causes no event, such as a file.
    static let pause: Duration = .milliseconds(25)
    /// How long to wait at the end until the nodes have closed their connections.
    private static let closeTimeout: Duration = .milliseconds(500)

    package let nodes: [CheckedNode]
    let control: NodeControl?
    /// How the nodes see the loopback on which the peers listen.
    var loopback = Loopback()
    /// The two other nodes of the mesh while the check plays them.
    var standIns: [Peer] = []
    let loop: EventLoop
    let transport: Transport
    var transactions: BenchTransactions
    private var lastTransaction = 0
    var peers: [Peer] = []
    var clients: [UInt64: Client] = [:]
    /// What the current check has sent and received.
    var transcript = Transcript()
    /// How the node has started; nil if somebody else has started it.
    var start: NodeStart?
    /// The verdicts, and the crashes of the node, before the current check.
    private(set) var earlierVerdicts: [RuleVerdict] = []
    private(set) var earlierCrashCount = 0
    private let finalDeadline: Instant
    private var isInterrupted = false
    let guest: MeshGuest
    let token: String?
    private var signals: SignalSource?

    /// - Parameters:
    ///   - control: nil for a node that somebody else has started.
    ///   - end: when to give up; nil for never.
    ///   - credentials: nil if the nodes have no token.
    package init(
        _ nodes: [CheckedNode],
        _ control: NodeControl?,
        until end: Instant?,
        credentials: NodeCredentials? = nil
    ) throws(CheckError) {
        precondition(!nodes.isEmpty, "there is a node to check")
        self.nodes = nodes
        self.control = control
        finalDeadline = end ?? .distantFuture
        var random = SystemRandomNumberGenerator()
        transactions = BenchTransactions(run: random.next(), size: BenchTransactions.smallest, at: .now())
        loop = try checking(EventLoop())
        transport = Transport(loop: loop)
        guest = MeshGuest(secret: credentials?.secret, on: transport)
        // A request has room either for the proof of the secret or for the token.
        token = credentials?.secret == nil ? credentials?.token : nil
        transport.delegate = self
        signals = try checking(
            SignalSource([.interrupt, .terminate, .hangUp], loop: loop) { [unowned self] _ in isInterrupted = true }
        )
    }

    var node: CheckedNode { nodes[0] }

    /// Checks a rule, unless that is impossible after the verdicts on others.
    ///
    /// - Throws: only if the check itself fails, never ``CheckError/broken(_:)`` or ``CheckError/impossible(_:)``.
    package func verdict(on rule: Rule, after verdicts: [RuleVerdict]) throws(CheckError) -> RuleVerdict {
        if rule.setup != .node, control == nil {
            return RuleVerdict(rule, .skipped("needs nodes that the supervisor starts"))
        }
        if let obstacle = rule.obstacle(verdicts) { return RuleVerdict(rule, .skipped(obstacle)) }
        _ = control?.newLog()
        earlierVerdicts = verdicts
        earlierCrashCount = try control?.condition().crashCount ?? 0
        transcript = Transcript()
        for peer in peers { peer.isSubject = false }
        do {
            try rule.check(self)()
            return RuleVerdict(rule, .kept)
        } catch .broken(var finding) {
            try explain(&finding, of: rule)
            return RuleVerdict(rule, finding, after: verdicts)
        } catch .impossible(let reason) {
            return RuleVerdict(rule, .skipped(reason))
        } catch {
            throw error
        }
    }

    /// Closes all connections with the closing handshake, so that no program takes the end for an error.
    package func end() throws(CheckError) {
        transport.stopListening()
        let open = peers.flatMap(\.incoming).filter(\.isOpen).map(\.connection) + clients.values.map(\.connection)
        for connection in open {
            if connection.canSend { connection.close(.normal) } else { connection.drop() }
        }
        let deadline = MonotonicClock.now() + Self.closeTimeout
        try writeOutput()
        while transport.connectionCount > 0, MonotonicClock.now() < deadline {
            try checking(loop.turn(until: deadline))
        }
        signals?.cancel()
    }

    // MARK: Waiting

    /// Waits until the condition holds; returns false if it does not in time.
    ///
    /// - Parameter pause: how often to look if no event announces the change.
    func wait(
        _ duration: Duration = NodeCheck.timeout,
        lookingEvery pause: Duration? = nil,
        until condition: () throws(CheckError) -> Bool
    ) throws(CheckError) -> Bool {
        let deadline = MonotonicClock.now() + duration
        try writeOutput()
        while try !condition() {
            let now = MonotonicClock.now()
            if now >= deadline { return false }
            try checking(loop.turn(until: min(deadline, finalDeadline, pause.map { now + $0 } ?? deadline)))
            if isInterrupted { throw .interrupted }
            if loop.now >= finalDeadline { throw .timedOut }
        }
        return true
    }

    /// Writes what was queued since the last turn of the loop, which would otherwise wait for an event first.
    private func writeOutput() throws(CheckError) {
        try checking(loop.turn(until: .origin))
    }

    /// Gives the node time for what it must not do.
    func waitQuietly(_ duration: Duration = NodeCheck.quiet) throws(CheckError) {
        _ = try wait(duration) { false }
    }

    // MARK: Findings

    /// The finding that the node does not do what is expected.
    ///
    /// - Parameter hint: what is wrong; nil for the hint of the rule.
    func broken(
        _ expected: String,
        butGot received: [String]? = nil,
        hint: String? = nil,
        mistake: GossipMistake? = nil
    )
        -> CheckError
    {
        var finding = Finding(sent: transcript.sent.lines, expected: expected)
        finding.received = received ?? transcript.received.lines
        finding.hint = hint
        finding.mistake = mistake
        return .broken(finding)
    }

    // MARK: Messages

    /// Returns a new TRANSACTION and the number by which it is recognised.
    func newTransaction() -> (number: Int, message: [UInt8]) {
        lastTransaction += 1
        return (lastTransaction, transactions.message(lastTransaction))
    }
}

/// What was said during a check, cut to what a reader wants to see.
struct Transcript {
    struct Side {
        private static let maxLines = 6
        private static let maxCharacters = 240
        /// The most characters shown of a transaction. Its start and its end are enough to tell it from others.
        private static let maxTransactionLength = 100
        private var first: [String] = []
        private var omitted = 0

        mutating func append(_ text: String, isTransaction: Bool = false) {
            guard first.count < Self.maxLines else {
                omitted += 1
                return
            }
            let maxLength = isTransaction ? Self.maxTransactionLength : Self.maxCharacters
            first.append(text.shortened(to: maxLength))
        }

        var lines: [String] { first + (omitted > 0 ? ["and \(omitted) more"] : []) }
    }

    var sent = Side()
    var received = Side()
}

extension String {
    /// Returns the text without its middle if it has more characters than this.
    package func shortened(to maxLength: Int) -> String {
        count > maxLength ? "\(prefix(maxLength * 4 / 5))…\(suffix(maxLength / 5))" : self
    }
}
