import Basics
import ControlAPI
import EventLoop
import HuntModel
import HuntStories
import Posix
import Supervision
import Workload

/// Reads one key at one node again and again, so that reads and writes collide inside the program.
///
/// The reads are meant to provoke crashes, and no checker sees them. Thousands of long answers would fill the history.
final class RepeatedRead {
    private static let clients = 3
    /// A dead node refuses at once, and the clients would otherwise take a whole processor.
    private static let pauseAfterFailure: Duration = .milliseconds(20)

    private let step: ClientRequest
    private let node: NodeName
    private let cluster: HuntedCluster
    private let start: Instant
    private let began = MonotonicClock.now()
    private var end: Instant
    private var manner = ClientManner(connections: KeptConnections())
    private var open = 0
    private var done: (() -> Void)?
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in advance() }

    /// - Parameter start: the beginning of the story.
    init(
        _ step: ClientRequest,
        at node: NodeName,
        in cluster: HuntedCluster,
        since start: Instant,
        done: @escaping () -> Void
    ) {
        self.step = step
        self.node = node
        self.cluster = cluster
        self.start = start
        self.done = done
        end = began + .milliseconds(step.spread)
        timer.set(after: .zero)
    }

    var told: ToldStep {
        ToldStep(at: began - start, "\(Self.clients) clients keep reading from \(node: node)", .burst)
    }

    func stop() { end = began }

    private func advance() {
        while open < Self.clients, MonotonicClock.now() < end {
            open += 1
            cluster.client.ask(.read, key: step.key, at: node, in: manner) { [unowned self] answer in
                open -= 1
                if answer.isFromNode { advance() } else { timer.set(after: Self.pauseAfterFailure) }
            }
        }
        guard open == 0 else { return }
        timer.cancel()
        // This closes the idle connections.
        manner = ClientManner()
        done.take()?()
    }
}
