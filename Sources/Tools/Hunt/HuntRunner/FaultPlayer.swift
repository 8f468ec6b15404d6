import Basics
import ClusterConfig
import ControlAPI
import HuntModel
import Posix

/// Begins and ends the faults of a story, and notes what they have met. Each fault has a number, which the
/// ``StoryPlayer`` chooses.
final class FaultPlayer {
    typealias Answered = ([UInt8]) throws(DocumentError) -> Void
    /// Sends a request to the daemon. `refused` is nil if the life cannot go on after a refusal.
    typealias Order = (APICall, _ refused: (() -> Void)?, _ then: Answered?) -> Void

    private let cluster: HuntedCluster
    private let start: Instant
    private let order: Order
    private var active: [Int: (fault: ActiveFault, since: Duration)] = [:]
    private var past: [Int: (fault: ActiveFault, time: ClosedRange<Duration>)] = [:]
    /// The faults that have met a message or a process.
    private var met: Set<Int> = []
    private var losses: [Int: [FileLoss]] = [:]
    /// The faults of the links that the daemon was told of last.
    private var ofLinks: [Int: ActiveFault] = [:]
    private var raceRecords: [Int: RaceRecord] = [:]
    private var restarts = 0
    private var elapsed: Duration { MonotonicClock.now() - start }

    var activeCount: Int { active.count }

    init(in cluster: HuntedCluster, since start: Instant, order: @escaping Order) {
        (self.cluster, self.start, self.order) = (cluster, start, order)
    }

    /// Begins a fault. Of a hold and a race it only keeps the record, because traps carry them out.
    func begin(_ planned: Fault, numbered index: Int, leader: Int, at message: HeldMessage?) -> ActiveFault {
        var fault = ActiveFault(planned, leader: leader, message: message)
        fault.traffic = cluster.profile.traffic
        let kind = planned.kind
        if kind == .power, fault.nodes.isEmpty { fault.nodes = Array(cluster.nodes) }
        let (others, wasDead) = (faults(kind, on: fault.nodes), dead)
        active[index] = (fault, elapsed)
        if kind.needsTrigger || kind.isOfNode && kind != .disk { met.insert(index) }
        if kind.kills {
            kill(index, fault, exceptFor: wasDead)
        } else if kind.isOfNode {
            // The daemon refuses if the node is dead. Then this fault has not happened.
            set(kind, on: fault.nodes, from: others) { [unowned self] in active[index] = nil }
        } else if kind != .hold, kind != .race {
            setLinks()
        }
        return fault
    }

    /// Ends a fault, and returns its kind; nil if it was not active.
    func end(_ index: Int) -> Fault.Kind? {
        guard let fault = active[index]?.fault else { return nil }
        let (before, wasDead) = (faults(fault.fault.kind, on: fault.nodes), dead)
        retire(index)
        switch fault.fault.kind {
        case .hold, .race: break
        case .kill, .power: wasDead.subtracting(dead).sorted().forEach(restart)
        case let kind where kind.isOfNode: set(kind, on: fault.nodes, from: before) {}
        default: setLinks()
        }
        return fault.fault.kind
    }

    /// Notes that the active faults last longer than planned.
    func extend(by time: Duration) {
        for index in active.keys { active[index]?.fault.overtime += time }
    }

    func note(_ record: RaceRecord, ofRace index: Int) {
        raceRecords[index] = record
        if record.hasHeld { met.insert(index) }
    }

    /// Enters into a history what has become of the planned faults, whose places are their numbers.
    func enter(_ planned: [Fault], in history: inout History) {
        history.restarts = restarts
        history.faults = past.sorted { $0.value.time.upperBound < $1.value.time.upperBound }.map { index, fault in
            var past = History.PastFault(fault.fault, time: fault.time, hasMet: met.contains(index))
            (past.losses, past.race) = (losses[index] ?? [], raceRecords[index])
            return past
        }
        history.omittedFaults = planned.indices.filter { past[$0] == nil }.map { planned[$0].kind }
    }

