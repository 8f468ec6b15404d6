import Basics
import ControlAPI
import HuntModel
import HuntStories
import JSON

/// Counts the faults and writes of a search, and decides whether they justify the verdict "not broken".
package struct Coverage: Sendable {
    /// If so many faults of links have all had no effect, the nodes do not talk where faults reach.
    private static let maxIdleLinkFaults = 8
    /// Nodes keep crashing if they do in so many lives, and in most.
    private static let minCrashedLives = 3
    private static let maxCrashReasons = 10
    private static let maxSparedFiles = 3
    /// A message without a type is named by its first bytes, which may never repeat.
    private static let maxTypes = 10_000
    /// How many faults must have an effect, by the number of kinds that are tried. The last entry also serves more kinds.
    /// Scripts rely on a short hunt with a single kind to pass after one fault.
    private static let minFaults = [0, 1, 4, 6, 8]
    /// A shorter start is mostly the time to load the program, and says nothing about its timeouts.
    private static let minTellingStart: Duration = .seconds(1)
    static let noEffect =
        "no fault has affected a message or a process, so the program's behaviour under faults is untested"

    package private(set) var lives = 0
    private var writes: [Outcome: Int] = [:]
    private var transactions: [Outcome: Int] = [:]
    /// The most acknowledged writes in one life.
    private var mostWrites = 0
    /// The acknowledged writes that a fault could have harmed.
    private var endangeredWrites = 0
    /// Only faults that have affected a message or a process.
    private var faults: [Fault.Kind: Int] = [:]
    private var idleFaults: [Fault.Kind: Int] = [:]
    private var longestFault = Duration.zero
    /// The longest outage of each life; only the two longest are kept.
    private var outages: [Duration] = []
    private var leaderChanges = 0
    private var restarts = 0
    /// The acknowledged writes of the lives with a leave or a wipe, and how many of them were excused.
    private var writesBesideRemovals = 0
    private var excusedWrites = 0
    private var hookFailure: Sentence?
    private var faultsAtFileCalls = 0
    /// How often each command has succeeded.
    private var commands: [String: Int] = [:]
    private var reboots = 0
    private var cutsWithLosses = 0
    private var hasTornFile = false
    /// A sentence for each changed file that the power cuts could not roll back, up to ``maxSparedFiles``.
    private var sparedFiles: [Sentence] = []
    private var typesAtFaults: Set<String> = []
    private var crashedLives = 0
    /// The first crash with each reason, and how many there were.
    private var crashes: [(first: History.Crash, count: Int)] = []
    /// For each checker, in how many lives it had no verdict, and why.
    private var unchecked: [Int: (name: String, lives: Int, reason: Sentence)] = [:]
    /// Also counts the lives that have broken a promise.
    private var checkedLives = 0
    /// The lives in which some nodes were not read, and why.
    private var unread: (lives: Int, reason: Sentence)?
    /// The first exit with an error, outside the lives that look like a finding.
    private var errorExit: History.Crash?
    /// The lives whose breach the supervisor may have caused, and how.
    private var setAside: (lives: Int, reason: Sentence)?
    /// The lives whose nodes were ready but did not work, so that their stories never began.
    private var stalls: (lives: Int, reason: Sentence)?

    package init() {}

    package var faultCount: Int { faults.values.reduce(0, +) }

    /// Notes which promises a life has put to the test.
    package mutating func count(_ verdicts: [Verdict], of checkers: [any Checker], in history: History = History()) {
        checkedLives += 1
        if let reason = history.unreadNodes { unread = ((unread?.lives ?? 0) + 1, reason) }
        for case (let index, .unknown(let reason)) in verdicts.enumerated() {
            unchecked[index] = (checkers[index].name, (unchecked[index]?.lives ?? 0) + 1, reason)
        }
    }

    /// Notes a life whose breach accuses nobody. The program may still have that bug, so the hunt has no verdict.
    package mutating func setAside(because reason: Sentence) { setAside = ((setAside?.lives ?? 0) + 1, reason) }

    package mutating func countStall(because reason: Sentence) { stalls = ((stalls?.lives ?? 0) + 1, reason) }

    /// - Parameter isOfFinding: whether the life looks like a finding. Its crashes are then reported, since they may have
    ///   another cause, but they do not make the verdict unknown.
    package mutating func count(_ history: History, isOfFinding: Bool = false) {
        lives += 1
        let effective = history.faults.filter(\.hadEffect)
        for fault in effective { faults[fault.kind, default: 0] += 1 }
        // A command that a crash has interrupted fails, but was not idle.
        let crashes = effective.filter { $0.kind.kills && $0.active.fault.trigger != nil }.map(\.time.lowerBound)
        let idle = history.faults.filter { fault in
            !fault.hadEffect && !(fault.kind == .command && crashes.contains { $0 >= fault.time.lowerBound })
        }
        for kind in idle.map(\.kind) + history.omittedFaults {
            idleFaults[kind, default: 0] += 1
        }
        for call in history.calls where !call.isRead {
            writes[call.outcome, default: 0] += 1
            // A kill also endangers what was written before it.
            let isEndangered = effective.contains { $0.time.lowerBound <= call.ended || $0.kind.kills }
            if call.isAcknowledged, isEndangered { endangeredWrites += 1 }
        }
        for call in history.calls where history.holdsLists { transactions[call.outcome, default: 0] += 1 }
        mostWrites = max(mostWrites, history.calls.count { !$0.isRead && $0.isAcknowledged })
        faultsAtFileCalls += effective.count { $0.active.fault.fileCall != nil }
        for name in effective.compactMap(\.active.fault.command) { commands[name, default: 0] += 1 }
        reboots += effective.count { $0.kind.kills && $0.active.nodes.count > 1 }
        longestFault = (effective.map(\.length) + [longestFault]).max() ?? .zero
        if let outage = effective.filter(\.kind.isOutage).map(\.length).max() {
            outages = Array((outages + [outage]).sorted(by: >).prefix(2))
        }
        restarts += history.restarts
        countExcuses(in: history)
        hookFailure = history.hookFailure ?? hookFailure
        cutsWithLosses += effective.count { !$0.losses.isEmpty }
        if effective.flatMap(\.losses).contains(where: { $0.isTorn || $0.sectors != nil }) { hasTornFile = true }
        countSparedFiles(in: history)
        leaderChanges += history.leaderChanges.count
        if typesAtFaults.count < Self.maxTypes {
            typesAtFaults.formUnion(effective.compactMap { $0.active.message?.name ?? $0.active.fault.race?.type })
        }
        count(history.crashes, isOfFinding: isOfFinding)
    }

    package mutating func countSparedFiles(in history: History) {
        sparedFiles = Array(
            (sparedFiles + history.sparedFiles.sorted(on: \.plain)).distinct.prefix(Self.maxSparedFiles)
        )
    }

    package mutating func countExcuses(in history: History) {
        guard history.faults.contains(where: { [.leave, .wipe].contains($0.kind) }) else { return }
        let values =
            history.calls.filter(\.isAcknowledged).compactMap(\.operation.value) + [history.initial].compactMap(\.self)
        writesBesideRemovals += values.count
        excusedWrites += values.count(where: history.excused.contains)
    }

    package mutating func count(_ new: [History.Crash], isOfFinding: Bool = false) {
        if !new.isEmpty, !isOfFinding {
            crashedLives += 1
            errorExit = errorExit ?? new.first { $0.blame == .error }
        }
        for crash in new {
            if let place = crashes.firstIndex(where: { $0.first.reason == crash.reason }) {
                crashes[place].count += 1
            } else if crashes.count < Self.maxCrashReasons {
                crashes.append((crash, 1))
            }
        }
    }

    // MARK: The verdict

    /// Returns what the ``PassRule`` needs to know of these lives.
    ///
    /// - Parameter profile: nil unless the lives are those of a search.
    package func facts(_ profile: Profile?) -> PassRule.Facts {
        var facts = PassRule.Facts()
        facts.gaps = doubts(profile)
        // A node may redirect a read now and then, while it catches up.
        if let unread, 2 * unread.lives > checkedLives { facts.unchecked[.followers] = unread.reason }
        if let exit = errorExit {
            facts.exits = [(.error, "\(node: exit.node) has exited by itself: \(exit.reason)")]
        }
        return facts
    }

    /// Returns why these lives say too little about the program; nothing if they say enough.
    ///
    /// - Parameter profile: nil unless the lives are those of a search.
    package func doubts(_ profile: Profile?) -> [Doubt] {
        let never =
            unchecked.sorted(on: \.key).map(\.value).filter { $0.lives == checkedLives }
            .map {
                Doubt(
                    "\($0.name) could not be checked: \($0.reason)",
                    text: "it could not check the promise `\($0.name)`, because \($0.reason)"
                )
            }
            + [interrupted, stalled, spared].compactMap(\.self)
        guard let profile else { return never }
        if profile.isFaultless {
            return never + (lives == 0 ? [Doubt("no run has finished")] : []) + [crashing].compactMap(\.self)
        }
        let all =
            never
            + [untouched(profile) ?? unwritten, crashing, hurried(profile), unchanged(profile), overexcused].compactMap(
                \.self
            )
        let needed = Self.minFaults[min(Set(profile.kinds).count, Self.minFaults.count - 1)]
        guard all.isEmpty, faultCount < needed else { return all }
        let reason: Sentence = "only \(ReadableText.count(faultCount, "fault")) had an effect"
        return [
            Doubt(
                reason,
                advice: "The hunt has tested too little for a verdict. Use --seconds to hunt for longer"
            )
        ]
    }

    private var interrupted: Doubt? {
        guard let (lives, reason) = setAside else { return nil }
        return Doubt(
            "the supervisor itself may have caused the failure of \(ReadableText.lives(lives)): \(reason)",
            advice:
                "Make the program retry system calls that fail with EINTR, "
                + "or delete `signal_guard: off` from cluster.yaml if it is there. Then hunt again"
        )
    }

    private var stalled: Doubt? {
        guard let (lives, reason) = stalls else { return nil }
        return Doubt(
            "the cluster did not work at the start of \(ReadableText.lives(lives)): \(reason)",
            advice: "This may be a bug in your program. To rule out an overloaded machine, add --clusters 1. "
                + "If the nodes need more time before their first write, raise `settle` in hunt.yaml"
        )
    }

    private var spared: Doubt? {
        if sparedFiles.isEmpty { return nil }
        return Doubt(
            "the power cuts could not be applied to all files that the nodes changed "
                + "(\(sparedFiles.joined(separator: "; ")))",
            advice:
                "A data file has to be in its node's folder, be smaller than 64 MiB, and have a single writer. "
                + "It must not be node.log. For a verdict on the other faults, hunt without the `power` fault"
        )
    }

    private func untouched(_ profile: Profile) -> Doubt? {
        let idle = idleFaults.filter { !$0.key.isOfNode }.values.reduce(0, +)
        let isTrafficAffected = faults.keys.contains { !$0.isOfNode }
        guard faults.isEmpty || !isTrafficAffected && idle >= Self.maxIdleLinkFaults else { return nil }
        guard idle > 0 else {
            return Doubt(Sentence(Self.noEffect), advice: "Hunt for longer, or with other --faults")
        }
        let kinds = (profile.fairKinds ?? Fault.Kind.usual).filter(\.isOfNode).map(\.name)
        return Doubt(
            "no fault has touched any traffic between the nodes",
            advice: "See what the nodes send each other with: supervisor up && supervisor messages\n"
                + "If the nodes are not meant to talk to each other, leave out the network faults: set "
                + "`faults: [\(kinds.joined(separator: ", "))]` in hunt.yaml"
        )
    }

    /// The user has asked for power cuts and for each lasting kind of fault by name, so other faults do not make up for them.
    private func unchanged(_ profile: Profile) -> Doubt? {
        if profile.wantedKinds.contains(.power), faults[.power] == nil, !faults.isEmpty {
            guard let obstacle = profile.obstacles[.power] else {
                return Doubt("no power cut has happened", advice: "Hunt for longer, with --seconds")
            }
            return Doubt(
                "power cuts are not possible: \(obstacle)",
                advice: "Remove that cause, or hunt without the `power` fault"
            )
        }
        guard let kind = profile.kinds.first(where: { $0.isLasting && faults[$0] == nil }) else { return nil }
        return Doubt(
            "no \(kind.noun) was completed",
            advice: hookFailure.map { "Fix this: \($0)" } ?? "Hunt for longer, with --seconds"
        )
    }

    private var unwritten: Doubt? {
        guard endangeredWrites == 0 else { return nil }
        return Doubt(
            "no write was acknowledged under faults",
            advice:
                "The program may need more time to recover from a fault. "
                + "In hunt.yaml, raise `life` to make each run longer, or raise the `timeout` of `write`"
        )
    }

    /// The lives without a leave or a wipe say nothing about these faults, so their writes do not count.
    private var overexcused: Doubt? {
        guard 2 * excusedWrites > writesBesideRemovals else { return nil }
        return Doubt(
            "in runs that removed or wiped a node, \(excusedWrites) of "
                + "\(ReadableText.count(writesBesideRemovals, "write")) could not be checked",
            advice:
                "A write may be lost if no other node has it when a node is removed or wiped. Hunt for longer, or "
                + "without the faults `leave` and `wipe`. "
                + "If your program has a command that hands a node's data over, set it as the hook `removed`"
        )
    }

    private var crashing: Doubt? {
        guard crashedLives >= Self.minCrashedLives, 2 * crashedLives > lives else { return nil }
        return Doubt(
            "the nodes kept crashing, in \(crashedLives) of \(lives) runs",
            advice: "Fix the crash, and hunt again"
        )
    }

    private func hurried(_ profile: Profile) -> Doubt? {
        // The story that has measured the election does not count, so it takes two.
        guard let electionTime = profile.electionTime, !outages.isEmpty, !profile.hasLeader || leaderChanges < 2,
            outages.count(where: { $0 >= electionTime }) < 2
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
        let requests =
            transactions[.acknowledged].map { ReadableText.count($0, "committed transaction") }
            ?? ReadableText.count(writes[.acknowledged] ?? 0, "acknowledged write")
        return ReadableText.list([requests] + kinds)
    }

    /// Says how hard the lives have tested the promise, as the end of a sentence about it.
    package func ordeal(_ profile: Profile) -> String {
        let events = [
            restarts == 0 ? nil : ReadableText.count(restarts, "restart"),
            profile.hasLeader && leaderChanges > 0 ? "\(ReadableText.count(leaderChanges, "change")) of leader" : nil,
        ].compactMap(\.self)
        let volume = "The largest run had \(ReadableText.count(mostWrites, "write"))"
        return events.isEmpty ? volume : "The runs included \(ReadableText.list(events)). \(volume)"
    }

    /// Returns what the lives have not checked, although a longer hunt could.
    ///
    /// - Parameter kindsInFindings: the faults of new findings, whose lives are not counted here.
    package func gaps(_ profile: Profile, kindsInFindings: [Fault.Kind] = []) -> [String] {
        if profile.isFaultless { return ["behaviour under faults, because `faults` in hunt.yaml is empty"] }
        // A failed command may still have had an effect, so commands are named one by one.
        let kinds = profile.kinds.distinct.filter {
            $0 != .command && faults[$0] == nil && !kindsInFindings.contains($0)
        }
        let failed =
            profile.kinds.contains(.command) ? profile.commands.keys.filter { commands[$0] == nil }.sorted() : []
        let isLeaderIdle = profile.hasLeader && leaderChanges == 0
        return [
            kinds.isEmpty
                ? nil
                : "the \(kinds.count == 1 ? "fault" : "faults") "
                    + "\(ReadableText.list(kinds.map { "`\($0.name)`" })), because "
                    + "\(kinds.count == 1 ? "it has" : "they have") not affected any message or process yet",
            failed.isEmpty
                ? nil
                : "the \(failed.count == 1 ? "command" : "commands") \(ReadableText.list(failed.map { "`\($0)`" })), "
                    + "which \(failed.count == 1 ? "has" : "have") not succeeded yet",
            isLeaderIdle ? "a change of leader, because none happened" : nil,
            longerFaults(profile),
        ].compactMap(\.self)
    }

    /// Returns an item for "not checked" if every fault was shorter than the program's start. A slow start suggests long
    /// timeouts, and such faults have not reached them.
    private func longerFaults(_ profile: Profile) -> String? {
        let start = profile.startTime
        guard !faults.isEmpty, start >= Self.minTellingStart, longestFault < start else { return nil }
        let gap =
            "longer faults. No fault lasted more than \(ReadableText.span(longestFault)). "
            + "Your program takes \(ReadableText.span(start)) to start, so its timeouts may be long too, and such "
            + "short faults may not trigger them"
        let seconds = Int(start.seconds * 2) + 1
        if let life = profile.life, life >= .seconds(seconds) { return gap }
        return "\(gap). For longer faults, set `life: \(seconds)s` in hunt.yaml"
    }

    /// What the faults that were tried cannot show, or have not shown.
    package var limitsOfFaults: [String] {
        [
            faults[.power] == nil ? nil : "whether the program syncs a folder after changing its entries",
            faults[.power] == nil || hasTornFile
                ? nil : "partly written files, because no power cut has left one yet",
            faults[.diskError] == nil ? nil : "disk errors in memory-mapped files",
        ].compactMap(\.self)
    }

    package var lineOnExcuses: String? {
        if excusedWrites == 0 { return nil }
        return
            "allowed to be lost: \(ReadableText.count(excusedWrites, "write")) that may have existed only on "
            + "removed or wiped nodes"
    }

    /// A sentence for each reason for which nodes have crashed.
    package var notesOnCrashes: [Sentence] {
        crashes.map { crash, count in
            let subject: Sentence =
                count == 1 ? "\(node: crash.node) has crashed" : "nodes have crashed \(ReadableText.times(count))"
            return "\(subject), although the hunt did not kill \(count == 1 ? "it" : "them"): \(crash.reason)"
        }
    }

    /// Returns a sentence for each promise that some lives could not check, unless ``doubts(_:)`` will name it.
    package func notesOnUnchecked(isBroken: Bool) -> [Sentence] {
        let promises = unchecked.sorted(on: \.key).map(\.value).filter { $0.lives < checkedLives || isBroken }
        let notes: [Sentence] = promises.map {
            "the promise `\($0.name)` was not checked in \($0.lives) of \(ReadableText.lives(checkedLives)): \($0.reason)"
        }
        return isBroken ? notes + sparedFiles.map { "in a power cut, \($0)" } : notes
    }

    package func members(_ profile: Profile?) -> JSONObject {
        var counts = JSONObject()
        for kind in Fault.Kind.allCases { counts[kind.jsonName] = faults[kind].map(JSONValue.integer) }
        var runs = JSONObject()
        for name in profile?.commands.keys.sorted() ?? [] { runs[name] = .integer(commands[name] ?? 0) }
        return [
            "lives": .integer(lives), "writes": .integer(writes[.acknowledged] ?? 0), "faults": .object(counts),
            "transactions": .integer(transactions[.acknowledged] ?? 0),
            "shaken": [
                "leader_changes": profile?.hasLeader == true ? .integer(leaderChanges) : .null,
                "restarts": .integer(restarts),
                "writes_refused": .integer(writes[.refused] ?? 0), "writes_open": .integer(writes[.unknown] ?? 0),
                "longest_fault_seconds": .seconds(longestFault.seconds),
                "power_cuts_with_losses": .integer(cutsWithLosses),
                "idle_faults": .integer(idleFaults.values.reduce(0, +)),
                "most_writes": .integer(mostWrites), "group_kills": .integer(reboots),
                "faults_at_file_calls": .integer(faultsAtFileCalls),
                "commands": .object(runs), "untouched_types": .strings(untouchedTypes(profile)),
            ],
            "crashes": .array(crashes.map { ["reason": .string($0.first.reason.plain), "count": .integer($0.count)] }),
        ]
    }

    private func untouchedTypes(_ profile: Profile?) -> [String] {
        guard let profile, profile.canTrigger else { return [] }
        return profile.census.types.filter { !typesAtFaults.contains($0) }
    }
}

extension ReadableText {
    /// Returns a number of lives for a message. Users know a life as a run.
    package static func lives(_ count: Int) -> String { Self.count(count, "run") }
}
