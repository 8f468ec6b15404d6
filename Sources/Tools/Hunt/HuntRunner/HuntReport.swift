import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import JSON

/// The three answers of a hunt, as `--json` spells them.
enum Conclusion: String {
    case broken
    case notBroken = "not_broken"
    case unknown
}

/// What a hunt has tried and found.
struct HuntReport {
    /// A breach that the hunt counts as a duplicate of an earlier finding, and does not save separately.
    struct LookAlike {
        let likeness: Likeness
        /// Nil if the breach came from a random story.
        let trial: PointTrial?
        /// The forbidden line or crash, if `never` was broken.
        let line: Sentence?
    }

    struct Entry {
        private static let maxOtherLines = 3

        let file: StoryFile
        let story: Story
        var trial = Trial()
        /// Of a life that has broken the promise; nil if none has.
        var evidence: Evidence?
        var lookAlikes: [LookAlike] = []
        /// The verdicts of this story's lives in `hunt again`.
        var checks = Coverage()

        /// What earlier hunts have learnt about the story.
        var memory = StoryMemory()

        /// The failure rate that `hunt again` has measured; nil if the sample is too small to store. A small sample is
        /// stored only if the story has no rate yet and one of its runs has passed.
        var newRate: StoryMemory.Rate? {
            let isTelling = trial.lives >= Shrinker.repetitions || memory.rate == nil && trial.breaches < trial.lives
            return isTelling ? trial.rate : nil
        }

        /// What the lives of this story in `hunt again` have left untested.
        var facts: PassRule.Facts {
            var facts = checks.facts(nil)
            guard evidence == nil else { return facts }
            let advice: Sentence =
                "Change the story so that its faults fit the present program, or hunt again without it"
            if let gap = trial.gap { facts.gaps.append(Doubt(Sentence(gap), advice: advice)) }
            if let rate = memory.rate, trial.lives < rate.livesNeeded {
                let reason: Sentence =
                    "the story has reproduced its bug \(rate.breaches) of \(rate.lives) times, "
                    + "so \(ReadableText.lives(trial.lives)) cannot tell whether the bug is fixed"
                let command =
                    "supervisor hunt again \(ReadableText.forShell(file.argument)) --times \(rate.livesNeeded)"
                facts.gaps.append(Doubt(reason, advice: "To run it often enough: \(command)"))
            }
            return facts
        }
        var alike: Int { lookAlikes.count }
        /// Says so if a grouped breach has lost more than this finding, which may have had too few writes to show a limit.
        var largerLoss: String? {
            guard let most = lookAlikes.map(\.likeness.loss.count).max(),
                most > max(1, evidence?.likeness.loss.count ?? 0)
            else { return nil }
            return "the worst of these lost \(ReadableText.count(most, "value"))"
        }
        /// A few forbidden log lines of the grouped breaches that differ from this finding's line. The summary prints
        /// them, so that the user can spot a second bug that was grouped here by mistake.
        var otherLines: ArraySlice<Sentence> {
            lookAlikes.compactMap(\.line).distinct.filter { $0 != evidence?.breach.text }.prefix(Self.maxOtherLines)
        }
    }

    var rule = PassRule()
    /// What the survey has found out about the program.
    var surveyed: Profile?
    /// Nil unless a search has begun. It is set when the search ends.
    var profile: Profile?
    /// Nil for `hunt again`.
    var seed: UInt64?
    var duration = Duration.zero
    /// How long the search was meant to take.
    var limit = Duration.zero
    /// The lives of the search that have broken no promise.
    var coverage = Coverage()
    /// The faults that the search could not try, or has left out, each with the reason.
    var untried: [Sentence] = []
    /// Further remarks for people.
    var notes: [Sentence] = []
    /// Notes that the user has read already.
    var printedNotes: [Sentence] = []
    /// Why the hunt has ended early.
    var interruption: Sentence?
    /// Whether the cluster of a finding is still being watched, in case it is only slow.
    var isUnconfirmed = false
    /// Whether the saved story has so far broken the promise only with the shortened waits of shrinking.
    var needsWholeWait = false
    var stories: [Entry] = []
    /// The findings that hunt.yaml sets aside.
    var known: [Entry] = []
    /// Why a finding lacks the nodes' folders, by the path of its story.
    var missingFolders: [String: String] = [:]
    /// What was wrong in a life that the hunt had no time to finish.
    var unfinishedBreach: Sentence?
    /// Whether the shrinker had smaller stories left to try.
    var mayShrinkFurther = false

    /// The stories that break the promise. One whose nodes may only be slow is not a finding yet.
    var findings: [Entry] { stories.dropLast(isUnconfirmed ? 1 : 0).filter { $0.evidence != nil } }
    var isBroken: Bool { !findings.isEmpty }
    /// Why "not broken" would say too much.
    var doubts: [Doubt] {
        let doubtsOfStories = stories.flatMap { entry in
            doubts(of: entry).map {
                Doubt(Sentence($0.reason) + origin(entry), text: $0.text + origin(entry), advice: $0.advice)
            }
        }
        return doubtsOfStories + commonDoubts
    }

