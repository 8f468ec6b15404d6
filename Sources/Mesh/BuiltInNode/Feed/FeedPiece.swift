import Glibc
import Gossip
import JSON
import Posix
import Transport

/// Consecutive transactions of the feed, encoded for a reader. Readers at the same position share one piece.
struct FeedPiece {
    /// What a reader wants next.
    struct Request: Equatable {
        /// The piece covers the first of these positions, and as many more as fit.
        let positions: Range<Int>
        let format: FeedFormat
        var filter: FeedFilter?
    }

    /// The size in bytes after which a piece takes no further transaction.
    static let fullBytes = 128 << 10
    /// About how many bytes a format adds to each transaction: a cursor, an id and the names of the fields.
    private static let framingBytes = 160

    let request: Request
    let start: FeedCursor
    let end: FeedCursor
    /// The number of transactions in ``output``.
    let count: Int
    let output: OutputChunk
    /// About how many bytes the piece would have without a filter, which is a measure of the work for it.
    let costInBytes: Int

    /// - Parameters:
    ///   - limit: the most transactions to encode.
    ///   - start: the cursor at the first position.
    ///   - read: returns bytes of the pool file, given their offset and their number.
    init(
        _ request: Request,
        limit: Int,
        from start: FeedCursor,
        in pool: borrowing PoolIndex,
        read: (Int64, Int) throws(SystemCallError) -> [UInt8]
    ) throws(SystemCallError) {
        self.request = request
        self.start = start
        let wanted = request.filter == nil || limit == 0 ? request.positions.prefix(limit) : request.positions
        guard let first = wanted.first else {
            (end, count, costInBytes) = (start, 0, 0)
            output = OutputChunk(capacity: 0)
            return
        }
        let format = request.format
        let offset = pool[first].location.offset
        let (positions, size) = Self.fitting(wanted, in: pool)
        var texts = try read(offset, Int(pool[positions.upperBound - 1].location.end - offset))
        Self.replaceCarriageReturns(in: &texts)
        let output = OutputChunk(capacity: size)
        var matcher = request.filter.map(FeedFilter.Matcher.init)
        var cursor = start
        var count = 0
        var endsWithSkipped = false
        var head = FeedHead(format)
        let tail = format.tail
        texts.withUnsafeBytes { texts in
            let mayNeedEscapes = !format.isWebSocket && LineBreaks.mayOccur(in: texts)
            for position in positions {
                let entry = pool[position]
                let textStart = Int(entry.location.offset - offset)
                let text = UnsafeRawBufferPointer(rebasing: texts[textStart..<textStart + Int(entry.location.count)])
                cursor.advance(over: entry.id)
                endsWithSkipped = matcher?.matches(text) == false
                if endsWithSkipped { continue }
                head.fillIn(entry.id, cursor)
                if format.isWebSocket {
                    output.appendTextFrame(head.bytes, text, MessageEncoder.transactionTail, mask: nil)
                } else {
                    output.append(head.bytes)
                    if mayNeedEscapes, let escaped = LineBreaks.escaped(in: text) {
                        output.append(escaped)
                    } else {
                        output.append(text)
                    }
                    output.append(tail)
                }
                count += 1
                if count == limit { break }
            }
        }
        if endsWithSkipped { output.append(notice: format.progress(to: cursor), as: format) }
        end = cursor
        self.count = count
        self.output = output
        costInBytes = size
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

extension OutputChunk {
    fileprivate func append(notice: [UInt8], as format: FeedFormat) {
        notice.withUnsafeBytes { format.isWebSocket ? appendFrame(.text, $0, mask: nil) : append($0) }
    }
}
