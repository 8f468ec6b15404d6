/// Finds JSON texts that each follow their length.
struct LengthFraming {
    /// How the length is written.
    private enum Prefix {
        case binary(bytes: Int, isBigEndian: Bool)
        /// Decimal digits, which spaces or a colon may follow.
        case decimal
    }

    /// The most bytes of a length.
    static let maxPrefixBytes = 16
    private static let maxLength = 1 << 30

    private let prefix: Prefix
    /// The bytes of the next length, as far as they have arrived.
    private var head: [UInt8] = []
    /// How much of the current text is missing; nil between two texts.
    private var missing: Int?

    /// Recognises the first bytes of a stream; nil unless they are a length and the beginning of JSON.
    init?(start: [UInt8]) {
        let candidates: [Prefix] =
            [4, 8].flatMap { [.binary(bytes: $0, isBigEndian: true), .binary(bytes: $0, isBigEndian: false)] }
            + [.binary(bytes: 2, isBigEndian: true), .decimal]
        let fitting = candidates.compactMap { prefix -> (prefix: Prefix, length: Int)? in
            let count =
                if case .binary(let bytes, _) = prefix { bytes } else { start.prefix(while: Self.isDecimal).count }
            guard Self.beginsJSON(start.dropFirst(count)), let length = Self.length(start.prefix(count), prefix) else {
                return nil
            }
            // Text such as `a={"b"` must not pass for a length.
            if case .binary = prefix, start.prefix(count).allSatisfy({ $0 >= 0x20 }) { return nil }
            // Neither must the number in a line such as `200 {"a":1}`. Padding has more than one space.
            if case .decimal = prefix, start.prefix(count).count(where: { $0 == 0x20 }) == 1 { return nil }
            let end = start.dropFirst(count + length - 1).first
            return end.map("}]\n".utf8.contains) ?? true ? (prefix, length) : nil
        }
        // In the wrong byte order, a length is huge.
        guard let best = fitting.min(by: { $0.length < $1.length }) else { return nil }
        prefix = best.prefix
    }

    /// Whether the bytes could be a length whose text has not arrived yet.
    static func mayBegin(with start: [UInt8]) -> Bool {
        start.count == 1 || start.count <= 8 && start.contains(0)
            || start.count <= maxPrefixBytes && start.allSatisfy(isDecimal)
    }

    /// Whether the stream is between two messages.
    var isBetweenMessages: Bool { missing == nil && head.isEmpty }

    /// Consumes bytes up to the end of a message, and returns whether that has come.
    ///
    /// - Throws: if the stream does not go on as it has begun.
    mutating func read(_ rest: inout UnsafeRawBufferPointer, into text: inout MessageText) throws(BrokenFraming) -> Bool
    {
        while missing == nil, let byte = rest.first {
            let isComplete =
                if case .binary(let bytes, _) = prefix { head.count == bytes } else { !Self.isDecimal(byte) }
            if isComplete {
                guard let length = Self.length(head[...], prefix), "{[".utf8.contains(byte) else {
                    throw BrokenFraming()
                }
                (missing, head) = (length, [])
            } else {
                guard head.count < Self.maxPrefixBytes else { throw BrokenFraming() }
                head.append(byte)
                rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst())
            }
        }
        guard let wanted = missing else { return false }
        let piece = rest.prefix(wanted)
        text.append(UnsafeRawBufferPointer(rebasing: piece))
        rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(piece.count))
        missing = piece.count < wanted ? wanted - piece.count : nil
        return missing == nil
    }

    private static func length(_ bytes: ArraySlice<UInt8>, _ prefix: Prefix) -> Int? {
        let length: UInt64?
        switch prefix {
        case .binary(let count, let isBigEndian):
            guard bytes.count == count else { return nil }
            length = (isBigEndian ? Array(bytes) : bytes.reversed()).reduce(0) { $0 << 8 | UInt64($1) }
        case .decimal: length = UInt64(String(decoding: bytes.filter { $0 != 0x20 && $0 != 0x3A }, as: UTF8.self))
        }
        return length.flatMap { (2...UInt64(maxLength)).contains($0) ? Int($0) : nil }
    }

    private static func isDecimal(_ byte: UInt8) -> Bool { "0123456789: ".utf8.contains(byte) }

    private static func beginsJSON(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard let first = bytes.first else { return false }
        let second = bytes.dropFirst().first ?? UInt8(ascii: "\"")
        return first == UInt8(ascii: "{") && "\"} \r\n\t".utf8.contains(second)
            || first == UInt8(ascii: "[") && "\"{[] \r\n\t".utf8.contains(second)
    }
}

/// A stream has only looked like the protocol that it was taken for.
struct BrokenFraming: Error {}
