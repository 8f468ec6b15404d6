import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import Posix
import Workload

/// Carries out the steps of a story in a running cluster.
///
/// The story's clock stands still while the daemon carries out a fault. So a write that follows a cut in the story follows
/// it in every life, however busy the machine is.
final class StoryPlayer {
    /// How long after the story's end a fault still waits for its message.
    private static let lastChance: Milliseconds = 50
    /// Longer than any fault, so that the story starts a killed node again, and not the restart policy.
    private static let secondsDead = 3_600

    /// Faults are named by their place in the story.
    private enum Step {
        case request(ClientRequest)
        case arm(Int, Fault.Trigger)
        case disarm(Int)
        case begin(Int, HeldMessage?)
        case end(Int)
    }

    let start = MonotonicClock.now()
    private let story: Story
    private let cluster: HuntedCluster
    private var done: ((Result<History, Failure>) -> Void)?
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in advance() }
    private var agenda: [(at: Milliseconds, step: Step)] = []
    /// The story's time at the latest step, and when that step was complete.
    private lazy var clock: (time: Milliseconds, since: Instant) = (0, start)
    private var unconfirmed = 0
    private var unanswered = 0
    private var active: [Int: (fault: ActiveFault, since: Duration)] = [:]
    private var leader: Int
    private var history = History()
    private var elapsed: Duration { MonotonicClock.now() - start }

    /// - Parameter done: called when all faults are over and all requests are answered.
    init(_ story: Story, in cluster: HuntedCluster, leader: Int, done: @escaping (Result<History, Failure>) -> Void) {
        self.story = story
        self.cluster = cluster
        self.leader = leader
        self.done = done
        for (index, fault) in story.faults.enumerated() {
            plan(fault.trigger.map { .arm(index, $0) } ?? .begin(index, nil), at: fault.at)
        }
        for request in story.requests { plan(.request(request), at: request.at) }
        timer.set(to: start)
    }

    private func plan(_ step: Step, at time: Milliseconds) {
        agenda.insert((time, step), at: agenda.firstIndex { $0.at > time } ?? agenda.endIndex)
    }

    private func advance() {
        while unconfirmed == 0, let (time, step) = agenda.first {
            let (due, now) = (clock.since + .milliseconds(time - clock.time), MonotonicClock.now())
            guard due <= now else { return timer.set(to: due) }
            agenda.removeFirst()
            clock = (time, now)
            switch step {
            case .request(let request): ask(request)
            case .arm(let index, let trigger): arm(index, trigger)
            case .disarm(let index): release(index)
            case .begin(let index, let message): begin(index, at: message)
            case .end(let index): end(index)
            }
        }
        if unconfirmed == 0, unanswered == 0 { done.take()?(.success(history)) }
    }

    // MARK: Clients

    private func ask(_ request: ClientRequest) {
        let (node, began) = (request.node.number(leader: leader), elapsed)
        unanswered += 1
        let answered = { [unowned self] (node: Int, answer: NodeAnswer) in
            history.calls.append(History.Call(request, node: node, time: began...elapsed, answer))
            if request.value != nil, answer.isAcknowledged { leader = node }
            unanswered -= 1
            advance()
        }
        guard let value = request.value else {
            return cluster.client.read(key: request.key, at: node) { answered(node, $0) }
        }
        cluster.client.write(value, key: request.key, trying: [node, leader] + cluster.nodes, done: answered)
    }

    // MARK: Messages

    private func arm(_ index: Int, _ trigger: Fault.Trigger) {
        let sender = trigger.from.map { NodeName.name(of: $0.number(leader: leader)) }
        let call = APICall(
            .setTrap,
            on: trap(of: index),
            ["nth": trigger.nth, "half": story.faults[index].kind == .tear, "type": trigger.type, "from": sender]
        )
        plan(.disarm(index), at: story.end + Self.lastChance)
        cluster.control.sendAside(call) { [unowned self] in sprang(index, $0) }
    }

    private func sprang(_ index: Int, _ answer: Result<[UInt8], Failure>) {
        let disarming = agenda.firstIndex { if case .disarm(index) = $0.step { true } else { false } }
        guard let disarming else { return }
        do {
            let bytes = try answer.get()
            let message = try ControlClient.read(HeldMessage(parsing: bytes))
            let passed = unconfirmed > 0 ? 0 : Int((MonotonicClock.now() - clock.since) / .milliseconds(1))
            let time = min(clock.time + passed, agenda[0].at)
            agenda.remove(at: disarming)
            agenda.insert((time, .begin(index, message)), at: 0)
            advance()
        } catch {
            done.take()?(.failure(error))
        }
    }

    private func release(_ index: Int) { order(APICall(.releaseTrap, on: trap(of: index))) }

    private func trap(of index: Int) -> String { "fault-\(index)" }

    // MARK: Faults

    private func begin(_ index: Int, at message: HeldMessage?) {
        var fault = ActiveFault(story.faults[index], leader: leader, message: message)
        fault.meetsDatagrams = cluster.sendsDatagrams
        active[index] = (fault, elapsed)
        plan(.end(index), at: clock.time + fault.fault.length)
        apply(fault, index, isOn: true)
        if message != nil, fault.fault.kind != .hold { release(index) }
    }

    private func end(_ index: Int) {
        guard let (fault, since) = active.removeValue(forKey: index) else { return }
        history.faults.append((fault, since...elapsed))
        apply(fault, index, isOn: false)
    }

    private func apply(_ fault: ActiveFault, _ index: Int, isOn: Bool) {
        let amount = isOn ? fault.fault.amount : 0
        func act(_ operation: Route.Operation, _ parameters: APICall.Parameters = [:]) {
            // The daemon refuses if another fault has hit the node already. Then this one has not happened.
            order(APICall(operation, on: NodeName.name(of: fault.nodes[0]), parameters)) { [unowned self] in
                active[index] = nil
            }
        }
        switch fault.fault.kind {
        case .kill: if isOn { act(.kill, ["for": Self.secondsDead]) } else { act(.start) }
        case .pause: act(isOn ? .pause : .resume)
        case .clock: act(.clock, ["seconds": amount])
        case .disk: act(.disk, ["delay": Double(amount) / 1_000])
        case .hold: if !isOn { release(index) }
        case .cut, .silence, .oneway, .tear, .delay, .loss, .drop, .duplicate, .reorder:
            let faults = active.sorted { $0.key < $1.key }.map(\.value.fault)
            order(APICall(.setFaults, body: ActiveFault.network(under: faults, nodes: story.nodes).json.bytes()))
        }
    }

    /// - Parameter refused: nil if the life cannot go on after a refusal.
    private func order(_ call: APICall, refused: (() -> Void)? = nil) {
        unconfirmed += 1
        cluster.control.send(call) { [unowned self] result in
            if case .failure(let failure) = result {
                guard failure.exitCode == .failed, let refused else { return done.take()?(.failure(failure)) ?? () }
                refused()
            }
            unconfirmed -= 1
            clock.since = MonotonicClock.now()
            advance()
        }
    }
}

extension HeldMessage {
    fileprivate init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        guard let from = NodeName.number(in: try fields.string("from")),
            let to = NodeName.number(in: try fields.string("to"))
        else { throw fields.bad("from", "two nodes") }
        self.init(from: from, to: to, type: try fields.optional("type", fields.string))
    }
}