    func doubts(of entry: Entry) -> [Doubt] { rule.result(of: entry.facts).doubts }

    /// The doubts that concern all stories.
    var commonDoubts: [Doubt] { rule.result(of: commonFacts).doubts }

    var commonFacts: PassRule.Facts {
        var facts = coverage.facts(profile)
        facts.unchecked.merge(surveyed?.uncheckedParts ?? [:]) { own, _ in own }
        if let crash = surveyed?.crashInSurvey {
            let reason: Sentence =
                "\(node: crash.node) crashed during the first requests, but no run has repeated that: \(crash.reason)"
            let advice: Sentence =
                "Start the cluster with `supervisor up`, send a few writes and reads, and look at `supervisor logs`. "
                + "To search past the crash, add --allow-crashes"
            facts.gaps.insert(Doubt(reason, advice: advice), at: 0)
        }
        if let unfinishedBreach {
            let reason: Sentence =
                "the time ran out while a run was still waiting for the nodes to recover from this: \(unfinishedBreach)"
            facts.gaps.append(Doubt(reason, advice: "Hunt for longer, with --seconds"))
        }
        return facts
    }

    var conclusion: Conclusion {
        if isBroken { return .broken }
        return interruption != nil || !doubts.isEmpty ? .unknown : .notBroken
    }

    /// The notes that the user has not read yet.
    var closingNotes: [Sentence] {
        let unconfirmed =
            "the hunt could not wait any longer for the nodes to recover, so they may only be slow. To find out, "
            + "type: supervisor hunt again \(ReadableText.forShell(stories.last?.file.argument ?? ""))"
        let hasty =
            "the shortened story was tested with less time for recovery than `settle` allows; "
            + "confirm it with `supervisor hunt again`"
        let overloaded = stories.compactMap { entry in
            entry.evidence?.overload.map {
                "\(entry.file.path): \($0), so the program may be right. "
                    + "Repeat the story on an idle machine, with --clusters 1"
            }
        }
        let doubts = (isUnconfirmed ? [unconfirmed] : []) + (needsWholeWait ? [hasty] : []) + overloaded
        let ownRules = stories.compactMap { entry in
            entry.evidence?.breach.leniency.map {
                "\(entry.file.path) breaks a rule that is stricter than Maelstrom's. \($0)"
            }
        }
        let folders = stories.compactMap { missingFolders[$0.file.path] }.distinct
        let clientErrors = stories.compactMap { entry -> Sentence? in
            guard let lines = entry.evidence?.clientErrors, let line = ErrorLine.last(in: lines) ?? lines.last else {
                return nil
            }
            return
                "the client wrote to standard error (see \(entry.file.pagePath) for more): "
                + "\(ReadableText.onOneLine(line))"
        }
        let unchecked =
            coverage.notesOnUnchecked(isBroken: isBroken)
            + stories.flatMap { entry in entry.checks.notesOnUnchecked(isBroken: isBroken).map { $0 + origin(entry) } }
        let others = (doubts + ownRules + folders).map { Sentence($0) }
        return notes + clientErrors + coverage.notesOnCrashes + others + unchecked
    }

    /// Returns a suffix with the story's path if the report has several stories. The path cannot be a prefix, because
    /// users' scripts match the beginning of each reason in the JSON.
    private func origin(_ entry: Entry) -> Sentence { stories.count > 1 ? " (in \(entry.file.path))" : "" }

    // MARK: Text

    var notesOnUntried: [Sentence] { untried.map { "not tried: \($0)" } }

    var extent: String {
        "\(ReadableText.lives(coverage.lives)) (\(ReadableText.duration(seconds: duration.seconds))), with \(coverage.tried)"
    }

    /// The line about the lives before a breach.
    var prelude: String {
        (stories.isEmpty && known.allSatisfy { $0.evidence == nil } ? "no promise broken" : "no further finding")
            + " in \(extent)"
    }

    func progress(after time: Duration, of limit: Duration, endingBy end: Duration) -> String {
        let activity =
            time < limit
            ? "searching: \(Int(time.seconds)) of \(Int(limit.seconds)) s,"
            : "time is up; waiting up to \(Int((end - time).seconds) + 1) more seconds for the current runs to "
                + "end; completed"
        return
            "\(activity) \(ReadableText.lives(coverage.lives)), \(ReadableText.count(coverage.faultCount, "fault")) so far"
    }