    private func retire(_ index: Int) {
        if let (fault, since) = active.removeValue(forKey: index) { past[index] = (fault, since...elapsed) }
    }

    /// Returns the active faults of a kind on a node, the latest last.
    private func faults(_ kind: Fault.Kind, on nodes: [Int]) -> [Int] {
        active.filter { $0.value.fault.fault.kind == kind && $0.value.fault.nodes == nodes }
            .sorted { $0.value.since < $1.value.since }.map(\.key)
    }

    /// The nodes that the active faults keep without a process.
    private var dead: Set<Int> {
        Set(active.values.filter(\.fault.fault.kind.kills).flatMap(\.fault.nodes))
    }

    private func kill(_ index: Int, _ fault: ActiveFault, exceptFor dead: Set<Int>) {
        let nodes = fault.nodes
        for pause in nodes.flatMap({ faults(.pause, on: [$0]) }) { retire(pause) }
        guard fault.fault.kind == .power else {
            if dead.contains(nodes[0]) { return }
            // The daemon refuses if the node has crashed. Then this fault has not happened.
            let call = APICall(.kill, on: NodeName.name(of: nodes[0]), ["for": HuntedCluster.secondsDead])
            return order(call, { [unowned self] in active[index] = nil }, nil)
        }
        let (list, share) = (nodes.map(String.init).joined(separator: ","), Double(fault.fault.amount) / 100)
        order(APICall(.cutPower, ["nodes": list, "for": HuntedCluster.secondsDead, "torn": share]), nil) {
            [unowned self] answer throws(DocumentError) in
            let result = try PowerCutResult(parsing: answer)
            losses[index] = result.losses
            cluster.notesOnPower.formUnion(result.notes.map { "in a power cut, \($0)" })
        }
    }

    private func restart(_ node: Int) {
        restarts += 1
        order(APICall(.start, on: NodeName.name(of: node)), {}, nil)
        // A new process has the right time.
        if !faults(.clock, on: [node]).isEmpty { set(.clock, on: [node], from: []) {} }
    }

    /// Sends the daemon the pause, clock change or disk delay that now applies to a node. If two faults of the same kind
    /// overlap, the later one wins.
    ///
    /// - Parameter before: those that were active until now.
    private func set(_ kind: Fault.Kind, on nodes: [Int], from before: [Int], refused: @escaping () -> Void) {
        let now = faults(kind, on: nodes)
        let amount = now.last.flatMap { active[$0]?.fault.fault.amount } ?? 0
        func act(_ operation: Route.Operation, _ parameters: APICall.Parameters = [:], then: Answered? = nil) {
            order(APICall(operation, on: NodeName.name(of: nodes[0]), parameters), refused, then)
        }
        switch kind {
        // A node that the story has killed gets its clock when it starts.
        case .clock where dead.contains(nodes[0]): break
        case .pause where before.isEmpty: act(.pause)
        case .pause where now.isEmpty: act(.resume)
        case .clock: act(.clock, ["seconds": amount])
        case .disk:
            act(.disk, ["delay": Double(amount) / 1_000]) { [unowned self] answer throws(DocumentError) in
                if try FieldReader(parsing: answer).integer("delayed") > 0 { met.formUnion(before) }
            }
        default: break
        }
    }

    private func setLinks() {
        let before = ofLinks
        ofLinks = active.mapValues(\.fault).filter { !$0.value.fault.kind.isOfNode }
        let network = ActiveFault.network(
            under: ofLinks.sorted { $0.key < $1.key }.map(\.value),
            nodes: cluster.nodes.count
        )
        order(APICall(.setFaults, body: network.json.bytes()), nil) {
            [unowned self] answer throws(DocumentError) in
            let contacts = try FaultContact.list(inAnswer: answer)
            met.formUnion(before.filter { contacts.contains(where: $0.value.explains) }.keys)
        }
    }
}
