import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import HuntModel
import JSON

/// Prints the result of a test: the verdict, what proves a failure, and the figures.
struct TestReport {
    private static let logLines = 5
    private static let logLinesOfMishap = 15
    private static let maxFaults = 4
    private static let maxLineLength = 120
    private static let quantiles: [(name: String, share: Double)] = [
        ("median", 0.5), ("95 %", 0.95), ("99 %", 0.99), ("maximum", 1),
    ]

    let result: TestResult
    let setup: TestSetup
    let logs: TestLogs
    private var console: Console { setup.invocation.console }
    private var style: Style { console.style }

    /// Prints the verdict before it saves the files, which may be large.
    func print(savingTo folder: TestFolder) throws(Failure) {
        let wantsJSON = setup.invocation.wantsJSON
        if !wantsJSON {
            try console.print(
                ([headline] + proof + (result.mishap == nil ? [""] + table(figures) : [])).joined(separator: "\n")
            )
        }
        let saved = folder.save((result, summary), logs)
        if wantsJSON {
            try console.print(json(saved))
        } else {
            let again = isValid == true ? nil : setup.again
            let rows = table([("see it", saved.page), ("logs", saved.logs), ("again", again)])
            try console.print(((isValid == true ? [] : [""]) + rows).joined(separator: "\n"))
        }
        if isValid != true { throw Failure.silent(isValid == nil ? .unknown : .failed) }
    }

    private var isValid: Bool? { result.isValid }

    private var summary: TestSummary {
        TestSummary(
            verdict: TestSummary.Verdict(isValid: isValid),
            reason: ReadableText.harmless(reason),
            remarks: remarks,
            figures: result.mishap == nil ? figures.compactMap { name, text in text.map { (name, $0) } } : [],
            command: setup.again
        )
    }

    private var reason: String {
        if let mishap = result.mishap { return mishap.text }
        switch result.ending.verdict {
        case .kept: return result.record.workload.checker.promise
        case .broken(let breach): return ReadableText.onOneLine(breach.text.plain)
        case .unknown(let reason): return ReadableText.onOneLine(reason.plain)
        }
    }

    private var headline: String {
        let tone: Style.Tone = isValid == true ? .good : isValid == false ? .bad : .caution
        return style(tone, TestSummary.Verdict(isValid: isValid).label + ":") + " " + ReadableText.harmless(reason)
    }

    private var advice: String? {
        guard result.ending.wasOverloaded else { return result.mishap?.advice }
        return "This machine may have been overloaded. Try a lower --rate. "
            + "If that does not help, look for an endless loop, or for nodes that forward messages forever"
    }

    /// What Maelstrom would let pass.
    private var leniency: String? {
        guard result.mishap?.call != nil else { return result.breach?.leniency }
        return setup.availability == 1
            ? nil : "Maelstrom goes on, and fails the test only if no request of this type succeeds"
    }

    // MARK: The proof

    private var remarks: [String] {
        [advice, settling, staleness, leniency.map { "Here the supervisor is stricter than Maelstrom. \($0)" }]
            .compactMap(\.self).map(ReadableText.harmless)
    }

    private var proof: [String] {
        let reasoning = result.breach?.anomaly?.sentences.map(\.plain) ?? []
        return [(reasoning + remarks).map { "  \($0)" }, timeline.isEmpty ? [] : [""] + timeline, excerpts].flatMap(
            \.self
        )
    }

    private var settling: String? {
        guard let breach = result.breach, breach.property != .safety, result.ending.settling >= .seconds(1) else {
            return nil
        }
        return
            "The problem was still there \(Int(result.ending.settling.seconds)) s after the last "
            + (result.history.faults.isEmpty ? "request" : "fault and request")
    }

    private var staleness: String? {
        result.breach != nil && result.ending.hasReadStaleState
            ? "seq-kv has answered from an old state, as it may until the node that asks changes something in it" : nil
    }

    /// The witnesses, and the faults before and during them, in order of time.
    private var timeline: [String] {
        let witnesses = result.shownWitnesses.sorted(on: \.began)
        let faults = result.history.faults.filter { fault in
            witnesses.contains { $0.time.overlaps(fault.time) }
                || fault.kind.kills && witnesses.contains { fault.time.lowerBound < $0.began }
        }
        let groups =
            faults.suffix(Self.maxFaults).map {
                (
                    $0.time.lowerBound,
                    [row(style(.caution, $0.active.beginning.text(with: setup.ids)), at: $0.time.lowerBound)]
                )
            } + witnesses.map { ($0.began, rows(of: $0)) }
        let omitted = (result.breach?.witnesses.count ?? 0) - witnesses.count
        let rest = "and \(ReadableText.count(omitted, "more request")), marked in \(TestFolder.history)"
        return groups.sorted(on: \.0).flatMap(\.1) + (omitted > 0 ? [row(style(.faint, rest), at: nil)] : [])
    }

