import Basics
import CommandKit
import HuntModel
import Posix
import Workload

/// Searches for a story that breaks a promise, and shrinks it.
extension Hunt {
    /// A first story with more steps is printed in outline.
    private static let maxFirstSteps = 12
    private static let maxWaitForConfirmation: Duration = .seconds(5)

    func search() throws(Failure) {
        let seconds = try invocation.arguments.number(Self.seconds, in: 1...1_000_000, of: invocation.verb) ?? 120
        report.seed = setup.seed
        invocation.console.note(setup.introduction)
        try Hunter.with(setup) { hunter throws(Failure) in
            try noteObstacles(hunter)
            hunter.loop.everySecond(line.refresh)
            report.coverage.hasLeader = hunter.generator.hasLeader
            report.coverage.fairFaults = hunter.setup.plan.fairFaults?.kinds
            report.suggestsPower = setup.kinds == Fault.Kind.usual && hunter.obstacles[.disk] == nil
            while let (life, evidence) = try firstBreach(hunter, until: .seconds(seconds)) {
                if try follow(life.story, evidence, hunter) { break }
                count(life.history, hunter)
            }
            noteUntriedRaces(hunter.generator)
        }
    }

    private func noteUntriedRaces(_ generator: StoryGenerator) {
        guard !report.isBroken, !Set(setup.kinds).isSuperset(of: Fault.Kind.usual), !generator.hasContestedTypes,
            generator.kinds.contains(.race), Set(generator.kinds).count > 1
        else { return }
        report.notes.append("not tried: race (no type of message is sent by several nodes)")
    }

    private func noteObstacles(_ hunter: Hunter) throws(Failure) {
        let useless = setup.kinds.filter { $0.needsDatagrams && !hunter.traffic.hasSingleMessages }.map(\.rawValue)
        if !Set(setup.kinds).isSuperset(of: Fault.Kind.usual), !useless.isEmpty {
            report.notes.append("not tried: \(useless.joined(separator: ", ")) (the nodes have sent no datagrams)")
        }
        if let omitted = setup.plan.omission(from: setup.kinds) { report.notes.append("not tried: \(omitted)") }
        for reason in Set(setup.kinds.filter { !$0.needsDatagrams }.compactMap { hunter.obstacles[$0] }).sorted() {
            let kinds = setup.kinds.filter { hunter.obstacles[$0] == reason && !$0.needsDatagrams }.map(\.rawValue)
            report.notes.append("not tried: \(kinds.joined(separator: ", ")) (\(reason))")
        }
        guard hunter.generator.kinds.isEmpty else { return }
        throw Failure(.configuration, (["none of the faults is possible"] + report.notes).joined(separator: "\n"))
    }

    /// Searches until the report's duration reaches a limit.
    private func firstBreach(_ hunter: Hunter, until limit: Duration) throws(Failure) -> (Life, Evidence)? {
        let (start, before) = (MonotonicClock.now(), report.duration)
        var elapsed: Duration { before + (MonotonicClock.now() - start) }
        var found: (Life, Evidence)?
        line.show { [unowned self] in
            let time = before + (MonotonicClock.now() - start)
            return
                "searching: \(Int(time.seconds)) of \(Int(limit.seconds)) s, \(HuntReport.lives(report.coverage.lives)), "
                + "\(ReadableText.count(report.coverage.faultCount, "fault")) so far"
        }
        let stories = AnyIterator { elapsed < limit ? hunter.generator.next(within: limit - elapsed) : nil }
        try hunter.run(stories, waiting: hunter.fullWaits, isSearch: true) { life, breach throws(Failure) in
            report.duration = elapsed
            report.count(life.verdicts, of: setup.plan.checkers)
            if let breach {
                found = (life, try Evidence(of: breach, in: life, setup))
                hunter.giveSecondChance(to: life, accusedOf: breach)
            } else {
                count(life.history, hunter)
            }
            return found == nil
        }
        try noteRemarks(hunter)
        return found
    }

    private func count(_ history: History, _ hunter: Hunter) {
        let tempo = hunter.generator.tempo
        hunter.generator.sawLeaders(in: history)
        if hunter.generator.tempo != tempo, let time = hunter.generator.slowFailover {
            tell("a new leader has taken over only after \(ReadableText.span(time)), so faults last longer from now on")
        }
        report.coverage.types = hunter.generator.types
        report.coverage.noteElection(
            of: hunter.generator.slowFailover ?? hunter.firstWriteDelay,
            among: hunter.generator.nodes
        )
        report.coverage.count(history)
    }

