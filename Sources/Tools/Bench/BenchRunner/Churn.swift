import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import LiveValues
import Supervision

/// Replaces random nodes of a copy at a steady rate, with the requests of `remove` and `add`.
///
/// A newcomer has a fresh folder, and the number of a node that has left. So the cluster keeps its regions and NATs, and
/// never runs out of numbers.
final class Churn {
    private static let joinTimeout: Duration = .seconds(60)
    private static let hookInterval: Duration = .milliseconds(100)

    /// The ready nodes, each with the time since which it has been.
    private(set) var members: [NodeName: Duration] = [:]
    private(set) var replaced = 0
    private(set) var underWay = 0
    /// What the removed nodes had sent. The daemon forgets that with them.
    private(set) var bytesOfRemoved = 0
    /// Whether a removed node had crashed before, so that its own count of bytes was incomplete.
    private(set) var hasRemovedRestartedNode = false
    /// Why no more nodes are replaced.
    private(set) var failure: Failure?
    let spared: [NodeName]
    private let poller: ValuePoller
    private let control: ControlQueue
    private let perSecond: Double
    private let maxUnderWay: Int
    private var cluster: LiveCluster { poller.cluster }

    /// Returns the nodes through which newcomers join, those that the user has told to take the writes, and those of all
    /// roles but the largest.
    private static func spared(in plan: ClusterPlan, _ options: BenchOptions) -> [NodeName] {
        let sources = options.sources ?? []
        let others = plan.nodeNames.filter { plan.role(of: $0)?.name != plan.largestRole.name }
        let known = plan.knownNodes(of: NodeName(plan.nodes + 1), existing: plan.nodeNames)
        return Set([.first] + known + sources + others).filter { $0.number <= plan.nodes }.sorted()
    }

    static func requirePossible(in plan: ClusterPlan, _ options: BenchOptions) throws(Failure) {
        guard options.replacesNodes else { return }
        guard plan.carrier.hasConnections else {
            throw Failure(
                .configuration,
                "--churn replaces nodes, but Maelstrom's protocol does not let nodes join or leave after the start",
                advice: "Leave out --churn"
            )
        }
        guard spared(in: plan, options).count == plan.nodes else { return }
        throw Failure(
            .configuration,
            "no node can be replaced: --churn spares node-1, the known peers and the nodes of --from",
            advice: "Raise `nodes` in cluster.yaml, or write `mesh: {known_peers: [1]}`"
        )
    }

    init(of nodes: [NodeName], _ options: BenchOptions, _ poller: ValuePoller) {
        let cluster = poller.cluster
        self.poller = poller
        for node in nodes { members[node] = .zero }
        spared = Self.spared(in: cluster.plan.cluster, options).filter { !cluster.plan.cluster.node($0).isJob }
        control = ControlQueue(cluster.control.layout, cluster.control.waiter, cluster.loop.transport.loop)
        perSecond = (options.churn ?? 0) * Double(nodes.count) / 60
        // A program that has to be told of its members, as one with Raft does, takes one change at a time.
        let announces = [.adding, .removed].contains { cluster.plan.cluster.largestRole.hooks.commands[$0] != nil }
        maxUnderWay = announces ? 1 : max(1, nodes.count / 4)
    }

    /// Returns how many replacements should have begun after a time. Each is due in the middle of its interval.
    func due(after time: Duration) -> Int { Int((time.seconds * perSecond).rounded()) }

    /// Replaces nodes during a period, whenever the cluster's loop turns.
    func run(during period: Range<Duration>) {
        guard perSecond > 0, failure == nil, cluster.now < period.upperBound else { return }
        while replaced + underWay < due(after: cluster.now - period.lowerBound), underWay < maxUnderWay, failure == nil,
            let node = members.keys.filter({ !spared.contains($0) }).randomElement()
        {
            replace(node)
        }
        cluster.loop.transport.loop.schedule(after: .milliseconds(20)) { [weak self] in self?.run(during: period) }
    }

    private func replace(_ node: NodeName) {
        underWay += 1
        members[node] = nil
        poller.left(node)
        let name = node
        request(APICall(.node, on: name)) { churn, fields throws(Failure) in
            let sent = fields.has("traffic") ? try ControlClient.read(PeerTraffic(in: fields)).sentToNodes : 0
            if try ControlClient.read(fields.integer("restarts")) > 0 { churn.hasRemovedRestartedNode = true }
            churn.request(APICall(.removeNode, on: name)) { churn, _ in
                churn.bytesOfRemoved += sent
                churn.add()
            }
        }
    }

    private func add() {
        let addition = AddNodes(.more(1), role: cluster.plan.cluster.largestRole.name)
        request(APICall(.addNodes, body: addition.json.bytes())) { churn, fields throws(Failure) in
            guard let node = try ControlClient.read(fields.strings("nodes")).last.flatMap(NodeName.init(text:))
            else {
                throw Failure(.failed, "the daemon has added no node")
            }
            churn.awaitHooks(of: node, until: churn.cluster.now + Self.joinTimeout)
        }
    }

    private func awaitHooks(of node: NodeName, until deadline: Duration, lastFailure: String? = nil) {
        if !cluster.plan.cluster.hasHooks { return awaitReady(node) }
        let name = node
        request(APICall(.join, on: name)) { churn, fields throws(Failure) in
            if try ControlClient.read(fields.bool("complete")) { return churn.awaitReady(node) }
            let failure = fields.json("failure")?.string ?? lastFailure
            guard churn.cluster.now < deadline else {
                let problem = failure ?? "the new \(name) has not joined within \(Self.joinTimeout.brief)"
                throw Failure(.failed, Sentence(problem))
            }
            churn.cluster.loop.transport.loop.schedule(after: Self.hookInterval) { [weak churn] in
                churn?.awaitHooks(of: node, until: deadline, lastFailure: failure)
            }
        }
    }

    private func awaitReady(_ node: NodeName) {
        let name = node
        // For a node that runs already, this request only waits.
        request(APICall(.start, on: name) { $0.timeToReady = Self.joinTimeout }) { churn, fields throws(Failure) in
            let state = try ControlClient.read(fields.string("state"))
            guard state == "ready" else { throw Failure(.failed, "the new \(name) is \(state), not ready") }
            try reporting(churn.cluster.client.renew(node))
            churn.members[node] = churn.cluster.now
            churn.underWay -= 1
            churn.replaced += 1
        }
    }

    /// Makes one step of a replacement. A failure ends the replacement, and the churn.
    private func request(_ call: APICall, then: @escaping (Churn, FieldReader) throws(Failure) -> Void) {
        control.sendAside(call) { [weak self] answer in
            guard let self else { return }
            do throws(Failure) {
                let bytes = try answer.get()
                try then(self, try ControlClient.read(FieldReader(parsing: bytes)))
            } catch {
                underWay -= 1
                failure = failure ?? error
            }
        }
    }
}
