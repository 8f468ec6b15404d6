/// Messages between nodes in a compact binary form, in which workers and the wire process report them to the daemon.
///
/// A batch is a row of entries. Each has a header of fixed size, followed by the sender, the receiver, the type and the
/// text. Numbers are in little-endian order.
package struct MessageBatch: Sendable {
    /// The longest text in bytes; the rest of a longer message is left out.
    package static let maxTextBytes = 4 << 10
    /// The longest name or type in bytes; longer ones are cut.
    package static let maxNameLength = 255

    /// The reported prefix of a binary message. It is long enough to include text that follows a few ids.
    package static let maxBinaryBytes = 192

    /// Set in the length of the text if four bytes of latency follow the header.
    fileprivate static let latencyFlag: UInt16 = 1 << 15
    /// The marks need nine bits, so the text's length field stores the ninth.
    fileprivate static let ninthMarkFlag: UInt16 = 1 << 14

    /// What else is known of a message. The lower eight bits share a byte with ``Header/isLost``, which has the lowest bit.
    package struct Marks: OptionSet, Hashable, Sendable {
        package static let datagram = Marks(rawValue: 2)
        package static let duplicated = Marks(rawValue: 4)
        package static let reordered = Marks(rawValue: 8)
        /// The entry has the first bytes of the message in place of a text.
        package static let binary = Marks(rawValue: 16)
        /// The bits that hold ``reason``.
        package static let anyReason = Marks(rawValue: 15 << 5)

        package let rawValue: UInt16

        package init(rawValue: UInt16) {
            self.rawValue = rawValue
        }

        package init(_ reason: DropReason) {
            rawValue = UInt16(reason.rawValue) << 5
        }

        package var reason: DropReason? { DropReason(rawValue: UInt8(truncatingIfNeeded: rawValue >> 5)) }
    }

    /// The numbers of an entry.
    package struct Header: Equatable, Sendable {
        /// When the message was sent, in microseconds since 1970.
        package var microseconds: Int64
        /// The size of the whole payload.
        package var bytes: Int
        /// How many messages the entry stands for: more than 1 if they were only counted. Such an entry has no text.
        package var count: Int
        /// How long a fault holds the message back, in microseconds.
        package var delayMicroseconds: Int
        /// How long the message would take without faults, in microseconds.
        package var latencyMicroseconds = 0
        /// Whether a fault or the network drops the message.
        package var isLost: Bool
        package var marks: Marks

        package init(
            microseconds: Int64,
            bytes: Int,
            count: Int = 1,
            delayMicroseconds: Int = 0,
            isLost: Bool = false,
            marks: Marks = []
        ) {
            self.microseconds = microseconds
            self.bytes = bytes
            self.count = count
            self.delayMicroseconds = delayMicroseconds
            self.isLost = isLost
            self.marks = marks
        }
    }

    /// The encoded entries.
    package private(set) var bytes: [UInt8]
    /// How many entries there are.
    package private(set) var count = 0

    package init() {
        bytes = []
    }

    package var isEmpty: Bool { count == 0 }

    /// Empties the batch and keeps its memory.
    package mutating func removeAll() {
        bytes.removeAll(keepingCapacity: true)
        count = 0
    }

    /// Adds a message.
    ///
    /// - Parameters:
    ///   - from: the name of the sender.
    ///   - to: the name of the receiver.
    ///   - type: the message's type in UTF-8; empty if it has none.
    ///   - text: the beginning of the message in UTF-8, or its first bytes if it is marked as binary.
    package mutating func append(
        _ header: Header,
        from: String,
        to: String,
        type: UnsafeRawBufferPointer,
        text: UnsafeRawBufferPointer
    ) {
        let text = Self.prefix(of: text, limitInBytes: Self.maxTextBytes)
        let type = Self.prefix(of: type, limitInBytes: Self.maxNameLength)
        append(UInt64(bitPattern: header.microseconds))
        append(UInt64(clamping: header.bytes))
        append(UInt32(clamping: header.count))
        append(UInt32(clamping: header.delayMicroseconds))
        let ninthMark = header.marks.rawValue > 0xFF ? Self.ninthMarkFlag : 0
        append(UInt16(text.count) | ninthMark | (header.latencyMicroseconds > 0 ? Self.latencyFlag : 0))
        bytes.append(UInt8(truncatingIfNeeded: header.marks.rawValue) | (header.isLost ? 1 : 0))
        bytes.append(UInt8(min(from.utf8.count, Self.maxNameLength)))
        bytes.append(UInt8(min(to.utf8.count, Self.maxNameLength)))
        bytes.append(UInt8(type.count))
        if header.latencyMicroseconds > 0 { append(UInt32(clamping: header.latencyMicroseconds)) }
        append(name: from)
        append(name: to)
        bytes.append(contentsOf: type)
        bytes.append(contentsOf: text)
        count += 1
    }

    private mutating func append(_ number: some FixedWidthInteger) {
        withUnsafeBytes(of: number.littleEndian) { bytes.append(contentsOf: $0) }
    }

    private mutating func append(name: String) {
        var name = name
        name.withUTF8 { bytes += UnsafeBufferPointer(rebasing: $0.prefix(Self.maxNameLength)) }
    }

    /// Cuts a text between two characters.
    private static func prefix(of text: UnsafeRawBufferPointer, limitInBytes limit: Int) -> UnsafeRawBufferPointer {
        guard text.count > limit else { return text }
        var end = limit
        while end > 0, text[end] & 0xC0 == 0x80 { end -= 1 }
        return UnsafeRawBufferPointer(rebasing: text[..<end])
    }
}

