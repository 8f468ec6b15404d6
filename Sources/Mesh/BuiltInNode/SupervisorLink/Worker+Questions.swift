import ControlAPI
import Gossip

/// Answers the daemon's questions about the pool, which it asks for the clients of the control socket.
extension Worker {
    /// Takes the answer, and the bytes for the client unless the answer is a refusal.
    typealias Reply = (PoolAnswer, _ bytes: [UInt8]?) -> Void

    /// - Parameter connection: the link to the supervisor.
    func answer(_ question: PoolQuestion, on connection: UInt64, _ reply: @escaping Reply) {
        switch question {
        case .lookUp(let id):
            do {
                guard let text = try transaction(withID: id) else {
                    return reply(.refused(APIError(.transactionNotFound, absence(ofTransaction: id))), nil)
                }
                reply(.transaction, text)
            } catch {
                poolCannotBeRead(error)
                reply(answer(refusing: .unreadable(error)), nil)
            }
        case .readFeed(let feed):
            // The daemon has checked the filter.
            let filter = feed.match.flatMap(FeedFilter.init)
            locate(FeedStart(since: feed.since, last: feed.last), filter, for: connection) { [unowned self] result in
                switch result {
                case .success(let start): answer(feed, filter, from: start, reply)
                case .failure(let refusal): reply(answer(refusing: refusal), nil)
                }
            }
        }
    }

    private func answer(_ feed: FeedQuestion, _ filter: FeedFilter?, from start: Int, _ reply: Reply) {
        let positions = start..<max(start, min(feed.end, node.storedCount))
        let request = FeedPiece.Request(positions: positions, format: feed.asEvents ? .events : .lines, filter: filter)
        do {
            let piece = try feedPiece(request, limit: feed.limit)
            let answer = PoolAnswer.piece(
                start: piece.start.description,
                end: piece.end.description,
                count: piece.count,
                remaining: node.storedCount - piece.end.position
            )
            reply(answer, Array(piece.output.bytes))
        } catch {
            poolCannotBeRead(error)
            reply(answer(refusing: .unreadable(error)), nil)
        }
    }

    private func answer(refusing refusal: FeedRefusal) -> PoolAnswer {
        guard case .unknownCursor = refusal else {
            return .refused(APIError(.unavailable, "\(node: settings.name) \(refusal)"))
        }
        return .refused(APIError(.unknownCursor, "\(node: settings.name): \(refusal)"))
    }
}
