import Posix
import TestSupport
import Testing

@testable import ClusterFiles

@Suite struct LogGrowthTests {
    private func times(_ text: String, _ steps: [LogStep]) -> [Int64] {
        var clock = LineClock()
        clock.growth = LogGrowth(steps)
        var splitter = LineSplitter(node: "node-1", clock: clock)
        return splitter.take(Array(text.utf8), at: 0).map(\.milliseconds)
    }

    @Test func linesWithoutATimeHaveThatOfTheirWriting() {
        let steps = [LogStep(end: 4, from: 100, to: 200), LogStep(end: 6, from: 900, to: 900)]
        #expect(times("a\nb\nc\n", steps) == [100, 150, 900])
    }

    @Test func aStackTraceStaysBehindItsError() {
        let first = "1970-01-01T00:00:05Z error\n"
        let length = Int64(first.utf8.count)
        let steps = [
            LogStep(end: length, from: 5_001, to: 5_001), LogStep(end: length + 5, from: 5_001, to: 5_009),
            LogStep(end: length + 10, from: 9_000, to: 9_000),
        ]
        #expect(times(first + "at x\nmore\n", steps) == [5_000, 5_000, 9_000])
    }

    @Test func whatIsNotedIsFound() throws {
        try withTemporaryFolder { folder in
            let log = "\(folder)/node.log"
            var notes = LogGrowthNotes(ofLog: log)
            try notes.look(atLog: log, isSudden: true, now: 1)
            #expect(LogGrowthNotes.steps(ofLog: log).isEmpty)
            try File.open(log, .appending).writeAll(Array("one\n".utf8))
            #expect(try notes.look(atLog: log, isSudden: true, now: 1_000)?.range == 0..<4)
            #expect(try notes.look(atLog: log, isSudden: false, now: 2_000) == nil)
            // The next daemon.
            notes = LogGrowthNotes(ofLog: log)
            try File.open(log, .appending).writeAll(Array("two\n".utf8))
            try notes.look(atLog: log, isSudden: false, now: 3_000)
            let expected = [LogStep(end: 4, from: 1_000, to: 1_000), LogStep(end: 8, from: 1_000, to: 3_000)]
            #expect(LogGrowthNotes.steps(ofLog: log) == expected)
            try File.open(log, .updating).truncate(toBytes: 0)
            try notes.look(atLog: log, isSudden: false, now: 4_000)
            #expect(LogGrowthNotes.steps(ofLog: log).isEmpty)
        }
    }

    @Test func notesStaySmall() throws {
        try withTemporaryFolder { folder in
            let log = "\(folder)/node.log"
            var notes = LogGrowthNotes(ofLog: log)
            for number in 1...(2 * LogGrowthNotes.maxSteps) {
                try File.open(log, .appending).writeAll(Array("x\n".utf8))
                try notes.look(atLog: log, isSudden: true, now: Int64(number) * 1_000)
            }
            let steps = LogGrowthNotes.steps(ofLog: log)
            #expect(steps.count <= LogGrowthNotes.maxSteps)
            #expect(steps.last == LogStep(end: Int64(4 * LogGrowthNotes.maxSteps), from: 4_000_000, to: 4_000_000))
            #expect(zip(steps, steps.dropFirst()).allSatisfy { $0.end < $1.end && $0.to <= $1.from })
        }
    }

    @Test func stepsThatFollowCloselyAreJoinedFirst() {
        let busy = (1...8).map { LogStep(end: $0, from: $0, to: $0) }
        let quiet = (9...11).map { LogStep(end: $0, from: $0 * 1_000, to: $0 * 1_000) }
        let pairs = (1...4).map { LogStep(end: 2 * $0, from: 2 * $0 - 1, to: 2 * $0) }
        #expect(LogGrowthNotes.joined(busy + quiet) == pairs + quiet)
    }
}
