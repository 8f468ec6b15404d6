import Hashing

/// A transaction of the teaching network, exactly as `JSON.stringify` writes it:
///
///     {"fromAddress":null,"toAddress":"04ab","amount":57,"timeStamp":1700000000000,"hash":"9c5d…"}
///
/// Parsing any JSON, sorting its keys and finding its members takes a third of a node's time. Here the keys are known,
/// and each value is in canonical form already: `null`, a whole number, or ASCII without escapes. Any other text goes to
/// the JSON parser, which also words all errors.
struct PlainTransaction {
    private struct Member {
        /// The key, the colon and the value.
        let text: UnsafeRawBufferPointer
        /// The value as JavaScript prints it: a string has no quotes.
        let value: UnsafeRawBufferPointer
    }

    /// A double holds every number with so many digits exactly.
    private static let maxDigits = 15

    /// The caller's memory, which has to outlive this value.
    let text: UnsafeRawBufferPointer
    let writtenHash: Digest256
    private let from, to, amount, time, hash: Member

    /// Reads the transaction in a TRANSACTION message without further members.
    @inline(__always)
    init?(message: UnsafeRawBufferPointer) {
        self.init(message, after: #"{"type":"TRANSACTION","data":"#)
    }

    /// Reads the transaction in a TRANSACTION message that a comparison of pools has brought.
    @inline(never)
    init?(missed message: UnsafeRawBufferPointer) {
        self.init(message, after: #"{"type":"TRANSACTION","missed":true,"data":"#)
    }

    @inline(__always)
    private init?(_ message: UnsafeRawBufferPointer, after head: StaticString) {
        var rest = message
        guard rest.skip(head), rest.last == MessageEncoder.transactionTail else { return nil }
        self.init(.init(rebasing: rest.dropLast()))
    }

    @inline(__always)
    init?(_ text: UnsafeRawBufferPointer) {
        var rest = text
        guard let from = Self.take(#"{"fromAddress":"#, from: &rest),
            let to = Self.take(#","toAddress":"#, from: &rest),
            let amount = Self.take(#","amount":"#, from: &rest),
            let time = Self.take(#","timeStamp":"#, from: &rest),
            let hash = Self.take(#","hash":"#, from: &rest),
            rest.skip("}"), rest.isEmpty,
            let digest = Digest256(hexadecimal: hash.value)
        else { return nil }
        (self.from, self.to, self.amount, self.time, self.hash) = (from, to, amount, time, hash)
        self.text = text
        writtenHash = digest
    }

    /// Adds two messages: the values that ``writtenHash`` covers, and the canonical form (RFC 8785).
    func append(to batch: inout SHA256Batch) {
        batch.append(byteCount: from.value.count + to.value.count + amount.value.count + time.value.count) { start in
            _ = start.put(from.value).put(to.value).put(amount.value).put(time.value)
        }
        batch.append(byteCount: text.count) { start in
            _ = start.put("{").put(amount.text).put(",").put(from.text).put(",").put(hash.text)
                .put(",").put(time.text).put(",").put(to.text).put("}")
        }
    }

    /// - Parameter head: the separator before the member, its key and the colon.
    @inline(__always)
    private static func take(_ head: StaticString, from rest: inout UnsafeRawBufferPointer) -> Member? {
        let whole = rest
        guard rest.skip(head), let count = countOfValue(in: rest) else { return nil }
        let quote = rest[0] == UInt8(ascii: "\"") ? 1 : 0
        defer { rest = .init(rebasing: rest[count...]) }
        return Member(
            text: .init(rebasing: whole[1..<head.utf8CodeUnitCount + count]),
            value: .init(rebasing: rest[quote..<count - quote])
        )
    }

    /// Returns the length of the value with which the text begins.
    @inline(__always)
    private static func countOfValue(in text: UnsafeRawBufferPointer) -> Int? {
        guard let first = text.first else { return nil }
        switch first {
        case UInt8(ascii: "\""):
            guard let count = endOfPlainASCII(in: .init(rebasing: text[1...])), text[1 + count] == first else {
                return nil
            }
            return count + 2
        case UInt8(ascii: "1")...UInt8(ascii: "9"):
            return text.prefix(maxDigits + 1).firstIndex { $0 &- UInt8(ascii: "0") > 9 }
        default:
            return text.begins(with: "null") ? 4 : nil
        }
    }

    /// Returns the offset of the first quote, backslash, control character or byte beyond ASCII. Returns nil for a text
    /// that is shorter than a vector, and so cannot hold the hash.
    private static func endOfPlainASCII(in text: UnsafeRawBufferPointer) -> Int? {
        typealias Vector = SIMD16<Int8>
        let (quote, backslash) = (Vector(repeating: 0x22), Vector(repeating: 0x5C))
        guard text.count >= Vector.scalarCount else { return nil }
        for step in stride(from: 0, to: text.count, by: Vector.scalarCount) {
            // The last vector overlaps with the one before.
            let offset = min(step, text.count - Vector.scalarCount)
            let bytes = text.loadUnaligned(fromByteOffset: offset, as: Vector.self)
            // Bytes beyond ASCII are negative.
            let isOdd = bytes .< Vector(repeating: 0x20)
            let hits = unsafeBitCast(isOdd .| bytes .== quote .| bytes .== backslash, to: UInt128.self)
            if hits != 0 { return offset + hits.littleEndian.trailingZeroBitCount / 8 }
        }
        return nil
    }
}

extension UnsafeRawBufferPointer {
    /// Compares eight bytes at a time. The head is a constant, so no loop remains after inlining.
    @inline(__always)
    fileprivate func begins(with head: StaticString) -> Bool {
        let head = UnsafeRawBufferPointer(start: head.utf8Start, count: head.utf8CodeUnitCount)
        guard count >= head.count else { return false }
        for index in 0..<head.count / 8 where word(index) != head.word(index) { return false }
        for index in head.count / 8 * 8..<head.count where self[index] != head[index] { return false }
        return true
    }

    private func word(_ index: Int) -> UInt64 { loadUnaligned(fromByteOffset: 8 * index, as: UInt64.self) }

    /// Drops the head, and returns false if the bytes begin otherwise.
    @inline(__always)
    fileprivate mutating func skip(_ head: StaticString) -> Bool {
        guard begins(with: head) else { return false }
        self = .init(rebasing: self[head.utf8CodeUnitCount...])
        return true
    }
}

/// Each method writes at this address, and returns the address behind its bytes.
extension UnsafeMutableRawPointer {
    fileprivate func put(_ bytes: UnsafeRawBufferPointer) -> Self {
        UnsafeMutableRawBufferPointer(start: self, count: bytes.count).copyMemory(from: bytes)
        return self + bytes.count
    }

    fileprivate func put(_ character: Unicode.Scalar) -> Self {
        storeBytes(of: UInt8(ascii: character), as: UInt8.self)
        return self + 1
    }
}