    /// Prints and saves the original story, then shrinks it. The user can interrupt the shrinking and keep the finding.
    /// Returns false if the finding is withdrawn.
    private func follow(_ story: Story, _ evidence: Evidence, _ hunter: Hunter) throws(Failure) -> Bool {
        if report.coverage.lives > 0 { try print(report.prelude) }
        try print(style(.bad, "✗ life \(report.coverage.lives + 1): ") + ReadableText.onOneLine(evidence.breach.text))
        let first = Trial(story: story, lives: 1, breaches: 1, evidence: evidence)
        let file = try save(story, evidence)
        (report.stories, report.isUnconfirmed) = ([(file, first)], hunter.hasSuspect)
        let isLong = evidence.sentences.count > Self.maxFirstSteps
        if isLong { try print("  in outline, without the other requests and faults:") }
        try print(HuntReport.steps(isLong ? evidence.outline : evidence.sentences, style))
        try print("  the whole story is in \(file.path); looking for the shortest way there …")
        let best = try shrink(first, evidence, in: file, hunter)
        guard try isConfirmed(hunter) else {
            report.stories = []
            try file.delete()
            return false
        }
        if best.story.faults.isEmpty { report.notes.append("the promise breaks even without any fault") }
        return true
    }

    /// Keeps the best story so far in the file, so that Ctrl-C loses nothing.
    private func shrink(_ first: Trial, _ evidence: Evidence, in file: StoryFile, _ hunter: Hunter) throws(Failure)
        -> Trial
    {
        var shown: Story?
        func keep(_ trial: Trial, doing activity: String) throws(Failure) {
            try file.save(trial.story, trial.evidence ?? evidence)
            report.stories = [(file, trial)]
            showProgress("  \(activity): \(HuntReport.change(from: first.story, to: trial.story))", hunter)
        }
        func show(_ story: Story, _ evidence: Evidence) throws(Failure) {
            if story == shown { return }
            try print("  " + (shown == nil ? "" : "a better story: ") + HuntReport.change(from: first.story, to: story))
            try print(HuntReport.steps(evidence.sentences, style))
            shown = story
        }
        showProgress("  shrinking", hunter)
        let search = StorySearch(hunter, from: evidence) { [unowned self] progress throws(Failure) in
            switch progress {
            case .shorter(let story, let evidence):
                try keep(Trial(story: story, lives: 1, breaches: 1, evidence: evidence), doing: "shrinking")
                report.isHastilyJudged = evidence.breach.property == .convergence
            case .shortest(let story, let evidence):
                // A short wait for the confirmed story is better than a step that names a shortened time.
                guard !report.isHastilyJudged || hunter.settle > Self.maxWaitForConfirmation else { break }
                try show(story, evidence)
                guard report.isHastilyJudged else { break }
                try print("  repeating it, with the whole \(ReadableText.trimmed(hunter.settle.seconds)) s to settle …")
            case .confirmed(let story, let evidence):
                try show(story, evidence)
                try keep(Trial(story: story, lives: 1, breaches: 1, evidence: evidence), doing: "repeating it")
                report.isHastilyJudged = false
            }
        }
        let best = try search.shortest(from: first)
        report.isHastilyJudged = false
        if hunter.isSuspectCleared { return best }
        try show(best.story, best.evidence ?? evidence)
        try print("  breaks it \(best.breaches) of \(best.lives) times")
        try keep(best, doing: "shrunk")
        return best
    }

    private func showProgress(_ activity: String, _ hunter: Hunter) {
        let before = hunter.lives
        line.show { [unowned hunter] in "\(activity) (\(HuntReport.lives(hunter.lives - before)) since the last step)" }
    }

    private func save(_ story: Story, _ evidence: Evidence) throws(Failure) -> StoryFile {
        do {
            let file = try StoryFile.create(story, in: setup.layout)
            try file.save(story, evidence)
            return file
        } catch {
            let advice = "Save these lines as hunt/1.story yourself:\n" + story.text(comments: evidence.sentences)
            throw Failure(
                .failed,
                "a promise is broken, but its story cannot be saved: \(error.message)",
                advice: advice
            )
        }
    }
}
