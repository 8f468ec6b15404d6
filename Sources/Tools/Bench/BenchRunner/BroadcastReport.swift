import Basics
import BenchLoad
import CommandKit
import ControlAPI
import JSON
import Supervision

/// The results of `bench broadcast` for nodes that it has joined as a peer.
struct BroadcastReport {
    private let load: BroadcastLoad
    private let sources: [NodeName]
    private let nodes: [NodeName]
    /// The nodes that have sent transactions to the bench, so that it could see them arrive.
    private let watched: [NodeName]
    private let ledger: BroadcastLedger
    /// From the first submission until the last transaction was on all nodes.
    private let duration: Duration
    /// TRANSACTION messages between the nodes; nil if some nodes do not count them.
    private let copies: Int?
    /// The nodes that have not told their count. A private node has no port at which to ask.
    private let uncounted: [NodeName]
    /// The nodes whose count may have begun anew.
    private let restarted: [NodeName]
    /// The nodes that have lost their connection to the bench, and whose pool could not be read.
    private let unchecked: [NodeName]
    /// The reason why the first refused transaction was refused.
    private let firstError: String?
    /// How long the bench has sent, if that was less than planned.
    private let shortenedTime: Duration?
    private let labels: NodeLabels

    /// - Parameters:
    ///   - copies: the TRANSACTION messages that each node has sent, including those to the bench.
    ///   - restarted: the nodes that have lost their process during the run; nil if the daemon cannot tell.
    init(_ bench: BroadcastBench, copies: [Int?], restarted: [NodeName]?, labels: NodeLabels) {
        self.labels = labels
        self.restarted = restarted ?? bench.disconnected.sorted().map { bench.targets[$0].name }
        unchecked = bench.unchecked.sorted().map { bench.targets[$0].name }
        load = bench.load
        nodes = bench.targets.map(\.name)
        sources = bench.sources.map { bench.targets[$0].name }
        watched = bench.places.sorted(on: \.value).map { bench.targets[$0.key].name }
        ledger = bench.ledger
        duration = (ledger.lastComplete ?? bench.start) - (ledger.firstDue ?? bench.start)
        uncounted = zip(nodes, copies).filter { $1 == nil }.map(\.0)
        let isCounted = uncounted.isEmpty && self.restarted.isEmpty
        self.copies = isCounted ? copies.compactMap(\.self).reduce(0, +) - ledger.copiesSeen : nil
        firstError = bench.firstError
        shortenedTime = bench.shortenedTime
    }

    private var unwatched: [NodeName] { nodes.filter { !watched.contains($0) } }

    private var perSecond: Double {
        duration > .zero ? Double(ledger.broadcastLatencies.count) / duration.seconds : 0
    }

    private var messagesPerTransaction: Double? {
        copies.map { Double(max(0, $0)) / Double(max(1, ledger.sentCount)) }
    }

    func result(_ style: Style) -> SpreadResult {
        let values = ledger.completeCount + ledger.lostCount
        let missed = ledger.lostCount == 0 ? 0 : ledger.missing.reduce(0, +)
        var result = SpreadResult(
            curve: ledger.curve,
            nodes: watched.count,
            values: values,
            valueBytes: load.size,
            pairs: (values * watched.count, missed),
            timeout: load.timeout,
            deliveries: watched.count == nodes.count ? values * (watched.count - 1) - missed : nil
        )
        result.head = lines(style)
        result.document = json
        result.failure = failure
        result.warnings = warnings
        if result.curve.valueCount < values {
            result.notes.append(
                "The times under NODES REACHED were measured for only "
                    + "\(Self.grouped(result.curve.valueCount)) of the transactions."
            )
        }
        return result
    }

    private var warnings: [String] {
        var warnings: [String] = []
        if !unwatched.isEmpty {
            warnings.append(
                "The figures leave out \(ReadableText.list(unwatched.map(\.text))), which did not connect to the bench."
            )
        }
        if let shortenedTime {
            warnings.append("The bench stopped sending after \(shortenedTime.brief) of the planned \(load.seconds) s.")
        } else if let rate = load.rate, ledger.sentCount * 10 < rate * load.seconds * 9 {
            warnings.append(
                "Only \(Self.grouped(ledger.sentCount)) of \(Self.grouped(rate * load.seconds)) transactions were sent in time."
            )
        }
        if ledger.foundCount > 0 {
            warnings.append(
                "The times of \(ReadableText.count(ledger.foundCount, "arrival")) are not known, because the bench found them "
                    + "only in the pools at the end. Latency and throughput leave those transactions out."
            )
        }
        if !unchecked.isEmpty {
            warnings.append(
                "The bench lost its connection to \(ReadableText.list(unchecked.map(\.text))) and could not read the pool, "
                    + "so what counts as lost may be there."
            )
        }
        return warnings
    }

