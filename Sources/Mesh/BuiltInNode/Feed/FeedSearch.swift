import Gossip
import Posix

/// Finds where the last transactions that match a filter begin.
///
/// That may take a look at the whole pool, so the search goes backwards in steps, and the node works on in between.
final class FeedSearch {
    /// The connection that waits for the result.
    let connection: UInt64
    let finish: (_ position: Result<Int, SystemCallError>) -> Void
    private var matcher: FeedFilter.Matcher
    /// The transactions before this position have not been looked at.
    private var position: Int
    /// The position of the oldest match so far, or the end of the pool.
    private var start: Int
    private var missingCount: Int

    init(
        forLast count: Int,
        matching filter: FeedFilter,
        before end: Int,
        for connection: UInt64,
        finish: @escaping (Result<Int, SystemCallError>) -> Void
    ) {
        self.connection = connection
        self.finish = finish
        matcher = FeedFilter.Matcher(filter)
        position = end
        start = end
        missingCount = count
    }

    /// Looks at about one piece of the pool.
    ///
    /// - Parameter read: returns bytes of the pool file, given their offset and their number.
    /// - Returns: the position at which the feed starts; nil if the search has to go on.
    func step(in pool: borrowing PoolIndex, read: (Int64, Int) throws(SystemCallError) -> [UInt8])
        throws(SystemCallError) -> Int?
    {
        guard position > 0, missingCount > 0 else { return start }
        let end = pool[position - 1].location.end
        var first = position - 1
        while first > 0, end - pool[first - 1].location.offset <= FeedPiece.fullBytes { first -= 1 }
        let offset = pool[first].location.offset
        let texts = try read(offset, Int(end - offset))
        while position > first, missingCount > 0 {
            position -= 1
            let location = pool[position].location
            let text = texts[Int(location.offset - offset)..<Int(location.end - offset)]
            guard text.withUnsafeBytes({ matcher.matches($0) }) else { continue }
            start = position
            missingCount -= 1
        }
        return nil
    }
}
