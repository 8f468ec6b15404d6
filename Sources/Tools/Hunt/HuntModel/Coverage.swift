import Basics
import ClusterConfig
import ControlAPI
import JSON

/// Counts the faults and writes of a search, and decides whether they justify the verdict "not broken".
package struct Coverage: Sendable {
    /// A reason why the verdict is unknown.
    package struct Doubt: Equatable, Sendable {
        package let reason: String
        /// What the user can do about it.
        package let advice: String?

        package init(_ reason: String, advice: String? = nil) {
            (self.reason, self.advice) = (reason, advice)
        }
    }

    /// If so many faults of links have all met nothing, the nodes do not talk where faults reach.
    private static let maxIdleLinkFaults = 8
    /// Nodes keep crashing if they do in so many lives, and in most.
    private static let minCrashedLives = 3
    private static let maxCrashReasons = 10
    /// A shorter wait for the first write may be no election, but just a slow start.
    private static let minElectionTime: Duration = .seconds(1)

    /// Whether one node at a time acknowledges writes.
    package var hasLeader = false
    /// The longest time that the program is known to need for choosing a leader.
    private var electionTime: Duration?
    /// The types of message that a fault can wait for.
    package var types: [String] = []
    /// The faults that a correct program has to survive; nil for the usual ones. Advice names no others.
    package var fairFaults: [Fault.Kind]?

    package private(set) var lives = 0
    private var writes: [Outcome: Int] = [:]
    /// The acknowledged writes that a fault could have harmed.
    private var endangeredWrites = 0
    /// Only faults that have met a message or a process.
    private var faults: [Fault.Kind: Int] = [:]
    private var idleFaults: [Fault.Kind: Int] = [:]
    private var longestFault = Duration.zero
    /// The longest outage of each life; only the two longest are kept.
    private var outages: [Duration] = []
    private var leaderChanges = 0
    private var restarts = 0
    private var cutsWithLosses = 0
    private var typesAtFaults: Set<String> = []
    private var crashedLives = 0
    /// The first crash with each reason, and how many there were.
    private var crashes: [(first: History.Crash, count: Int)] = []

    package init() {}

    package var faultCount: Int { faults.values.reduce(0, +) }

    /// Notes how long the nodes have been without one that acknowledges writes.
    package mutating func noteElection(of time: Duration, among nodes: Int) {
        if nodes > 1, time >= Self.minElectionTime { electionTime = time }
    }

    package mutating func count(_ history: History) {
        lives += 1
        let met = history.faults.filter(\.hasMet)
        for fault in met { faults[fault.kind, default: 0] += 1 }
        for kind in history.faults.filter({ !$0.hasMet }).map(\.kind) + history.omittedFaults {
            idleFaults[kind, default: 0] += 1
        }
        for call in history.calls where !call.isRead {
            writes[call.outcome, default: 0] += 1
            // A kill also endangers what was written before it.
            let isEndangered = met.contains { $0.time.lowerBound <= call.ended || $0.kind.kills }
            if call.isAcknowledged, isEndangered { endangeredWrites += 1 }
        }
        longestFault = (met.map(\.length) + [longestFault]).max() ?? .zero
        if let outage = met.filter(\.kind.isOutage).map(\.length).max() {
            outages = Array((outages + [outage]).sorted(by: >).prefix(2))
        }
        restarts += history.restarts
        cutsWithLosses += met.count { !$0.losses.isEmpty }
        if hasLeader { leaderChanges += history.leaderChanges.count }
        typesAtFaults.formUnion(
            met.compactMap { $0.active.message?.name ?? $0.active.fault.race?.type }.filter(types.contains)
        )
        count(history.crashes)
    }

    package mutating func count(_ new: [History.Crash]) {
        if !new.isEmpty { crashedLives += 1 }
        for crash in new {
            if let place = crashes.firstIndex(where: { $0.first.reason == crash.reason }) {
                crashes[place].count += 1
            } else if crashes.count < Self.maxCrashReasons {
                crashes.append((crash, 1))
            }
        }
    }

    // MARK: The verdict

    /// The reasons why these lives say too little about the program; none if they say enough.
    package var doubts: [Doubt] { [untouched ?? unwritten, crashing, hurried].compactMap(\.self) }

    private var untouched: Doubt? {
        let idle = idleFaults.filter { !$0.key.isOfNode }.values.reduce(0, +)
        let isTrafficMet = faults.keys.contains { !$0.isOfNode }
        guard faults.isEmpty || !isTrafficMet && idle >= Self.maxIdleLinkFaults else { return nil }
        guard idle > 0 else {
            return Doubt("no fault has met a message or a process", advice: "Hunt for longer, or with other --faults")
        }
        let kinds = (fairFaults?.filter(\.isOfNode) ?? [.kill, .pause, .disk, .clock]).map(\.rawValue)
        return Doubt(
            "no fault has touched any traffic between the nodes",
            advice: "See what the nodes send each other with: supervisor up && supervisor messages\n"
                + "If they are meant to send nothing, add `faults: [\(kinds.joined(separator: ", "))]` to hunt.yaml"
        )
    }

    private var unwritten: Doubt? {
        guard endangeredWrites == 0 else { return nil }
        return Doubt(
            "no write was acknowledged under faults",
            advice: "If the program needs time to get over a fault, raise `life` or the write's `timeout` in hunt.yaml"
        )
    }

    private var crashing: Doubt? {
        guard crashedLives >= Self.minCrashedLives, 2 * crashedLives > lives else { return nil }
        return Doubt(
            "the nodes kept crashing, in \(crashedLives) of \(lives) lives",
            advice: "Mend the crash, and hunt again"
        )
    }

    private var hurried: Doubt? {
        // The story that has measured the election does not count, so it takes two.
        guard let electionTime, !outages.isEmpty, leaderChanges < 2, outages.count(where: { $0 >= electionTime }) < 2
        else { return nil }
        return Doubt(
            "the faults were too short for this program, which takes \(ReadableText.span(electionTime)) to choose a leader",
            advice: "Hunt for longer, or add `life: \(Int(electionTime.seconds * 2) + 1)s` to hunt.yaml"
        )
    }

    // MARK: Text

    /// The acknowledged writes and the faults that count.
    package var tried: String {
        let kinds = Fault.Kind.allCases.compactMap { kind in faults[kind].map { ReadableText.count($0, kind.noun) } }
        return ReadableText.list([ReadableText.count(writes[.acknowledged] ?? 0, "acknowledged write")] + kinds)
    }

    /// How the program was shaken, and how not; a line each.
    package var lines: [String] {
        let leader =
            leaderChanges == 0 ? "the leader never changed" : "the leader changed \(ReadableText.times(leaderChanges))"
        let shaken = [
            hasLeader ? leader : nil, ReadableText.count(restarts, "restart"),
            "\(ReadableText.count(writes[.refused] ?? 0, "write")) refused, \(writes[.unknown] ?? 0) left open",
            faults.isEmpty ? nil : "the longest fault took \(ReadableText.span(longestFault))",
        ]
        let idle = idleFaults.values.reduce(0, +)
        return [
            shaken.compactMap(\.self).joined(separator: "; "),
            faults[.power].map {
                "files have lost unsynchronised data in \(cutsWithLosses) of \(ReadableText.count($0, "power cut"))"
            },
            idle == 0 ? nil : "not counted: \(ReadableText.count(idle, "fault")) that met no message and no process",
            untouchedTypes.isEmpty
                ? nil : "types of message at which no fault has begun yet: \(ReadableText.few(untouchedTypes))",
        ].compactMap(\.self)
    }

    /// A sentence for each reason for which nodes have crashed.
    package var notesOnCrashes: [String] {
        crashes.map { crash, count in
            let subject = count == 1 ? "\(crash.node) has crashed" : "nodes have crashed \(ReadableText.times(count))"
            return "\(subject) without being killed: \(crash.reason)"
        }
    }

    package var members: JSONObject {
        var counts = JSONObject()
        for kind in Fault.Kind.allCases { counts[kind.rawValue] = faults[kind].map(JSONValue.integer) }
        return [
            "lives": .integer(lives), "writes": .integer(writes[.acknowledged] ?? 0), "faults": .object(counts),
            "shaken": [
                "leader_changes": hasLeader ? .integer(leaderChanges) : .null, "restarts": .integer(restarts),
                "writes_refused": .integer(writes[.refused] ?? 0), "writes_open": .integer(writes[.unknown] ?? 0),
                "longest_fault_seconds": .seconds(longestFault.seconds),
                "power_cuts_with_losses": .integer(cutsWithLosses),
                "idle_faults": .integer(idleFaults.values.reduce(0, +)), "untouched_types": .strings(untouchedTypes),
            ],
            "crashes": .array(crashes.map { ["reason": .string($0.first.reason), "count": .integer($0.count)] }),
        ]
    }

    private var untouchedTypes: [String] { types.filter { !typesAtFaults.contains($0) } }
}

extension Fault.Kind {
    fileprivate var noun: String {
        switch self {
        case .kill, .pause, .cut, .delay, .race: rawValue
        case .silence: "silent cut"
        case .oneway: "one-way cut"
        case .tear: "torn message"
        case .hold: "late message"
        case .loss: "lossy link"
        case .drop: "dropping link"
        case .duplicate: "duplicating link"
        case .reorder: "reordering link"
        case .power: "power cut"
        case .disk: "slow disk"
        case .clock: "wrong clock"
        }
    }
}
