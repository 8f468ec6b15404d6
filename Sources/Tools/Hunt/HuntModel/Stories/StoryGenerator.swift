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
    /// A power cut comes no earlier, so that clients can write before it.
    private static let minPowerCutTime: Milliseconds = 10
    /// A program whose tempo reaches `minSeriesTempo` gets a series of faults in every life except one in
    /// `seriesCycle`. A series lasts `seriesLength` times the tempo.
    private static let minSeriesTempo: Milliseconds = 400
    /// A series takes long to play and to judge, so the hunt begins none near the end of its search.
    private static let minTimeForSeries: Duration = .seconds(20)
    private static let seriesCycle = 4
    private static let seriesLength = 6
    private static let episodeSpans: [Milliseconds] = [60, 60, 150, 150, 150, 400, 400, 1_000]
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
    /// How long a request takes without faults. A client that starts a JVM for each must not be asked a hundred times a second.
    package var requestTime = Duration.zero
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

    /// Measures how long the cluster took to replace an absent leader, and lengthens later faults to match.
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
        else { return next(allowingSeries: time >= Self.minTimeForSeries) }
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

    /// - Parameter allowingSeries: false for a story that is easy to shrink.
    package mutating func next(allowingSeries: Bool = true) -> Story {
        drawn += 1
        random = SeededGenerator(seed: "\(seed) \(drawn)".stableHash)
        let isSeries = allowingSeries && tempo >= Self.minSeriesTempo && !isTempoFixed && drawn % Self.seriesCycle != 1
        let story = isSeries ? series() : single()
        played += story.end
        return story
    }

    private mutating func single() -> Story {
        let span = max(isTempoFixed ? 0 : minSpan, tempo, min(tempo * pick(Self.stretches), Self.maxStretch))
        let count = drawn <= Self.singleFaultLives ? 1 : number(in: 1...min(4, 2 + drawn / 100))
        var story = Story(nodes: nodes)
        addEpisode(to: &story, at: 0, span: span, faults: count, requests: reads ? 12...30 : 4...16)
        return story
    }

    /// Returns many short episodes in one story, so that a program which starts slowly does not spend the hunt starting.
    private mutating func series() -> Story {
        var (story, time) = (Story(nodes: nodes), 0)
        while time < min(Self.maxStretch, Self.seriesLength * tempo) {
            let (span, before) = (max(minSpan, min(tempo, pick(Self.episodeSpans))), story.faults.count)
            addEpisode(to: &story, at: time, span: span, faults: pick([1, 1, 2]), requests: 0...1)
            // A killed node needs time to start. Faults meanwhile would mostly meet a cluster that serves nobody.
            time = story.end + (story.faults[before...].contains(where: \.kind.kills) ? tempo / 2 : 0)
        }
        return story
    }

    /// Adds faults from a time on, and requests around them.
    private mutating func addEpisode(
        to story: inout Story,
        at start: Milliseconds,
        span: Milliseconds,
        faults count: Int,
        requests: ClosedRange<Int>
    ) {
        var faults = (0..<count).map { _ in fault(within: span) }
        var times = (0..<number(in: requests)).map { _ in number(in: 0...span) }
        // Bugs hide at the edges of a fault.
        for fault in faults {
            times += [fault.at + 5, fault.at + number(in: 1...fault.length), fault.at + fault.length + 5]
        }
        var aimed: [ClientRequest] = []
        // A power cut takes what was written last. Without a slow disk, it would hardly ever come during a sync.
        for cut in faults where cut.kind == .power {
            let role = cut.roles.first(where: roles.contains) ?? roles[0]
            aimed.append(ClientRequest(at: cut.at - 1, value: "v", node: role, isAwaited: true))
            guard pick([true, false]) else { continue }
            faults.append(Fault(kind: .disk, at: 0, length: cut.at + cut.length, roles: [role], amount: 100))
        }
        var requests = times.sorted().map { request(at: $0) }
        requests += rivals(of: requests) + aimed + faults.flatMap { staleReads(during: $0) }
        faults += faults.flatMap(otherSenders)
        for (place, var request) in zip((story.requests.count + 1)..., requests) {
            (request.at, request.value) = (start + request.at, request.value.map { _ in "v\(place)" })
            if hasKeyForEachWrite { request.key = ClientRequest.key(place + 1) }
            story.requests.append(request)
        }
        for var fault in faults {
            fault.at += start
            story.faults.append(fault)
        }
    }

    /// Returns a request whose value, if it has one, is still to be numbered.
    private mutating func request(at time: Milliseconds) -> ClientRequest {
        let value = reads && pick([true, false]) ? nil : "v"
        let node = hasLeader && value != nil && pick([true, false]) ? .leader : pick(roles)
        let key = hasKeyForEachWrite ? 1 : number(in: 1...keys)
        var request = ClientRequest(at: time, value: value, key: ClientRequest.key(key), node: node)
        if compares, value != nil, pick([true, false]) { request.expectation = .latest }
        return request
    }

    /// Returns a concurrent write for some of these writes. Such pairs reveal lost updates and duplicate ids.
    private mutating func rivals(of requests: [ClientRequest]) -> [ClientRequest] {
        requests.filter { $0.value != nil && number(in: 1...($0.expectation == nil ? 8 : 2)) == 1 }.map { request in
            var rival = request
            if pick([true, false]) { rival.node = pick(roles) }
            return rival
        }
    }

    /// Returns a write that a fault keeps from a node, and reads at that node, where a stale answer is then likely.
    private mutating func staleReads(during fault: Fault) -> [ClientRequest] {
        guard reads, nodes > 1, fault.kind != .clock, fault.trigger == nil else { return [] }
        let victim = fault.roles.last ?? pick(roles)
        let others = roles.filter { $0 != victim && !(fault.kind.isOutage && fault.roles.contains($0)) }
        guard !others.isEmpty else { return [] }
        let (key, writer) = (ClientRequest.key(number(in: 1...keys)), others.contains(.leader) ? .leader : pick(others))
        // A node that stands still can answer only afterwards.
        let isAway = fault.kind.isOfNode && fault.kind.isOutage
        return [
            ClientRequest(at: fault.at + 1, value: "v", key: key, node: writer, isAwaited: true),
            ClientRequest(
                at: fault.at + 2 + (isAway ? fault.length : 0),
                value: nil,
                key: key,
                node: victim,
                isAwaited: fault.kind == .oneway
            ),
        ]
    }

    /// Returns the same one-way cut from the other nodes, if nobody knows which of them would tell the receiver of a write.
    private func otherSenders(of fault: Fault) -> [Fault] {
        guard reads, !hasLeader, fault.kind == .oneway, fault.trigger == nil, nodes <= 5 else { return [] }
        return roles.filter { !fault.roles.contains($0) }.map { sender in
            var other = fault
            other.roles[0] = sender
            return other
        }
    }

    private mutating func fault(within span: Milliseconds) -> Fault {
        // In the field, crashes and partitions cause the most failures.
        // One-way cuts get more weight when clients read: the receiver keeps serving, but misses new writes.
        let kind = pick(
            kinds + kinds.filter { $0 == .kill || $0 == .cut }
                + kinds.flatMap { reads && $0 == .oneway ? [$0, $0] : [] }
        )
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
            fault.at += Self.minPowerCutTime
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

    /// The shortest episode that leaves its requests enough time.
    private var minSpan: Milliseconds { min(Self.tempo(startingIn: requestTime * 10), 2_500) }

    private var roles: [Role] { Role.all(nodes: nodes, hasLeader: hasLeader) }

    private mutating func number(in range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    private mutating func pick<Value>(_ values: [Value]) -> Value { values[number(in: 0...values.count - 1)] }
}
