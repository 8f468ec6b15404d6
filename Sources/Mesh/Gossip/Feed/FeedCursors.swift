/// Finds the cursor for any position of a pool, and checks the cursors that readers bring.
///
/// Computing a cursor from the start would visit every earlier transaction. So this keeps every 256th cursor. It computes
/// them only when a reader asks, so that a node without readers does no work for them.
package struct FeedCursors: Sendable {
    private static let checkpointDistance = 256

    private let node: String
    /// The cursors at the positions 0, 256, 512 and so on.
    private var checkpoints: [FeedCursor]

    package init(of node: String) {
        self.node = node
        checkpoints = [FeedCursor(startOf: node)]
    }

    /// Returns the cursor at a position.
    ///
    /// - Precondition: all transactions before the position are stored. Those in the batch may still be removed.
    package mutating func cursor(at position: Int, in pool: borrowing PoolIndex) -> FeedCursor {
        var cursor = checkpoints[min(position / Self.checkpointDistance, checkpoints.count - 1)]
        while cursor.position < position {
            cursor.advance(over: pool[cursor.position].id)
            if cursor.position == checkpoints.count * Self.checkpointDistance { checkpoints.append(cursor) }
        }
        return cursor
    }

    /// Returns the position at which a reader without a filter starts.
    ///
    /// - Parameter storedCount: how many transactions of the pool are stored.
    package mutating func position(
        of start: FeedStart,
        in pool: borrowing PoolIndex,
        storedCount: Int,
        formerIDs: FormerIDs = FormerIDs()
    ) throws(UnknownCursor) -> Int {
        switch start {
        case .first:
            return 0
        case .last(let count):
            return max(0, storedCount - count)
        case .after(let text):
            guard let given = FeedCursor(text) else { throw .malformed(text) }
            guard given.isFrom(node) else { throw .ofAnotherNode }
            guard given.position <= storedCount else { throw .outdated }
            if cursor(at: given.position, in: pool) == given { return given.position }
            if !formerIDs.isEmpty, cursor(at: given.position, in: pool, with: formerIDs) == given {
                return given.position
            }
            throw .outdated
        }
    }

    /// Returns the cursor that the node had at a position when its transactions had their former identities.
    private func cursor(at position: Int, in pool: borrowing PoolIndex, with formerIDs: FormerIDs) -> FeedCursor {
        let former = formerIDs.byCurrent
        var cursor = checkpoints[0]
        for index in 0..<position { cursor.advance(over: former[pool[index].id] ?? pool[index].id) }
        return cursor
    }
}

/// Why a cursor does not fit a node's pool.
package enum UnknownCursor: Error, Equatable, Sendable, CustomStringConvertible {
    case malformed(String)
    case ofAnotherNode
    case outdated

    package static let code = "unknown_cursor"

    package var description: String {
        let advice = "Read the feed from the start, and skip the ids that you already have"
        return switch self {
        case .malformed(let text):
            "\"\(text.prefix(80))\" is not a cursor. Use the cursor of a transaction from the feed, or \"now\""
        case .ofAnotherNode:
            "the cursor comes from another node, and each node has its own order. \(advice)"
        case .outdated:
            "the node's pool no longer begins with the transactions before this cursor. It was edited, replaced, or cut "
                + "short by a power cut. \(advice)"
        }
    }
}
