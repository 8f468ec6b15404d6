import Basics
import ClusterConfig
import CommandKit
import HuntModel
import JSON
import Posix

/// The three answers of a hunt, as `--json` spells them.
enum Conclusion: String {
    case broken
    case notBroken = "not_broken"
    case unknown
}

/// What a hunt has tried and found.
struct HuntReport {
    /// Nil for `hunt again`.
    var seed: UInt64?
    var duration = Duration.zero
    /// The lives of the search that have broken no promise.
    var coverage = Coverage()
    /// What was not tried or checked, and why.
    var notes: [String] = []
    /// Notes that the user has read already.
    var printedNotes: [String] = []
    /// Why the hunt has ended early.
    var interruption: String?
    /// Whether the cluster of a finding is still being watched, in case it is only slow.
    var isUnconfirmed = false
    /// Whether the saved story has so far broken the promise only with the shortened waits of shrinking.
    var isHastilyJudged = false
    /// Whether the summary mentions the fault that is tried only on request.
    var suggestsPower = false
    var stories: [(file: StoryFile, trial: Trial)] = []
    /// For each checker, in how many lives it had no verdict, and why.
    private var unchecked: [Int: (name: String, lives: Int, reason: String)] = [:]
    private var judgedLives = 0

    var isBroken: Bool { stories.contains { $0.trial.breaches > 0 } }

    /// Notes which promises a life has put to the test.
    mutating func count(_ verdicts: [Verdict], of checkers: [any Checker]) {
        judgedLives += 1
        for case (let index, .unknown(let reason)) in verdicts.enumerated() {
            unchecked[index] = (checkers[index].name, (unchecked[index]?.lives ?? 0) + 1, reason)
        }
    }

    /// Why "not broken" would say too much.
    var doubts: [Coverage.Doubt] {
        let never = unchecked.sorted { $0.key < $1.key }.map(\.value).filter { $0.lives == judgedLives }
        return never.map { Coverage.Doubt("\($0.name) was not checked: \($0.reason)") }
            + (seed == nil ? [] : coverage.doubts)
    }

    var conclusion: Conclusion {
        if isBroken { return .broken }
        return interruption != nil || !doubts.isEmpty || stories.contains { $0.trial.gap != nil }
            ? .unknown : .notBroken
    }

    /// The notes that the user has not read yet.
    var closingNotes: [String] {
        let partly = unchecked.sorted { $0.key < $1.key }.map(\.value).filter { $0.lives < judgedLives || isBroken }
        let unconfirmed = "the nodes were not watched for the whole further minute, so they may only be slow"
        let hasty =
            "the shortened story has not yet had the whole time to settle; `supervisor hunt again` gives it that"
        let overloaded = stories.filter { $0.trial.evidence?.mayBeOverload == true }.map {
            "\($0.file.path): all processors were busy when the requests timed out, so the program may be right. "
                + "Repeat the story on an idle machine, with --clusters 1"
        }
        let doubts = (isUnconfirmed ? [unconfirmed] : []) + (isHastilyJudged ? [hasty] : []) + overloaded
        let ownRules = stories.compactMap { file, trial in
            trial.evidence?.breach.leniency.map { "\(file.path) breaks a rule of ours. \($0)" }
        }
        return notes + coverage.notesOnCrashes + doubts + ownRules
            + partly.map { "\($0.name) was not checked in \($0.lives) of \(Self.lives(judgedLives)): \($0.reason)" }
    }

    // MARK: Text

    static func lives(_ count: Int) -> String { "\(count) \(count == 1 ? "life" : "lives")" }

    private var extent: String { "\(Self.lives(coverage.lives)) (\(ReadableText.duration(seconds: duration.seconds)))" }

    /// The line about the lives before a breach.
    var prelude: String { "no promise broken in \(extent), with \(coverage.tried)" }

    func summary(_ style: Style) -> String {
        let head =
            doubts.isEmpty ? prelude : style(.caution, "? ") + "no verdict after \(extent), with \(coverage.tried)"
        let power = "not tried: power cuts, which lose what was not synchronised; add them with --faults usual,power"
        return ([head] + (coverage.lines + (suggestsPower ? [power] : [])).map { "  " + ReadableText.onOneLine($0) })
            .joined(separator: "\n")
    }

    static func steps(_ sentences: [String], _ style: Style) -> String {
        let lines = sentences.enumerated().map { index, text in
            (index < 9 ? "  " : " ") + style(.faint, "\(index + 1)") + "  "
                + style(index == sentences.count - 1 ? .bad : nil, text)
        }
        return "\n" + lines.joined(separator: "\n") + "\n"
    }

    static func change(from old: Story, to new: Story) -> String {
        "\(ReadableText.count(old.faults.count, "fault")) → \(new.faults.count), "
            + "\(ReadableText.count(old.writeCount, "write")) → \(new.writeCount)"
    }

    // MARK: For programs

    var json: JSONValue {
        let gaps = stories.compactMap { file, trial in trial.gap.map { "\(file.path): \($0)" } }
        let reasons = [interruption].compactMap(\.self) + doubts.map(\.reason) + gaps
        var members: JSONObject = [
            "broken": .bool(isBroken), "verdict": .string(conclusion.rawValue),
            "reasons": .strings(conclusion == .unknown ? reasons : []), "seed": .optional(seed, JSONValue.integer),
            "seconds": .seconds(duration.seconds),
        ]
        for (name, value) in coverage.members.members.map({ ($0.key, $0.value) }) { members[name] = value }
        members["interruption"] = .optional(interruption, JSONValue.string)
        members["notes"] = .strings(printedNotes + closingNotes)
        members["stories"] = .array(stories.map(Self.json))
        return .object(members)
    }

    private static func json(_ file: StoryFile, _ trial: Trial) -> JSONValue {
        let evidence = trial.evidence
        return [
            "file": .string(file.path), "lives": .integer(trial.lives), "breaches": .integer(trial.breaches),
            "faults": .integer(trial.story.faults.count), "writes": .integer(trial.story.writeCount),
            "promise": .optional(evidence?.breach.promise, JSONValue.string),
            "steps": .strings(evidence?.sentences ?? []),
            "page": evidence == nil ? .null : .string(file.pagePath),
            "history": evidence == nil ? .null : .string(file.historyPath),
        ]
    }

    /// A test case for each story, or one for a hunt that has found none.
    var cases: [JUnitFile.Case] {
        let doubts = doubts.map(\.reason).joined(separator: "; ")
        let error = (interruption ?? (doubts.isEmpty ? nil : doubts)).map(JUnitFile.Case.Result.error)
        guard !stories.isEmpty else { return [JUnitFile.Case(name: "hunt", result: error ?? .passed)] }
        return stories.map { file, trial in
            let failure = trial.evidence.map { JUnitFile.Case.Result.failure($0.breach.text, lines: $0.sentences) }
            return JUnitFile.Case(
                name: file.path,
                result: failure ?? error ?? trial.gap.map { .skipped($0) } ?? .passed
            )
        }
    }
}
