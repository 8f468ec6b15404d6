import Basics
import CommandKit
import JSON

/// The results of `supervisor check`.
struct CheckReport {
    private static let width = 100
    private static let indentation = 11

    /// What was checked: a command or an address.
    let subject: String
    var verdicts: [RuleVerdict]
    let duration: Duration

    private var broken: [RuleVerdict] { verdicts.filter(\.isBroken) }

    /// Prints the report; throws if a rule is broken.
    func show(_ invocation: Invocation) throws(Failure) {
        if invocation.wantsJSON {
            try invocation.console.print(json)
        } else {
            try invocation.console.print(text(invocation.console.style))
        }
        guard let first = broken.first else { return }
        let numbers = ReadableText.list(broken.map { String($0.rule.number) })
        let remark = broken.allSatisfy { $0.rule.extra != nil } ? ", which the course does not require" : ""
        throw Failure(
            .failed,
            "the node breaks \(broken.count == 1 ? "rule" : "rules") \(numbers)\(remark)",
            advice: "Check a rule again with: supervisor check --only \(first.rule.number)"
        )
    }

    // MARK: Text

    func text(_ style: Style) -> String {
        let details = broken.map { Self.details($0, style) }
        // While the node does not run, a list of all that was not checked would only hide the reason.
        if broken.contains(where: { $0.rule.number == 2 }) {
            let closing = "The other rules cannot be checked until your program (\(subject)) passes rule 2"
            return (details + [closing]).joined(separator: "\n\n")
        }
        return (sections(style) + details + [summary]).joined(separator: "\n\n")
    }

    private func sections(_ style: Style) -> [String] {
        var sections: [String] = []
        var rest = verdicts[...]
        while let heading = rest.first?.rule.heading {
            let lines = rest.prefix { $0.rule.heading == heading }.map { Self.line($0, style) }
            sections.append(([style(.strong, heading)] + lines).joined(separator: "\n"))
            rest = rest.dropFirst(lines.count)
        }
        return sections
    }

    private static func line(_ verdict: RuleVerdict, _ style: Style) -> String {
        let start = String(verdict.rule.number).rightAligned(in: 3) + "  "
        switch verdict.outcome {
        case .kept: return style(.good, "  ✓") + start + verdict.rule.title
        case .broken: return style(.bad, "  ✗" + start + verdict.rule.title)
        case .skipped(let reason): return style(.faint, "  –" + start + verdict.rule.title + ": " + reason)
        }
    }

    /// Returns what was sent, expected and received, and a hint at the usual cause.
    private static func details(_ verdict: RuleVerdict, _ style: Style) -> String {
        guard case .broken(let finding) = verdict.outcome else { return "" }
        let received = finding.received.isEmpty ? ["nothing"] : finding.received
        let hint = ReadableText.lines(of: verdict.hint, width: width - indentation)
        // A log that ends with the error adds only the runtime's report around it.
        let log = finding.crash != nil && finding.crash?.laterLine == nil ? [] : finding.log
        let error = [finding.crash?.line, finding.crash?.cause.map { "caused by \($0)" }].compactMap(\.self)
        let parts: [(label: String, lines: [String])] = [
            ("sent", finding.sent), ("expected", [finding.expected]), ("got", received),
            ("node's log", log), ("error", error), ("your code", finding.source), ("hint", hint),
        ]
        let lines = parts.flatMap { label, lines in
            lines.enumerated().map { index, line in
                let start = index == 0 ? label : ""
                let space = start.padding(to: indentation + 1)
                return "  " + style(.faint, start) + space + ReadableText.onOneLine(line)
            }
        }
        return ([style(.bad, "✗ \(verdict.rule.number)  \(verdict.rule.title)")] + lines).joined(separator: "\n")
    }

    private var summary: String {
        let kept = verdicts.count { $0.outcome == .kept }
        let skipped = verdicts.count - kept - broken.count
        let parts =
            ["\(kept) of \(ReadableText.count(verdicts.count, "rule")) kept"]
            + (broken.isEmpty ? [] : ["\(broken.count) broken"]) + (skipped == 0 ? [] : ["\(skipped) not checked"])
        return "\(subject): " + parts.joined(separator: ", ")
            + ", in \(ReadableText.duration(seconds: duration.seconds))"
    }

    // MARK: JSON

    var json: JSONValue {
        ["node": .string(subject), "rules": .array(verdicts.map(\.json)), "seconds": .seconds(duration)]
    }

    /// Returns all rules, for `--list`.
    static func list(_ rules: [Rule], _ style: Style) -> String {
        var table = Table([("RULE", .right), ("A CORRECT NODE", .left), ("COURSE", .left)])
        for rule in rules {
            table.append([String(rule.number), rule.title, rule.extra?.rawValue ?? ""].map { Table.Cell($0) })
        }
        return table.lines(style).joined(separator: "\n")
    }
}

extension Rule {
    fileprivate var heading: String {
        switch topic {
        case .course: "The course"
        case .links: "Links"
        case .messages: extra == .bonus ? "Messages: the course's bonus" : "Messages: beyond the course"
        }
    }

    var json: JSONValue { .object(members) }

    fileprivate var members: JSONObject {
        [
            "number": .integer(number), "topic": .string(topic.rawValue), "title": .string(title),
            "hint": .string(hint), "extra": extra.map { .string($0.rawValue) } ?? .null,
        ]
    }
}

extension RuleVerdict {
    fileprivate var json: JSONValue {
        var members = rule.members
        switch outcome {
        case .kept: members["result"] = "kept"
        case .broken(let finding):
            members["result"] = "broken"
            members["sent"] = .array(finding.sent.map(JSONValue.string))
            members["expected"] = .string(finding.expected)
            members["received"] = .array(finding.received.map(JSONValue.string))
            members["log"] = .array(finding.log.map(JSONValue.string))
            members["error"] = finding.crash.map { .string($0.summary) } ?? .null
            members["source"] = .array(finding.source.map(JSONValue.string))
            members["hint"] = .string(hint)
        case .skipped(let reason):
            members["result"] = "skipped"
            members["reason"] = .string(reason)
        }
        return .object(members)
    }
}
