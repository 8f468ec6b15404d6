import ControlAPI
import Gossip
import Posix

/// Answers the daemon's questions about the pool, which it asks for the clients of the control socket.
extension Worker {
    /// Returns the answer, and the bytes for the client unless the answer is a refusal.
    func answer(_ question: PoolQuestion) -> (PoolAnswer, bytes: [UInt8]?) {
        do throws(SystemCallError) {
            switch question {
            case .lookUp(let id):
                guard let text = try transaction(withID: id) else {
                    return (.refused(APIError(.transactionNotFound, absence(ofTransaction: id))), nil)
                }
                return (.transaction, text)
            case .readFeed(let since, let limit, let asEvents):
                return try answer(feedFrom: FeedStart(since: since), limit: limit, as: asEvents ? .events : .lines)
            }
        } catch {
            poolCannotBeRead(error)
            let problem: Sentence = "\(node: settings.name) cannot read transactions.json: \(error)"
            return (.refused(APIError(.unavailable, problem)), nil)
        }
    }

    private func answer(feedFrom start: FeedStart, limit: Int, as format: FeedFormat) throws(SystemCallError)
        -> (PoolAnswer, bytes: [UInt8]?)
    {
        let first: Int
        do {
            first = try position(of: start)
        } catch {
            return (.refused(APIError(.unknownCursor, "\(node: settings.name): \(error)")), nil)
        }
        let piece = try feedPiece(first..<first + min(limit, node.storedCount - first), as: format)
        let answer = PoolAnswer.piece(
            start: piece.start.description,
            end: piece.end.description,
            count: piece.count,
            remaining: node.storedCount - piece.end.position
        )
        return (answer, Array(piece.output.bytes))
    }
}
