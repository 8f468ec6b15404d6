import Supervision

/// Enforces the order of a ``Race`` by setting and releasing traps on the links.
///
/// All messages of the race's type wait. So does everything from `first` and `second` once they are known, because their
/// next message would often end the race, as a new leader's first heartbeat ends an election. Each move waits until its
/// link has a message, lets that through, and waits for the receiver's answer.
package struct RaceDirector: Sendable {
    package struct Trap: Equatable, Sendable {
        package let id: Int
        package let from: NodeName
        package let to: NodeName
        /// Nil for any message.
        package let type: String?
        package let nth: Int
    }

    package enum Action: Equatable, Sendable {
        /// Sets a trap that holds its `nth` message and all later ones. Call ``sprang(_:name:at:)`` when it holds one.
        case set(Trap)
        case release(Int)
        /// Kills a node and starts it again. Call ``restarted(at:)`` afterwards.
        case restart(NodeName)
        /// All moves have happened, so the race may end early.
        case finish
    }

    private struct Gate {
        enum Purpose {
            case hold
            /// Its message is the first of several that a move waits for.
            case count
            /// A move may let its message through.
            case signal
            /// Its message ends the wait for an answer.
            case answer
        }

        let trap: Trap
        var purpose: Purpose
        let since: Duration
        /// The name of the first message that it holds.
        var held: String?
    }

    private enum State: Equatable {
        case choosing
        /// A message waits for some node, but not yet for the preferred one.
        case hesitating
        case awaitingAnswer(trap: Int)
        case restarting(node: NodeName)
        /// Gives the last sender time to act on the answers.
        case lingering
        case finished
    }

    private let race: Race
    private let nodes: [NodeName]
    /// The nodes whose messages wait whatever their type, so that the others miss them.
    private let silenced: [NodeName]
    private let traffic: Traffic
    /// How long to wait for an answer, or for the rest of a broadcast.
    private let timeout: Duration
    private var moves: ArraySlice<Race.Move>
    private var cast: [Race.Party: NodeName] = [:]
    /// The nodes that have sent the type, in order.
    private var senders: [NodeName] = []
    /// The restarted nodes that may not listen yet.
    private var starting: Set<NodeName> = []
    private var gates: [Gate] = []
    private var lastID = 0
    private var state = State.choosing
    private var now = Duration.zero
    private var actions: [Action] = []
    private var record = RaceRecord()

    /// When to call ``timedOut(at:)``.
    package private(set) var deadline: Duration?

    package init(_ race: Race, of fault: ActiveFault, leader: NodeName, nodes: [NodeName]) {
        self.race = race
        self.nodes = nodes
        silenced = fault.nodes
        moves = race.moves[...]
        traffic = fault.traffic
        timeout = .milliseconds(max(10, fault.fault.length / 40))
        if race.moves.contains(where: { $0.parties.contains(.leader) }) { cast[.leader] = leader }
    }

    // MARK: Events

    package mutating func begin(at time: Duration) -> [Action] {
        now = time
        for node in silenced { holdEverything(from: node) }
        for node in nodes { awaitType(to: node) }
        advance()
        return takeActions()
    }

    package mutating func sprang(_ id: Int, name: String, at time: Duration) -> [Action] {
        guard let index = gates.firstIndex(where: { $0.trap.id == id }) else { return [] }
        now = time
        gates[index].held = name
        let trap = gates[index].trap
        let purpose = gates[index].purpose
        if purpose == .count { set(.signal, from: trap.from, to: trap.to, type: race.type, nth: race.count - 1) }
        if purpose == .count || purpose == .signal, !senders.contains(trap.from) { senders.append(trap.from) }
        if state == .awaitingAnswer(trap: id) {
            starting.remove(trap.from)
            endMove()
        }
        advance()
        return takeActions()
    }

    package mutating func timedOut(at time: Duration) -> [Action] {
        now = time
        deadline = nil
        switch state {
        case .hesitating: advance(acceptsAnyReceiver: true)
        case .awaitingAnswer(let id):
            // A restarted node loses datagrams until it listens again, so the director repeats the move until the node
            // answers.
            let isRepeated =
                traffic.hasSingleMessages && gates.contains { $0.trap.id == id && starting.contains($0.trap.from) }
            endMove(repeating: isRepeated)
            advance()
        case .lingering:
            state = .finished
            actions.append(.finish)
        case .choosing, .restarting, .finished: break
        }
        return takeActions()
    }

    package mutating func restarted(at time: Duration) -> [Action] {
        guard case .restarting(let node) = state else { return [] }
        now = time
        starting.insert(node)
        // The messages that waited on the old connections are gone.
        for index in gates.indices where gates[index].trap.to == node { gates[index].purpose = .hold }
        awaitType(to: node)
        endMove()
        advance()
        return takeActions()
    }

    /// Returns what has happened. The caller releases all traps that are still set.
    package mutating func end(at time: Duration) -> RaceRecord {
        now = time
        deadline = nil
        state = .finished
        record.isComplete = moves.isEmpty
        release { _ in true }
        return record
    }

    private mutating func takeActions() -> [Action] { exchange(&actions, with: []) }

    // MARK: Moves

    private mutating func advance(acceptsAnyReceiver: Bool = false) {
        guard state == .choosing || state == .hesitating else { return }
        switch moves.first {
        // A race without moves holds its messages to the end.
        case nil: if !race.moves.isEmpty { wait(in: .lingering) }
        case .restart(let party):
            guard let node = assign(party) else { return }
            state = .restarting(node: node)
            deadline = nil
            actions.append(.restart(node))
        case .pass(let from, let to):
            guard let sender = assign(from) else { return }
            if case .other = to, cast[to] == nil {
                let ready = spares.filter { message(from: sender, to: $0) != nil }
                guard let node = ready.first else { return }
                guard node == spares.first || acceptsAnyReceiver else {
                    if state == .choosing { wait(in: .hesitating) }
                    return
                }
                cast[to] = node
            }
            if let receiver = assign(to), let message = message(from: sender, to: receiver) { pass(message) }
        }
    }

    private mutating func pass(_ message: HeldMessage) {
        let sender = message.from
        let receiver = message.to
        let newest = lastID
        let isFirst = !record.passes.contains { ($0.message.from, $0.message.to) == (sender, receiver) }
        record.passes.append(RaceRecord.Pass(at: now, message: message, areSeveral: race.count > 1 && isFirst))
        if silenced.contains(receiver) { release { $0.from == receiver && $0.to == sender && $0.type == nil } }
        set(.signal, from: sender, to: receiver, type: nil)
        set(.answer, from: receiver, to: sender, type: nil)
        release { $0.from == sender && $0.to == receiver && $0.id <= newest }
        wait(in: .awaitingAnswer(trap: lastID))
    }

    private mutating func endMove(repeating: Bool = false) {
        if case .awaitingAnswer(let id) = state { release { $0.id == id } }
        if !repeating { moves.removeFirst() }
        state = .choosing
        deadline = nil
    }

    private mutating func wait(in state: State) {
        self.state = state
        deadline = now + timeout
    }

    /// Returns the message that a move may let through on a link.
    private func message(from: NodeName, to: NodeName) -> HeldMessage? {
        gates.lazy.filter { $0.purpose == .signal && $0.trap.from == from && $0.trap.to == to }.compactMap(\.held).first
            .map { HeldMessage(from: from, to: to, name: $0) }
    }

    // MARK: Parties

    /// The nodes without a part, those first that have not sent the type.
    private var spares: [NodeName] {
        let free = nodes.filter { !silenced.contains($0) && !cast.values.contains($0) }
        return free.filter { !senders.contains($0) } + senders.filter(free.contains)
    }

    /// Returns the node of a party, and chooses one if there is none yet. Returns nil while no node fits.
    private mutating func assign(_ party: Race.Party) -> NodeName? {
        if let node = cast[party] { return node }
        if party == .second, assign(.first) == nil { return nil }
        if case .other = party {
            cast[party] = spares.first
        } else if let node = senders.first(where: spares.contains) {
            cast[party] = node
            holdEverything(from: node)
        }
        return cast[party]
    }

    // MARK: Traps

    private mutating func holdEverything(from node: NodeName) {
        for other in nodes where other != node { set(.hold, from: node, to: other, type: nil) }
    }

    private mutating func awaitType(to node: NodeName) {
        for other in nodes where other != node {
            set(race.count > 1 ? .count : .signal, from: other, to: node, type: race.type)
        }
    }

    private mutating func set(_ purpose: Gate.Purpose, from: NodeName, to: NodeName, type: String?, nth: Int = 1) {
        lastID += 1
        let trap = Trap(id: lastID, from: from, to: to, type: type, nth: nth)
        gates.append(Gate(trap: trap, purpose: purpose, since: now))
        actions.append(.set(trap))
    }

    private mutating func release(where isMeant: (Trap) -> Bool) {
        for gate in gates where isMeant(gate.trap) {
            let trap = gate.trap
            actions.append(.release(trap.id))
            guard gate.held != nil, gate.purpose != .answer else { continue }
            record.holds.append(RaceRecord.Hold(from: trap.from, to: trap.to, type: trap.type, time: gate.since...now))
        }
        gates.removeAll { isMeant($0.trap) }
    }
}
