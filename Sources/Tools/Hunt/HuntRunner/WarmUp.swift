import Basics
import ClusterConfig
import CommandKit
import EventLoop
import HuntModel
import Posix
import Workload

/// Shows that a cluster works before its story begins: makes a first write, and waits until every node shows it.
final class WarmUp {
    /// The node that has acknowledged the write, and what the clients have seen so far.
    typealias Done = (Result<(leader: Int, Observation), Failure>) -> Void

    private let cluster: HuntedCluster
    private let waits: Waits
    private let done: Done
    private let start: Instant
    private let key = ClientRequest.key(1)
    private var observation = Observation()
    private var retry: () -> Void = {}
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in retry() }
    private var plan: HuntPlan { cluster.plan }
    private var elapsed: Duration { cluster.loop.now - start }

    init(_ cluster: HuntedCluster, _ waits: Waits, done: @escaping Done) {
        self.cluster = cluster
        self.waits = waits
        self.done = done
        start = cluster.loop.now
        guard plan.keep.needs.replacingWrites else {
            write()
            return
        }
        // The first write would hide an old value.
        cluster.client.read(key: key, at: 1) { [unowned self] in
            if let failure = oldData(in: [$0]) { done(.failure(failure)) } else { write() }
        }
    }

    private func later(_ action: @escaping (WarmUp) -> Void) {
        retry = { [unowned self] in action(self) }
        timer.set(after: Waits.pause(afterWaiting: elapsed))
    }

    private func write() {
        let attempts = observation.history.earlier.count
        let value = "v\(attempts == 0 ? 0 : Story.maxValue + attempts)"
        // Each attempt begins at another node, because one that neither accepts nor refuses would hide the others.
        let order = [attempts % cluster.nodes.count + 1] + cluster.nodes
        cluster.client.write(value, key: key, trying: order) { [unowned self] node, answer in
            if answer.outcome != .refused { observation.history.earlier.insert(value) }
            if answer.isAcknowledged { return read(value, writtenTo: node, after: elapsed) }
            guard waits.isStartOverdue(after: elapsed) else { return later { $0.write() } }
            done(.failure(.ofHuntPlan(plan.writePlace, "no node acknowledges a write", node, answer)))
        }
    }

    private func read(_ value: String, writtenTo leader: Int, after delay: Duration) {
        cluster.client.readEverywhere([key]) { [unowned self] answers in
            let answers = answers.map { $0[0] }
            if let failure = oldData(in: answers) { return done(.failure(failure)) }
            (observation.history.initial, observation.areAllReadable) = (value, answers.allSatisfy(\.isAcknowledged))
            let lagging = cluster.nodes.first {
                !plan.keep.showsFirstWrite(value, answers[$0 - 1], leader: answers[leader - 1])
            }
            guard let lagging else { return done(.success((leader, observation))) }
            if waits.isStartOverdue(after: elapsed) {
                let problem = "a read does not show \(value), which \(NodeName.name(of: leader)) has acknowledged"
                done(.failure(.ofHuntPlan(plan.readPlace, problem, lagging, answers[lagging - 1])))
            } else if waits.isFirstWriteLost(age: elapsed - delay, delay: delay) {
                write()
            } else {
                later { $0.read(value, writtenTo: leader, after: delay) }
            }
        }
    }

    /// Refuses values that this life has not written. They would stand in for lost ones, and the hunt may be writing to
    /// real data.
    private func oldData(in answers: [NodeAnswer]) -> Failure? {
        let old = answers.flatMap(\.values).first {
            $0.first == "v" && UInt($0.dropFirst()) != nil && !observation.history.earlier.contains($0)
        }
        return old.map {
            Failure(
                .configuration,
                "a new cluster already holds \($0), so its data does not start empty",
                advice:
                    "Store all data in the node's folder or in ../data. Delete old data from ../data and from the template\n"
                    + "If the program writes elsewhere, the hunt has added the values v0 and v1 there"
            )
        }
    }
}

extension Failure {
    /// A cluster without faults does not do what hunt.yaml says.
    ///
    /// - Parameter place: the line of the file; nil if the request is that of the gossip protocol.
    fileprivate static func ofHuntPlan(_ place: String?, _ problem: String, _ node: Int, _ answer: NodeAnswer)
        -> Failure
    {
        let advice =
            place == nil
            ? "If the program speaks HANDSHAKE and TRANSACTION, begin with: supervisor check\n"
                + "Otherwise say in hunt.yaml how to write and read; see: supervisor hunt --help"
            : "Try the request by hand, after: supervisor up"
        let message = "even without faults, \(problem)\n\(NodeName.name(of: node)): \(answer.text)"
        return Failure(.configuration, (place.map { "\($0): " } ?? "") + message, advice: advice)
    }
}
