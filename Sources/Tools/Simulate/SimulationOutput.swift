import Basics
import CommandKit
import ControlAPI
import JSON
import Posix
import Simulation

/// Shows the progress of a simulation: as a bar on a terminal, elsewhere as a line for each phase.
struct SimulationProgress {
    private static let pause = Duration.milliseconds(50)

    private let console: Console
    private let nodes: Int
    private var line: LiveLine
    private var shown: SimulationRun.Phase?
    private var nextDrawing = Instant.origin

    init(_ console: Console, nodes: Int) {
        self.console = console
        self.nodes = nodes
        line = LiveLine(console)
    }

    mutating func show(_ run: SimulationRun) {
        if console.isInteractive {
            let now = MonotonicClock.now()
            guard now >= nextDrawing else { return }
            nextDrawing = now + Self.pause
            line.draw(ProgressBar.text(run.progress, label(run)))
        } else if run.phase != shown {
            console.note(label(run))
        }
        shown = run.phase
    }

    mutating func clear() { line.clear() }

    private func label(_ run: SimulationRun) -> String {
        switch run.phase {
        case .forming: "forming the mesh of \(ReadableText.count(nodes, "node"))"
        case .loading: "submitting \(ReadableText.count(run.plan.transactionCount, "transaction"))"
        case .settling: "waiting until all nodes have the same transactions"
        case .over: "done"
        }
    }
}

/// The report of one run.
struct SimulationFigures {
    let report: SimulationReport
    /// The real duration of the run.
    let took: Duration

    func show(_ invocation: Invocation) throws(Failure) {
        guard !invocation.wantsJSON else { return try invocation.console.print(report.json) }
        try invocation.console.print(text(invocation.console.style))
    }

    private func text(_ style: Style) -> String {
        var times = Table([("TIME FOR A TRANSACTION TO REACH", .left), ("MEDIAN", .right), ("SLOWEST", .right)])
        for (name, spread) in [
            ("half of the nodes", report.half), ("99 % of the nodes", report.ninetyNinePercent),
            ("all nodes", report.all),
        ] {
            guard let spread else { continue }
            times.append([
                .init(name), .init(ReadableText.span(spread.median)), .init(ReadableText.span(spread.longest)),
            ])
        }
        var figures = Table([("FIGURE", .left), ("VALUE", .left)])
        for (name, value) in rows { figures.append([.init(name), .init(value)]) }
        return (figures.lines(style) + [""] + times.lines(style)).joined(separator: "\n")
    }

    private var links: String {
        guard let duration = report.formation else { return "\(report.links) at the start of the run" }
        return "\(report.links), formed in \(ReadableText.span(duration)) with \(report.dials) dials"
    }

    private var rows: [(String, String)] {
        var rows = [
            ("nodes up at the end", "\(report.nodes)"),
            ("links", links),
            ("on all nodes", "\(report.everywhere) of \(ReadableText.count(report.transactions, "transaction"))"),
            ("copies per delivery", report.copiesPerDelivery.map { ReadableText.decimal($0, places: 2) } ?? "none"),
            ("last hop", "\(ReadableText.decimal(report.meanLastHop, places: 1)), at most \(report.longestLastHop)"),
            (
                "sent by a node",
                "\(ReadableText.byteCount(report.meanBytes)) on average, "
                    + "at most \(ReadableText.byteCount(report.peakBytes))"
            ),
            ("messages", "\(report.traffic.messages), of these \(report.traffic.lost) lost"),
            (
                "same data everywhere",
                "\(ReadableText.span(report.convergenceTime)) after the run stopped sending transactions "
                    + "and ended any faults"
            ),
        ]
        if report.forgotten > 0 { rows.append(("lost in power cuts", "\(report.forgotten)")) }
        rows.append(("simulated", "\(ReadableText.span(report.length)) in \(ReadableText.span(took))"))
        rows.append(("seed", "\(report.seed), fingerprint \("\(report.fingerprint)".prefix(16))"))
        return rows
    }
}

/// The report of `simulate --seeds`.
struct SimulationSummary {
    private var runs = 0
    private var transactions = 0
    private var deliveries = 0
    private var copies = 0
    private var steps = 0
    private var longestConvergence = Duration.zero
    private var slowestSeed: UInt64 = 0

    mutating func add(_ report: SimulationReport) {
        runs += 1
        transactions += report.transactions
        deliveries += report.deliveries
        copies += report.traffic.copiesToNatives
        steps += report.steps
        guard report.convergenceTime >= longestConvergence else { return }
        longestConvergence = report.convergenceTime
        slowestSeed = report.seed
    }

    func show(_ invocation: Invocation, took: Duration) throws(Failure) {
        guard !invocation.wantsJSON else { return try invocation.console.print(json) }
        let lines = [
            "\(ReadableText.count(runs, "run")) without failure, \(ReadableText.count(transactions, "transaction")), "
                + "\(steps) events, in \(ReadableText.span(took))",
            "all nodes had the same transactions at most \(ReadableText.span(longestConvergence)) "
                + "after the faults ended (slowest: seed \(slowestSeed))",
        ]
        try invocation.console.print(lines.joined(separator: "\n"))
    }

    private var json: JSONValue {
        [
            "schema": 1,
            "runs": .integer(runs),
            "transactions": .integer(transactions),
            "deliveries": .integer(deliveries),
            "copies": .integer(copies),
            "events": .integer(steps),
            "settlement_most": [
                "seconds": .seconds(longestConvergence), "seed": .integer(Int(truncatingIfNeeded: slowestSeed)),
            ],
        ]
    }
}

/// The document that `simulate --json` prints.
extension SimulationReport {
    var json: JSONValue {
        [
            "schema": 1,
            "seed": .integer(Int(truncatingIfNeeded: seed)),
            "fingerprint": .string("\(fingerprint)"),
            "nodes": .integer(nodes),
            "links": .integer(links),
            "dials": .integer(dials),
            "formation_seconds": formation.map(JSONValue.seconds) ?? .null,
            "transactions": .integer(transactions),
            "on_all_nodes": .integer(everywhere),
            "forgotten": .integer(forgotten),
            "deliveries": .integer(deliveries),
            "copies_per_delivery": copiesPerDelivery.map(JSONValue.decimal) ?? .null,
            "half_seconds": half.map(\.json) ?? .null,
            "most_seconds": ninetyNinePercent.map(\.json) ?? .null,
            "all_seconds": all.map(\.json) ?? .null,
            "last_hop": ["mean": .decimal(meanLastHop), "most": .integer(longestLastHop)],
            "bytes_per_node": ["mean": .integer(meanBytes), "most": .integer(peakBytes)],
            "messages": messages,
            "settlement_seconds": .seconds(convergenceTime),
            "simulated_seconds": .seconds(length),
            "events": .integer(steps),
        ]
    }

    private var messages: JSONValue {
        [
            "transactions": .integer(traffic.copiesToNatives),
            "handshakes": .integer(traffic.handshakes),
            "digests": .integer(traffic.digests),
            "reconciliation": .integer(traffic.reconciliationMessages),
            "other": .integer(traffic.otherMessages),
            "lost": .integer(traffic.lost),
            "duplicated": .integer(traffic.duplicated),
            "reordered": .integer(traffic.reordered),
        ]
    }
}

extension SimulationReport.Spread {
    fileprivate var json: JSONValue { ["median": .seconds(median), "slowest": .seconds(longest)] }
}
