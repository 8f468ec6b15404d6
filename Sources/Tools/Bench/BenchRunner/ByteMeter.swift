import Basics
import CommandKit
import ControlAPI
import EventLoop
import Posix
import Supervision

/// Counts the bytes that nodes send while the bench only waits for values that never come.
///
/// How long the bench waits is the user's choice, so the upkeep of that time says nothing about the program. A wait
/// that ends with an arrival is the program's, and is not counted here.
final class ByteMeter {
    private enum Wait {
        case none
        case asked
        /// The bytes that had been sent when the wait began; nil if the daemon has not told them.
        case counted(Int?)
    }

    /// A wait begins so long after the last arrival. Asking the daemon more often would disturb the measurement.
    private static let quietTime: Duration = .milliseconds(200)

    /// Nil if the daemon has not told the bytes of some wait.
    private(set) var bytesOfWaits: Int? = 0
    private let client: ControlClient
    private let queue: ControlQueue
    private var wait = Wait.none
    private var progress = 0
    private var lastActive = MonotonicClock.now()

    init(_ client: ControlClient, _ loop: EventLoop) {
        self.client = client
        queue = ControlQueue(client.layout, client.waiter, loop)
    }

    deinit { queue.cancel() }

    /// Follows the run; call it several times a second.
    ///
    /// - Parameters:
    ///   - progress: a number that grows with each arrival.
    ///   - isWaiting: whether the bench has nothing to do but to wait for arrivals.
    func observe(progress: Int, isWaiting: Bool) {
        guard exchange(&self.progress, with: progress) == progress, isWaiting else { return forgetWait() }
        guard case .none = wait, MonotonicClock.now() - lastActive >= Self.quietTime else { return }
        wait = .asked
        // A blocking request would delay the arrivals that come meanwhile.
        queue.sendAside(APICall(.status)) { [weak self] answer in
            // The report says that the bytes are not known if this request has failed.
            self?.wait = .counted((try? ClusterStatus(parsing: answer.get()))?.bytesBetweenNodes)
        }
    }

    /// Adds the bytes of the present wait, which the bench has given up.
    func giveUp() throws(Failure) {
        defer { forgetWait() }
        guard case .counted(let first) = wait else { return }
        var last: Int?
        do {
            last = try client.status(measuring: true).bytesBetweenNodes
        } catch let error where error.exitCode != .interrupted {
            // The run goes on without a daemon, and its report says that the bytes are not known.
        }
        bytesOfWaits = if let first, let last, let sum = bytesOfWaits { sum + last - first } else { nil }
    }

    private func forgetWait() {
        queue.cancel()
        wait = .none
        lastActive = MonotonicClock.now()
    }
}

extension ClusterStatus {
    /// What all nodes have sent to each other; nil if a ready node has no counts.
    var bytesBetweenNodes: Int? {
        if nodes.contains(where: { $0.state == .ready && $0.traffic == nil }) { return nil }
        return nodes.compactMap(\.traffic?.sentToNodes).reduce(0, +)
    }
}

extension PeerTraffic {
    /// Leaves out the peers outside the cluster, such as the bench itself.
    var sentToNodes: Int { peers.filter { NodeName(text: $0) != nil }.map { self[$0].sent }.reduce(0, +) }
}
