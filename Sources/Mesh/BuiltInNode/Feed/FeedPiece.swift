import Glibc
import Gossip
import Posix
import Transport

/// Consecutive transactions of the feed, encoded for a reader. Readers at the same position share one piece.
struct FeedPiece {
    /// The size in bytes after which a piece takes no further transaction.
    private static let fullBytes = 128 << 10
    /// About how many bytes a format adds to each transaction: a cursor, an id and the names of the fields.
    private static let framingBytes = 160

    let format: FeedFormat
    /// The positions that were asked for. The piece has those up to ``end``.
    let wanted: Range<Int>
    let start: FeedCursor
    let end: FeedCursor
    let output: OutputChunk

    var count: Int { end.position - start.position }

    /// Encodes the first of the wanted transactions, and as many more as fit.
    ///
    /// - Parameters:
    ///   - start: the cursor at the first wanted position.
    ///   - read: returns bytes of the pool file, given their offset and their number.
    init(
        _ wanted: Range<Int>,
        from start: FeedCursor,
        as format: FeedFormat,
        in pool: borrowing PoolIndex,
        read: (Int64, Int) throws(SystemCallError) -> [UInt8]
    ) throws(SystemCallError) {
        self.format = format
        self.wanted = wanted
        self.start = start
        guard let first = wanted.first else {
            end = start
            output = OutputChunk(capacity: 0)
            return
        }
        let offset = pool[first].location.offset
        let (positions, size) = Self.fitting(wanted, in: pool)
        var texts = try read(offset, Int(pool[positions.upperBound - 1].location.end - offset))
        Self.replaceCarriageReturns(in: &texts)
        let output = OutputChunk(capacity: size)
        var cursor = start
        var head = FeedHead(format)
        let tail = format.tail
        texts.withUnsafeBytes { texts in
            for position in positions {
                let entry = pool[position]
                let textStart = Int(entry.location.offset - offset)
                let text = UnsafeRawBufferPointer(rebasing: texts[textStart..<textStart + Int(entry.location.count)])
                cursor.advance(over: entry.id)
                head.fillIn(entry.id, cursor)
                if format.isWebSocket {
                    output.appendTextFrame(head.bytes, text, MessageEncoder.transactionTail, mask: nil)
                } else {
                    output.append(head.bytes)
                    output.append(text)
                    output.append(tail)
                }
            }
        }
        end = cursor
        self.output = output
    }

    /// Returns the positions that fit into one piece, and about how many bytes they take.
    private static func fitting(_ wanted: Range<Int>, in pool: borrowing PoolIndex) -> (Range<Int>, bytes: Int) {
        let offset = pool[wanted.lowerBound].location.offset
        var end = wanted.lowerBound
        var bytes = 0
        while end < wanted.upperBound, bytes < fullBytes {
            let location = pool[end].location
            // An edited file may have any number of duplicates between two transactions. Do not read all of those.
            if location.offset - offset > fullBytes { break }
            bytes += Int(location.count) + framingBytes
            end += 1
        }
        return (wanted.lowerBound..<end, bytes)
    }

    /// An edited file may have a carriage return between two tokens. Many clients would take it for the end of a line.
    private static func replaceCarriageReturns(in texts: inout [UInt8]) {
        let carriageReturn = UInt8(ascii: "\r")
        guard memchr(texts, Int32(carriageReturn), texts.count) != nil else { return }
        texts = texts.map { $0 == carriageReturn ? UInt8(ascii: " ") : $0 }
    }
}
