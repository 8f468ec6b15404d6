import ControlAPI
import EventLoop
import Posix
import WireModel

/// The newest messages between nodes. Workers report them while somebody watches, the wire process always does.
///
/// Messages are kept as they were reported and decoded only for those who read them, since most are never read.
package final class MessageLog: FollowedLog {
    /// The most memory for messages; beyond it the oldest ones are dropped.
    static let maxBytes = 4 << 20
    /// How long messages are recorded after the last client has gone, so that repeated commands miss none.
    static let watchAfterLastReader: Duration = .seconds(60)
    /// The memory that is allocated, and dropped, at a time.
    private static let blockBytes = 64 << 10
    /// How much text a client gets at a time; the last message may exceed it.
    private static let portionBytes = 64 << 10

    /// A text with more bytes that are not UTF-8 is shown like a binary message.
    private static let maxInvalidBytes = 2

    /// Consecutive messages, encoded as a ``MessageBatch``; or a time without any, which has a cursor of its own.
    private struct Block {
        /// The cursor of the first message.
        let first: Int
        let capacity: Int
        var bytes: [UInt8] = []
        /// The time in which nobody watched, in microseconds since 1970.
        var unwatched: Range<Int64>?
    }

    /// The oldest first.
    private var blocks: [Block] = []
    package private(set) var lastCursor: Int
    /// The second of the last decoded message, as text without its fraction: formatting a date takes longer than
    /// everything else about a message.
    private var second: (microseconds: Int64, text: Substring) = (.min, "")

    private let loop: EventLoop
    /// How many messages a second each reader can use.
    private var rates: [Int] = []
    /// How many messages a second are reported one by one: as many as the fastest reader can use, or the last one could.
    private(set) var perSecond = MessageRecorder.messagesPerSecond
    private lazy var endOfWatch = DeadlineTimer(loop) { [unowned self] in endWatch() }
    /// When the last watch ended, in microseconds since 1970; nil if no message is missing since.
    private var unwatchedSince: Int64?
    private(set) var isWatched = false
    /// Whether messages are reported only while somebody watches, as workers do; the wire process always reports.
    package var isFedOnDemand = true
    /// How many nodes share ``perSecond``.
    var reporterCount = 0 { didSet { shareRate() } }
    /// How many messages a second each node may report one by one; nil while nobody watches.
    private(set) var rateOfEachNode: Int?
    var rateChanged: () -> Void = {}
    /// Calls its argument once everybody who reports messages has reported those that are sent already.
    var catchUp: (@escaping () -> Void) -> Void = { $0() }

    /// - Parameter cursor: the last message of an earlier daemon.
    init(_ loop: EventLoop, after cursor: Int = 0) {
        lastCursor = cursor
        self.loop = loop
    }

    /// The memory that the messages take.
    var memoryBytes: Int { blocks.reduce(0) { $0 + $1.capacity } }

    /// Adds messages. The oldest ones are dropped for them if necessary.
    ///
    /// - Parameter batch: the bytes of a ``MessageBatch``.
    /// - Throws: if they are damaged; then no message is added.
    func append(_ batch: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        var reader = MessageBatchReader(batch)
        var count = 0
        while try reader.next() != nil { count += 1 }
        guard count > 0 else { return }
        if blocks.last.map({ $0.bytes.count + batch.count > $0.capacity }) ?? true {
            addBlock(holding: batch.count)
        }
        blocks[blocks.count - 1].bytes.append(contentsOf: batch)
        lastCursor += count
    }

    private func addBlock(holding count: Int) {
        var block = Block(first: lastCursor + 1, capacity: max(Self.blockBytes, count))
        while !blocks.isEmpty, memoryBytes + block.capacity > Self.maxBytes { blocks.removeFirst() }
        block.bytes.reserveCapacity(block.capacity)
        blocks.append(block)
    }

    // MARK: Reading

    /// If messages after the cursor are gone, the first event says how many. Cursor 0 asks for those that are there.
    package func portion(after cursor: Int) -> (text: [UInt8], last: Int) {
        var text: [UInt8] = []
        var last = cursor
        let oldest = blocks.first?.first ?? lastCursor + 1
        if cursor < oldest - 1 {
            last = oldest - 1
            if cursor > 0 { MessageEvent.skipped(count: last - cursor, lastCursor: last).serialize(into: &text) }
        }
        guard let index = blocks.lastIndex(where: { $0.first <= last + 1 }) else { return (text, last) }
        var number = blocks[index].first
        if let time = blocks[index].unwatched {
            if number > last {
                let (since, until) = (self.time(time.lowerBound), self.time(time.upperBound))
                MessageEvent.unwatched(since: since, until: until, cursor: number).serialize(into: &text)
            }
            return (text, max(last, number))
        }
        blocks[index].bytes.withUnsafeBytes { bytes in
            var reader = MessageBatchReader(bytes)
            // `append` has checked every entry.
            while text.count < Self.portionBytes, let entry = try? reader.next() {
                if number > last {
                    MessageEvent.message(message(entry, cursor: number)).serialize(into: &text)
                    last = number
                }
                number += 1
            }
        }
        return (text, last)
    }

    private func message(_ entry: MessageBatchReader.Entry, cursor: Int) -> NodeMessage {
        let header = entry.header
        let isBinary = header.marks.contains(.binary)
        var message = NodeMessage(
            cursor: cursor,
            time: time(header.microseconds),
            from: String(decoding: entry.from, as: UTF8.self),
            to: String(decoding: entry.to, as: UTF8.self),
            type: entry.type.isEmpty ? nil : String(decoding: entry.type, as: UTF8.self),
            bytes: header.bytes,
            text: entry.text.isEmpty || isBinary ? nil : String(decoding: entry.text, as: UTF8.self),
            isLost: header.isLost,
            delaySeconds: Double(header.delayMicroseconds) / 1e6,
            count: header.count
        )
        message.marks = header.marks.subtracting([.binary, .anyReason])
        message.reason = header.marks.reason?.sentence(from: message.from, to: message.to)
        if header.latencyMicroseconds > 0 {
            message.latencySeconds = Double(header.latencyMicroseconds + header.delayMicroseconds) / 1e6
        }
        // A protocol of text may carry bytes, as HTTP does in its bodies. Decoding makes three of each invalid one.
        let invalidCount = ((message.text?.utf8.count ?? 0) - entry.text.count) / 2
        guard isBinary || invalidCount > Self.maxInvalidBytes else { return message }
        let first = entry.text.prefix(NodeMessage.maxHexBytes)
        // The leading 1 keeps a zero behind it.
        message.hex = first.map { String(0x100 + Int($0), radix: 16).dropFirst() }.joined()
        message.readable = EmbeddedText.find(in: .init(rebasing: entry.text.prefix(MessageBatch.maxBinaryBytes)))
        return message
    }

    private func time(_ microseconds: Int64) -> String {
        let fraction = ((microseconds % 1_000_000) + 1_000_000) % 1_000_000
        if second.microseconds != microseconds - fraction {
            let text = Timestamp.text(microseconds: microseconds - fraction)
            second = (microseconds - fraction, text.dropLast("000000Z".count))
        }
        // The leading 1 keeps the zeros behind it.
        return second.text + String(1_000_000 + fraction).dropFirst() + "Z"
    }

    // MARK: Watching

    package func readerJoined(rate: Int, _ start: @escaping () -> Void) {
        rates.append(rate)
        ratesChanged()
        endOfWatch.cancel()
        setWatched(true)
        catchUp(start)
    }

    package func readerLeft(rate: Int) {
        if let index = rates.firstIndex(of: rate) { rates.remove(at: index) }
        guard rates.isEmpty else { return ratesChanged() }
        endOfWatch.set(after: Self.watchAfterLastReader)
    }

    private func ratesChanged() {
        perSecond = min(rates.max() ?? .max, MessageRecorder.messagesPerSecond)
        shareRate()
    }

    private func shareRate() {
        let rate = isWatched ? max(1, perSecond / max(1, reporterCount)) : nil
        if rate != exchange(&rateOfEachNode, with: rate) { rateChanged() }
    }

    /// Ends the reports, because nobody has watched for a while.
    func endWatch() { setWatched(false) }

    private func setWatched(_ isWatched: Bool) {
        guard isWatched != self.isWatched else { return }
        self.isWatched = isWatched
        let now = Timestamp.microsecondsNow()
        if isWatched { noteUnwatchedTime(until: now) } else { unwatchedSince = isFedOnDemand ? now : nil }
        shareRate()
    }

    /// Tells later readers that messages are missing between those before and after this moment.
    private func noteUnwatchedTime(until now: Int64) {
        guard let since = unwatchedSince, let last = blocks.last else { return }
        // Nothing was sent between two such times, so they become one.
        let start = last.unwatched?.lowerBound ?? since
        if last.unwatched != nil { blocks.removeLast() } else { lastCursor += 1 }
        // The system's clock may have been set back.
        blocks.append(Block(first: lastCursor, capacity: 0, unwatched: start..<max(start, now)))
    }
}
