import Basics
import CommandKit
import ControlAPI
import HuntStories
import JSON
import LiveValues
import Posix
import Supervision
import Workload

/// `send` for nodes that hunt.yaml describes.
struct SendValue {
    /// How often the page hears of new sightings.
    private static let reportInterval: Duration = .milliseconds(50)

    private let invocation: Invocation
    private let status: ClusterStatus
    private let poller: ValuePoller
    private let writers: [NodeName]
    private var cluster: LiveCluster { poller.cluster }
    private var plan: HuntPlan { cluster.plan }

    init(_ cluster: LiveCluster, _ status: ClusterStatus, _ invocation: Invocation) throws(Failure) {
        self.invocation = invocation
        self.status = status
        let named = try Send.namedNode(invocation).map { [$0] }
        writers = try status.writers(named, by: cluster.plan)
        // The command's own deadline ends the reads.
        poller = ValuePoller(cluster, timeout: .seconds(APICall.maxSeconds))
        if !cluster.plan.keep.needs.writes.storesValues, !invocation.arguments.operands.isEmpty {
            throw .usage(
                "with `keep: \(cluster.plan.keep.name)`, a write takes no value; leave it out",
                of: invocation.verb
            )
        }
    }

    // MARK: Writing

    /// Writes a value, and prints it. If the nodes count or make ids, it prints their answer instead.
    private func write(_ text: String) throws(Failure) -> (value: ValueLedger.Value, id: String) {
        let (call, value) = try poller.write(
            text,
            key: ClientRequest.key(1),
            trying: writers,
            until: invocation.deadline
        )
        guard let value else { throw poller.failure(ofWrite: call) }
        let id = plan.keep.needs.writes.storesValues ? text : call.answer.values.first ?? call.answer.text
        if !invocation.wantsJSON { try invocation.console.print(ReadableText.harmless(id)) }
        return (value, id)
    }

    /// Returns why reads cannot find a value; nil if they may.
    private func obstacle(toFinding text: String) -> String? {
        let isUsual = text.count > 1 && text.hasPrefix("v") && text.dropFirst().allSatisfy { $0.isASCII && $0.isNumber }
        if isUsual || plan.dialect.valueTraits.findsAnyValue { return nil }
        return "the supervisor will not recognise this value when it reads from the nodes. "
            + "It looks only for a v followed by digits, such as v12. To trace or compare other values, "
            + "add the key `each` under `read` in hunt.yaml, with a pattern that matches them"
    }

    func send(_ text: String) throws(Failure) {
        let (value, id) = try write(text)
        if invocation.wantsJSON { try invocation.console.print(["ids": .strings([id])] as JSONValue) }
        if let obstacle = obstacle(toFinding: text) { return invocation.console.note(obstacle) }
        let wave = wave(of: value)
        guard plan.showsWrites, try report(wave) else { return }
        cluster.client.cancelAll()
        // A page is watching. The caller must not wait for the wave, which a partition may hold up.
        try reporting(CurrentProcess.continueInBackground(exitingWith: 0))
        // An event loop hears only the signals of the process that has made it.
        let own = try LiveCluster(plan, status, in: cluster.control.layout, invocation, since: cluster.origin)
        let end = max(invocation.deadlineForNodes(), MonotonicClock.now() + cluster.waits.settle)
        try SendValue(own, status, invocation).follow(value, wave, until: end, onlyWhileWatched: true)
    }

    func sendLines() throws(Failure) {
        var input = InputLines(of: try reporting(.standardInput()))
        var ids: [String] = []
        var failures = 0
        for number in 1... {
            let signals = cluster.loop.signals.rawValue
            let sources = [input.rawValue, signals]
            if !input.hasLine, try reporting(Readable.which(of: sources, until: .distantFuture)).contains(signals) {
                throw .interrupted
            }
            guard let line = try input.nextLine() else { break }
            let text = String(decoding: line, as: UTF8.self)
            if text.allSatisfy(\.isWhitespace) { continue }
            do throws(Failure) {
                guard line.count <= InputLines.maxLineBytes else {
                    throw Failure(.failed, "the line is longer than \(InputLines.maxLineBytes) bytes")
                }
                ids.append(try write(text).id)
            } catch let error where error.exitCode == .failed {
                failures += 1
                invocation.console.report(error.prefixed(with: "line \(number)").advising(nil))
            }
        }
        if invocation.wantsJSON { try invocation.console.print(["ids": .strings(ids)] as JSONValue) }
        if let obstacle = ids.lazy.compactMap(obstacle).first { invocation.console.note(obstacle) }
        if failures == 0 { return }
        let all = ReadableText.count(failures + ids.count, "write")
        throw Failure(ids.isEmpty ? .failed : .someOnly, "\(failures) of \(all) failed")
    }

