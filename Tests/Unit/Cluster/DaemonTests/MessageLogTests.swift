import Basics
import ControlAPI
import EventLoop
import Testing
import WireModel

@testable import Daemon

@Suite struct MessageLogTests {
    private let loop: EventLoop
    private let log: MessageLog

    init() throws {
        loop = try EventLoop()
        log = MessageLog(loop)
    }

    /// Adds messages with texts of this size.
    private func append(_ count: Int, textBytes: Int = 0) throws {
        var batch = MessageBatch()
        let text = [UInt8](repeating: UInt8(ascii: "x"), count: textBytes)
        for number in 0..<count {
            let header = MessageBatch.Header(microseconds: 1_000_000 + Int64(number), bytes: textBytes)
            text.withUnsafeBytes {
                batch.append(
                    header,
                    from: "node-1",
                    to: "node-2",
                    type: UnsafeRawBufferPointer(rebasing: $0[..<0]),
                    text: $0
                )
            }
        }
        try batch.bytes.withUnsafeBytes { try log.append($0) }
    }

    /// Reads everything after a cursor, a portion at a time.
    private func cursors(after cursor: Int) -> [Int] {
        var (ids, last) = ([Int](), cursor)
        while last < log.lastCursor {
            ids += portion(after: last).ids
            last = log.portion(after: last).last
        }
        return ids
    }

    /// Returns the cursors of one portion, and its first kind of event.
    private func portion(after cursor: Int) -> (ids: [Int], first: Substring?) {
        let lines = String(decoding: log.portion(after: cursor).text, as: UTF8.self).split(separator: "\n")
        let ids = lines.filter { $0.hasPrefix("id: ") }.compactMap { Int($0.dropFirst(4)) }
        return (ids, lines.first { $0.hasPrefix("event: ") })
    }

    @Test func everyMessageIsReadOnce() throws {
        #expect(cursors(after: 0) == [])
        for count in [1, 700, 2, 1_500] { try append(count, textBytes: 40) }
        #expect(cursors(after: 0) == Array(1...2_203))
        #expect(cursors(after: 699) == Array(700...2_203))
        #expect(cursors(after: 2_203) == [])
    }

    @Test func timesHaveMicroseconds() throws {
        try append(2)
        let text = String(decoding: log.portion(after: 0).text, as: UTF8.self)
        #expect(text.contains(#""time":"1970-01-01T00:00:01.000000Z""#))
        #expect(text.contains(#""time":"1970-01-01T00:00:01.000001Z""#))
    }

    @Test(arguments: [100, 4_000]) func theNewestStayWithinTheLimit(textBytes: Int) throws {
        repeat { try append(250, textBytes: textBytes) } while portion(after: 0).ids.first == 1
        #expect(log.memoryBytes <= MessageLog.maxBytes)
        #expect(log.memoryBytes > MessageLog.maxBytes / 2)
        let oldest = portion(after: 0)
        let first = try #require(oldest.ids.first)
        #expect(oldest.first == "event: message", "whoever asks for everything gets what there is")
        let late = portion(after: 1)
        #expect(late.first == "event: skipped")
        #expect(late.ids.prefix(2) == [first - 1, first])
        #expect(cursors(after: log.lastCursor - 300) == Array((log.lastCursor - 299)...log.lastCursor))
    }

    @Test func aDamagedBatchAddsNothing() throws {
        try append(1)
        #expect(throws: DamagedMessageBatch.self) { try [1, 2, 3].withUnsafeBytes { try log.append($0) } }
        #expect(log.lastCursor == 1)
    }

    @Test func aTimeWithoutReadersIsNamed() throws {
        log.readerJoined(rate: .max) {}
        try append(2)
        for _ in 0..<2 {
            log.endWatch()
            log.readerJoined(rate: .max) {}
        }
        #expect(portion(after: 2).first == "event: unwatched")
        try append(1)
        #expect(cursors(after: 0) == [1, 2, 3, 4], "two such times in a row are one")
        #expect(cursors(after: 3) == [4])
        log.isFedOnDemand = false
        log.endWatch()
        log.readerJoined(rate: .max) {}
        #expect(log.lastCursor == 4, "nothing is missing if messages are always reported")
    }

    @Test func itIsWatchedFromTheFirstReaderOn() {
        var changes: [Bool] = []
        log.rateChanged = { [log] in changes.append(log.isWatched) }
        var begun = 0
        for _ in 0..<2 { log.readerJoined(rate: .max) { begun += 1 } }
        log.readerLeft(rate: .max)
        log.readerLeft(rate: .max)
        #expect((begun, changes, log.isWatched) == (2, [true], true), "for a minute more")
    }

    @Test func theFastestReaderDecidesHowManyAreReported() {
        var changes = 0
        log.rateChanged = { changes += 1 }
        log.readerJoined(rate: 100) {}
        #expect(log.perSecond == 100)
        log.readerJoined(rate: .max) {}
        log.readerJoined(rate: 200) {}
        #expect(log.perSecond == MessageRecorder.messagesPerSecond)
        log.readerLeft(rate: .max)
        #expect(log.perSecond == 200)
        log.readerLeft(rate: 200)
        log.readerLeft(rate: 100)
        #expect(log.perSecond == 100, "repeated commands go on as before")
        #expect(changes >= 4)
    }
}
