import Basics
import ControlAPI
import HuntStories
import Supervision

/// All that a hunt knows about the program: what the user has said, and what the lives have shown so far.
///
/// The stories, the waits and the verdict depend on the program only through this value.
package struct Profile: FaultProfile {
    /// The possible tempos. The program's speed only chooses among them, so that a seed means the same from run to run.
    package static let tempos: [Milliseconds] = [60, 150, 400, 1_000, 2_500, 5_000, 10_000, 20_000]
    private static let failoverTimeouts: ClosedRange<Milliseconds> = 2_000...120_000
    /// A shorter wait for the first write may be no election, but just a slow start.
    private static let minElectionTime: Duration = .seconds(1)
    private static let slowStart: Duration = .seconds(3)
    /// The default of `timeout` in hunt.yaml.
    package static let defaultRequestTimeout: Duration = .seconds(2)
    /// Messages are read in the first so many lives, and then in one of so many.
    private static let censusInterval = 16
    private static let reasonAgainstWipe: Sentence =
        "it empties a node's own folder, but your nodes work in another directory. "
        + "To let them work in their own folders, set `directory: \"{{name}}\"` in cluster.yaml"

    // MARK: What the user has said

    /// The number of members, which leaves out the jobs.
    package let nodes: Int
    package var wantedKinds = Fault.Kind.usual
    /// The faults that a correct program has to survive; nil for the usual ones. Advice names no others.
    package var fairKinds: [Fault.Kind]?
    package var keys = 1
    /// Whether a write can name its key.
    package var writesKeys = false
    /// Whether some writes are compare-and-sets.
    package var compares = false
    /// Whether clients also read while the faults last.
    package var reads = false
    /// Whether a read is a request to the program, so that it can collide with a write there.
    package var asksForReads = false
    /// Whether bursts consist of transactions.
    package var sendsTransactions = false
    /// The `life` of hunt.yaml.
    package var life: Duration?
    /// The operator's commands in hunt.yaml, each with the roles that take it; nil for all.
    package var commands: [String: Set<String>?] = [:]
    /// How many nodes one kill may take.
    package var maxDown: Int
    package var cast = Cast()
    package var nodesBehindNAT: [NodeName] = []
    /// The longest time that the network of cluster.yaml adds to a message and its answer.
    package var roundTrip = Duration.zero
    package var oldVersion: OldVersion?
    package var strategies = Set(Strategy.allCases)
    /// The time that the nodes get to agree. It grows if they turn out to be slow, unless the user has chosen it.
    package private(set) var settle: Duration
    /// How far a clock may be ahead. The kernel's timers do not move with it, so a correct program that sleeps until a
    /// date oversleeps by as much.
    package let maxClockLead: Duration

    // MARK: What a cluster without faults has shown

    package var habits: Set<Habit> = []
    /// How the program answers for a key that nobody has written, if it does so with an error.
    package var missingKeyAnswer: NodeAnswer?
    /// Whether one node at a time acknowledges writes.
    package var hasLeader = false
    /// Whether each node shows a write while all others stand still. The survey tries that only if nodes are to leave.
    package var readsLocally = false
    /// Whether the nodes link without being asked. Otherwise no life waits for the links.
    package var formsLinks = true
    package var traffic = Traffic.connections
    /// Why kinds of fault are not possible.
    package var obstacles: [Fault.Kind: Sentence] = [:]
    /// Whether a fault can begin just after a call on a file. Old kernels allow only the moment before it.
    package var stopsAfterCalls = true
    /// Whether the nodes open files for synchronous writes. A power cut then has to know of each write.
    package var writesSynchronously = false
    /// A sentence for each file that seems to hold the data, although only clients write it, or although it lies outside.
    package var sparedFiles: Set<Sentence> = []
    /// The time from a reset until all nodes have a first write.
    package var startTime = Duration.zero
    /// The part of the start in which the nodes were ready, but acknowledged no write.
    package var firstWriteDelay = Duration.zero
    /// The same in the survey. Elections take a random time, so the waits do not rely on a single start.
    package var surveyedWriteDelay = Duration.zero
    /// The part of the start that was spent on acknowledged writes which did not reach all nodes.
    package var timeOfLostWrites = Duration.zero
    package var requestTime = Duration.zero
    /// The time that one write takes if no other is open.
    package var writeTime = Duration.zero
    /// The time that each further write adds if several arrive together.
    package var writePace = Duration.zero
    /// The parts of the promise that the hunt cannot check in this program, each with the reason.
    package var uncheckedParts: [PassRule.Part: Sentence] = [:]
    /// A crash during the hunt's first requests. It has no story, so the search has to find it again.
    package var crashInSurvey: History.Crash?
    /// False if that crash has ended the survey. The hunt then cannot tell what the program's answers mean, and reports
    /// only crashes.
    package var isSurveyed = true

    // MARK: What later lives have shown

    package private(set) var lives = 0
    package private(set) var census = MessageCensus()
    package var volume = Volume()
    package var points = PointLedger()
    package var aims = Aims()
    package internal(set) var hasLeaderChanged = false
    /// How long a new leader has taken, if that was longer than the usual faults.
    package internal(set) var slowFailover: Duration?
    /// The longest time in which nothing changed, and after which the nodes still came to agree.
    package var longestLull = Duration.zero

    package init(nodes: Int, settle: Duration) {
        self.nodes = nodes
        maxDown = nodes
        self.settle = settle
        maxClockLead = settle / 2
    }

    /// Whether the messages of the life that ends next are worth reading for their types.
    package var wantsMessages: Bool {
        canTrigger && (lives < Self.censusInterval || lives.isMultiple(of: Self.censusInterval))
    }

    /// - Parameters:
    ///   - messages: empty if they were not read.
    ///   - story: when the story was played, in the form of a message's time.
    package mutating func countLife(with messages: [NodeMessage], during story: ClosedRange<String> = ""..."~") {
        lives += 1
        census.count(messages, during: story)
    }

    /// Learns from a life that has kept the promise how long the nodes take to agree, and to replace their leader.
    package mutating func learn(from history: History, lull: Duration) {
        // Ignore the lull after a burst, which would lengthen the waits of all small lives.
        if history.burstTime == .zero { longestLull = max(longestLull, lull) }
        guard hasLeader, let change = history.leaderChanges.first else { return }
        hasLeaderChanged = true
        guard let fault = history.faults.first, history.faults.count == 1, slowFailover == nil,
            history.calls.contains(where: { $0.step?.leaderSearch?.wantsNew == true }), fault.time.contains(change),
            case let time = change - fault.time.lowerBound, time > .milliseconds(4 * tempo)
        else { return }
        slowFailover = time
    }

    /// Gives later lives more time, because an accused cluster has agreed so long after healing.
    package mutating func allowAgreement(after time: Duration) {
        settle = max(settle, Waits.settle(afterAgreeingAt: time))
        longestLull = max(longestLull, time)
    }

    // MARK: What follows from that

    /// The kinds of fault that stories may have.
    package var kinds: [Fault.Kind] { wantedKinds.filter { reason(against: $0) == nil } }

    /// Whether the user wants transactions without any fault.
    package var isFaultless: Bool { sendsTransactions && wantedKinds.isEmpty }

    /// The usual length of a story. A start includes an election, if there is one, and a fault has to last as long to
    /// cause another.
    package var tempo: Milliseconds {
        (life ?? slowFailover.map { $0 * 1.5 }).map { Int($0 / .milliseconds(1)) }
            ?? Self.tempo(within: startTime - timeOfLostWrites)
    }

    package static func tempo(within time: Duration) -> Milliseconds {
        tempos.last { .milliseconds($0) <= time } ?? tempos[0]
    }

    /// Returns how many requests the program can take in this time, and still answer each within the usual timeout.
    package func maxRequests(in time: Milliseconds) -> Int {
        writePace == .zero ? .max : max(1, Int((.milliseconds(time) + Self.defaultRequestTimeout) / writePace))
    }

    /// Estimates how long a life of this story takes. Assumes that the nodes restart in each round.
    package func duration(of story: Story) -> Duration {
        let round = startTime + volume.duration(ofBurst: story.volume) + volume.readTimePerWrite * story.volume
        return round * story.rounds + .milliseconds(story.unrolled.end)
    }

    package var waits: Waits {
        Waits(settle: settle, start: max(startTime, surveyedWriteDelay, slowFailover ?? .zero), roundTrip: roundTrip)
    }
    package var shortWaits: Waits { waits.shortened(tempo: tempo, longestLull: longestLull) }
    package var recoveryTime: Duration { waits.recovery }
    /// Whether several nodes have sent one type of message, as a race requires.
    package var hasContestedMessages: Bool { !census.contestedTypes.isEmpty }
    /// Whether a start or an election takes so long that only a few lives in a row fit into the time for shrinking.
    package var isSlow: Bool { max(startTime, slowFailover ?? .zero) >= Self.slowStart }
    /// Whether a fault can begin at a message.
    package var canTrigger: Bool { obstacles[.hold] == nil }
    /// Whether a fault can begin at a call on a file.
    package var canTrapFileCalls: Bool { obstacles[.disk] == nil }
    /// Whether each write gets a key of its own, so that none replaces another.
    package var hasKeyForEachWrite: Bool { writesKeys && habits.contains(.replacesValues) }
    package var writers: [NodeName] { cast.nodes(in: cast.ofWrites, among: founders) }

    /// A title for each node. Only the nodes that take writes can lead or follow.
    package var titles: [Title] {
        let led = hasLeader ? writers : []
        return (hasLeader ? Title.all(nodes: led.count, hasLeader: true) : [])
            + founders.filter { !led.contains($0) }.map(Title.node)
    }

    /// Returns the titles that may name a node of these roles; nil for all.
    package func titles(in roles: Set<String>?) -> [Title] {
        titles.filter { title in
            !cast.nodes(in: roles, among: candidates(for: title)).isEmpty
        }
    }

    /// How long the program takes to choose a leader; nil if it is not known to take long.
    package var electionTime: Duration? {
        let time = slowFailover ?? firstWriteDelay
        return nodes > 1 && time >= Self.minElectionTime ? time : nil
    }

    /// How long a fault may wait for a new leader; nil until the program has shown that it replaces one.
    package var failoverTimeout: Milliseconds? {
        guard hasLeaderChanged else { return nil }
        let measured = slowFailover.map { 3 * Int($0 / .milliseconds(1)) } ?? 0
        return min(max(Self.failoverTimeouts.lowerBound, 4 * tempo, measured), Self.failoverTimeouts.upperBound)
    }

    /// The kinds that fit the program and the machine, and that a hunt with the usual faults leaves out.
    package var furtherKinds: [Fault.Kind] {
        guard fairKinds == nil, Set(wantedKinds).isSuperset(of: Fault.Kind.usual) else { return [] }
        let possible: [Fault.Kind] = (canTrapFileCalls ? [.power] : []) + (nodesBehindNAT.isEmpty ? [] : [.rebind])
        return possible.filter { !wantedKinds.contains($0) }
    }

    /// The wanted kinds of fault that the stories cannot have, grouped by the reason. Kinds that do not fit the program's
    /// traffic are named only if the user has singled them out.
    package var untriedKinds: [Sentence] {
        let areSingledOut = !Set(wantedKinds).isSuperset(of: Fault.Kind.usual)
        var untried = Dictionary(grouping: wantedKinds.filter { areSingledOut || !$0.needsDatagrams }, by: reason)
        if areSingledOut, !hasContestedMessages, kinds.contains(.race), Set(kinds).count > 1 {
            untried["no type of message has been sent by several nodes so far"] = [.race]
        }
        let spared = founders.filter { !cast.canWipe($0) }.compactMap(cast.role).distinct
        let onWipes: [Sentence] =
            spared.isEmpty || !kinds.contains(.wipe)
            ? [] : ["wipe in \(ReadableText.list(spared)) (\(Self.reasonAgainstWipe))"]
        let notes: [Sentence] = untried.compactMap { reason, kinds in
            reason.map { "\(kinds.map(\.name).joined(separator: ", ")) (\($0))" }
        }
        return notes.sorted(on: \.plain) + onWipes
    }

    /// Returns why the clients cannot make the requests of a written story; nil if they can.
    package func obstacle(toRequestsOf story: Story) -> String? {
        if !compares, story.requests.contains(where: { $0.expectation != nil }) {
            return "has a `cas` step, but hunt.yaml does not define a `cas` request"
        }
        return story.hasTransactions && !sendsTransactions
            ? "has a `txn` step, but the hunt sends transactions only if `keep` in hunt.yaml is an isolation level, "
                + "such as `serializable`"
            : nil
    }

    /// Returns why a fault of a written story cannot happen; nil if it may.
    package func obstacle(to fault: Fault) -> Sentence? {
        if let name = fault.command, commands[name] == nil {
            let names = commands.keys.sorted().map { "`\($0)`" }
            let known = names.isEmpty ? "" : "; it defines only \(ReadableText.list(names))"
            return "`commands` in hunt.yaml does not define `\(name)`\(known)"
        }
        if fault.kind == .wipe, !candidates(for: fault.titles.first).contains(where: cast.canWipe),
            !cast.workingElsewhere.isEmpty
        {
            return Self.reasonAgainstWipe
        }
        if fault.trigger?.isAfterCall == true, !stopsAfterCalls { return "`after` needs Linux 5.19" }
        if let trigger = fault.trigger, let obstacle = obstacles[trigger.fileCall == nil ? .hold : .disk] {
            return obstacles[fault.kind] ?? obstacle
        }
        guard fault.kind.needs.contains(.nat) else { return obstacles[fault.kind] }
        guard case .node(let node) = fault.titles.first, node.number <= size else { return reason(against: fault.kind) }
        return nodesBehindNAT.contains(node)
            ? nil : "it needs a node behind a NAT, but \(node: node) has no `nat` in cluster.yaml"
    }

    /// Returns the nodes that may have a title.
    private func candidates(for title: Title?) -> [NodeName] {
        switch title {
        case .node(let name): [name]
        case .role(let name): cast.nodes(in: [name], among: founders)
        case .leader, .follower: writers
        default: founders
        }
    }

    private func reason(against kind: Fault.Kind) -> Sentence? {
        if kind == .wipe, !founders.allSatisfy(cast.canWipe), titles(in: Set(cast.roles(for: kind) ?? [])).isEmpty {
            let few: Sentence = founders.contains(where: cast.canWipe) ? ", in a role of several nodes" : ""
            return Self.reasonAgainstWipe + few
        }
        if kind != .join, let roles = cast.roles(for: kind), titles(in: Set(roles)).isEmpty {
            return cast.chosen[kind].map { "there are too few nodes with the role \($0.joined(separator: " or "))" }
                ?? "no role has enough nodes"
        }
        if kind.needs.contains(.nat), nodesBehindNAT.isEmpty { return "no node has a `nat` in cluster.yaml" }
        if kind.needs.contains(.commands), commands.isEmpty { return "hunt.yaml has no `commands`" }
        return kind.needsDatagrams && !traffic.hasSingleMessages ? "the nodes have sent no datagrams" : obstacles[kind]
    }
}
