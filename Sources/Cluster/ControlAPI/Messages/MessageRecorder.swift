import Basics

/// Gathers the messages that a process reports to the daemon. All its connections share one recorder.
///
/// Up to a number of messages a second are reported one by one. Beyond it they are only counted, by link and type, so
/// that watching a busy mesh neither slows it down nor hides anything.
package final class MessageRecorder {
    /// The number of messages that the whole cluster may report one by one in a second.
    package static let messagesPerSecond = 50_000
    /// The number of kinds that are counted apart; messages of further kinds are counted without their type.
    private static let maxKinds = 10_000
    /// Counts are reported, and the budget grows, once in such a period.
    private static let period = Duration.milliseconds(100)
    private static let periodsPerSecond = 10
    /// The marks by which messages are counted apart. As a literal in `record`, the set would allocate for each message.
    private static let countedMarks: MessageBatch.Marks = [.datagram, .anyReason]

    private struct Kind: Hashable {
        let from: String
        let to: String
        let type: String
        let isLost: Bool
        let marks: MessageBatch.Marks
    }

    private let perSecond: Int
    private let maxBatchBytes: Int
    /// How many messages may be reported one by one now, in tenths. After a second of silence it is as many as in a
    /// second, so that a short burst is reported whole.
    private var budget = 0
    private var budgetGrowsAt = Instant.origin
    private var batch = MessageBatch()
    private var counted: [Kind: MessageBatch.Header] = [:]
    private var countsAreDue = Instant.origin

    /// - Parameters:
    ///   - messagesPerSecond: this process's part of the budget.
    ///   - maxBatchBytes: the size of the gathered reports, in bytes, beyond which messages are only counted, too.
    package init(messagesPerSecond: Int = MessageRecorder.messagesPerSecond, maxBatchBytes: Int) {
        perSecond = messagesPerSecond
        self.maxBatchBytes = maxBatchBytes
    }

    /// Returns whether a message that is recorded now is reported with its text.
    package func takesText(now: Instant) -> Bool {
        if now >= budgetGrowsAt {
            let late = (now - budgetGrowsAt).nanoseconds / Self.period.nanoseconds
            let periods = Int(min(late, Int64(Self.periodsPerSecond - 1))) + 1
            budget = min(budget + periods * perSecond, Self.periodsPerSecond * perSecond)
            budgetGrowsAt = now + Self.period
        }
        return budget >= Self.periodsPerSecond && batch.bytes.count < maxBatchBytes
    }

    /// Adds a message. See ``ControlAPI/MessageBatch/append(_:from:to:type:text:)`` for the parameters.
    package func record(
        _ header: MessageBatch.Header,
        from: String,
        to: String,
        type: UnsafeRawBufferPointer,
        text: UnsafeRawBufferPointer,
        now: Instant
    ) {
        if takesText(now: now) {
            budget -= Self.periodsPerSecond
            return batch.append(header, from: from, to: to, type: type, text: text)
        }
        if counted.isEmpty { countsAreDue = now + Self.period }
        // Up to 15 bytes, such a string needs no memory of its own.
        let name = String(decoding: type.prefix(MessageBatch.maxNameLength), as: UTF8.self)
        let (isLost, marks) = (header.isLost, header.marks.intersection(Self.countedMarks))
        var kind = Kind(from: from, to: to, type: name, isLost: isLost, marks: marks)
        if counted.count >= Self.maxKinds, counted[kind] == nil {
            kind = Kind(from: from, to: to, type: "", isLost: isLost, marks: marks)
        }
        let zero = MessageBatch.Header(
            microseconds: header.microseconds,
            bytes: 0,
            count: 0,
            isLost: isLost,
            marks: marks
        )
        counted[kind, default: zero].add(header)
    }

    package var isEmpty: Bool { batch.isEmpty && counted.isEmpty }

    /// The size of the messages that wait to be reported one by one.
    package var byteCount: Int { batch.bytes.count }

    /// When ``take(now:all:_:)`` has something to report; nil if there is nothing.
    package var nextReport: Instant? {
        if !batch.isEmpty { return .origin }
        return counted.isEmpty ? nil : countsAreDue
    }

    /// Passes the bytes of a ``ControlAPI/MessageBatch`` to `send`, unless there is nothing to report, and forgets them.
    ///
    /// - Parameter all: whether to include counts that are not due yet.
    package func take(now: Instant, all: Bool = false, _ send: (UnsafeRawBufferPointer) -> Void) {
        if all || now >= countsAreDue { reportCounted() }
        if batch.isEmpty { return }
        batch.bytes.withUnsafeBytes(send)
        batch.removeAll()
    }

    private func reportCounted() {
        for (kind, header) in counted {
            Array(kind.type.utf8).withUnsafeBytes { type in
                batch.append(header, from: kind.from, to: kind.to, type: type, text: .empty)
            }
        }
        counted.removeAll(keepingCapacity: true)
    }
}

extension MessageBatch.Header {
    /// Lets the entry stand for another message, too.
    fileprivate mutating func add(_ other: MessageBatch.Header) {
        count += other.count
        bytes += other.bytes
    }
}

extension UnsafeRawBufferPointer {
    package static var empty: Self { Self(start: nil, count: 0) }
}
