import Basics
import CommandKit
import HuntModel
import Posix

/// Searches for a story that breaks a promise, and shrinks it.
extension Hunt {
    func search() throws(Failure) {
        let seconds = try invocation.arguments.number(Self.seconds, in: 1...1_000_000, of: invocation.verb) ?? 120
        report.seed = setup.seed
        invocation.console.note(setup.introduction)
        try Hunter.with(setup) { hunter throws(Failure) in
            try noteObstacles(hunter)
            report.coverage.hasLeader = hunter.generator.hasLeader
            report.suggestsPower = setup.kinds == Fault.Kind.usual && hunter.obstacles[.disk] == nil
            while let (life, evidence) = try firstBreach(hunter, until: .seconds(seconds)) {
                if try follow(life.story, evidence, hunter) { break }
                count(life.history, hunter)
            }
        }
    }

    private func noteObstacles(_ hunter: Hunter) throws(Failure) {
        let useless = setup.kinds.filter { $0.needsDatagrams && !hunter.sendsDatagrams }.map(\.rawValue)
        if setup.kinds != Fault.Kind.usual, !useless.isEmpty {
            report.notes.append("not tried: \(useless.joined(separator: ", ")) (the nodes have sent no datagrams)")
        }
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
        let stories = AnyIterator { elapsed < limit ? hunter.generator.next(within: limit - elapsed) : nil }
        try hunter.run(stories, waiting: hunter.fullWaits) { life, breach throws(Failure) in
            report.duration = elapsed
            report.count(life.verdicts, of: setup.plan.checkers)
            if let breach {
                found = (life, try Evidence(of: breach, in: life, setup))
                hunter.giveSecondChance(to: life, accusedOf: breach)
            } else {
                count(life.history, hunter)
            }
            line.draw(report.progress)
            return found == nil
        }
        try noteRemarks(hunter)
        return found
    }

    private func count(_ history: History, _ hunter: Hunter) {
        let tempo = hunter.generator.tempo
        hunter.generator.saw(history)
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

    /// Shows and saves the whole story first, so that nothing is lost if the user does not wait for a shorter one.
    /// Returns false if the finding is withdrawn.
    private func follow(_ story: Story, _ evidence: Evidence, _ hunter: Hunter) throws(Failure) -> Bool {
        if report.coverage.lives > 0 { try print(report.prelude) }
        try print(style(.bad, "✗ life \(report.coverage.lives + 1): ") + ReadableText.onOneLine(evidence.breach.text))
        let first = Trial(story: story, lives: 1, breaches: 1, evidence: evidence)
        let file = try save(story, evidence)
        (report.stories, report.isUnconfirmed) = ([(file, first)], hunter.hasSuspect)
        try print("  the whole story is in \(file.path); looking for the shortest way there …")
        let best = try StorySearch(hunter, for: evidence.breach.promise).shortest(from: first, evidence.breach) {
            line.draw("  " + HuntReport.change(from: story, to: $0))
        }
        if !hunter.isSuspectCleared {
            try print("  " + HuntReport.change(from: story, to: best.story))
            try print(HuntReport.steps(of: best.evidence ?? evidence, style))
            try print("  breaks it \(best.breaches) of \(best.lives) times")
            try file.save(best.story, best.evidence ?? evidence)
            report.stories = [(file, best)]
        }
        guard try isConfirmed(hunter) else {
            report.stories = []
            try file.delete()
            return false
        }
        if best.story.faults.isEmpty { report.notes.append("the promise breaks even without any fault") }
        return true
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
