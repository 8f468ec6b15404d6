import JSON
import Testing

@testable import APIDescription
@testable import ControlAPI

@Suite struct MessageBatchTests {
    /// An entry, copied out of its batch.
    private struct Copy: Equatable {
        var header: MessageBatch.Header
        var from = "node-1"
        var to = "node-2"
        var type = "TRANSACTION"
        var text = #"{"type":"TRANSACTION","data":{}}"#

        init(_ header: MessageBatch.Header) {
            self.header = header
        }

        init(_ entry: MessageBatchReader.Entry) {
            header = entry.header
            from = String(decoding: entry.from, as: UTF8.self)
            to = String(decoding: entry.to, as: UTF8.self)
            type = String(decoding: entry.type, as: UTF8.self)
            text = String(decoding: entry.text, as: UTF8.self)
        }
    }

    private static let samples: [Copy] = {
        var counted = Copy(MessageBatch.Header(microseconds: .max, bytes: .max, count: 70_000))
        (counted.text, counted.type) = ("", "")
        var long = Copy(MessageBatch.Header(microseconds: -1, bytes: 5_000, delayMicroseconds: 60_000_000))
        long.text = String(repeating: "x", count: MessageBatch.maxTextBytes)
        var lost = Copy(MessageBatch.Header(microseconds: 1, bytes: 32, isLost: true))
        (lost.from, lost.type) = (String(repeating: "n", count: 255), "ä")
        return [counted, long, lost]
    }()

    private func batch(_ entries: [Copy]) -> MessageBatch {
        var batch = MessageBatch()
        for entry in entries {
            Array(entry.type.utf8).withUnsafeBytes { type in
                Array(entry.text.utf8).withUnsafeBytes { text in
                    batch.append(entry.header, from: entry.from, to: entry.to, type: type, text: text)
                }
            }
        }
        return batch
    }

    private func entries(_ bytes: some Sequence<UInt8>) throws -> [Copy] {
        try Array(bytes).withUnsafeBytes { bytes in
            var reader = MessageBatchReader(bytes)
            var entries: [Copy] = []
            while let entry = try reader.next() { entries.append(Copy(entry)) }
            return entries
        }
    }

    @Test func whatIsWrittenIsRead() throws {
        #expect(try entries(batch(Self.samples).bytes) == Self.samples)
        #expect(try entries([]) == [])
    }

    @Test func aTextIsCutBetweenTwoCharacters() throws {
        var sample = Copy(MessageBatch.Header(microseconds: 0, bytes: 1))
        sample.text = String(repeating: "x", count: MessageBatch.maxTextBytes - 1) + "ä"
        #expect(try entries(batch([sample]).bytes).first?.text == String(sample.text.dropLast()))
    }

    @Test func aLongNameIsCut() throws {
        var sample = Copy(MessageBatch.Header(microseconds: 0, bytes: 1))
        sample.from = String(repeating: "n", count: MessageBatch.maxNameLength + 1)
        let entry = try #require(try entries(batch([sample]).bytes).first)
        #expect([entry.from, entry.to] == [String(sample.from.dropLast()), sample.to])
    }

    @Test(arguments: DropReason.allCases) func aReasonAndALatencyAreReadBack(_ reason: DropReason) throws {
        var sample = Copy(MessageBatch.Header(microseconds: 1, bytes: 1, marks: [.binary, .init(reason)]))
        sample.header.latencyMicroseconds = 70_000
        let read = try entries(batch([sample, sample]).bytes[...])
        #expect(read == [sample, sample])
        #expect(read.first?.header.marks.reason == reason)
    }

    @Test func aBatchThatEndsTooEarlyIsDamaged() throws {
        let bytes = batch(Self.samples).bytes
        // Between two entries, the beginning is a whole batch.
        let ends = (0...Self.samples.count).map { batch(Array(Self.samples.prefix($0))).bytes.count }
        for count in 0...bytes.count {
            if let whole = ends.firstIndex(of: count) {
                #expect(try entries(bytes.prefix(count)) == Array(Self.samples.prefix(whole)))
            } else {
                #expect(throws: DamagedMessageBatch.self) { try entries(bytes.prefix(count)) }
            }
        }
    }

    @Test func anyByteMayBeWrong() {
        let bytes = batch([Self.samples[2], Self.samples[0]]).bytes
        var damaged = 0
        for index in bytes.indices {
            for value in [0, 1, 0x7F, 0xFF] as [UInt8] {
                var changed = bytes
                changed[index] = value
                if (try? entries(changed)) == nil { damaged += 1 }
            }
        }
        #expect(damaged > 0)
    }

    // MARK: Messages

    private let message = NodeMessage(
        cursor: 7,
        time: "2026-11-21T08:33:00.123456Z",
        from: "node-1",
        to: "node-2",
        type: "SAY \"hi\"",
        bytes: 12,
        text: "a\n\u{1}\\"
    )

    @Test func messagesAreReadAsTheyWereWritten() throws {
        var silent = message
        (silent.type, silent.text, silent.isLost, silent.delaySeconds, silent.count) = (nil, nil, true, 0.05, 3)
        silent.reason = "\(node: "node-2") is private"
        silent.latencySeconds = 0.1
        for message in [message, silent] {
            var bytes: [UInt8] = []
            message.write(into: &bytes)
            #expect(try MessageEvent(parsing: bytes) == .message(message))
            let described = try #require(OpenAPI.schemas["Message"]?["properties"]?.object).members.map(\.key)
            let members = try #require(try JSONValue(parsing: bytes).object).members.map(\.key)
            #expect(members == Array(described.prefix(members.count)))
        }
    }

    @Test func eventsNameTheirCursor() throws {
        var bytes: [UInt8] = []
        MessageEvent.skipped(count: 3, lastCursor: 9).serialize(into: &bytes)
        #expect(
            String(decoding: bytes, as: UTF8.self) == "id: 9\nevent: skipped\ndata: {\"cursor\":9,\"skipped\":3}\n\n"
        )
        #expect(try MessageEvent(parsing: #"{"cursor":9,"skipped":3}"#.utf8) == .skipped(count: 3, lastCursor: 9))
        bytes = []
        let unwatched = MessageEvent.unwatched(since: message.time, until: message.time, cursor: 8)
        unwatched.serialize(into: &bytes)
        let data = String(decoding: bytes, as: UTF8.self).split(separator: "\n")[2].dropFirst("data: ".count)
        #expect(try MessageEvent(parsing: data.utf8) == unwatched)
        bytes = []
        MessageEvent.message(message).serialize(into: &bytes)
        #expect(String(decoding: bytes, as: UTF8.self).hasPrefix("id: 7\nevent: message\ndata: {\"cursor\":7,"))
    }
}
