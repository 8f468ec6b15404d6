import Basics
import CommandKit
import HuntModel
import JSON
import Posix

/// What a hunt has tried and found.
struct HuntReport {
    /// Nil for `hunt again`.
    var seed: UInt64?
    var duration = Duration.zero
    /// The lives that have broken no promise, with their faults and acknowledged writes.
    private(set) var lives = 0
    private var faults: [Fault.Kind: Int] = [:]
    private var writes = 0
    /// What was not tried or checked, and why.
    var notes: [String] = []
    /// Notes that the user has read before the search began.
    var printedNotes: [String] = []
    /// Why the hunt has ended early.
    var interruption: String?
    var stories: [(file: StoryFile, trial: Trial)] = []

    init(seed: UInt64? = nil) {
        self.seed = seed
    }

    var isBroken: Bool { stories.contains { $0.trial.breaches > 0 } }

    mutating func count(_ history: History) {
        lives += 1
        writes += history.calls.count { $0.request.value != nil && $0.outcome == .acknowledged }
        for fault in history.faults { faults[fault.active.fault.kind, default: 0] += 1 }
    }

    // MARK: Text

    var progress: String {
        "no promise broken in \(lives) \(lives == 1 ? "life" : "lives") (\(ReadableText.duration(seconds: duration.seconds)))"
    }

    var summary: String {
        let tried = Fault.Kind.allCases.compactMap { kind in faults[kind].map { ReadableText.count($0, kind.noun) } }
        return "\(progress), with \(ReadableText.list([ReadableText.count(writes, "acknowledged write")] + tried))"
    }

    static func steps(of evidence: Evidence, _ style: Style) -> String {
        let lines = evidence.sentences.enumerated().map { index, text in
            (index < 9 ? "  " : " ") + style(.faint, "\(index + 1)") + "  "
                + style(index == evidence.sentences.count - 1 ? .bad : nil, text)
        }
        return "\n" + lines.joined(separator: "\n") + "\n"
    }

    static func change(from old: Story, to new: Story) -> String {
        "\(ReadableText.count(old.faults.count, "fault")) → \(new.faults.count), "
            + "\(ReadableText.count(old.writeCount, "write")) → \(new.writeCount)"
    }

    // MARK: For programs

    var json: JSONValue {
        var counts = JSONObject()
        for kind in Fault.Kind.allCases { counts[kind.rawValue] = faults[kind].map(JSONValue.integer) }
        return [
            "broken": .bool(isBroken), "seed": .optional(seed, JSONValue.integer), "lives": .integer(lives),
            "seconds": .seconds(duration.seconds), "writes": .integer(writes), "faults": .object(counts),
            "interruption": .optional(interruption, JSONValue.string),
            "notes": .array((printedNotes + notes).map(JSONValue.string)), "stories": .array(stories.map(Self.json)),
        ]
    }

    private static func json(_ file: StoryFile, _ trial: Trial) -> JSONValue {
        let evidence = trial.evidence
        return [
            "file": .string(file.path), "lives": .integer(trial.lives), "breaches": .integer(trial.breaches),
            "faults": .integer(trial.story.faults.count), "writes": .integer(trial.story.writeCount),
            "promise": .optional(evidence?.breach.promise, JSONValue.string),
            "steps": .array(evidence?.sentences.map(JSONValue.string) ?? []),
            "page": evidence == nil ? .null : .string(file.pagePath),
            "history": evidence == nil ? .null : .string(file.historyPath),
        ]
    }

    /// A test case for each story, or one for a hunt that has found none.
    var junit: String {
        let results = stories.isEmpty ? [("hunt", nil)] : stories.map { ($0.file.path, $0.trial.evidence) }
        let cases = results.map { name, evidence in
            let failure = evidence.map {
                "<failure message=\"\(Self.xml($0.breach.text))\">\($0.sentences.map(Self.xml).joined(separator: "\n"))</failure>"
            }
            let error = interruption.map { "<error message=\"\(Self.xml($0))\"/>" }
            return "  <testcase classname=\"hunt\" name=\"\(Self.xml(name))\">\(failure ?? error ?? "")</testcase>\n"
        }
        return """
            <?xml version="1.0" encoding="UTF-8"?>
            <testsuite name="supervisor hunt" tests="\(cases.count)" failures="\(results.count { $0.1 != nil })">
            \(cases.joined())</testsuite>

            """
    }

    private static func xml(_ text: String) -> String {
        ReadableText.onOneLine(text).unicodeScalars.map {
            "<>&\"".unicodeScalars.contains($0) ? "&#\($0.value);" : "\($0)"
        }.joined()
    }
}

extension Fault.Kind {
    fileprivate var noun: String {
        switch self {
        case .kill, .pause, .cut, .delay: rawValue
        case .silence: "silent cut"
        case .oneway: "one-way cut"
        case .tear: "torn message"
        case .hold: "late message"
        case .loss: "lossy link"
        case .drop: "dropping link"
        case .duplicate: "duplicating link"
        case .reorder: "reordering link"
        case .disk: "slow disk"
        case .clock: "wrong clock"
        }
    }
}
