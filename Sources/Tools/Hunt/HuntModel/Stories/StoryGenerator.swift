import Basics

/// Draws stories from a seed: single faults first, because most bugs need no more, and mixtures later.
package struct StoryGenerator: Sendable {
    /// The lengths of lives. The program's speed only chooses among them, so that a seed means the same from run to run.
    private static let tempos: [Milliseconds] = [60, 150, 400, 1_000, 2_500, 5_000, 10_000, 20_000]
    /// Most lives are short. Some last long enough to outlast the program's timeouts.
    private static let stretches = [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 10]
    private static let maxStretch: Milliseconds = 8_000
    /// How long the leader is away in the stories that look for the program's timeout.
    private static let absences: [Milliseconds] = [2_000, 6_000, 20_000, 45_000]
    private static let writesInAbsence = 40
    /// How long before a power cut clients write.
    private static let leadsOfLastWrites: [Milliseconds] = [40, 15, 3]
    private static let singleFaultLives = 16
    private static let maxTypes = 200

    package let nodes: Int
    package var kinds = Fault.Kind.usual.filter { !$0.needsDatagrams }
    package var keys = 1
    /// Whether each write has a key of its own instead, so that none replaces another.
    package var hasKeyForEachWrite = false
    /// Whether some writes are compare-and-sets.
    package var compares = false
    /// Whether clients also read while the faults last.
    package var reads = false
    /// Whether one node at a time accepts writes.
    package var hasLeader = false
    package var canTrigger = true
    /// Whether the nodes have sent each other anything. Otherwise a fault that waits for a message would be wasted.
    package var hasSeenMessages = true
    package var tempo = Self.tempos[0]
    /// Whether the user has chosen the tempo.
    package var isTempoFixed = false
    /// How long a new leader has taken, if that was longer than the usual faults.
    package private(set) var slowFailover: Duration?
    /// How far a clock may be ahead. The kernel's timers do not move with it, so a right program that sleeps until a date
    /// oversleeps by as much.
    package var maxClockLead = Duration.seconds(30)
    private let seed: UInt64
    private var random = SeededGenerator(seed: 0)
    private var drawn = 0
    /// How often each type of message was seen.
    private var census: [String: Int] = [:]
    /// The lengths of all stories so far.
    private var played: Milliseconds = 0
    /// The absences that are still to be tried; none once the leader has changed.
    private var absences = Self.absences[...]

    package init(seed: UInt64, nodes: Int) {
        self.seed = seed
        self.nodes = nodes
    }

    /// Derives the tempo from the time between a cluster's start and its first write. That time includes an
    /// election, if there is one, and a fault has to last as long to cause another.
    package static func tempo(startingIn start: Duration) -> Milliseconds {
        tempos.last { .milliseconds($0) <= start } ?? tempos[0]
    }

    package mutating func saw(type: String) {
        guard census[type] != nil || census.count < Self.maxTypes && Fault.Trigger.canName(type) else { return }
        census[type, default: 0] += 1
    }

    /// The types of message that a fault can wait for.
    package var types: [String] { canTrigger ? census.keys.sorted() : [] }

    /// Learns from a life how long a leader has to be away before another takes over, and lets faults last so long.
    package mutating func saw(_ history: History) {
        guard hasLeader, let change = history.leaderChanges.first else { return }
        absences = []
        guard let fault = history.faults.first, history.faults.count == 1, slowFailover == nil,
            Self.absences.contains(fault.active.fault.length), fault.time.contains(change),
            case let time = change - fault.time.lowerBound, time > .milliseconds(4 * tempo)
        else { return }
        slowFailover = time
        if !isTempoFixed { tempo = Int(time / .milliseconds(1)) * 3 / 2 }
    }

    /// Returns the next story of a search.
    ///
    /// A program whose leader never changes has a fixed one, or timeouts that are longer than the faults. To tell which,
    /// a story now and then keeps the leader away for longer than any before. These take at most half of the time.
    ///
    /// - Parameter time: how long the search goes on.
    package mutating func next(within time: Duration) -> Story {
        absences = absences.drop { $0 <= 4 * tempo }
        guard hasLeader, let length = absences.first, played >= length, .milliseconds(length) < time,
            let kind = [.cut, .silence, .pause, .kill].first(where: kinds.contains)
        else { return next() }
        absences.removeFirst()
        let requests = (1...Self.writesInAbsence).map { index in
            ClientRequest(
                at: length * (index - 1) / Self.writesInAbsence + 1,
                value: "v\(index)",
                key: ClientRequest.key(hasKeyForEachWrite ? index + 1 : 1),
                node: .follower(index % (nodes - 1) + 1)
            )
        }
        return Story(
            nodes: nodes,
            requests: requests,
            faults: [Fault(kind: kind, at: 0, length: length, roles: [.leader])]
        )
    }

    package mutating func next() -> Story {
        drawn += 1
        random = SeededGenerator(seed: "\(seed) \(drawn)".stableHash)
        let span = max(tempo, min(tempo * pick(Self.stretches), Self.maxStretch))
        played += span
        let count = drawn <= Self.singleFaultLives ? 1 : number(in: 1...min(4, 2 + drawn / 100))
        var faults = (0..<count).map { _ in fault(within: span) }
        var times = (0..<number(in: reads ? 12...30 : 4...16)).map { _ in number(in: 0...span) }
        // Bugs hide at the edges of a fault.
        for fault in faults {
            times += [fault.at + 5, fault.at + number(in: 1...fault.length), fault.at + fault.length + 5]
        }
        // A power cut takes what was written last. Without a slow disk, it would hardly ever come during a sync.
        for cut in faults where cut.kind == .power {
            times += Self.leadsOfLastWrites.map { cut.at - $0 }
            guard pick([true, false]) else { continue }
            let role = cut.roles.first { $0 != .sender && $0 != .receiver } ?? roles[0]
            faults.append(Fault(kind: .disk, at: 0, length: cut.at + cut.length, roles: [role], amount: 100))
        }
        let requests = times.sorted().enumerated().map { request($0 + 1, at: $1) }
        return Story(nodes: nodes, requests: requests + rivals(of: requests), faults: faults)
    }

    private mutating func request(_ index: Int, at time: Milliseconds) -> ClientRequest {
        let value = reads && pick([true, false]) ? nil : "v\(index)"
        let node = hasLeader && value != nil && pick([true, false]) ? .leader : pick(roles)
        let key = hasKeyForEachWrite ? index + 1 : number(in: 1...keys)
        var request = ClientRequest(at: time, value: value, key: ClientRequest.key(key), node: node)
        if compares, value != nil, pick([true, false]) { request.expectation = .latest }
        return request
    }

    /// Returns a second compare-and-set beside some, at the same time. Only one of the two may succeed.
    private mutating func rivals(of requests: [ClientRequest]) -> [ClientRequest] {
        requests.filter { $0.expectation != nil && pick([true, false]) }.enumerated().map { index, request in
            var rival = request
            (rival.value, rival.node) = ("v\(requests.count + index + 1)", pick(roles))
            return rival
        }
    }

    private mutating func fault(within span: Milliseconds) -> Fault {
        // In the field, crashes and partitions cause the most failures.
        let kind = pick(kinds + kinds.filter { $0 == .kill || $0 == .cut })
        var fault = Fault(kind: kind, at: number(in: 0...span / 3), length: number(in: 1 + span / 5...1 + span))
        var cast = roles.shuffled(using: &random)
        if hasLeader, pick([true, false]) { cast = [.leader] + cast.filter { $0 != .leader } }
        if kind.needsTrigger || canTrigger && pick([true, false, false]) && hasSeenMessages {
            let sender: Role? = hasLeader ? pick([.leader, nil]) : nil
            fault.trigger = Fault.Trigger(type: rareType(), nth: pick([1, 1, 1, 2, 3]), from: sender)
            cast = [.sender, .receiver].shuffled(using: &random)
        }
        let isGroup = kind == .cut || kind == .silence
        fault.roles = Array(cast.prefix(pick(kind.roleCounts(among: isGroup ? max(1, nodes / 2) : nodes))))
        if kind == .power {
            fault.at += Self.leadsOfLastWrites[0]
            // Where one node keeps its power, it usually has what the others lose.
            if fault.roles.count == nodes || pick([true, false]) { fault.roles = [] }
        }
        fault.amount = amount(of: kind, within: span)
        return fault
    }

    private mutating func amount(of kind: Fault.Kind, within span: Milliseconds) -> Int {
        switch kind {
        case .kill, .pause, .cut, .silence, .oneway, .tear, .hold: 0
        case .delay, .disk: min(5 + span / pick([2, 5, 20]), 1_000)
        case .loss, .drop, .duplicate, .reorder: pick([10, 30, 50])
        case .power: pick([0, 0, 30, 80])
        case .clock: pick([-3_600, -30, -2, 1, 4, 30].filter { .seconds($0) <= maxClockLead })
        }
    }

    /// Returns a type of message, or nil for any. Rare types are preferred: the code behind them has run the least.
    private mutating func rareType() -> String? {
        let types = census.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.map(\.key)
        let place = min(number(in: 0...999), number(in: 0...999)) * (types.count + 1) / 1_000
        return place < types.count ? types[place] : nil
    }

    private var roles: [Role] { Role.all(nodes: nodes, hasLeader: hasLeader) }

    private mutating func number(in range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    private mutating func pick<Value>(_ values: [Value]) -> Value { values[number(in: 0...values.count - 1)] }
}