    /// Returns the rows of a request and its reply. Both show their time, so the reader can see which calls overlap.
    private func rows(of call: Call) -> [String] {
        let (trips, answer) = (call.answer.roundTrips, call.answer)
        // A final read polls a log several times. The last poll proves that the message is missing.
        let isPaged = result.breach?.property == .convergence && answer.gist == nil
        guard let last = trips.last else {
            let asked = answer.gist?.asked ?? call.operation.name
            return [row("client → \(call.node)  \(asked): \(answer.text)", at: call.began)]
        }
        let trip = isPaged ? last : trips[0]
        var rows = [row("client → \(call.node)  \(Self.clipped(trip.request.text()))", at: call.began)]
        if let reply = trip.reply.map({ text(of: $0, in: call) }) ?? (result.mishap == nil ? "(\(answer.text))" : nil) {
            // A call has no times for the replies before its last one.
            rows.append(row("client ← \(call.node)  \(reply)", at: isPaged || trips.count == 1 ? call.ended : nil))
        }
        if trips.count > 1, !call.isAcknowledged {
            rows.append(row("then \(last.request.text()): \(answer.text)", at: call.ended))
        }
        return rows
    }

    private func row(_ text: String, at time: Duration?) -> String {
        style(.faint, (time.map(Self.label) ?? "").rightAligned(in: 11)) + "  " + text
    }

    /// A long set is cut off, so the text says what it has of the value that the breach is about.
    private func text(of reply: JSONValue, in call: Call) -> String {
        let (text, values) = (Self.withoutIDs(reply).text(), call.answer.values)
        guard text.utf8.count > Self.maxLineLength, result.record.latencies != nil,
            let value = result.breach?.values.first
        else { return Self.clipped(text) }
        let copies = values.count { $0 == value }
        return Self.clipped(text, to: Self.maxLineLength / 2)
            + " (\(ReadableText.count(values.count, "value")), \(copies == 0 ? "without" : copies == 1 ? "with" : "\(copies) times") \(Self.clipped(value)))"
    }

    /// The logs at the first and the last witness, which usually are the cause and the wrong reply.
    private var excerpts: [String] {
        if let mishap = result.mishap {
            return excerpt("the end of \(mishap.node)'s log", logs.tail(of: mishap.node, lines: Self.logLinesOfMishap))
        }
        let shown = Array(result.shownWitnesses.prefix(1) + result.shownWitnesses.dropFirst().suffix(1))
        return shown.flatMap { call in
            let title = "\(call.node)'s log at \(Self.label(call.ended))"
            return excerpt(title, logs.lines(until: call, among: shown, count: Self.logLines))
        }
    }

    private func excerpt(_ title: String, _ lines: [LogLine]) -> [String] {
        lines.isEmpty ? [] : ["", "  \(title):"] + lines.map { "    " + style(.faint, Self.clipped($0.text)) }
    }

    // MARK: The figures

    private var figures: [(String, String?)] {
        [
            ("requests", requests), ("messages", messages), ("stable latency", latencies), ("faults", faults),
            ("agreement", agreement), ("arguments", programArguments),
        ]
    }

    private var requests: String {
        let (record, types) = (result.record, result.record.tallies.sorted(on: \.key))
        let unanswered = types.reduce(0) { $0 + $1.value.unanswered }
        let errors = record.requestCount - record.successCount - unanswered
        let failures = [
            errors > 0 ? "\(errors) answered with an error" : nil, unanswered > 0 ? "\(unanswered) not answered" : nil,
        ].compactMap(\.self)
        let kinds = types.count > 1 ? " (\(types.map { "\($1.requests) \($0)" }.joined(separator: ", ")))" : ""
        let fate = record.requestCount == 0 ? [] : failures.isEmpty ? ["all succeeded"] : failures
        return (["\(record.requestCount) in \(ReadableText.span(result.duration))\(kinds)"] + fate).joined(
            separator: ", "
        )
    }

    private var messages: String? {
        guard result.ending.messages > 0 else { return "none between the nodes" }
        return result.messagesPerRequest.map {
            "\(ReadableText.decimal($0, places: 1)) per request "
                + "(\(result.ending.messages) in total, not counting messages to or from clients)"
        }
    }

