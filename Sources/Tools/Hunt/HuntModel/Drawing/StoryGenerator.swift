import Basics
import ControlAPI

/// Draws stories: single faults first, because most bugs need no more, and mixtures later.
///
/// The stories are a pure function of the seed, of the settings, and of the lives that the generator was told of.
package struct StoryGenerator: Sendable {
    /// The lengths of lives. The program's speed only chooses among them, so that a seed means the same from run to run.
    private static let tempos: [Milliseconds] = [60, 150, 400, 1_000, 2_500, 5_000, 10_000, 20_000]
    /// Most lives are short. Some last long enough to outlast the program's timeouts.
    private static let stretches = [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 4, 4, 4, 10]
    private static let maxStretch: Milliseconds = 8_000
    /// How long the stories that look for the program's timeout keep the leader away at most.
    private static let absences: [Milliseconds] = [2_000, 6_000, 20_000, 45_000]
    private static let maxFailoverTimeout: Milliseconds = 120_000
    /// A program whose tempo reaches `minSeriesTempo` gets a series of faults in every life except one in
    /// `seriesCycle`. A series lasts `seriesLength` times the tempo. With the next lower tempo, series begin after
    /// `livesBeforeSeries`: a server whose first election happened to be quick is still expensive to start.
    private static let minSeriesTempo: Milliseconds = 400
    private static let livesBeforeSeries = 32
    private static let seriesCycle = 4
    private static let seriesLength = 6
    /// A series takes long to play and to judge, so the hunt begins none near the end of its search.
    static let minTimeForSeries: Duration = .seconds(20)
    private static let episodeSpans: [Milliseconds] = [60, 60, 150, 150, 150, 400, 400, 1_000]
    /// Where a program elects its leader, one life in `electionCycle` is a series of elections with races.
    private static let electionCycle = 5
    private static let singleFaultLives = 16
    /// A story that has shown something new is drawn so many more times, each time with another fault added.
    private static let sequels = 3
    private static let maxPromising = 48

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
    private(set) var census = MessageCensus()
    var random = SeededGenerator(seed: 0)
    private let seed: UInt64
    private var drawn = 0
    private var novelty = Novelty()
    /// The stories that are still to get a sequel, the latest last.
    private var promising: [Story] = []
    /// The lengths of all stories so far.
    private var played: Milliseconds = 0
    /// The absences that are still to be tried.
    private var absences = Self.absences[...]
    private var hasLeaderChanged = false

    package init(seed: UInt64, nodes: Int) {
        self.seed = seed
        self.nodes = nodes
    }

    /// Derives the tempo from the time between a cluster's start and its first write. That time includes an
    /// election, if there is one, and a fault has to last as long to cause another.
    package static func tempo(startingIn start: Duration) -> Milliseconds {
        tempos.last { .milliseconds($0) <= start } ?? tempos[0]
    }

    // MARK: Learning

    /// The types of message that a fault can wait for.
    package var types: [String] { canTrigger ? census.types : [] }

    /// Whether several nodes send a type of message, which a race needs.
    package var hasContestedTypes: Bool { !census.contestedTypes.isEmpty }

    /// Learns the types of message from a life, and whether its story is worth a sequel.
    ///
    /// - Parameter messages: empty if they were not read.
    package mutating func saw(_ story: Story, _ history: History, _ messages: [NodeMessage]) {
        census.count(messages)
        // The first lives would all count as new, and a series does not tell which of its faults has mattered.
        guard novelty.note(history, messages), drawn > Self.singleFaultLives / 2, (1...3).contains(story.faults.count)
        else { return }
        promising = (promising + repeatElement(story, count: Self.sequels)).suffix(Self.maxPromising)
    }

    /// Measures how long the cluster took to replace an absent leader, and lengthens later faults to match.
    package mutating func sawLeaders(in history: History) {
        guard hasLeader, let change = history.leaderChanges.first else { return }
        hasLeaderChanged = true
        guard let fault = history.faults.first, history.faults.count == 1, slowFailover == nil,
            history.calls.contains(where: { $0.step?.leaderSearch?.wantsNew == true }), fault.time.contains(change),
            case let time = change - fault.time.lowerBound, time > .milliseconds(4 * tempo)
        else { return }
        slowFailover = time
        if !isTempoFixed { tempo = Int(time / .milliseconds(1)) * 3 / 2 }
    }

    /// How long a fault may wait for a new leader; nil until the program has shown that it replaces one.
    var failoverTimeout: Milliseconds? {
        guard hasLeaderChanged else { return nil }
        let measured = slowFailover.map { 3 * Int($0 / .milliseconds(1)) } ?? 0
        return min(max(Self.absences[0], 4 * tempo, measured), Self.maxFailoverTimeout)
    }

    // MARK: Drawing

    /// Returns the next story of a search.
    ///
    /// A program whose leader never changes has a fixed one, or timeouts that are longer than the faults. To tell which,
    /// a story now and then keeps the leader away until another takes over, with a higher limit each time. A program that
    /// starts slowly usually has long timeouts, and gets the first of these stories at once.
    ///
    /// - Parameter time: how long the search goes on.
    package mutating func next(within time: Duration) -> Story {
        absences = absences.drop { $0 <= 4 * tempo }
        guard hasLeader, !hasLeaderChanged, let limit = absences.first, played + 8 * tempo >= limit,
            .milliseconds(limit) < time, let kind = [.cut, .silence, .pause, .kill].first(where: kinds.contains)
        else { return next(allowingSeries: time >= Self.minTimeForSeries) }
        absences.removeFirst()
        var story = Story(nodes: nodes)
        let fault = Fault(kind: kind, at: 0, length: Fault.moment, roles: [.leader])
        add(failover(at: 1, within: limit), [fault], to: &story, at: 0)
        return story
    }

    /// - Parameter allowingSeries: false for a story that is easy to shrink.
    package mutating func next(allowingSeries: Bool = true) -> Story {
        drawn += 1
        random = SeededGenerator(seed: "\(seed) \(drawn)".stableHash)
        let startsSlowly = tempo >= Self.minSeriesTempo || tempo > Self.tempos[0] && drawn > Self.livesBeforeSeries
        let isSeries = allowingSeries && startsSlowly && !isTempoFixed && drawn % Self.seriesCycle != 1
        let isElections = allowingSeries && canRaceElections && drawn.isMultiple(of: Self.electionCycle)
        let story = isElections ? seriesOfElections() : isSeries ? series() : sequel() ?? single()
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

    /// Returns, every other time, a story that has shown something new, with one more fault near one of its own.
    private mutating func sequel() -> Story? {
        guard drawn > Self.singleFaultLives, !promising.isEmpty, pick([true, false]) else { return nil }
        var story = promising.removeLast()
        let fault = pick(story.faults)
        let start = fault.at + number(in: 0...min(fault.length, 2 * tempo))
        addEpisode(to: &story, at: start, span: max(minSpan, tempo), faults: 1, requests: 0...2)
        return story
    }

    /// Returns many short episodes in one story, so that a program which starts slowly does not spend the hunt starting.
    private mutating func series() -> Story {
        var (story, time) = (Story(nodes: nodes), 0)
        while time < min(Self.maxStretch, Self.seriesLength * max(tempo, Self.minSeriesTempo)) {
            let (span, before) = (max(minSpan, min(tempo, pick(Self.episodeSpans))), story.faults.count)
            addEpisode(to: &story, at: time, span: span, faults: pick([1, 1, 2]), requests: 0...1)
            // A killed node needs time to start. Faults meanwhile would mostly meet a cluster that serves nobody.
            time = story.end + (story.faults[before...].contains(where: \.kind.kills) ? tempo / 2 : 0)
        }
        return story
    }

    /// The shortest episode that leaves its requests enough time.
    private var minSpan: Milliseconds { min(Self.tempo(startingIn: requestTime * 10), 2_500) }

    var roles: [Role] { Role.all(nodes: nodes, hasLeader: hasLeader) }

    mutating func number(in range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
    mutating func pick<Value>(_ values: [Value]) -> Value { values[number(in: 0...values.count - 1)] }
}
