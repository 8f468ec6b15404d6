import ControlAPI
import Foundation
import Posix
import Supervision
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct EventLogTests {
    private func withPath(_ body: (String) throws -> Void) throws {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("events-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        try body(path)
    }

    private func record(_ message: String, at path: String) {
        let log = EventLog(path)
        log.record(.supervisor, message: Sentence(message))
        log.flush()
    }

    private func messages(at path: String) throws -> [String]? {
        let left = try RecentEvents.left(at: path)
        return left?.events(after: 0).map(\.message.plain)
    }

    @Test func cursorsGoOnWhereTheLastDaemonEnded() throws {
        try withPath { path in
            record("first", at: path)
            record("second", at: path)
            #expect(EventLog(path).events(after: 0).map(\.cursor) == [1, 2])
            #expect(EventLog(path).events(after: 1).map(\.message) == ["second"])
        }
    }

    @Test func eventsGetTheLabelsOfTheEndOfTheirTurn() throws {
        try withPath { path in
            var entries = [NodeName.first: (label: "web", role: "web")]
            let log = EventLog(path) { NodeLabels(entries: entries, misnamedHosts: [:]) }
            log.record(.nodeAdded, node: "node-1", message: "\(node: "node-1"): created")
            entries["node-1"]?.label = "web-1"
            log.flush()
            let stored = try #require(EventLog(path).events(after: 0).first).message
            #expect(stored.plain == "node-1: created" && stored.labelledText == "web-1: created")
        }
    }

    @Test func whoComesBackTooLateIsToldSo() throws {
        try withPath { path in
            let log = EventLog(path)
            for number in 1...2_002 {
                log.record(.supervisor, message: "\(number)")
                log.flush()
            }
            let oldest = try #require(log.events(after: 0).first?.cursor)
            #expect(oldest > 1)
            #expect(log.events(after: oldest - 1).first?.cursor == oldest)
            let gap = try #require(log.events(after: 1).first)
            #expect(gap.kind == .warning)
            #expect(gap.cursor == oldest - 1)
            #expect(gap.message == "events 2 to \(oldest - 1) are no longer available")
            #expect(log.events(after: 1).dropFirst().first?.cursor == oldest)
            #expect(log.events(after: .max).isEmpty)
        }
    }

    /// A file that has grown too large is cut down to what is kept, and read back as that.
    @Test func theFileKeepsTheNewestOnly() throws {
        try withPath { path in
            let log = EventLog(path)
            let padding = String(repeating: "x", count: 1_800)
            for number in 1...2_500 {
                log.record(.supervisor, message: "\(number) \(padding)")
                log.flush()
            }
            let bytes = try File.read(path, limitInBytes: 16 << 20)
            #expect(bytes.count <= 4 << 20)
            let found = EventLog(path).events(after: 0).map(\.cursor)
            #expect(found.last == 2_500)
            #expect(found == Array((found.first ?? 0)...2_500))
        }
    }

    @Test func aTornLineTakesNoOtherWithIt() throws {
        try withPath { path in
            record("first", at: path)
            let bytes = try File.read(path, limitInBytes: 1 << 20)
            try File.replace(path, with: bytes + Array("{\"cursor\":2,\"ti".utf8))
            record("second", at: path)
            #expect(EventLog(path).events(after: 0).map(\.message) == ["first", "second"])
        }
    }

    /// The end of a cluster: what its last turn has brought is neither lost nor told twice, and nothing comes after it.
    @Test func closingWritesAndTellsWhatIsLeft() throws {
        try withPath { path in
            let log = EventLog(path)
            log.record(.supervisor, message: "last")
            #expect(log.lastCursor == 0, "nobody sees an event before it is written")
            log.close()
            log.record(.supervisor, message: "too late")
            log.flush()
            let told = log.portion(after: 0)
            #expect(told.last == 1)
            #expect(String(decoding: told.text, as: UTF8.self).contains("\"message\":\"last\""))
            let left = try messages(at: path)
            #expect(left == ["last"])
        }
    }

    @Test func whatCouldNotBeWrittenIsMadeUpForLater() throws {
        try withPath { path in
            record("first", at: path)
            let log = EventLog(path)
            // A folder in the file's place refuses to be written.
            try FileManager.default.removeItem(atPath: path)
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
            log.record(.supervisor, message: "second")
            log.flush()
            try FileManager.default.removeItem(atPath: path)
            log.record(.supervisor, message: "third")
            log.flush()
            #expect(try messages(at: path) == ["first", "second", "third"])
        }
    }

    @Test func withoutAFileNothingIsLeft() throws {
        #expect(try messages(at: "/nonexistent/events.jsonl") == nil)
    }
}
