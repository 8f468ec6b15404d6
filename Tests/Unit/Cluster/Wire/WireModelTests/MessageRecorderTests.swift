import Basics
import ControlAPI
import Testing

@testable import WireModel

@Suite struct MessageRecorderTests {
    private static let start = Instant.origin + .seconds(5)

    private func record(
        _ count: Int,
        _ type: String = "A",
        isLost: Bool = false,
        at now: Instant = start,
        in recorder: MessageRecorder
    ) {
        let header = MessageBatch.Header(microseconds: 7, bytes: 10, isLost: isLost)
        for _ in 0..<count {
            Array(type.utf8).withUnsafeBytes { type in
                recorder.record(header, from: "node-1", to: "node-2", type: type, text: type, now: now)
            }
        }
    }

    @Test func beyondTheBudgetMessagesAreCountedByKind() throws {
        let recorder = MessageRecorder(messagesPerSecond: 2, maxBatchBytes: 1_000)
        #expect(recorder.isEmpty && recorder.nextReport == nil)
        record(5, in: recorder)
        record(1, isLost: true, in: recorder)
        record(2, "B", in: recorder)
        #expect(try recorder.lines(now: Self.start) == ["1>2 A 10 A", "1>2 A 10 A"])
        let due = Self.start + .milliseconds(100)
        #expect(!recorder.isEmpty && recorder.nextReport == due)
        #expect(try recorder.lines(now: due).sorted() == ["!1>2 A 10 ", "1>2 A 30  ×3", "1>2 B 20  ×2"])
        #expect(recorder.isEmpty)
    }

    @Test func everythingIsReportedOnRequest() throws {
        let recorder = MessageRecorder(messagesPerSecond: 1, maxBatchBytes: 1_000)
        record(3, in: recorder)
        #expect(try recorder.lines(now: Self.start, all: true) == ["1>2 A 10 A", "1>2 A 20  ×2"])
    }

    /// Even a node whose part is less than one message in a period gets all of it, and silence saves up one second.
    @Test(arguments: [3, 40]) func theBudgetGrowsWithTime(perSecond: Int) throws {
        let recorder = MessageRecorder(messagesPerSecond: perSecond, maxBatchBytes: 1 << 20)
        record(perSecond + 1, in: recorder)
        #expect(try recorder.lines(now: Self.start).count == perSecond)
        var reported = 0
        for period in 1...20 {
            let now = Self.start + .milliseconds(100 * period)
            record(perSecond, "B", at: now, in: recorder)
            reported += try recorder.lines(now: now).count { $0.hasSuffix("B") }
        }
        #expect(reported == 2 * perSecond)
        record(3 * perSecond, "C", at: Self.start + .seconds(60), in: recorder)
        #expect(try recorder.lines(now: Self.start + .seconds(60)).count { $0.hasSuffix("C") } == perSecond)
    }

    @Test func aFullBatchIsNotExceeded() throws {
        let recorder = MessageRecorder(maxBatchBytes: 100)
        record(1_000, in: recorder)
        let lines = try recorder.lines(now: Self.start, all: true)
        #expect(lines.count < 5)
        #expect(lines.last?.hasSuffix("×\(1_000 - lines.count + 1)") == true)
    }

    /// A program may put a new type into every message.
    @Test func theNumberOfKindsIsLimited() throws {
        let recorder = MessageRecorder(messagesPerSecond: 0, maxBatchBytes: 100)
        for number in 0..<10_100 { record(1, "type \(number)", in: recorder) }
        let lines = try recorder.lines(now: Self.start, all: true)
        #expect(lines.count == 10_001)
        #expect(lines.contains("1>2  1000  ×100"))
    }
}
