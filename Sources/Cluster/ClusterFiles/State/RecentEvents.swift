import ControlAPI
import Posix

/// The latest events of a cluster, as in `events.jsonl`: one JSON document per line.
package struct RecentEvents {
    /// The number of events to keep; up to twice as many are held.
    private static let keptEvents = 1_000
    /// When the file exceeds this size, the daemon reduces it to the kept events.
    package static let maxFileBytes = 4 << 20

    /// The events as text, which takes the least memory; few are ever read again.
    private var kept: RecentLines

    package init(of text: [UInt8] = []) {
        kept = RecentLines(keeping: Self.keptEvents, of: text)
    }

    /// Reads the events of an earlier daemon; returns nil if there is no file.
    package static func left(at path: String) throws(SystemCallError) -> RecentEvents? {
        do {
            return RecentEvents(of: try File.read(path, limitInBytes: 2 * maxFileBytes))
        } catch let error where error.isNoSuchPath {
            return nil
        }
    }

    /// Adds events.
    ///
    /// - Returns: the lines to append to the file.
    package mutating func append(_ events: [ClusterEvent]) -> [UInt8] {
        var lines: [UInt8] = []
        for event in events {
            event.json.write(into: &lines)
            lines.append(UInt8(ascii: "\n"))
        }
        kept.append(lines)
        return lines
    }

    /// The cursor of the last event, 0 if there is none.
    package var lastCursor: Int { newestFirst.first { _ in true }?.cursor ?? 0 }

    /// The lines of the events to keep.
    package var newestLines: ArraySlice<UInt8> { kept.newest }

    /// Returns the events after a cursor. If some of them are gone, the first returned event says so.
    package func events(after cursor: Int) -> [ClusterEvent] {
        let newer: [ClusterEvent] = newestFirst.prefix { $0.cursor > cursor }
        return gap(after: cursor, before: newer.last?.cursor) + newer.reversed()
    }

    /// Returns the warning for a client that resumes after an id which nobody has given out here. It then gets all that is kept.
    package static func warning(ofUnknown cursor: Int) -> ClusterEvent {
        let message: Sentence =
            "the id \(cursor) is from an earlier cluster or daemon, whose later entries are no longer available; "
            + "all present ones follow"
        return ClusterEvent(cursor: 0, time: "\(Timestamp.now())", kind: .warning, message: message)
    }

    /// Parses lines lazily. Skips a line that is incomplete because the daemon was killed.
    private var newestFirst: some Sequence<ClusterEvent> {
        kept.newestFirst.lazy.compactMap { try? ClusterEvent(parsing: $0) }
    }

    /// Returns no warning for cursor 0, which asks for all available events.
    private func gap(after cursor: Int, before next: Int?) -> [ClusterEvent] {
        guard let next, cursor > 0, cursor < next - 1 else { return [] }
        let lost: Sentence = "events \(cursor + 1) to \(next - 1) are no longer available"
        return [ClusterEvent(cursor: next - 1, time: "\(Timestamp.now())", kind: .warning, message: lost)]
    }
}

/// The last lines of a growing text, in one array of bytes.
package struct RecentLines {
    private static let lineFeed = UInt8(ascii: "\n")

    /// The number of lines to keep; up to twice as many are held.
    private let kept: Int
    private var bytes: [UInt8] = []
    private var count = 0

    /// - Parameter text: the existing lines; the last one may lack its line feed.
    package init(keeping kept: Int, of text: [UInt8] = []) {
        self.kept = kept
        let (start, count) = Self.start(ofLast: kept, in: text)
        bytes += text[start...]
        self.count = count
        if let last = bytes.last, last != Self.lineFeed { bytes.append(Self.lineFeed) }
    }

    /// Adds lines, each with a line feed.
    package mutating func append(_ lines: [UInt8]) {
        bytes += lines
        count += lines.count { $0 == Self.lineFeed }
        guard count > 2 * kept else { return }
        let (start, count) = Self.start(ofLast: kept, in: bytes)
        bytes.removeSubrange(..<start)
        self.count = count
    }

    /// The lines without line feeds. Each is found only when it is asked for, because most readers want only a few.
    package var newestFirst: some Sequence<ArraySlice<UInt8>> {
        sequence(state: bytes[...]) { rest in
            guard rest.popLast() != nil else { return nil }
            let start = rest.lastIndex(of: Self.lineFeed).map { $0 + 1 } ?? rest.startIndex
            defer { rest = rest[..<start] }
            return rest[start...]
        }
    }

    /// The lines to keep, with line feeds.
    package var newest: ArraySlice<UInt8> {
        bytes[Self.start(ofLast: kept, in: bytes).start...]
    }

    /// Returns the start and the number of the last lines; there may be fewer than wanted.
    private static func start(ofLast wanted: Int, in text: [UInt8]) -> (start: Int, count: Int) {
        var count = 0
        var index = text.endIndex
        while index > text.startIndex {
            // A line feed at the very end does not begin another line.
            let isLineStart = index < text.endIndex && text[index - 1] == lineFeed
            if isLineStart { count += 1 }
            if count == wanted { return (index, count) }
            index -= 1
        }
        return (text.startIndex, text.isEmpty ? 0 : count + 1)
    }
}