/// Reads the entries of an encoded ``MessageBatch`` one after the other, without copying them.
package struct MessageBatchReader {
    /// An entry, valid as long as the bytes of the batch.
    package struct Entry {
        package let header: MessageBatch.Header
        package let from: UnsafeRawBufferPointer
        package let to: UnsafeRawBufferPointer
        package let type: UnsafeRawBufferPointer
        package let text: UnsafeRawBufferPointer
    }

    /// The size of the numbers before each entry's texts.
    private static let headerBytes = 30

    private var rest: UnsafeRawBufferPointer

    /// - Parameter batch: the value of ``MessageBatch/bytes``.
    package init(_ batch: UnsafeRawBufferPointer) {
        rest = batch
    }

    /// Returns the next entry; nil at the end of the batch.
    package mutating func next() throws(DamagedMessageBatch) -> Entry? {
        if rest.isEmpty { return nil }
        guard rest.count >= Self.headerBytes else { throw DamagedMessageBatch() }
        let microseconds = take(Int64.self)
        let (bytes, count, delay) = (take(UInt64.self), take(UInt32.self), take(UInt32.self))
        let (length, flags) = (take(UInt16.self), take(UInt8.self))
        let textCount = Int(length & ~(MessageBatch.latencyFlag | MessageBatch.ninthMarkFlag))
        let hasLatency = length & MessageBatch.latencyFlag != 0
        let ninthMark: UInt16 = length & MessageBatch.ninthMarkFlag == 0 ? 0 : 0x100
        let marks = MessageBatch.Marks(rawValue: ninthMark | UInt16(flags & ~1))
        let (fromCount, toCount, typeCount) = (take(UInt8.self), take(UInt8.self), take(UInt8.self))
        guard
            count > 0, textCount <= MessageBatch.maxTextBytes,
            let bytes = Int(exactly: bytes),
            rest.count >= Int(fromCount) + Int(toCount) + Int(typeCount) + textCount + (hasLatency ? 4 : 0)
        else { throw DamagedMessageBatch() }
        var header = MessageBatch.Header(
            microseconds: microseconds,
            bytes: bytes,
            count: Int(count),
            delayMicroseconds: Int(delay),
            isLost: flags & 1 == 1,
            marks: marks
        )
        if hasLatency { header.latencyMicroseconds = Int(take(UInt32.self)) }
        return Entry(
            header: header,
            from: take(Int(fromCount)),
            to: take(Int(toCount)),
            type: take(Int(typeCount)),
            text: take(textCount)
        )
    }

    private mutating func take<Number: FixedWidthInteger & BitwiseCopyable>(_: Number.Type) -> Number {
        Number(littleEndian: take(MemoryLayout<Number>.size).loadUnaligned(as: Number.self))
    }

    private mutating func take(_ count: Int) -> UnsafeRawBufferPointer {
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[count...]) }
        return UnsafeRawBufferPointer(rebasing: rest[..<count])
    }
}

/// The bytes are not those of a ``MessageBatch``.
package struct DamagedMessageBatch: Error, Equatable, Sendable, CustomStringConvertible {
    package var description: String { "a damaged batch of messages" }
}
