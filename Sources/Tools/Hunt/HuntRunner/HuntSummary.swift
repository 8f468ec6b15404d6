import Basics
import CommandKit
import ControlAPI
import Copies
import HuntModel
import HuntSearch
import HuntStories

/// The summary that ends a search. It names the promise that held, the faults and crash points that were not checked,
/// and the command or key that would check most of them.
struct HuntSummary {
    /// The next hunt is meant to take at least the first of these multiples of this one's time, and at most the second.
    private static let growth = 2...10

    let report: HuntReport
    let setup: HuntSetup

    /// Whether the ``text`` names the faults that were not tried.
    var hasDetails: Bool { report.profile != nil && (report.coverage.lives > 0 || report.isBroken) }

    var text: Sentence {
        let noVerdict = setup.invocation.console.style(.caution, "? ") + "no verdict"
        guard let profile = report.profile else {
            let reason =
                report.seed == nil
                ? "no run had finished"
                : "the hunt ended during its first check, which runs the program without faults"
            return "\(noVerdict): \(reason)"
        }
        guard hasDetails else {
            let start = ReadableText.span(profile.startTime)
            return
                "\(noVerdict): the hunt ended before any run with faults had finished. "
                + "Without faults, the program starts and accepts a write in \(start)"
        }
        let points = PointSummary(profile, after: report.duration)
        let isClean = report.conclusion == .notBroken
        var lines: [Sentence] = isClean ? ["the promise held: \(promise). \(report.coverage.ordeal(profile))"] : []
        if let line = report.coverage.lineOnExcuses { lines.append(Sentence(line)) }
        lines += gaps(profile, points).map { "not checked: \($0)" }
        if isClean { lines.append("to check more: \(nextStep(profile, points))") }
        let head = report.conclusion == .unknown ? "\(noVerdict) after \(report.extent)" : report.prelude
        lines += points.lines.map { Sentence($0) }
        return ([Sentence(head)] + lines.map(\.onOneLine)).joined(separator: "\n  ")
    }

    private var promise: String {
        let hasKnown = report.known.contains { $0.evidence != nil }
        return setup.plan.keep.promise + (hasKnown ? ", apart from the known findings" : "")
    }

    private func gaps(_ profile: Profile, _ points: PointSummary) -> [Sentence] {
        let further: [Sentence] = profile.furtherKinds.map {
            $0 == .power
                ? "power cuts, which lose data that was not synced to disk" : "a NAT that forgets its port mappings"
        }
        let kindsInFindings = report.stories.flatMap(\.story.faults).map(\.kind)
        let betweenWrites =
            points.hasTriedFileCalls ? ["killing a node between two writes to a file, without a power cut"] : []
        let limits = betweenWrites + report.coverage.limitsOfFaults
        let others =
            report.coverage.gaps(profile, kindsInFindings: kindsInFindings)
            + [points.gap, limits.isEmpty ? nil : limits.joined(separator: "; ")].compactMap(\.self)
        let accepted = PassRule.Part.allCases.filter(report.rule.unchecked.contains).compactMap {
            report.commonFacts.unchecked[$0]
        }
        return accepted + unreadRoles + further + report.untried + others.map { Sentence($0) }
    }

    private var unreadRoles: [Sentence] {
        guard let read = setup.plan.traits.rolesOfReads else { return [] }
        let others = setup.cluster.foundingMembers.compactMap(\.role?.name).distinct.filter { !read.contains($0) }
        return others.isEmpty
            ? [] : ["the data in \(ReadableText.list(others)), because hunt.yaml sends no reads there"]
    }

    /// Returns a key if hunt.yaml limits the search, and otherwise this hunt's command with more faults or more time.
    private func nextStep(_ profile: Profile, _ points: PointSummary) -> String {
        if profile.isFaultless { return "set `faults: [usual]` in hunt.yaml" }
        let further = profile.furtherKinds.map(\.name)
        let typed = setup.invocation.arguments[Hunt.faults]
        if !further.isEmpty, typed == nil, setup.plan.faults != nil {
            return "add \(ReadableText.list(further.map { "`\($0)`" })) to `faults` in hunt.yaml"
        }
        let present = typed.map { [$0] } ?? ["usual"] + profile.wantedKinds.filter { !$0.isUsual }.map(\.name)
        let faults = further.isEmpty ? typed : (present + further).joined(separator: ",")
        let seconds = Int(report.limit.seconds)
        let needed = Int((points.remainingTime ?? .zero).seconds.rounded(.up))
        let longer = min(max(needed, seconds * Self.growth.lowerBound), seconds * Self.growth.upperBound)
        let next = min(max(Hunt.usualSeconds, further.isEmpty ? longer : seconds), Hunt.secondsRange.upperBound)
        let time = next == Hunt.usualSeconds ? [] : ["--seconds", String(Volume.rounded(next))]
        let words = ["supervisor", "hunt"] + keptOptions + (faults.map { ["--faults", $0] } ?? []) + time
        return words.map(ReadableText.forShell).joined(separator: " ")
    }

    /// The options of this hunt that the suggested command has to repeat: those that choose the cluster and its copies.
    private var keptOptions: [String] {
        let options = [
            .directory, .file, Hunt.nodes, Hunt.from, Hunt.clusters, TemporaryMesh.copy, TemporaryMesh.freePorts,
            TemporaryMesh.allowCrashes,
        ]
        return options.flatMap { option in
            setup.invocation.arguments.all(option).flatMap { ["--\(option.name)"] + (option.value == nil ? [] : [$0]) }
        }
    }
}
