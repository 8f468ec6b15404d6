import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntRunner
import Inspect
import JSON
import Posix

/// The page of a failed test. It is that of a hunt's finding, for the part of a long test that shows the breach.
struct TestPage {
    private static let maxFaults = 6
    private static let maxMessages = 3_000
    private static let logLines = 40
    /// How long after a witness began its messages are shown.
    private static let aftermath: Duration = .seconds(1)

    private let result: TestResult
    private let breach: Breach
    private let setup: TestSetup
    private let logs: TestLogs
    private let witnesses: [Call]

    init(_ result: TestResult, _ breach: Breach, _ setup: TestSetup, _ logs: TestLogs) {
        (self.result, self.setup, self.logs, witnesses) = (result, setup, logs, result.shownWitnesses)
        self.breach = breach
    }

    /// The times whose messages are shown.
    private var periods: [ClosedRange<Duration>] {
        witnesses.map { $0.began...max($0.ended, $0.began + Self.aftermath) }
    }

    /// The witnesses, the final read of each node, and the faults around them, or else those before the last witness.
    private var excerpt: History {
        var history = result.history
        let end = witnesses.map(\.ended).max() ?? .zero
        let isOneReadEach = Set(history.after.map(\.node)).count == history.after.count
        history.calls = witnesses.filter { !history.after.contains($0) }
        history.after = history.after.filter { isOneReadEach || witnesses.contains($0) }
        let around = history.faults.filter { periods.contains(where: $0.time.overlaps) }
        history.faults = (around.isEmpty ? history.faults.filter { $0.time.lowerBound <= end } : around).suffix(
            Self.maxFaults
        )
        return history
    }

    func document(_ cluster: HuntedCluster) throws(Failure) -> [UInt8] {
        let (history, checker) = (excerpt, result.record.workload.checker)
        let ids = setup.ids
        var run = SavedRun()
        run.naming = setup.plan.id
        let omitted = result.record.requestCount - history.calls.count
        if omitted > 0 {
            run.note(
                "\(ReadableText.count(omitted, "other request")) of the test \(omitted == 1 ? "is" : "are") left out"
            )
        }
        try addMessages(of: cluster, to: &run)
        for call in witnesses {
            for line in logs.lines(until: call, among: witnesses, count: Self.logLines) { run.add(line) }
        }
        for sentence in history.sentences(witnesses: witnesses, writes: checker.needs.writes) {
            run.add(step: sentence.text.text(with: ids), atMicroseconds: microseconds(at: sentence.at))
        }
        run.add(
            step: ReadableText.onOneLine(breach.text.plain),
            atMicroseconds: microseconds(at: witnesses.map(\.ended).max() ?? .zero)
        )
        let promises = [
            checker.name: checker.promise, TestRecord.availability: "requests succeed",
            TestRecord.numbers: "replies have whole numbers in their plain form",
        ]
        let promise = promises[breach.promise] ?? "every node answers reads again after healing"
        run.tell(finding: [
            "start": .string(Timestamp.text(microseconds: result.start)),
            "promise": .string(breach.marking(promise)),
            "command": .string(setup.again),
            "history": history.json(keep: checker.name, breach: breach, ids: ids),
        ])
        return run.document(try cluster.status(), configuration: nil, savedAt: .now())
    }

    private func addMessages(of cluster: HuntedCluster, to run: inout SavedRun) throws(Failure) {
        let all = try cluster.messages(after: 0)
        let ids = setup.ids
        let stamp = { Timestamp.text(microseconds: microseconds(at: $0)) }
        let periods = periods.map { stamp($0.lowerBound)...stamp($0.upperBound) }
        for var message in all.lazy.filter({ message in periods.contains { $0.contains(message.time) } }).prefix(
            Self.maxMessages
        ) {
            (message.from, message.to) = (ids.label(ofPeer: message.from), ids.label(ofPeer: message.to))
            run.add(.message(message))
        }
        guard let oldest = all.first else { return run.note("No message between nodes was recorded") }
        run.note("Only messages from the second after each request are shown")
        if oldest.cursor > 1, periods.contains(where: { $0.lowerBound < oldest.time }) {
            run.note(
                "The messages from before \(ReadableText.span(.microseconds((Timestamp.microseconds(in: oldest.time) ?? 0) - result.start))) were not kept; a test with a lower --rate or --time-limit keeps more"
            )
        }
    }

    private func microseconds(at time: Duration) -> Int64 { result.start + time.nanoseconds / 1_000 }
}