    // MARK: Following

    private func wave(of value: ValueLedger.Value) -> Wave {
        let sent = Int(Timestamp.now().milliseconds) - Int((cluster.now - value.write.lowerBound) / .milliseconds(1))
        return Wave(
            of: value.count.map(String.init) ?? value.text,
            from: value.origin,
            sentMilliseconds: sent
        )
    }

    /// Returns whether a page or a recording waits for more.
    private func report(_ wave: Wave) throws(Failure) -> Bool {
        let answer = try cluster.control.request(APICall(.reportWave, body: wave.json.bytes()))
        return try ControlClient.read(FieldReader(parsing: answer).bool("watched"))
    }

    private func follow(_ value: ValueLedger.Value, _ wave: Wave, until end: Instant, onlyWhileWatched: Bool)
        throws(Failure)
    {
        poller.follow(value, at: cluster.readers(in: status))
        var wave = wave
        var reported = 0
        while !poller.ledger.open.isEmpty {
            try poller.poll(for: Self.reportInterval)
            if MonotonicClock.now() >= end { return }
            wave.seen = poller.ledger.values[0].arrivals.dropFirst(reported).map {
                Wave.Sighting(at: $0.node, afterSeconds: $0.time.upperBound.seconds)
            }
            reported += wave.seen.count
            if try !report(wave), onlyWhileWatched { return }
        }
    }

    func trace(_ text: String) throws(Failure) {
        try plan.requireReads(toTell: "how a value spreads")
        if let obstacle = obstacle(toFinding: text) { throw .usage(obstacle, of: invocation.verb) }
        let (written, id) = try write(text)
        let wave = wave(of: written)
        _ = try report(wave)
        try follow(written, wave, until: invocation.deadlineForNodes(), onlyWhileWatched: false)
        let value = poller.ledger.values[0]
        let lacking = value.awaited.keys.sorted()
        try show(value, id: id, lacking: lacking)
        guard let first = lacking.first else { return }
        let labels = invocation.console.labels
        let evidence: Sentence = value.awaited[first]?.lastRead.map { "\n\(cluster.evidence($0))" } ?? ""
        throw Failure(
            .timedOut,
            "timed out: no read has shown the value on \(labels.few(lacking))\(evidence)",
            advice: status.mesh.faults.isEmpty
                ? "Wait for it with: supervisor wait --converged" : "Clear the faults with: supervisor heal"
        )
    }

    private func show(_ value: ValueLedger.Value, id: String, lacking: [NodeName]) throws(Failure) {
        let origin = value.origin
        if invocation.wantsJSON {
            let seen = value.arrivals.map { node, time -> JSONValue in
                [
                    "node": .node(node), "after_seconds": .seconds(time.upperBound),
                    "lacked_seconds": .seconds(time.lowerBound),
                ]
            }
            let document: JSONValue = [
                "ids": .strings([id]), "origin": .node(origin), "seen": .array(seen), "lacking": .nodes(lacking),
            ]
            return try invocation.console.print(document)
        }
        var table = Table([("NODE", .left), ("LACKED IT AT", .right), ("HAD IT AT", .right)])
        for (node, time) in value.arrivals {
            let lacked = time.lowerBound > .zero ? ReadableText.span(time.lowerBound) : "-"
            table.append([node.text, lacked, ReadableText.span(time.upperBound)].map { Table.Cell($0) })
        }
        let nodes = ReadableText.count(cluster.readers(in: status).count, "ready node")
        let summary =
            "the value was written to \(origin), and read from \(value.arrivals.count) of \(nodes). "
            + "The supervisor only asks each node for the value, so it cannot show which route the value took"
        let caveat =
            "if a node asks other nodes in order to answer a read, as in a DHT, "
            + "it may return the value without storing it"
        let lines = table.lines(invocation.console.style) + [summary, caveat]
        try invocation.console.print(lines.joined(separator: "\n"))
    }
}
