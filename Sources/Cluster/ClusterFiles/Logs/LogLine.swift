import JSON
import Posix
import Supervision

/// A line of a node's log.
package struct LogLine: Equatable, Sendable {
    package let node: NodeName
    package let text: String
    /// When the line was written, in milliseconds since 1970: the time in the line itself, or else the best estimate.
    package let milliseconds: Int64
    /// The same, clamped to the period in which the line reached the log. The line itself may begin with an unrelated
    /// time, such as that of an old block.
    var writtenMilliseconds: Int64

    /// The document of `logs --json` and `GET /v1/logs`.
    package var json: JSONValue {
        ["node": .node(node), "time": .string("\(Timestamp(milliseconds: milliseconds))"), "line": .string(text)]
    }

    package init(node: NodeName, text: String, milliseconds: Int64) {
        self.node = node
        self.text = text
        self.milliseconds = milliseconds
        writtenMilliseconds = milliseconds
    }
}

extension Sequence<LogLine> {
    /// Sorts lines by time; lines with equal times keep their order.
    func merged() -> [LogLine] {
        enumerated().sorted { ($0.element.milliseconds, $0.offset) < ($1.element.milliseconds, $1.offset) }.map(
            \.element
        )
    }
}

/// Splits a log's bytes, which arrive in pieces of any size, into lines.
struct LineSplitter {
    /// The most bytes of a line. Longer lines are split.
    static let maxLineBytes = 64 << 10

    private let node: NodeName
    private var partial: [UInt8] = []
    /// The position of the next byte in the whole log.
    private var position: Int64 = 0
    /// The position of the incomplete line.
    private var lineStart: Int64 = 0
    private var clock: LineClock

    init(node: NodeName, clock: LineClock = LineClock()) {
        self.node = node
        self.clock = clock
    }

    /// Returns the lines that these bytes complete.
    ///
    /// - Parameters:
    ///   - position: that of the first byte in the whole log; nil if it follows the bytes before.
    ///   - arrival: when the bytes were written, if that was just now.
    mutating func take(
        _ bytes: some Collection<UInt8>,
        at position: Int64? = nil,
        arrival: Int64? = nil
    ) -> [LogLine] {
        self.position = position ?? self.position
        if partial.isEmpty { lineStart = self.position }
        clock.arrival = arrival
        var lines: [LogLine] = []
        for piece in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated() {
            if piece.offset > 0 {
                self.position += 1
                lines.append(end())
            }
            partial += piece.element
            self.position += Int64(piece.element.count)
            if partial.count > Self.maxLineBytes { lines.append(end()) }
        }
        return lines
    }

    /// Returns the incomplete last line.
    mutating func finish() -> [LogLine] {
        partial.isEmpty ? [] : [end()]
    }

    private mutating func end() -> LogLine {
        if partial.last == UInt8(ascii: "\r") { partial.removeLast() }
        let time = clock.time(of: partial, at: lineStart)
        var line = LogLine(node: node, text: String(decoding: partial, as: UTF8.self), milliseconds: time)
        if let step = clock.step { line.writtenMilliseconds = min(max(time, step.from), step.to) }
        partial.removeAll(keepingCapacity: true)
        lineStart = position
        return line
    }
}

/// Finds out when the lines of a log were written.
struct LineClock {
    /// A line without a time that follows one with a time this soon, in milliseconds, belongs to it, like the lines of a
    /// stack trace.
    private static let maxContinuationGap: Int64 = 20

    var reader = LineTime()
    var growth = LogGrowth()
    /// When the next lines were written, if that was just now.
    var arrival: Int64?
    /// The period in which the latest line was written, if it is known.
    private(set) var step: LogStep?
    /// The time of the last line that had one, and by when that line was written.
    private var stamp: (time: Int64, written: Int64)?
    private var latest: Int64 = 0

    /// - Parameter position: that of the line in the whole log.
    mutating func time(of line: [UInt8], at position: Int64) -> Int64 {
        let found = arrival.map { (step: LogStep(end: .max, from: $0, to: $0), time: $0) } ?? growth.find(position)
        step = found?.step
        let written = found?.time ?? Timestamp.now().milliseconds
        if let own = line.withUnsafeBytes({ reader.read($0, writtenAt: written) }) {
            stamp = (own, found?.step.to ?? .max)
            latest = own
        } else if let stamp,
            found.map({ $0.step.from == .min || $0.step.from - stamp.written <= Self.maxContinuationGap }) ?? true
        {
            latest = stamp.time
        } else if let found {
            latest = found.time
        }
        return latest
    }
}

/// Merges the histories of several logs by time, with one portion of each in memory.
///
/// Lines of the same log keep their order, whatever their times.
package struct LogMerge {
    /// The most lines returned at a time.
    private static let batch = 1_000

    private struct OpenLog {
        let log: LogFile
        var lines: ArraySlice<LogLine> = []
        var hasEnded = false
    }

    private var sources: [OpenLog]

    /// - Parameter logs: positioned with ``LogFile/begin(last:since:)``.
    package init(_ logs: [LogFile]) {
        sources = logs.map { OpenLog(log: $0) }
    }

    /// Returns the next lines, or nil at the end. An empty array means to call again later. Reads at most one portion
    /// of each log.
    package mutating func next() -> [LogLine]? {
        for index in sources.indices where sources[index].lines.isEmpty { read(index) }
        sources.removeAll(where: \.hasEnded)
        if sources.isEmpty { return nil }
        var lines: [LogLine] = []
        while lines.count < Self.batch, let (index, limit) = earliest {
            // Take all lines of this log that come before those of the others.
            repeat {
                if let line = sources[index].lines.popFirst() { lines.append(line) }
            } while sources[index].lines.first.map { $0.milliseconds <= limit } ?? false
        }
        return lines
    }

    /// Whether the next lines can be read only after a running rotation.
    package var isUnsettled: Bool { sources.contains { $0.lines.isEmpty && $0.log.isUnsettled } }

    private mutating func read(_ index: Int) {
        if let lines = sources[index].log.nextOfHistory() {
            sources[index].lines = lines[...]
        } else {
            sources[index].hasEnded = true
        }
    }

    /// Returns the log with the next line, and the time of the next line of any other log; nil while one of them has to
    /// be read first.
    private var earliest: (index: Int, limit: Int64)? {
        var first: (index: Int, time: Int64)?
        var limit = Int64.max
        for (index, source) in sources.enumerated() {
            guard let time = source.lines.first?.milliseconds else { return nil }
            if let known = first, known.time <= time {
                limit = min(limit, time)
            } else {
                if let known = first { limit = min(limit, known.time) }
                first = (index, time)
            }
        }
        return first.map { ($0.index, limit) }
    }
}
