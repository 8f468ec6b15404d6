import Basics
import ControlAPI

/// The context of bytes that pass a ``MessageStream``: where and when they travel, and who records their messages.
package struct StreamContext {
    let link: LinkDirection
    let now: Instant
    /// Nil if the network takes no time.
    package var transit: Transit? {
        didSet { header.latencyMicroseconds = Int((transit?.latency.nanoseconds ?? 0) / 1_000) }
    }
    /// How long TCP takes to repair the loss among these bytes; nil if it cannot until a fault ends.
    var stall: Duration? = .zero
    private let recorder: MessageRecorder
    private let traps: ArmedTraps
    /// What the reports of all these messages have in common.
    private var header: MessageBatch.Header

    /// - Parameter microseconds: the time since 1970.
    package init(
        on link: LinkDirection,
        now: Instant,
        microseconds: Int64,
        recorder: MessageRecorder,
        traps: ArmedTraps
    ) {
        self.link = link
        self.now = now
        self.recorder = recorder
        self.traps = traps
        header = MessageBatch.Header(microseconds: microseconds, bytes: 0)
    }

    /// The marks of all messages that are reported.
    var marks: MessageBatch.Marks {
        get { header.marks }
        set { header.marks = newValue }
    }

    /// Puts a part of a stream on the link, and returns when it arrives. Programs never see such a part missing: TCP sends
    /// it again, and everything behind it waits.
    func arrival(ofBytes count: Int) -> Instant {
        guard link.isImpaired else { return now }
        let arrival = link.arrival(ofBytes: count, now: now)
        return stall.map { arrival + $0 } ?? .distantFuture
    }

    /// Returns a context that reports its messages as delayed. Bytes that stall until a fault ends have no known delay.
    func arriving(at arrival: Instant) -> StreamContext {
        guard arrival > now, arrival != .distantFuture else { return self }
        var delayed = self
        delayed.header.delayMicroseconds = Int((arrival - now).nanoseconds / 1_000)
        return delayed
    }

    /// Reports a datagram that has passed no ``DatagramQueue``, or whose report the queue has left to its caller.
    ///
    /// - Parameter reason: nil if it has arrived.
    package func report(datagram bytes: UnsafeRawBufferPointer, droppedFor reason: DropReason?) {
        var marked = self
        marked.marks = [.datagram, reason.map(MessageBatch.Marks.init) ?? []]
        marked.report(datagram: bytes, type: bytes.messageType, isLost: reason != nil)
    }

    var hasTraps: Bool { !traps.isEmpty }

    func springTraps(_ message: MessageText) -> TrappedMessage? {
        traps.isEmpty
            ? nil : message.bytes.withUnsafeBytes { springTraps(type: $0.messageType, summary: message.summary) }
    }

    /// - Parameter summary: evaluated only if a trap springs.
    func springTraps(type: UnsafeRawBufferPointer, summary: @autoclosure () -> String) -> TrappedMessage? {
        traps.isEmpty ? nil : traps.spring(type: type, summary: summary, on: link)
    }

    func report(_ message: MessageText, isLost: Bool = false) {
        message.bytes.withUnsafeBytes { bytes in
            guard message.isReadable else { return report(binary: bytes, ofBytes: message.byteCount, isLost: isLost) }
            report(bytes, type: bytes.messageType, ofBytes: message.byteCount, isLost: isLost)
        }
    }

    func report(datagram bytes: UnsafeRawBufferPointer, type: UnsafeRawBufferPointer, isLost: Bool) {
        guard !type.isEmpty || bytes.isText else { return report(binary: bytes, ofBytes: bytes.count, isLost: isLost) }
        report(bytes, type: type, ofBytes: bytes.count, isLost: isLost)
    }

    /// Reports a message that is not text, with its first bytes.
    func report(binary start: UnsafeRawBufferPointer, ofBytes: Int, isLost: Bool = false) {
        var marked = self
        if !start.isEmpty { marked.marks.insert(.binary) }
        let first = UnsafeRawBufferPointer(rebasing: start.prefix(MessageBatch.maxBinaryBytes))
        marked.report(first, type: .empty, ofBytes: ofBytes, isLost: isLost)
    }

    /// Reports a message with a delay of its own. Most have none, and need no copy of the context.
    func report(_ message: MessageText, isLost: Bool, arrival: Instant) {
        guard arrival > now else { return report(message, isLost: isLost) }
        arriving(at: arrival).report(message, isLost: isLost)
    }

    func report(_ text: UnsafeRawBufferPointer, type: UnsafeRawBufferPointer, ofBytes: Int, isLost: Bool = false) {
        var header = header
        (header.bytes, header.isLost) = (ofBytes, isLost)
        if isLost { header.latencyMicroseconds = 0 }
        recorder.record(header, from: link.texts.from, to: link.texts.to, type: type, text: text, now: now)
    }
}

extension UnsafeRawBufferPointer {
    /// The type of this JSON text; empty if it has none.
    var messageType: Self { TypeMember.find(in: self) ?? .empty }

    package var hasType: Bool { !messageType.isEmpty }

    /// Whether the first bytes are UTF-8 without control characters, except those that end lines.
    var isText: Bool {
        let start = prefix(64)
        guard start.allSatisfy({ $0 >= 0x20 || $0 == 0x0A || $0 == 0x0D || $0 == 0x09 }) else { return false }
        // The last character may be cut.
        return start.allSatisfy { $0 < 0x80 }
            || !String(decoding: start, as: UTF8.self).unicodeScalars.dropLast(count > 64 ? 1 : 0).contains("\u{FFFD}")
    }
}
