/// Finds the readable text in a binary message, such as the keys of bencode or the strings of protobuf and MessagePack.
///
/// More than a third of all random bytes are printable, so the method of strings(1) would find words in any ciphertext.
/// Instead, each piece gets a score: about the number of bits by which it is likelier in text than in random bytes. Pieces
/// that lie close together form a passage. A message is readable if its passages score more than chance explains.
package enum EmbeddedText {
    /// Stands for the bytes between two pieces.
    private static let separator = "·"
    /// The score that some passage of a random message often reaches.
    private static let chance = 8
    /// The least score of a passage that is shown.
    private static let minPassageScore = 14
    /// By how much these passages together must exceed ``chance``.
    private static let minEvidence = 20
    /// What each unreadable byte within a passage costs.
    private static let gapCost = 3
    /// What a piece gains if the byte before it states its length.
    private static let lengthGain = 6

    private struct Piece {
        var range: Range<Int>
        var score: Int
    }

    /// Returns the pieces of text with a separator between them; nil if there are none.
    package static func find(in bytes: UnsafeRawBufferPointer) -> String? {
        let pieces = pieces(of: bytes)
        var shown = pieces.contains { $0.score > chance } ? pieces : []
        if !isPlain(bytes, around: pieces) {
            let passages = passages(of: pieces).filter { $0.score >= minPassageScore }
            guard passages.reduce(0, { $0 + $1.score - chance }) >= minEvidence else { return nil }
            shown = pieces.filter { piece in passages.contains { $0.range.contains(piece.range.lowerBound) } }
        }
        if shown.isEmpty { return nil }
        return shown.map { String(decoding: bytes[$0.range], as: UTF8.self) }.joined(separator: separator)
    }

    /// Whether the message cannot contain ciphertext, half of whose bytes have the highest bit set. Then a short word is
    /// enough.
    private static func isPlain(_ bytes: UnsafeRawBufferPointer, around pieces: [Piece]) -> Bool {
        // MessagePack sets that bit in the length before each string.
        let lengths = pieces.count {
            $0.range.lowerBound > 0 && bytes[$0.range.lowerBound - 1] == 0xA0 + $0.range.count
        }
        return bytes.count { (0x80..<0xFF).contains($0) } - lengths <= 1
    }

    private static func passages(of pieces: [Piece]) -> [Piece] {
        var passages: [Piece] = []
        for var piece in pieces {
            while let last = passages.last {
                // One byte always lies between two pieces, such as the length of the second.
                let cost = gapCost * (piece.range.lowerBound - last.range.upperBound - 1)
                guard cost < min(last.score, piece.score) else { break }
                piece = Piece(
                    range: last.range.lowerBound..<piece.range.upperBound,
                    score: last.score + piece.score - cost
                )
                passages.removeLast()
            }
            passages.append(piece)
        }
        return passages
    }

    private static func pieces(of bytes: UnsafeRawBufferPointer) -> [Piece] {
        var pieces: [Piece] = []
        var start = 0
        while start < bytes.count {
            if let piece = piece(of: bytes, at: start) {
                pieces.append(piece)
                start = piece.range.upperBound
            } else {
                start += 1
            }
        }
        return pieces
    }

    private static func piece(of bytes: UnsafeRawBufferPointer, at start: Int) -> Piece? {
        let run = run(in: bytes, from: start, upTo: bytes.count)
        if let counted = countedString(in: bytes, at: start) {
            // In MessagePack, `true` and the length of the next string read as a letter in UTF-8.
            if counted.score >= run.score || bytes[counted.range.upperBound] >= 0x80 { return counted }
        }
        guard run.score > chance else { return nil }
        // The tag and the length of a string may happen to be printable.
        let isBeforeString = (1...3).contains { countedString(in: bytes, at: start + $0)?.score ?? 0 > run.score }
        return isBeforeString ? nil : run
    }

    /// Returns the text that begins here if the byte before it is its length: by itself, or as in MessagePack.
    private static func countedString(in bytes: UnsafeRawBufferPointer, at start: Int) -> Piece? {
        guard start > 0, start < bytes.count else { return nil }
        let length = Int(bytes[start - 1] & 0xE0 == 0xA0 ? bytes[start - 1] & 0x1F : bytes[start - 1])
        guard length > 0, start + length <= bytes.count else { return nil }
        let piece = run(in: bytes, from: start, upTo: start + length)
        return piece.range.count == length ? Piece(range: piece.range, score: piece.score + lengthGain) : nil
    }

    /// Returns the text with the highest score that begins here.
    private static func run(in bytes: UnsafeRawBufferPointer, from start: Int, upTo end: Int) -> Piece {
        var best = Piece(range: start..<start, score: 0)
        var score = 0
        var position = start
        var previous: Kind?
        while position < end, score >= 0, let (kind, length) = character(in: bytes[position..<end]) {
            score += kind.score(after: previous)
            position += length
            previous = kind
            if score >= best.score { best = Piece(range: start..<position, score: score) }
        }
        return best
    }

    private enum Kind {
        case small, capital, digit, colon, joiner, symbol
        /// A letter beyond ASCII.
        case foreign

        func score(after previous: Kind?) -> Int {
            switch (previous, self) {
            case (.digit, .digit), (.digit, .colon): 4
            case (.small, .small), (.capital, .capital), (.foreign, .foreign): 3
            case (.capital, .small), (.colon, .small), (.joiner, .small): 2
            case (nil, .small), (.small, .joiner), (.digit, .joiner): 1
            case (.small, .capital), (.digit, .capital): -1
            case (_, .symbol): -3
            default: 0
            }
        }
    }

    /// Returns the kind and the size of the first character; nil if it is not printable.
    private static func character(in bytes: Slice<UnsafeRawBufferPointer>) -> (kind: Kind, length: Int)? {
        switch Unicode.Scalar(bytes[bytes.startIndex]) {
        case "a"..."z": return (.small, 1)
        case "A"..."Z": return (.capital, 1)
        case "0"..."9": return (.digit, 1)
        case ":": return (.colon, 1)
        case " ", "_", "-", ".", "/", ",", "\"": return (.joiner, 1)
        case "!"..."~": return (.symbol, 1)
        default:
            var decoder = UTF8()
            var rest = bytes.makeIterator()
            guard case .scalarValue(let scalar) = decoder.decode(&rest), scalar.properties.isAlphabetic else {
                return nil
            }
            return (.foreign, UTF8.width(scalar))
        }
    }
}