    /// Returns a line for each known finding, with the number of lives that looked like it.
    ///
    /// - Parameter listingAll: whether the new findings get such a line too.
    func linesOnGroups(listingAll: Bool) -> [Sentence] {
        let groups = known.map { ("known bug, ignored: ", $0) } + (listingAll ? stories : []).map { ("found: ", $0) }
        return groups.compactMap { label, entry in
            guard let headline = entry.evidence?.headline else { return nil }
            var lines: [Sentence] = [
                "\(label)\(entry.file.path), and \(ReadableText.lives(entry.alike)) that failed in a similar way",
                headline.onOneLine,
            ]
            if let loss = entry.largerLoss { lines.append(Sentence(loss)) }
            lines += entry.otherLines.map { "in one of these, \($0.onOneLine)" }
            return lines.joined(separator: "\n  ")
        }
    }

    static func steps(_ sentences: [Sentence], _ console: Console) -> String {
        let style = console.style
        let labelled = sentences.map { $0.text(with: console.labels) }
        let lines = labelled.enumerated().map { index, text in
            (index < 9 ? "  " : " ") + style(.faint, "\(index + 1)") + "  "
                + style(index == sentences.count - 1 ? .bad : nil, text)
        }
        return "\n" + lines.joined(separator: "\n") + "\n"
    }

    static func change(from old: Story, to new: Story) -> String {
        let fixed = new.requests.filter { $0.transactions?.isRandom == false }
        let rest =
            fixed.isEmpty ? "\(new.writeCount)" : "\(fixed.count), each sent \(ReadableText.times(fixed[0].count))"
        return "\(ReadableText.count(old.faults.count, "fault")) → \(new.faults.count), "
            + "\(ReadableText.count(old.writeCount, old.hasTransactions ? "transaction" : "write")) → \(rest)"
            + (new.rounds > 1 ? ", in \(new.rounds) rounds" : "")
    }

    // MARK: For programs

    var json: JSONValue {
        let reasons = [interruption?.plain].compactMap(\.self) + doubts.map(\.reason)
        var members: JSONObject = [
            "broken": .bool(isBroken), "verdict": .string(conclusion.rawValue),
            "reasons": .strings(conclusion == .unknown ? reasons : []), "seed": .optional(seed, JSONValue.integer),
            "seconds": .seconds(duration.seconds),
        ]
        for (name, value) in coverage.members(profile).members.map({ ($0.key, $0.value) }) { members[name] = value }
        members["interruption"] = .optional(interruption?.plain, JSONValue.string)
        members["notes"] = .strings((printedNotes + notesOnUntried + closingNotes).map(\.plain))
        members["stories"] = .array(stories.map(json))
        members["points"] = .optional(profile) { PointSummary($0, after: duration).json }
        members["known"] = .array(
            known.map {
                ["file": .string($0.file.path), "broken": .bool($0.evidence != nil), "alike": .integer($0.alike)]
            }
        )
        return .object(members)
    }

    private func json(_ entry: Entry) -> JSONValue {
        let evidence = entry.evidence
        return [
            "file": .string(entry.file.path), "lives": .integer(entry.trial.lives),
            "breaches": .integer(entry.trial.breaches), "alike": .integer(entry.alike),
            "faults": .integer(entry.story.faults.count), "writes": .integer(entry.story.writeCount),
            "promise": .optional(evidence?.breach.promise, JSONValue.string),
            "steps": .strings(evidence?.plainSentences ?? []),
            "anomaly": evidence?.breach.anomaly?.json ?? .null,
            "page": evidence == nil ? .null : .string(entry.file.pagePath),
            "history": evidence == nil ? .null : .string(entry.file.historyPath),
            "folders": evidence == nil || missingFolders[entry.file.path] != nil
                ? .null : .string(entry.file.folders.path),
        ]
    }

    /// A test case for each story, or one for a hunt that has found none.
    var cases: [JUnitFile.Case] {
        let doubts = commonDoubts.map(\.reason).joined(separator: "; ")
        let error = (interruption?.plain ?? (doubts.isEmpty ? nil : doubts)).map(JUnitFile.Case.Result.error)
        let setAside = known.compactMap { entry in
            entry.evidence.map {
                JUnitFile.Case(name: entry.file.path, result: .skipped("known: \($0.headline.plain)"))
            }
        }
        guard !stories.isEmpty else { return [JUnitFile.Case(name: "hunt", result: error ?? .passed)] + setAside }
        return setAside
            + stories.map { entry in
                let failure = findings.first { $0.file.path == entry.file.path }?.evidence.map {
                    JUnitFile.Case.Result.failure($0.headline.plain, lines: $0.plainSentences)
                }
                let unchecked = self.doubts(of: entry).first.map { JUnitFile.Case.Result.error($0.reason) }
                return JUnitFile.Case(
                    name: entry.file.path,
                    result: failure ?? error ?? unchecked ?? .passed
                )
            }
    }
}
