import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import HuntRunner
import MaelstromModel
import Supervision

/// Something that ends a test before its verdict: a node has broken the protocol, or its process has ended.
struct Mishap {
    let node: String
    /// A whole sentence.
    let text: String
    let advice: String?
    /// The request whose reply was wrong, if a client has found the mistake.
    var call: Call?
}

extension Mishap {
    init(of call: Call, _ mistake: Mistake) {
        self.init(node: call.node, text: "\(call.node) \(mistake.problem)", advice: mistake.advice, call: call)
    }
}

/// Follows the events of a test's cluster: which nodes are ready, and whether one has had a ``Mishap``.
final class TestNodeMonitor: EventSource {
    static let daemonHasExited = Failure(
        .unknown,
        "the supervisor's background process (the daemon) exited during the test, "
            + "so the test cannot tell whether your program is correct"
    )
    private static let logInterval: Duration = .milliseconds(50)

    private let cluster: HuntedCluster
    private let setup: TestSetup
    private let events: EventStream<ClusterEvent>
    private var ready: Set<NodeName> = []
    private var trouble: Result<ClusterEvent, Failure>?
    /// Empty without `--log-stderr`.
    private var logs: [LogFile] = []
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in printLogs() }
    /// Receives warnings, and the lines of the logs if the user wants them.
    var say: (String) -> Void = { _ in }

    var areAllReady: Bool { ready.count == cluster.nodes.count }

    init(_ cluster: HuntedCluster, _ setup: TestSetup) throws(Failure) {
        (self.cluster, self.setup) = (cluster, setup)
        events = try EventStream(cluster.mesh.layout, cluster.waiter, after: 0)
        super.init()
        try reporting(cluster.loop.register(events.rawValue, source: self, interest: .readable))
        // The stream has read the first events together with its head.
        cluster.loop.schedule(after: .zero) { [weak self] in self?.ready(.readable) }
        guard setup.invocation.arguments.has(TestSetup.logs) else { return }
        logs = cluster.nodes.map { LogFile(of: $0, at: cluster.logPath(of: $0)) }
        timer.set(after: .zero)
    }

    func finish() {
        printLogs()
        timer.cancel()
        cluster.loop.deregister(self)
    }

    override func ready(_ readiness: Readiness) {
        do throws(Failure) {
            guard let news = try events.drain() else { throw Self.daemonHasExited }
            news.forEach(take)
        } catch {
            trouble = .failure(error)
            cluster.loop.deregister(self)
        }
    }

    private func take(_ event: ClusterEvent) {
        if let node = event.node, let state = event.state {
            if state == .ready { ready.insert(node) } else { ready.remove(node) }
        }
        guard trouble == nil else { return }
        if event.mistake != nil || event.crash != nil || event.state == .failed {
            trouble = .success(event)
        } else if event.kind == .warning, event.node == nil {
            // A fault of ours, such as the exit of the wire process, must not count against the program.
            trouble = .failure(Failure(.unknown, "the test cannot go on: \(event.message)"))
        } else if event.kind == .warning, let node = event.node {
            say(event.messageAfterNode.map { setup.ids.label(of: node) + $0 } ?? event.message.plain)
        }
    }

    /// Returns the first mishap; nil while there is none.
    func mishap() throws(Failure) -> Mishap? {
        guard let event = try trouble?.get(), let name = event.node else { return nil }
        let node = setup.ids.label(of: name)
        if let mistake = event.mistake {
            return Mishap(node: node, text: "\(node) \(mistake.problem)", advice: mistake.advice)
        }
        let status = try cluster.status().nodes.first { $0.name == name }
        guard let reason = event.crash?.plain else {
            let advice =
                "A script needs a first line such as #!/usr/bin/env python3. A compiled program has to be built for this machine"
            return Mishap(node: node, text: "\(node) \((status?.reason ?? event.message).plain)", advice: advice)
        }
        guard status?.lastExit?.cause != .code(0) else {
            return Mishap(
                node: node,
                text: "\(node) has ended by itself",
                advice: "A node has to read its standard input in a loop, and keep running until the input is closed"
            )
        }
        return Mishap(node: node, text: "\(node) has crashed: \(reason)", advice: status?.lastExit?.explanation?.advice)
    }

    private func printLogs() {
        for log in logs {
            repeat {
                for line in log.readNew() { say("\(setup.plan.id(of: line.node)) | \(line.text)") }
            } while log.hasMore
        }
        timer.set(after: Self.logInterval)
    }
}
