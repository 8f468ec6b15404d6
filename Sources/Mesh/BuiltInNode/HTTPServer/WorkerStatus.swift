import Basics
import ControlAPI
import Gossip
import JSON
import Posix

extension Worker {
    /// The document of `GET /status`.
    var status: JSONValue {
        let goal = node.catchUpGoal(now: loop.now)
        return [
            "node": .string(settings.name),
            "address": settings.address.map { .string($0.text) } ?? .null,
            "pid": .number(JSONNumber(CurrentProcess.pid)),
            "version": .string(Version.current),
            "peers": .array(node.peerNames.map(JSONValue.string)),
            "transactions": .number(JSONNumber(node.pool.count)),
            "rejected": .integer(metrics.transactionsRejected),
            "fingerprint": .string(node.pool.summary.fingerprintText),
            "catching_up": .bool(goal != nil),
            "catching_up_to": .optional(goal, JSONValue.integer),
            "readers": .integer(readers.count),
            "links": .number(JSONNumber(node.links.count)),
            "uptime_seconds": JSONNumber((loop.now - started).seconds).map(JSONValue.number) ?? .null,
            "problem": poolFile.failure.map { .string("\($0)") } ?? .null,
            "problems": .strings(problemSentences),
        ]
    }

    /// The text of `GET /metrics` (Prometheus exposition format 0.0.4).
    var metricsText: String {
        let rows: [(name: String, type: String, help: String, value: Int)] = [
            (
                "transactions_stored_total", "counter", "Transactions stored since the start.",
                metrics.transactionsStored
            ),
            ("transactions_duplicate_total", "counter", "Transactions received again.", metrics.duplicatesReceived),
            (
                "transactions_rejected_total", "counter", "Transactions refused as invalid, also by the validator.",
                metrics.transactionsRejected
            ),
            ("copies_sent_total", "counter", "TRANSACTION messages sent to peers.", metrics.copiesSent),
            ("pushes_held_back_total", "counter", "Pushes withheld from slow peers.", metrics.pushesHeldBack),
            ("fault_messages_lost_total", "counter", "Messages that a fault has lost.", metrics.messagesLost),
            (
                "fault_messages_delayed_total", "counter", "Messages that a fault has held back.",
                metrics.messagesDelayed
            ),
            ("pool_transactions", "gauge", "Transactions in the pool.", node.pool.count),
            (
                "catching_up", "gauge", "1 while the node fetches transactions that a peer had when the two linked.",
                node.catchUpGoal(now: loop.now) == nil ? 0 : 1
            ),
            ("readers", "gauge", "Clients that read the feed now.", readers.count),
            ("peers", "gauge", "Peers linked now.", node.peerNames.count),
            ("links", "gauge", "Links open now, WebSocket clients included.", node.links.count),
        ]
        return rows.map { name, type, help, value in
            "# HELP node_\(name) \(help)\n# TYPE node_\(name) \(type)\nnode_\(name) \(value)\n"
        }.joined()
    }
}

/// The node's counters since it started.
struct WorkerMetrics {
    var transactionsStored = 0
    var duplicatesReceived = 0
    var transactionsRejected = 0
    /// TRANSACTION messages sent, pushed or in reconciliation.
    var copiesSent = 0
    /// Transactions not pushed to a peer because it reads too slowly.
    var pushesHeldBack = 0

    var messagesLost = 0
    var messagesDelayed = 0

    mutating func count(_ batch: borrowing TransactionBatch) {
        transactionsStored += batch.newCount
        for item in batch.items {
            switch item.outcome {
            // The node has failed, and the transaction may be a good one.
            case .new, .rejected(.notStored): break
            case .duplicate: duplicatesReceived += 1
            case .rejected: transactionsRejected += 1
            }
        }
    }
}
