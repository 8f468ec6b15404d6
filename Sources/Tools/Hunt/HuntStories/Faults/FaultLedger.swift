import ControlAPI
import Supervision

/// Chooses the API calls that begin and end each fault, and records the fault's effect.
///
/// The caller gives each fault a number, sends the returned orders one by one, and passes each answer back. Holds and
/// races need no orders, because traps implement them.
package struct FaultLedger: Sendable {
    package struct Order: Sendable {
        fileprivate enum Subject {
            case links, members
            case nodes(Fault.NodeEffect.Evidence)
        }

        package let call: APICall
        fileprivate let subject: Subject
        /// The fault that the call begins.
        fileprivate var begun: Int?
        /// The faults that applied until the call, whose effects the answer reports.
        fileprivate var replaced: [Int] = []
        /// The fault that lasts until the answer.
        fileprivate var completed: Int?

        /// Whether the daemon answers only when a node has stopped or is ready.
        package fileprivate(set) var waitsForNode = false
    }

    /// A leave or a wipe that may have taken the only copy of a write.
    package struct Loss: Sendable {
        /// The number of its fault.
        package let number: Int
        package let node: NodeName
        package let began: Duration
        package let isWipe: Bool
    }

    private let profile: any FaultProfile
    package private(set) var roster: Roster
    /// The join or leave in progress. Only one happens at a time.
    package private(set) var change: MemberChange?
    /// The data that the latest orders take away. The caller then makes a `Removal`, and clears this.
    package var loss: Loss?
    /// The error of a hook that has kept failing without faults.
    package private(set) var hookFailure: Sentence?
    package private(set) var records: [Int: PastFault] = [:]
    /// The numbers of the active faults, the latest last.
    private var active: [Int] = []
    package private(set) var restarts = 0
    /// The files that power cuts have spared, a sentence each.
    package private(set) var sparedFiles: Set<Sentence> = []

    package init(_ profile: any FaultProfile, startsOld: Bool = false) {
        self.profile = profile
        roster = Roster(profile, startsOld: startsOld)
    }

    package mutating func rankNodes(by messages: [NodeMessage]) { roster.rank(by: messages) }

    /// Returns the faults so far, as if the active ones ended now.
    package func faults(until now: Duration) -> [PastFault] {
        var ledger = self
        for number in active { ledger.retire(number, at: now) }
        return Array(ledger.records.values)
    }

    package var activeCount: Int { active.count }

    /// The fault with this number; nil unless it is active.
    package subscript(number: Int) -> ActiveFault? { active.contains(number) ? records[number]?.active : nil }

    // MARK: Beginning and ending

    package mutating func begin(_ fault: ActiveFault, numbered number: Int, at now: Duration) -> [Order] {
        let disturbsRace = fault.kind.changesMembers && !numbers { $0.kind.targets == .race }.isEmpty
        guard !disturbsRace, var fault = roster.admit(fault) else { return [] }
        fault.traffic = profile.traffic
        if fault.kind.nodeEffect?.comeback == .empty {
            loss = Loss(number: number, node: fault.node, began: now, isWipe: true)
        }
        if fault.kind.kills {
            let pauses = numbers {
                $0.kind.nodeEffect?.process == .paused && $0.nodes.contains(where: fault.nodes.contains)
            }
            for pause in pauses { retire(pause, at: now) }
        }
        let before = active
        let orders = nodeOrders(\.begin, of: fault, begun: number, replacing: twins(of: fault))
        records[number] = PastFault(fault, time: now...now, hadEffect: fault.kind.hasCertainEffect && !isFutile(fault))
        active.append(number)
        if let direction = fault.kind.direction {
            change = MemberChange(direction, of: fault.nodes[0], numbered: number, at: now)
        }
        return orders + memberOrders(beginning: fault) + linkOrders(after: fault, replacing: before)
    }

    /// Ends a fault, unless a refusal or a kill has ended it already. A join or a leave ends with its hooks instead.
    package mutating func end(_ number: Int, at now: Duration) -> [Order] {
        guard let fault = self[number], !fault.kind.changesMembers else { return [] }
        retire(number, at: now)
        change?.disturb(at: now)
        let revived = fault.kind.kills ? Set(fault.nodes).subtracting(dead).intersection(roster.present).sorted() : []
        restarts += revived.count
        return nodeOrders(\.end, of: fault, begun: nil, replacing: twins(of: fault) + [number])
            + revived.flatMap { restartOrders(of: $0, after: fault) } + closingRestart(of: fault, numbered: number)
            + linkOrders(after: fault, replacing: active + [number])
    }

    /// Notes that the active faults last longer than planned.
    package mutating func extend(by time: Duration) {
        for number in active { records[number]?.active.overtime += time }
    }

    private mutating func retire(_ number: Int, at now: Duration) {
        active.removeAll { $0 == number }
        if let began = records[number]?.time.lowerBound { records[number]?.time = began...now }
    }

    // MARK: Members

    /// Takes the answer to the call of the ``change``, and ends that change if its hooks are done.
    package mutating func progressed(_ progress: HookProgress, at now: Duration) -> [Order] {
        if activeCount > 1 { change?.disturb(at: now) }
        if progress.hasStarted { roster.isNewcomerHeld = false }
        let recovery = profile.recoveryTime
        guard let outcome = change?.saw(progress, at: now, recovery: recovery), let ended = change.take() else {
            return []
        }
        retire(ended.number, at: now)
        if case .failed(let reason) = outcome { hookFailure = reason }
        let isHandedOver = roster.announcesLeave(of: ended.node) && outcome == .complete && ended.isAttemptUndisturbed
        if ended.direction == .leave, !isHandedOver {
            loss = Loss(number: ended.number, node: ended.node, began: ended.began, isWipe: false)
        }
        guard hookFailure == nil, progress.hasStarted else { return [] }
        records[ended.number]?.hadEffect = true
        records[ended.number]?.isStuck = outcome == .stuck
        roster.completeChange()
        guard ended.direction == .leave else { return [] }
        // The folder stays for its log and its id, and so that no newcomer gets the number.
        return [Order(call: .removal(of: ended.node.text, keepsFolder: true), subject: .members)]
    }

    private func memberOrders(beginning fault: ActiveFault) -> [Order] {
        let request = fault.nodes.first.flatMap(roster.cast.role).map { AddNodes(.more(1), role: $0).json.bytes() }
        let addition = fault.kind.direction == .join ? APICall(.addNodes, body: request ?? []) : nil
        guard addition != nil || fault.kind.changesVersion else { return [] }
        return [roster.versionCall, addition].compactMap(\.self).map { Order(call: $0, subject: .members) }
    }

    // MARK: Effects

    package mutating func answered(_ order: Order, with answer: [UInt8], at now: Duration) throws(DocumentError) {
        if let number = order.completed { retire(number, at: now) }
        switch order.subject {
        case .links:
            let contacts = try FaultContact.list(inAnswer: answer)
            for number in order.replaced {
                guard let fault = records[number]?.active, contacts.contains(where: fault.explains) else { continue }
                records[number]?.hadEffect = true
            }
        case .nodes(.acceptance), .members: break
        case .nodes(.counter(let member)):
            guard try FieldReader(parsing: answer).integer(member) > 0 else { return }
            for number in order.replaced { records[number]?.hadEffect = true }
        case .nodes(.lostData):
            guard let number = order.begun else { return }
            let result = try PowerCutResult(parsing: answer)
            records[number]?.losses = result.losses
            if !result.losses.isEmpty { records[number]?.hadEffect = true }
            sparedFiles.formUnion(result.notes)
        }
    }

    /// Forgets the fault that a refused order was to begin, and returns whether the life can go on.
    package mutating func refused(_ order: Order) -> Bool {
        if let number = order.begun {
            active.removeAll { $0 == number }
            records[number] = nil
        }
        return switch order.subject {
        case .nodes(.acceptance), .nodes(.counter): true
        case .nodes(.lostData), .links, .members: false
        }
    }

    package mutating func note(_ record: RaceRecord, ofRace number: Int) {
        records[number]?.race = record
        records[number]?.hadEffect = record.hasHeld
    }

    package mutating func commandSucceeded(_ number: Int) { records[number]?.hadEffect = true }

    // MARK: Overlapping faults

    private func numbers(where matches: (ActiveFault) -> Bool) -> [Int] {
        active.filter { records[$0].map { matches($0.active) } == true }
    }

    private func twins(of fault: ActiveFault) -> [Int] { numbers { $0.kind == fault.kind && $0.nodes == fault.nodes } }

    /// The nodes that the active faults keep without a process.
    private var dead: Set<NodeName> { Set(numbers(where: \.kind.kills).flatMap { self[$0]?.nodes ?? [] }) }

    /// Returns the dead nodes when a fault begins. A node that is being stopped still lives if it makes a call or
    /// sends a message.
    private func dead(at fault: ActiveFault) -> Set<NodeName> {
        let stopping = numbers {
            $0.kind.nodeEffect?.comeback != nil && $0.nodes.first == (fault.call ?? fault.message)?.from
        }
        return dead.subtracting(stopping.flatMap { self[$0]?.nodes ?? [] })
    }

    /// Returns whether a fault would only stop processes that are dead already.
    private func isFutile(_ fault: ActiveFault) -> Bool {
        fault.kind.onlyStopsProcesses && dead(at: fault).isSuperset(of: fault.nodes)
    }

    /// - Parameter fault: is not among the active ones.
    private func nodeOrders(
        _ calls: (Fault.NodeEffect) -> Fault.NodeEffect.Calls,
        of fault: ActiveFault,
        begun: Int?,
        replacing replaced: [Int]
    ) -> [Order] {
        guard let effect = fault.kind.nodeEffect, fault.nodes.contains(where: roster.present.contains) else {
            return []
        }
        if effect.process == .altered, dead.isSuperset(of: fault.nodes) { return [] }
        let overlap = Fault.NodeEffect.Overlap(
            dead: dead(at: fault),
            twin: twins(of: fault).last.flatMap { self[$0]?.fault }
        )
        let all = calls(effect)(fault, overlap)
        // One refused call of several does not undo the fault: the other nodes have to start again.
        return all.map {
            Order(
                call: $0,
                subject: .nodes(effect.evidence),
                begun: all.count == 1 ? begun : nil,
                replaced: replaced,
                waitsForNode: effect.comeback != nil && effect.comeback != .empty
            )
        }
    }

    /// Returns the orders that restart a node in the end of a fault, unless another fault will do that.
    private mutating func closingRestart(of fault: ActiveFault, numbered number: Int) -> [Order] {
        guard fault.kind.nodeEffect?.endsInRestart == true, let node = fault.nodes.first, roster.present.contains(node),
            !dead.contains(node), twins(of: fault).isEmpty
        else { return [] }
        restarts += 1
        return [Order(call: APICall(.stop, on: fault.node), subject: .nodes(.acceptance), completed: number)]
            + restartOrders(of: node, after: fault)
    }

    /// Returns the orders that start a node, and give its new process the settings of the active faults.
    private func restartOrders(of node: NodeName, after ended: ActiveFault) -> [Order] {
        // Under other faults the node may never get ready.
        let timeToReady = active.isEmpty ? profile.recoveryTime : profile.startTime
        let waits = ended.kind.nodeEffect?.comeback != nil
        var calls = [APICall(.start, on: node) { $0.timeToReady = waits ? timeToReady : nil }]
        for number in numbers(where: { $0.kind.nodeEffect?.process == .altered && $0.nodes.contains(node) }) {
            guard let fault = self[number], twins(of: fault).last == number else { continue }
            calls += fault.kind.nodeEffect?.begin(fault, .init(dead: dead, twin: nil)) ?? []
        }
        return calls.map { Order(call: $0, subject: .nodes(.acceptance), waitsForNode: waits) }
    }

    private func linkOrders(after fault: ActiveFault, replacing replaced: [Int]) -> [Order] {
        // The active faults also apply to the links of a newcomer.
        let addsLinks = fault.kind.direction == .join && !numbers { $0.kind.effect.contact != nil }.isEmpty
        guard fault.kind.effect.contact != nil || addsLinks else { return [] }
        let network = ActiveFault.network(under: active.sorted().compactMap { self[$0] }, nodes: roster.present)
        return [Order(call: APICall(.setFaults, body: network.json.bytes()), subject: .links, replaced: replaced)]
    }
}
