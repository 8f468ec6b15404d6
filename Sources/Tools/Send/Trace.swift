import Basics
import CommandKit
import ControlAPI
import Posix
import Supervision

/// `send --trace`: submits a transaction and watches how it spreads.
enum Trace {
    /// The delay before the first poll of the pools. Polling finds a transaction that arrived without a visible message.
    /// The interval then doubles.
    private static let firstPollInterval: Duration = .milliseconds(250)
    /// How long one poll waits for the pools of all nodes.
    private static let pollTimeout: Duration = .seconds(1)
    /// How long to wait for messages that were sent earlier and are reported later. Nodes report every 5 ms.
    private static let reorderWindow: Duration = .milliseconds(20)

    static func run(
        _ transaction: [UInt8],
        to node: NodeName?,
        _ client: ControlClient,
        _ invocation: Invocation
    ) throws(Failure) {
        // Every node reports its messages once the stream has begun.
        let stream = try EventStream<MessageEvent>(client.layout, client.waiter)
        // Record the pids first. A peer may crash between the node's forwarding of the transaction and its answer.
        let before = try client.status()
        let receipt = try client.submit(transaction, to: node)
        let (id, origin) = (receipt.id, receipt.node)
        if !invocation.wantsJSON { try invocation.console.print(id) }
        if receipt.isDuplicate { invocation.console.note(Send.duplicateNote) }
        var spread = TransactionSpread(of: transaction, id: id, from: origin.text)
        spread.clients = Set(before.nodes.filter(\.isClient).map(\.name.text))
        let reach = try follow(&spread, stream, client, since: before, until: invocation.deadlineForNodes())
        if spread.missed > 0 {
            let messages = ReadableText.count(spread.missed, "message")
            invocation.console.note("\(messages) could not be read one by one; some ways may be missing")
        }
        if spread.hasComparedBeginnings {
            invocation.console.note(
                "only the first 4 KiB were compared, so a transaction that begins alike counts as this one"
            )
        }
        let report = SpreadReport(spread, reach, isDuplicate: receipt.isDuplicate)
        if invocation.wantsJSON {
            try invocation.console.print(report.json)
        } else {
            let console = invocation.console
            try console.print(report.lines(console.style, width: console.width).joined(separator: "\n"))
        }
        if let failure = report.failure(invocation.console.labels) { throw failure }
    }

    /// Reads messages until every node that can be reached has the transaction, or until the deadline.
    private static func follow(
        _ spread: inout TransactionSpread,
        _ stream: EventStream<MessageEvent>,
        _ client: ControlClient,
        since statusBeforeSubmission: ClusterStatus,
        until deadline: Instant
    ) throws(Failure) -> Reach {
        var checkedAt = microsecondsNow
        var status = statusBeforeSubmission
        var reach = Reach(try client.status(), from: spread.origin)
        var pause = firstPollInterval
        var nextPoll = MonotonicClock.now() + pause
        while true {
            let now = MonotonicClock.now()
            if reach.nodes.allSatisfy(spread.has) {
                // A delayed message is reported when it is sent. It counts once a status shows that its way has held.
                guard let last = spread.steps(underWayAt: checkedAt).map(\.arrived).max() else { break }
                nextPoll = min(nextPoll, now + .microseconds(last - microsecondsNow))
            }
            if now >= deadline {
                for step in spread.steps(underWayAt: microsecondsNow) { spread.doubt(step) }
                return reach
            }
            if now >= nextPoll {
                let underWay = spread.steps(underWayAt: exchange(&checkedAt, with: microsecondsNow))
                let earlier = exchange(&status, with: try client.status(syncingFor: pollTimeout))
                for step in underWay where !status.keepsWay(of: step, since: earlier) { spread.doubt(step) }
                reach = Reach(status, from: spread.origin)
                if reach.areAllEqual { break }
                pause = pause * 2
                nextPoll = MonotonicClock.now() + pause
                continue
            }
            switch try stream.next(until: min(deadline, nextPoll)) {
            case .event(let event): spread.add(event)
            case .timeUp: continue
            case .end: throw .noDaemon(client.layout)
            }
        }
        for event in try stream.drain(until: MonotonicClock.now() + reorderWindow) ?? [] { spread.add(event) }
        // The loop does not wait for unreachable nodes, so a delayed message to such a node may never arrive.
        for step in spread.steps(underWayAt: checkedAt) where !reach.nodes.contains(step.node) { spread.doubt(step) }
        return reach
    }

    private static var microsecondsNow: Int64 { Timestamp.now().milliseconds * 1_000 }
}

extension ClusterStatus {
    /// Returns whether the processes that a message passes through are those of an earlier status.
    fileprivate func keepsWay(of step: TransactionSpread.Step, since earlier: ClusterStatus) -> Bool {
        let pids = [self, earlier].map { $0.nodes.filter { [step.from, step.node].contains($0.name.text) }.map(\.pid) }
        return wirePID == earlier.wirePID && pids[0] == pids[1]
    }
}

/// The nodes that a transaction can reach, and why it cannot reach the others.
struct Reach: Equatable {
    /// Ordered by number, the first one included.
    let nodes: [String]
    /// Whether all pools are equal, so that every node has the transaction.
    let areAllEqual: Bool
    let others: [Other]

    struct Other: Equatable {
        let name: String
        /// The state of a node that is not ready, or that no link leads to it.
        let reason: String
    }

    /// - Parameter origin: the node that has the transaction first.
    init(_ status: ClusterStatus, from origin: String) {
        // A node that does not report its peers may be linked with any other.
        let ready = status.readyMembers.map(\.name)
        let reached = NodeName(text: origin).map { status.readyNodes(reachableFrom: $0, unknownPeers: ready) } ?? []
        nodes = status.nodes.map(\.name).filter(reached.contains).map(\.text)
        areAllEqual = status.mesh.isConverged == true && !status.hasUnknownPools
        others = status.members.filter { !reached.contains($0.name) }.map { node in
            Other(name: node.name.text, reason: node.state == .ready ? "no link leads there" : node.state.rawValue)
        }
    }
}
