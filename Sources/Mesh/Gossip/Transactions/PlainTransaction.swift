import Glibc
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
        var rest = message
        guard rest.skip(#"{"type":"TRANSACTION","data":"#), rest.last == MessageEncoder.transactionTail else {
            return nil
        }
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
            rest.skip("}"), rest.isEmpty, Self.isPlainASCII(text),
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
        guard let start = text.baseAddress, let first = text.first else { return nil }
        switch first {
        case UInt8(ascii: "\""):
            return memchr(start + 1, Int32(first), text.count - 1).map { UnsafeRawPointer($0) - start + 1 }
        case UInt8(ascii: "1")...UInt8(ascii: "9"):
            return text.prefix(maxDigits + 1).firstIndex { $0 &- UInt8(ascii: "0") > 9 }
        default:
            return text.begins(with: "null") ? 4 : nil
        }
    }

    /// - Parameter text: at least as long as a vector. The last vector overlaps with the one before.
    private static func isPlainASCII(_ text: UnsafeRawBufferPointer) -> Bool {
        typealias Vector = SIMD16<Int8>
        var flaws = SIMDMask<Vector>()
        for offset in stride(from: 0, to: text.count, by: Vector.scalarCount) {
            let bytes = text.loadUnaligned(
                fromByteOffset: min(offset, text.count - Vector.scalarCount),
                as: Vector.self
            )
            // Bytes beyond ASCII are negative.
            flaws .|= bytes .< Vector(repeating: 0x20) .| bytes .== Vector(repeating: Int8(UInt8(ascii: "\\")))
        }
        return unsafeBitCast(flaws, to: UInt128.self) == 0
    }
}

extension UnsafeRawBufferPointer {
    @inline(__always)
    fileprivate func begins(with head: StaticString) -> Bool {
        guard let baseAddress, count >= head.utf8CodeUnitCount else { return false }
        return memcmp(baseAddress, head.utf8Start, head.utf8CodeUnitCount) == 0
    }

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
