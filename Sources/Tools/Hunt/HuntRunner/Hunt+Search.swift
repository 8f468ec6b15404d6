import Basics
import CommandKit
import HuntModel
import Posix
import Workload

/// Searches for a story that breaks a promise.
extension Hunt {
    func search() throws(Failure) {
        let seconds = try invocation.arguments.number(Self.seconds, in: 1...1_000_000, of: invocation.verb) ?? 120
        report.seed = setup.seed
        invocation.console.note(setup.introduction)
        line.show { "trying the program without faults" }
        try Hunter.with(setup, line) { hunter throws(Failure) in
            defer {
                report.profile = hunter.profile
                report.notes += hunter.profile.notesOnUntriedKinds
            }
            if let omitted = setup.plan.omission(from: setup.kinds) { report.notes.append("not tried: \(omitted)") }
            if hunter.profile.kinds.isEmpty {
                let lines = ["none of the faults is possible"] + report.notes + hunter.profile.notesOnUntriedKinds
                throw Failure(.configuration, lines.joined(separator: "\n"))
            }
            var generator = StoryGenerator(seed: setup.seed)
            while let (life, evidence) = try firstBreach(hunter, &generator, until: .seconds(seconds)) {
                if try follow(life, evidence, hunter) { break }
                report.coverage.count(life.history)
            }
        }
    }

    /// Searches until the report's duration reaches a limit, and the lives that have begun by then have ended.
    private func firstBreach(_ hunter: Hunter, _ generator: inout StoryGenerator, until limit: Duration) throws(Failure)
        -> (Life, Evidence)?
    {
        let start = MonotonicClock.now()
        let elapsed = { [before = report.duration] in before + (MonotonicClock.now() - start) }
        defer { report.duration = elapsed() }
        var found: (Life, Evidence)?
        var tempo = hunter.profile.tempo
        line.show { [unowned self] in report.progress(after: elapsed(), of: limit) }
        try hunter.run { _ in
            found == nil && elapsed() < limit
                ? generator.next(for: hunter.profile, within: limit - elapsed()) : nil
        } wants: { _ in
            found == nil
        } ended: { life throws(Failure) in
            report.coverage.count(life.verdicts, of: setup.plan.checkers)
            if let breach = life.breach {
                found = (life, try Evidence(of: breach, in: life, setup))
                return hunter.giveSecondChance(to: life, accusedOf: breach)
            }
            report.coverage.count(life.history)
            guard hunter.profile.tempo != tempo, let time = hunter.profile.slowFailover else { return }
            tempo = hunter.profile.tempo
            tell("a new leader has taken over only after \(ReadableText.span(time)), so faults last longer from now on")
        }
        try noteRemarks(hunter)
        return found
    }
}
