import Basics
import ControlAPI
import Gossip
import JSON
import Posix

/// Reports to the supervisor which messages this node sends to its peers. While nobody watches, ``Worker/reports`` is
/// nil, and callers check only that.
extension Worker {
    /// How long messages are collected. All nodes report at the same times, so that their messages arrive together.
    private static let reportInterval: Duration = .milliseconds(5)
    /// The size of the collected reports, in bytes, beyond which messages are only counted. The supervisor accepts 1 MiB.
    private static let maxReportBytes = 256 << 10
    /// The number of bytes on the way to the supervisor from which on reports wait, so that heartbeats and answers do
    /// not have to.
    private static let maxUnreadBytes = 64 << 10

    /// Starts or ends the reports.
    func reportMessages(perSecond: Int?) {
        sendReportsNow()
        reports = perSecond.map { MessageRecorder(messagesPerSecond: $0, maxBatchBytes: Self.maxReportBytes) }
    }

    /// Reports a message.
    ///
    /// - Parameter microseconds: when the node has sent it, since 1970; by default now.
    func report(
        _ message: [UInt8],
        on link: LinkID,
        sentAt microseconds: Int64 = Timestamp.microsecondsNow(),
        delay: Duration = .zero,
        isLost: Bool = false
    ) {
        guard let receiver = receiver(on: link) else { return }
        message.withUnsafeBytes { report($0, nil, to: receiver, sentAt: microseconds, delay: delay, isLost: isLost) }
    }

    /// Reports a transaction that this node sends now.
    ///
    /// - Parameter head: the start of the message, up to the transaction.
    func report(_ head: [UInt8], _ transaction: UnsafeRawBufferPointer, on link: LinkID) {
        guard let receiver = receiver(on: link) else { return }
        head.withUnsafeBytes { report($0, transaction, to: receiver) }
    }

    /// Reports new transactions that this node sends now. Each range marks one in the current batch.
    func report(_ transactions: [Range<Int>], on link: LinkID) {
        guard let receiver = receiver(on: link) else { return }
        MessageEncoder.transactionHead.withUnsafeBytes { head in
            node.batch.bytes.withUnsafeBytes { bytes in
                for (index, range) in transactions.enumerated() {
                    guard reports?.takesText(now: loop.now) == true else {
                        return count(transactions[index...], head, to: receiver)
                    }
                    report(head, UnsafeRawBufferPointer(rebasing: bytes[range]), to: receiver)
                }
            }
        }
    }

    /// Counts transactions together, because looking at each would slow a busy node down.
    private func count(_ transactions: ArraySlice<Range<Int>>, _ head: UnsafeRawBufferPointer, to receiver: String) {
        let header = MessageBatch.Header(
            microseconds: Timestamp.microsecondsNow(),
            bytes: transactions.reduce(0) { $0 + head.count + $1.count + 1 },
            count: transactions.count
        )
        record(header, head, head, to: receiver)
    }

    /// - Parameters:
    ///   - head: the message, or its start if a transaction follows.
    ///   - transaction: the data of the message, which ``MessageEncoder/transactionTail`` follows.
    private func report(
        _ head: UnsafeRawBufferPointer,
        _ transaction: UnsafeRawBufferPointer?,
        to receiver: String,
        sentAt microseconds: Int64 = Timestamp.microsecondsNow(),
        delay: Duration = .zero,
        isLost: Bool = false
    ) {
        let header = MessageBatch.Header(
            microseconds: microseconds,
            bytes: head.count + (transaction.map { $0.count + 1 } ?? 0),
            delayMicroseconds: Int(delay.nanoseconds / 1_000),
            isLost: isLost
        )
        if let transaction, reports?.takesText(now: loop.now) == true {
            // The batch cuts the text, but between two characters.
            let start = transaction.prefix(MessageBatch.maxTextBytes + 1)
            withUnsafeTemporaryAllocation(byteCount: head.count + start.count + 1, alignment: 1) { text in
                text.copyMemory(from: head)
                UnsafeMutableRawBufferPointer(rebasing: text[head.count...]).copyBytes(from: start)
                text[text.count - 1] = MessageEncoder.transactionTail
                record(header, head, UnsafeRawBufferPointer(text), to: receiver)
            }
        } else {
            record(header, head, head, to: receiver)
        }
    }

    private func record(
        _ header: MessageBatch.Header,
        _ head: UnsafeRawBufferPointer,
        _ text: UnsafeRawBufferPointer,
        to receiver: String
    ) {
        let type = JSONPeek.string("type", in: head) ?? UnsafeRawBufferPointer(start: nil, count: 0)
        reports?.record(header, from: settings.name, to: receiver, type: type, text: text, now: loop.now)
        armReportTimer()
    }

    /// Returns nil for a client, or if the link is closing.
    private func receiver(on link: LinkID) -> String? {
        carrier(of: link)?.canSend == true ? node.links[link]?.peerName : nil
    }

    private func armReportTimer() {
        guard let next = reports?.nextReport else { return }
        let due = max(next, loop.now + .nanoseconds(1)).roundedUp(to: Self.reportInterval)
        if due < reportTimer.deadline { reportTimer.set(to: due) }
    }

    /// Sends the supervisor the collected messages, or waits until it has read earlier ones.
    func sendReports() {
        guard let supervisor else { return }
        if supervisor.backlog < Self.maxUnreadBytes {
            reports?.take(now: loop.now) { supervisor.send(messages: $0) }
        }
        armReportTimer()
    }

    /// Sends the supervisor the collected messages and all counts, whatever it still has to read.
    func sendReportsNow() {
        reports?.take(now: loop.now, all: true) { supervisor?.send(messages: $0) }
    }
}
