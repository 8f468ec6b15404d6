import Posix

/// A part of a log that was written between two times, in milliseconds since 1970.
struct LogStep: Equatable {
    /// The position behind the last byte, counted from the first byte ever written. The part begins where the one before
    /// ends.
    var end: Int64
    /// `Int64.min` if unknown.
    var from: Int64
    var to: Int64
}

/// When the parts of a log were written, for lines that do not say so.
///
/// The daemon does not see what programs write. So all that can be known is how long the log was when the daemon looked
/// (see ``LogGrowthNotes``), and when the file was last changed.
struct LogGrowth {
    private var steps: [LogStep]
    private var index = 0

    /// A log of which nothing is known.
    init() {
        steps = []
    }

    init(_ steps: [LogStep]) {
        self.steps = steps
    }

    /// - Parameters:
    ///   - end: the position behind the log's last byte.
    ///   - modified: when the log was last written to.
    init(ofLog path: String, end: Int64, modified: Int64) {
        let noted = LogGrowthNotes.steps(ofLog: path)
        // A log that was truncated has outdated notes.
        steps = (noted.last?.end ?? 0) <= end ? noted : []
        steps.append(LogStep(end: .max, from: min(steps.last?.to ?? .min, modified), to: modified))
    }

    /// Returns the step to which a position belongs, and where in it the position is, as a time. Positions must not
    /// decrease.
    mutating func find(_ position: Int64) -> (step: LogStep, time: Int64)? {
        while index < steps.count, steps[index].end <= position { index += 1 }
        guard index < steps.count else { return nil }
        let step = steps[index]
        guard step.from != .min, step.end != .max else { return (step, step.to) }
        let start = index == 0 ? 0 : steps[index - 1].end
        let share = Double(position - start) / Double(step.end - start)
        return (step, step.from + Int64(share * Double(step.to - step.from)))
    }
}

/// Notes how a log grows, in a hidden file beside it. The daemon does this for programs, whose lines may have no time.
package struct LogGrowthNotes {
    /// The most steps in a file. At this number the file is compacted.
    static let maxSteps = 2_000
    private static let stepBytes = 3 * MemoryLayout<Int64>.size

    private let path: String
    private var count: Int
    /// The size of the log at the last check, and the time of that check.
    private var latest: (end: Int64, at: Int64)?

    /// Continues the notes of an earlier daemon.
    package init(ofLog path: String) {
        self.path = Self.path(ofLog: path)
        let steps = Self.steps(ofLog: path)
        count = steps.count
        latest = steps.last.map { ($0.end, $0.to) }
    }

    private static func path(ofLog path: String) -> String {
        let name = path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex
        return "\(path[..<name]).\(path[name...]).times"
    }

    /// Whether there are notes, as there are for every log that a program has written under the supervisor.
    package static func exist(ofLog path: String) -> Bool {
        // A file that cannot be inspected counts as existing.
        do { return try FileInfo.ifExists(at: self.path(ofLog: path)) != nil } catch { return true }
    }

    /// Notes how far a log has grown since the last call. Returns its live file if it has.
    ///
    /// - Parameters:
    ///   - isSudden: whether nothing was written between the last call and this moment.
    ///   - now: milliseconds since 1970.
    @discardableResult
    package mutating func look(
        atLog log: String,
        isSudden: Bool,
        now: Int64
    ) throws(SystemCallError) -> LogSegment? {
        guard let live = LogSegment(log, before: nil) else { return nil }
        let end = live.range.upperBound
        if let latest, latest.end > end {
            // The log was truncated or replaced.
            try File.remove(path)
            (count, self.latest) = (0, nil)
        }
        defer { latest = (end, now) }
        guard end > latest?.end ?? 0 else { return nil }
        let from = isSudden ? now : latest?.at ?? live.modifiedMilliseconds
        let step = LogStep(end: end, from: from, to: max(from, min(live.modifiedMilliseconds, now)))
        if count >= Self.maxSteps { try compact() }
        try File.open(path, .appending).writeAll(Self.bytes(of: [step]))
        count += 1
        return live
    }

    /// Compacts the file by at least a quarter.
    private mutating func compact() throws(SystemCallError) {
        let steps = Self.joined(Self.steps(at: path))
        try File.replace(path, with: Self.bytes(of: steps), isDurable: false)
        count = steps.count
    }

    /// Merges adjacent steps that took less time together than most adjacent pairs, which loses the least precision.
    static func joined(_ steps: [LogStep]) -> [LogStep] {
        let durations = zip(steps, steps.dropFirst()).map { $1.to - $0.from }.sorted()
        guard let usual = durations.dropFirst(durations.count / 2).first else { return steps }
        var joined: [LogStep] = []
        var isOpen = false
        for step in steps {
            if isOpen, let last = joined.last, step.to - last.from <= usual {
                joined[joined.count - 1] = LogStep(end: step.end, from: last.from, to: step.to)
                isOpen = false
            } else {
                joined.append(step)
                isOpen = true
            }
        }
        return joined
    }

    /// Returns the steps of a log, the earliest first; none if nobody has noted any.
    static func steps(ofLog path: String) -> [LogStep] { steps(at: self.path(ofLog: path)) }

    private static func steps(at path: String) -> [LogStep] {
        guard let bytes = try? File.read(path, limitInBytes: 2 * maxSteps * stepBytes) else { return [] }
        var steps: [LogStep] = []
        bytes.withUnsafeBytes { bytes in
            for start in stride(from: 0, through: bytes.count - stepBytes, by: stepBytes) {
                let numbers = (0..<3).map { bytes.loadUnaligned(fromByteOffset: start + 8 * $0, as: Int64.self) }
                let step = LogStep(end: numbers[0], from: numbers[1], to: numbers[2])
                // Validate each step, because the node could have damaged the file, and sums of its times would then
                // overflow.
                guard step.end > steps.last?.end ?? 0, 0 <= step.from, step.from <= step.to, step.to < 1 << 52 else {
                    return
                }
                steps.append(step)
            }
        }
        return steps
    }

    private static func bytes(of steps: [LogStep]) -> [UInt8] {
        let numbers = steps.flatMap { [$0.end, $0.from, $0.to] }
        return numbers.withUnsafeBytes { Array($0) }
    }
}
