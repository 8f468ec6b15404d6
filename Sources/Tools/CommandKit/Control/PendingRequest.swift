import ClusterFiles
import ControlAPI
import HTTP1

/// A request to the daemon whose response is collected while the command does other things.
package final class PendingRequest {
    private let connection: ControlConnection
    private var head: HTTPResponseHead?
    private var body: [UInt8] = []

    /// Sends the request.
    ///
    /// - Parameter answered: an earlier request that has its whole response. Its connection is used again if it is open.
    package init(_ call: APICall, to layout: Layout, _ waiter: DaemonWaiter, after answered: PendingRequest? = nil)
        throws(Failure)
    {
        if let open = answered?.connection, !open.isClosed {
            connection = open
        } else {
            connection = try ControlConnection(to: layout, limits: ControlClient.limits, waiter)
        }
        try connection.send(call)
    }

    /// Readable when more of the response has arrived.
    package var rawValue: Int32 { connection.rawValue }

    /// Returns the body once the whole response has arrived, nil before.
    ///
    /// - Throws: the daemon's error.
    package func response() throws(Failure) -> [UInt8]? {
        while let part = try connection.next(until: .origin) {
            switch part {
            case .head(let next): head = next
            case .body(let bytes): body += bytes
            case .end:
                guard let head, head.status >= 200 else { continue }
                if head.status >= 300 { throw ControlClient.failure(head, body) }
                return body
            }
        }
        return nil
    }
}
