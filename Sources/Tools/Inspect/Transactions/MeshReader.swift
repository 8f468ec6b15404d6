import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Hashing
import Posix
import Supervision

/// Reads every transaction of the mesh once, although nodes restart, lose their pools or are removed.
///
/// It reads one node's feed, and resumes there after a break. Each node has its own order, so on another node it has to
/// start from the beginning. It remembers the ids that it has passed on, and leaves those out.
struct MeshReader {
    typealias Receiver = ([FeedEntry]) throws(Failure) -> Void

    /// The pause before the next request while no node can answer.
    private static let retryPause: Duration = .milliseconds(100)
    /// After a silence of this length, the reader checks whether its node has fallen behind the others.
    private static let maxSilence: Duration = .seconds(1)

    private let invocation: Invocation
    private let layout: Layout
    private let waiter: DaemonWaiter
    /// The node that the user has asked for; nil for any, and once that node is removed.
    private var requestedNode: NodeName?
    /// The node of the latest response; nil before the first one.
    private var currentNode: NodeName?
    /// The cursor of the last transaction from that node; nil to start with the first.
    private var cursor: String?
    private var seen: Set<Digest256> = []
    private let last: Int?
    private let match: String?

    /// - Parameters:
    ///   - last: how many of the newest transactions to start with; nil for all.
    ///   - match: the JSON object whose fields the transactions must have.
    init(from node: NodeName?, last: Int?, match: String?, _ invocation: Invocation) throws(Failure) {
        self.last = last
        self.match = match
        self.invocation = invocation
        layout = try invocation.layout()
        waiter = DaemonWaiter(invocation, layout)
        requestedNode = node
    }

    /// Reads the transactions that are stored now.
    mutating func readStored(_ receive: Receiver) throws(Failure) {
        let isComplete: Bool
        do {
            isComplete = try read(follows: false, receive)
        } catch {
            if currentNode == nil { throw error }
            throw error.prefixed(with: "the output is incomplete")
        }
        if isComplete { return }
        throw Failure(.timedOut, "timed out before the last transaction", advice: "Try again with a larger --timeout")
    }

    /// Reads all further transactions, until the cluster is taken down or the command's time is over.
    mutating func follow(_ receive: Receiver) throws(Failure) {
        do {
            // The daemon completes the response only at `down`, and only if it has sent everything.
            let isComplete = try read(follows: true, receive)
            if isComplete {
                invocation.console.note("the cluster was taken down")
            } else {
                invocation.noteEndOfFollowing()
            }
        } catch {
            guard error.exitCode == .noCluster, currentNode != nil, error.kind != .daemonGone else { throw error }
            throw Failure(.noCluster, "the cluster was taken down, and the output may lack its last transactions")
        }
    }

    /// Tells the user if the mesh may have transactions that the node of the latest response lacks.
    func noteOtherPools() {
        // Ignore an error: the output is complete, even if the cluster has gone down since.
        guard requestedNode == nil, let currentNode, let status = try? status() else { return }
        if !status.mesh.isFormed, status.mesh.isConverged == false {
            invocation.console.note(
                "these are the transactions of \(invocation.console.labels.label(of: currentNode)). "
                    + "Not all nodes are linked, so other nodes may have transactions that are not shown here"
            )
        }
        for pool in status.otherPools { invocation.console.note(sentence: pool.note) }
    }

    private func status() throws(Failure) -> ClusterStatus { try ControlClient(layout, waiter).status() }

    /// Makes one request after the other until a response is complete.
    ///
    /// - Returns: false if the command's time is over first.
    private mutating func read(follows: Bool, _ receive: Receiver) throws(Failure) -> Bool {
        repeat {
            let start = try FeedResponse.request(
                after: cursor,
                last: last,
                match: match,
                from: requestedNode,
                follows: follows,
                layout,
                waiter
            )
            switch start {
            case .begun(let response):
                if try read(response, receive) { return true }
            case .refused(let error):
                try recover(from: error, follows: follows)
            }
        } while MonotonicClock.now() < invocation.endOfFollowing
        return false
    }

    /// - Returns: whether the response was complete.
    private mutating func read(_ response: FeedResponse, _ receive: Receiver) throws(Failure) -> Bool {
        if let earlier = exchange(&currentNode, with: response.node), earlier != response.node {
            let labels = invocation.console.labels
            invocation.console.note(
                "\(labels.label(of: earlier)) no longer gets all transactions; "
                    + "continuing with \(labels.label(of: response.node))"
            )
        }
        var wasBehind = false
        repeat {
            switch try response.next(until: min(MonotonicClock.now() + Self.maxSilence, invocation.endOfFollowing)) {
            case .lines(let lines):
                try receive(takeNewEntries(of: lines))
                wasBehind = false
            case .end:
                return true
            case .cutOff:
                return false
            case .timeUp:
                // One look is not enough, because a transaction may just be on its way.
                let isBehind = requestedNode == nil && isBehind(response.node)
                if isBehind, wasBehind {
                    cursor = nil
                    return false
                }
                wasBehind = isBehind
            }
        } while MonotonicClock.now() < invocation.endOfFollowing
        return false
    }

    /// Returns whether another ready node has more transactions. This one may be cut off, or its disk may be full.
    private func isBehind(_ name: NodeName) -> Bool {
        // Ignore an error: if the daemon is gone, the response ends too.
        guard let nodes = try? status().nodes, let own = nodes.first(where: { $0.name == name })?.transactions else {
            return false
        }
        return nodes.contains { $0.state == .ready && $0.transactions ?? 0 > own }
    }

    private mutating func takeNewEntries(of lines: [UInt8]) throws(Failure) -> [FeedEntry] {
        var entries: [FeedEntry] = []
        var lastCursor: ArraySlice<UInt8>?
        for line in lines[...].nonEmptyLines {
            if let entry = FeedEntry(line) {
                lastCursor = entry.cursor
                if seen.insert(entry.id).inserted { entries.append(entry) }
            } else if let cursor = FeedEntry.cursor(aloneIn: line) {
                lastCursor = cursor
            } else {
                throw Failure(
                    .failed,
                    "cannot parse this line of the feed: \(String(decoding: line.prefix(200), as: UTF8.self))"
                )
            }
        }
        if let lastCursor { cursor = String(decoding: lastCursor, as: UTF8.self) }
        return entries
    }

    /// Prepares the next request after a refusal, or throws if none could succeed.
    private mutating func recover(from error: APIError, follows: Bool) throws(Failure) {
        // The user has to learn at once of a mistake, or of a node that does not run.
        guard currentNode != nil else { throw Failure(error) }
        switch error.code {
        case .unknownCursor where cursor != nil:
            cursor = nil
        case .nodeNotFound where requestedNode != nil && follows:
            requestedNode = nil
            cursor = nil
        case .unavailable where requestedNode == nil && cursor != nil:
            // The cursor's node does not run. Another one may.
            cursor = nil
        case .unavailable where follows:
            let end = min(MonotonicClock.now() + Self.retryPause, invocation.endOfFollowing)
            _ = try reporting(Readable.wait(for: [], until: end))
        default:
            throw Failure(error)
        }
    }
}