    private var latencies: String? {
        guard isValid == true, let sorted = result.record.latencies?.sorted, !sorted.isEmpty else { return nil }
        return Self.quantiles.map {
            "\($0.name) \(Int(((sorted.quantile($0.share) ?? .zero).seconds * 1_000).rounded())) ms"
        }.joined(separator: ", ")
    }

    private var faults: String? {
        if setup.nemesis.kinds.isEmpty { return nil }
        let counted = Nemesis.Kind.allCases.compactMap { kind -> String? in
            let all = result.history.faults.filter { $0.kind == kind.fault }
            let idle = all.count { !$0.hadEffect }
            let length = all.reduce(Duration.zero) { $0 + $1.length }
            let remark =
                idle == 0 ? "" : idle == all.count ? " (no message tried to cross)" : " (\(idle) had no effect)"
            return all.isEmpty
                ? nil : "\(ReadableText.count(all.count, kind.rawValue)) for \(ReadableText.span(length))\(remark)"
        }
        return counted.isEmpty
            ? "none" + (setup.cluster.nodes == 1 ? ": one node has no links" : "") : counted.joined(separator: ", ")
    }

    private var agreement: String? {
        isValid == true && !result.ending.hasReadStaleState && result.ending.settling >= .milliseconds(100)
            ? "reached \(ReadableText.span(result.ending.settling)) after the last request "
                + "(the supervisor reads until the nodes agree; Maelstrom reads only once, after 10 s)"
            : nil
    }

    /// The words that went to the program. The user may have meant them for the test, as in `--nemesis partition kill`.
    private var programArguments: String? {
        let words = setup.programArguments.map(ReadableText.forShell)
        return words.isEmpty ? nil : Self.clipped(words.joined(separator: " ")) + " (passed to your program)"
    }

    /// Leaves out the rows without a text.
    private func table(_ rows: [(String, String?)]) -> [String] {
        rows.compactMap { name, text in text.map { "  " + style(.faint, name.leftAligned(in: 16)) + $0 } }
    }

    // MARK: JSON

    private func json(_ saved: TestFolder.Saved) -> JSONValue {
        var tallies = JSONObject()
        for (type, tally) in result.record.tallies.sorted(on: \.key) {
            tallies[type] = [
                "count": .integer(tally.requests), "succeeded": .integer(tally.successes),
                "unanswered": .integer(tally.unanswered),
            ]
        }
        let latencies = isValid == true ? result.record.latencies?.sorted ?? [] : []
        let perRequest = result.messagesPerRequest.map { ($0 * 100).rounded() / 100 }
        let quantile = { JSONValue.optional(latencies.quantile($0)?.seconds, JSONValue.seconds) }
        let text = { JSONValue.optional($0, JSONValue.string) }
        return [
            "valid": .optional(isValid, JSONValue.bool), "reason": .string(reason),
            "advice": text(advice),
            "broken": text(result.mishap != nil ? "protocol" : result.breach?.promise),
            "beyond_maelstrom": text(leniency),
            "witnesses": .array(result.shownWitnesses.map { $0.json() }),
            "workload": .string(setup.plan.workload.rawValue),
            "seed": .integer(setup.seed), "seconds": .seconds(result.duration.seconds),
            "requests": .object(tallies), "messages": .integer(result.ending.messages),
            "messages_per_request": .optional(perRequest, JSONValue.decimal),
            "stable_latency_seconds": latencies.isEmpty
                ? .null : ["median": quantile(0.5), "p95": quantile(0.95), "p99": quantile(0.99), "max": quantile(1)],
            "faults": .strings(result.history.faults.map { $0.active.beginning.text(with: setup.ids) }),
            "logs": text(saved.logs), "history": text(saved.history), "page": text(saved.page),
        ]
    }

    // MARK: Text

    /// The ids say nothing to a reader who sees the reply below its request.
    private static func withoutIDs(_ body: JSONValue) -> JSONValue {
        guard var members = body.object else { return body }
        (members["in_reply_to"], members["msg_id"]) = (nil, nil)
        return .object(members)
    }

    private static func clipped(_ text: String, to length: Int = maxLineLength) -> String {
        let start = text.prefix(length)
        return ReadableText.onOneLine(String(start)) + (start.endIndex < text.endIndex ? "…" : "")
    }

    private static func label(_ time: Duration) -> String { ReadableText.decimal(time.seconds, places: 3) + " s" }
}
