import Basics
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import Posix
import Workload

/// One run of a story. The cluster is reset, warms up and goes through the story; then the life looks at it until the judge
/// has decided.
final class Life {
    let story: Story
    let cluster: HuntedCluster
    private let waits: Waits
    private let began = MonotonicClock.now()
    private var warmUp: WarmUp?
    private var player: StoryPlayer?
    private var healedAt = Instant.origin
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in look() }
    /// The last message of earlier lives.
    private var messageCursor = 0

    /// Nil while the life goes on.
    private(set) var result: Result<Breach?, Failure>?
    private(set) var observation = Observation()
    private(set) var judge: Judge
    private(set) var wasFormed = false
    /// The time from the reset to the story; nil if the cluster has not come so far.
    private(set) var startDuration: Duration?
    private(set) var storyStart = Timestamp.now()
    var history: History { observation.history }

    /// - Parameter formation: how long to wait for the links of the new cluster.
    init(_ story: Story, in cluster: HuntedCluster, _ waits: Waits, formation: Duration) {
        self.story = story
        self.cluster = cluster
        self.waits = waits
        judge = Judge(cluster.plan.checkers, waits)
        cluster.control.send(APICall(.reset, ["formed": formation.seconds])) { [unowned self] in
            proceed(after: $0, to: wasReset)
        }
    }

    /// Leaves the cluster to the next life.
    func end() {
        timer.cancel()
        (warmUp, player) = (nil, nil)
        cluster.cancel()
    }

    /// Returns the messages between the nodes in this life. Call this before the cluster is reset.
    func messages() throws(Failure) -> [NodeMessage] {
        observation.messages.isEmpty ? try cluster.messages(after: messageCursor) : observation.messages
    }

    /// Takes the next step, or ends the life with the failure of either step.
    private func proceed<Value>(after previous: Result<Value, Failure>, to step: (Value) throws(Failure) -> Void) {
        do {
            try step(try previous.get())
        } catch {
            result = .failure(error)
        }
    }

    private func wasReset(_ answer: [UInt8]) throws(Failure) {
        let reset = try ControlClient.read(ResetResult(parsing: answer))
        (wasFormed, messageCursor) = (reset.isFormed, reset.messageCursor)
        warmUp = WarmUp(cluster, waits) { [unowned self] in proceed(after: $0, to: wasWarmedUp) }
    }

    private func wasWarmedUp(_ start: (leader: Int, observation: Observation)) {
        (observation, startDuration, storyStart) = (start.observation, cluster.loop.now - began, .now())
        player = StoryPlayer(story, in: cluster, leader: start.leader) { [unowned self] in
            proceed(after: $0, to: wasPlayed)
        }
    }

    private func wasPlayed(_ played: History) {
        (observation.history.calls, observation.history.faults) = (played.calls, played.faults)
        healedAt = cluster.loop.now
        look()
    }

    // MARK: After the story

    /// Reads every key at every node, or runs the checker's command.
    private func look() {
        let asked = MonotonicClock.now()
        if let command = cluster.plan.keep.needs.command {
            return cluster.client.check(with: command, history: history.json.bytes()) { [unowned self] answer in
                guard answer.outcome != .unknown else {
                    let place = cluster.plan.keepPlace ?? "keep"
                    return result = .failure(Failure(.configuration, "\(place): \(answer.text)"))
                }
                observation.commandResult = answer
                looked(at: asked)
            }
        }
        let keys = Set(story.requests.map(\.key) + [ClientRequest.key(1)]).sorted()
        cluster.client.readEverywhere(keys) { [unowned self] answers in
            let start = player?.start ?? asked
            let time = asked - start...MonotonicClock.now() - start
            observation.finalReads = FinalReads(of: keys, answers, after: story, time: time)
            looked(at: asked)
        }
    }

    private func looked(at asked: Instant) {
        switch judge.looked(observation, at: asked - healedAt) {
        case .lookAgain: timer.set(after: Waits.pause(afterWaiting: cluster.loop.now - healedAt))
        case .decided: result = Result(catching: verdict)
        }
    }

    private func verdict() throws(Failure) -> Breach? {
        if cluster.plan.needsMessages { observation.messages = try messages() }
        return try judge.verdict(on: observation, crash: cluster.crash)
    }
}
