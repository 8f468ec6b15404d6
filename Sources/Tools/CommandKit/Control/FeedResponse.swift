import Basics
import ClusterFiles
import ControlAPI
import HTTP1
import Supervision

/// The daemon's response to one request for a feed.
package final class FeedResponse {
    package enum Start {
        case begun(FeedResponse)
        case refused(APIError)
    }

    package enum Incoming {
        /// Whole lines, each with its line feed.
        case lines([UInt8])
        case timeUp
        /// The response is complete.
        case end
        /// The response was cut off, because its node or the daemon has stopped.
        case cutOff
    }

    /// The node whose feed it is.
    package let node: NodeName
    private let connection: ControlConnection
    private var incompleteLine: [UInt8] = []

    private init(of node: NodeName, _ connection: ControlConnection) {
        self.node = node
        self.connection = connection
    }

    /// Requests a feed.
    ///
    /// - Parameters:
    ///   - cursor: nil to start with the first transaction.
    ///   - last: how many of the newest transactions to start with if there is no cursor; nil for all.
    ///   - match: the JSON object whose fields the transactions must have.
    ///   - node: nil lets the daemon choose one.
    package static func request(
        after cursor: String?,
        last: Int?,
        match: String?,
        from node: NodeName?,
        follows: Bool,
        _ layout: Layout,
        _ waiter: DaemonWaiter
    ) throws(Failure) -> Start {
        let connection = try ControlConnection(to: layout, limits: HTTPLimits(bodyBytes: .max), waiter)
        let call = APICall(.feed) {
            $0.node = node?.text
            $0.feedCursor = cursor
            $0.last = last
            $0.match = match
            $0.followsFeed = follows
        }
        try connection.send(call)
        guard case .head(let head) = try connection.next(lacking: "the node has not answered") else {
            throw Failure(.failed, "the daemon's response has no head")
        }
        if head.status == 200, let node = head.fields["Feed-Node"].flatMap(NodeName.init(text:)) {
            return .begun(FeedResponse(of: node, connection))
        }
        var answer: [UInt8] = []
        while case .body(let bytes) = try connection.next() { answer += bytes }
        guard let error = try? APIError(parsing: answer) else { throw ControlClient.failure(head, answer) }
        return .refused(error)
    }

    package func next(until deadline: Instant) throws(Failure) -> Incoming {
        while true {
            let incoming: ControlConnection.Incoming?
            do {
                incoming = try connection.next(until: deadline)
            } catch {
                guard error.exitCode == .noCluster || error.kind == .disconnected else { throw error }
                return .cutOff
            }
            switch incoming {
            case nil: return .timeUp
            case .head: continue
            case .end: return .end
            case .body(let bytes):
                guard let last = bytes.lastIndex(of: UInt8(ascii: "\n")) else {
                    incompleteLine += bytes
                    continue
                }
                return .lines(exchange(&incompleteLine, with: Array(bytes[(last + 1)...])) + bytes[...last])
            }
        }
    }
}