    var notes: [String] {
        let unmeasured = "not measured, because they sent the bench nothing: \(labels.list(unwatched))"
        let refusals = firstError.map { ["refused: \($0)"] } ?? []
        return refusals + (unwatched.isEmpty ? [] : [unmeasured])
    }

    private var failure: Failure? {
        guard ledger.lostCount > 0 else { return nil }
        let behind = zip(watched, ledger.missing).filter { $0.1 > 0 }.map { "\(labels.label(of: $0.0)) lacks \($0.1)" }
        return Failure(
            .failed,
            "lost \(ReadableText.count(ledger.lostCount, "transaction")): \(ReadableText.list(behind))",
            advice: "To see whether the missing transactions arrive later, type: supervisor wait --converged"
        )
    }

    private func lines(_ style: Style) -> [String] {
        let rate = load.rate.map { "\(Self.grouped($0)) per second" } ?? "as many as possible"
        let from = sources.count == 1 ? sources[0].text : "\(sources.count) nodes (round-robin)"
        let to = ReadableText.count(watched.count, "node")
        let time = shortenedTime?.brief ?? "\(load.seconds) s"
        let head = "transactions sent: \(rate) for \(time), \(load.size) bytes each, from \(from), to \(to)"
        var table = Table([("", .left)] + LatencyQuantiles.shown.map { ($0.name, .right) })
        table.append(Self.row("time until acknowledged", ledger.successLatencies))
        table.append(Self.row("time until on all nodes", ledger.broadcastLatencies))
        return [head, ""] + table.lines(style) + ["", summary, messages]
    }

    private static func row(_ name: String, _ samples: [Duration]) -> [Table.Cell] {
        let quantiles = LatencyQuantiles(samples)
        let cells = LatencyQuantiles.shown.map { _, _, share in
            Table.Cell(quantiles.map { milliseconds($0.quantile(share)) } ?? "-")
        }
        return [Table.Cell(name)] + cells
    }

    private var summary: String {
        var parts = [
            "\(Self.grouped(ledger.sentCount)) sent",
            "\(Self.grouped(ledger.lostCount)) lost", "\(Self.grouped(ledger.duplicateCount)) duplicated",
        ]
        if ledger.rejectedCount > 0 { parts.append("\(Self.grouped(ledger.rejectedCount)) refused") }
        if ledger.unansweredCount > 0 { parts.append("\(Self.grouped(ledger.unansweredCount)) not answered") }
        return parts.joined(separator: ", ")
            + "; throughput to all nodes: \(Self.grouped(Int(perSecond.rounded()))) per second"
    }

    private var messages: String {
        guard let messages = messagesPerTransaction else {
            if !restarted.isEmpty {
                return
                    "messages per transaction: unknown, because \(ReadableText.few(restarted.map(\.text))) dropped out"
            }
            if uncounted == nodes { return "messages per transaction: these nodes do not count them" }
            return "messages per transaction: unknown, "
                + "because no message count is available from \(ReadableText.few(uncounted.map(\.text)))"
        }
        let perNode = messages / Double(max(1, nodes.count - 1))
        return "\(ReadableText.decimal(messages, places: 2)) messages per transaction, "
            + "which is \(ReadableText.decimal(perNode, places: 2)) per receiving node"
    }

    /// Returns the duration with about three digits.
    private static func milliseconds(_ duration: Duration) -> String {
        let value = duration.seconds * 1_000
        return (value >= 100 ? grouped(Int(value.rounded())) : ReadableText.decimal(value, places: 2)) + " ms"
    }

    /// `12,345`.
    private static func grouped(_ number: Int) -> String {
        var text = String(number)
        var place = text.count - 3
        while place > 0 {
            text.insert(",", at: text.index(text.startIndex, offsetBy: place))
            place -= 3
        }
        return text
    }

    private var json: JSONValue {
        let rounded = { (value: Double) in JSONValue.decimal((value * 1_000).rounded() / 1_000) }
        return [
            "nodes": .nodes(nodes), "watched": .nodes(watched),
            "from": .nodes(sources), "rate": .optional(load.rate, JSONValue.integer),
            "seconds": .integer(load.seconds), "size": .integer(load.size), "sent": .integer(ledger.sentCount),
            "stored_on_all": .integer(ledger.completeCount), "per_second": rounded(perSecond),
            "success_milliseconds": LatencyQuantiles(ledger.successLatencies)?.json ?? .null,
            "all_nodes_milliseconds": LatencyQuantiles(ledger.broadcastLatencies)?.json ?? .null,
            "messages_per_transaction": messagesPerTransaction.map(rounded) ?? .null,
            "lost": .integer(ledger.lostCount), "duplicated": .integer(ledger.duplicateCount),
            "refused": .integer(ledger.rejectedCount), "not_answered": .integer(ledger.unansweredCount),
        ]
    }
}
