import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import Posix
import Workload

/// One life of a cluster: it is reset, shows that it works, goes through a story, and is judged.
final class Life {
    /// How long a life waits.
    struct Waits {
        /// For the links of a new cluster.
        var formation: Duration
        /// For a change, while the nodes answer and break the promise.
        var settling: Duration
    }

    /// The least time that a new cluster gets for its first write.
    private static let startTime: Duration = .seconds(5)
    /// A write may be lost if it comes before the links. After this time, another one follows.
    private static let firstWriteTime: Duration = .milliseconds(500)
    /// Nodes whose answers keep changing get so many times the plan's `settle`.
    private static let maxSettlings = 3

    let story: Story
    let cluster: HuntedCluster
    private let waits: Waits
    private var loop: EventLoop { cluster.loop }
    private var plan: HuntPlan { cluster.plan }
    private var next: () -> Void = {}
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in next() }
    private var player: StoryPlayer?
    private var phaseStart: Instant
    private var resetDuration = Duration.zero
    /// The values of each node at the latest look; nil if it has not answered.
    private var holdings: [[String]?] = []
    private var silentNode = 1
    /// Whether all nodes answer reads while nothing is wrong, and not only the leader.
    private var areAllReadable = true
    private var changedAt = Instant.origin

    /// Nil while the life goes on.
    private(set) var result: Result<Breach?, Failure>?
    private(set) var history = History()
    private(set) var wasFormed = false
    /// The last message of earlier lives.
    private(set) var messageCursor = 0
    /// The time from the reset to the story; nil if the cluster has not come so far.
    private(set) var startDuration: Duration?
    private(set) var storyStart = Timestamp.now()
    /// The longest time after the story in which nothing changed although something still had to.
    private(set) var longestLull = Duration.zero

    init(_ story: Story, in cluster: HuntedCluster, _ waits: Waits) {
        self.story = story
        self.cluster = cluster
        self.waits = waits
        phaseStart = MonotonicClock.now()
        cluster.control.send(APICall(.reset, ["formed": waits.formation.seconds])) { [unowned self] in wasReset($0) }
    }

    /// Leaves the cluster to the next life.
    func end() {
        timer.cancel()
        player = nil
        cluster.cancel()
    }

    /// Programs announce neither their leader nor their convergence, so they are asked, in growing pauses.
    private func again(_ action: @escaping (Life) -> Void) {
        next = { [unowned self] in action(self) }
        timer.set(after: min(.milliseconds(5) + (loop.now - phaseStart) / 5, .milliseconds(250)))
    }

    // MARK: The start

    private func wasReset(_ answer: Result<[UInt8], Failure>) {
        do {
            let bytes = try answer.get()
            let reset = try ControlClient.read(ResetResult(parsing: bytes))
            (wasFormed, messageCursor) = (reset.isFormed, reset.messageCursor)
            (resetDuration, phaseStart) = (loop.now - phaseStart, loop.now)
            guard plan.keep == .register else { return writeFirst() }
            // The first write would hide an old value.
            cluster.client.read(key: ClientRequest.key(1), at: 1) { [unowned self] in
                if let failure = oldData(in: [$0]) { result = .failure(failure) } else { writeFirst() }
            }
        } catch {
            result = .failure(error)
        }
    }

    /// Values that this life has not written would stand in for lost ones, and the hunt may be writing to real data.
    private func oldData(in answers: [NodeAnswer]) -> Failure? {
        let old = answers.flatMap(\.values).first {
            $0.first == "v" && UInt($0.dropFirst()) != nil && !history.earlier.contains($0)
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

    private var isLate: Bool { loop.now - phaseStart > max(Self.startTime, plan.settle) }

    private func writeFirst() {
        let value = "v\(history.earlier.isEmpty ? 0 : Story.maxValue + history.earlier.count)"
        // A node that neither accepts nor refuses must not hide the others.
        let order = [history.earlier.count % cluster.nodes.count + 1] + cluster.nodes
        cluster.write(value, key: ClientRequest.key(1), at: order) { [unowned self] node, answer in
            if answer.outcome != .no { history.earlier.insert(value) }
            if answer.outcome == .yes { return readFirst(value, writtenTo: node, at: loop.now) }
            guard isLate else { return again { $0.writeFirst() } }
            result = .failure(.ofHuntPlan(plan.writePlace, "no node acknowledges a write", node, answer))
        }
    }

    private func readFirst(_ value: String, writtenTo leader: Int, at written: Instant) {
        cluster.readEverywhere([ClientRequest.key(1)]) { [unowned self] answers in
            let answers = answers.map { $0[0] }
            let lagging = cluster.nodes.first { !isUpToDate(answers[$0 - 1], with: value, leader: answers[leader - 1]) }
            if let failure = oldData(in: answers) { return result = .failure(failure) }
            (history.initial, areAllReadable) = (value, answers.allSatisfy { $0.outcome == .yes })
            guard let lagging else { return play(leader: leader) }
            if isLate {
                let problem = "a read does not show \(value), which \(NodeName.name(of: leader)) has acknowledged"
                result = .failure(.ofHuntPlan(plan.readPlace, problem, lagging, answers[lagging - 1]))
            } else if loop.now - written > max(Self.firstWriteTime, (written - phaseStart) * 2) {
                writeFirst()
            } else {
                again { $0.readFirst(value, writtenTo: leader, at: written) }
            }
        }
    }

    private func isUpToDate(_ answer: NodeAnswer, with value: String, leader: NodeAnswer) -> Bool {
        switch plan.keep {
        case .acknowledged: answer.outcome == .yes && answer.values.contains(value)
        // Followers may refuse reads.
        case .register: leader.values == [value] && (answer.outcome == .no || answer.values == [value])
        case .equal:
            answer.outcome == .yes && !answer.values.isEmpty && answer.values.sorted() == leader.values.sorted()
        case .command: true
        }
    }

    // MARK: The story

    private func play(leader: Int) {
        (startDuration, storyStart) = (resetDuration + (loop.now - phaseStart), .now())
        player = StoryPlayer(story, in: cluster, leader: leader) { [unowned self] played in
            switch played {
            case .failure(let failure): result = .failure(failure)
            case .success(let played):
                (history.calls, history.faults) = (played.calls, played.faults)
                (phaseStart, changedAt) = (loop.now, loop.now)
                judge()
            }
        }
    }

    // MARK: The verdict

    private func judge() {
        let asked = MonotonicClock.now()
        if case .command(let command) = plan.keep {
            return cluster.client.judge(command, history: history.json.bytes()) { [unowned self] answer in
                guard answer.outcome != .unknown else {
                    return result = .failure(Failure(.configuration, "\(plan.keepPlace ?? "keep"): \(answer.text)"))
                }
                longestLull = asked - changedAt
                conclude(
                    answer.outcome == .yes ? nil : Breach(.command, "the command fails: \(answer.text)"),
                    at: asked
                )
            }
        }
        let keys = Set(story.requests.map(\.key) + [ClientRequest.key(1)]).sorted()
        cluster.readEverywhere(keys) { [unowned self] answers in
            let found = answers.map { $0.allSatisfy { $0.outcome == .yes } ? $0.flatMap(\.values).sorted() : nil }
            if found != holdings {
                if !holdings.contains(nil) { longestLull = max(longestLull, asked - changedAt) }
                (holdings, changedAt) = (found, asked)
            }
            conclude(plan.keep == .register ? breachOfRegister(answers, keys, asked) : breach(in: answers), at: asked)
        }
    }

    private func breach(in answers: [[NodeAnswer]]) -> Breach? {
        if let index = holdings.firstIndex(of: nil) { return silence(of: index + 1, answers[index]) }
        let check = plan.keep == .equal ? Breach.ofEqual : Breach.ofAcknowledged
        return check(history, holdings.compactMap(\.self))
    }

    /// The last reads count like those of the story, but the story does not tell of them.
    private func breachOfRegister(_ answers: [[NodeAnswer]], _ keys: [String], _ asked: Instant) -> Breach? {
        var history = history
        let time = asked - (player?.start ?? asked)
        for node in cluster.nodes {
            for (key, answer) in zip(keys, answers[node - 1]) {
                let request = ClientRequest(at: story.end, value: nil, key: key, node: .node(node))
                history.calls.append(History.Call(request, node, time...time + (MonotonicClock.now() - asked), answer))
            }
        }
        let isServed = keys.indices.allSatisfy { key in answers.contains { $0[key].outcome == .yes } }
        let silent = isServed && !areAllReadable ? nil : holdings.firstIndex(of: nil)
        return Breach.ofRegister(in: history) ?? silent.map { silence(of: $0 + 1, answers[$0]) }
    }

    private func silence(of node: Int, _ answers: [NodeAnswer]) -> Breach {
        silentNode = node
        let text = answers.first { $0.outcome != .yes }?.text ?? ""
        return Breach(.answers, "\(NodeName.name(of: node)) does not answer a read (\(text))")
    }

    /// Only a look that began after the wait can accuse a program: this process may have been held up meanwhile.
    private func conclude(_ breach: Breach?, at asked: Instant) {
        // No wait takes back a wrong answer.
        guard var breach, breach.kind != .register else { return result = .success(breach) }
        let timeout = breach.kind == .answers ? max(Self.startTime, plan.settle) : waits.settling
        guard asked - changedAt > timeout || asked - phaseStart > max(timeout, plan.settle) * Self.maxSettlings
        else {
            return again { $0.judge() }
        }
        result = Result { () throws(Failure) in
            if breach.kind == .answers, let crash = try cluster.crash(of: silentNode) {
                breach.text += "; it has crashed: \(crash)"
            }
            return breach
        }
    }
}

extension Failure {
    /// A cluster without faults does not do what hunt.yaml says.
    ///
    /// - Parameter place: the line of the file; nil if the request is that of the gossip protocol.
    static func ofHuntPlan(_ place: String?, _ problem: String, _ node: Int, _ answer: NodeAnswer) -> Failure {
        let advice =
            place == nil
            ? "If the program speaks HANDSHAKE and TRANSACTION, begin with: supervisor check\n"
                + "Otherwise say in hunt.yaml how to write and read; see: supervisor hunt --help"
            : "Try the request by hand, after: supervisor up\n"
                + "The hunt uses other ports, so the program has to take them from PORT and PORT_…, or from its arguments"
        let message = "even without faults, \(problem)\n\(NodeName.name(of: node)): \(answer.text)"
        return Failure(.configuration, (place.map { "\($0): " } ?? "") + message, advice: advice)
    }
}
