import Basics
import CommandKit
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Workload

/// Searches for a story that breaks a promise.
extension Hunt {
    /// Each of two versions is first hunted alone, for an eighth of the search or at most so long.
    private static let maxTimeAlone: Duration = .seconds(15)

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
            let limit = Duration.seconds(seconds)
            var phases: [(alone: ProgramVersion?, end: Duration)] = [(nil, limit)]
            if setup.oldVersion != nil {
                let share = min(limit / 8, Self.maxTimeAlone)
                phases = [(.old, share), (.new, share * 2)] + phases
            }
            for (version, end) in phases {
                if phases.count > 1 {
                    line.note(version.map { "hunting the \($0) version alone" } ?? "upgrading the nodes one by one")
                }
                // Each phase gets a life, even if slow ones have used up its time.
                var isFirst = true
                let next = { [setup] (elapsed: Duration) -> Attempt? in
                    guard exchange(&isFirst, with: false) || elapsed < end else { return nil }
                    if setup.oldVersion == nil { return generator.next(for: hunter.profile, within: end - elapsed) }
                    return generator.next(for: hunter.profile, alone: version, within: end - elapsed)
                }
                while let (life, evidence) = try firstBreach(hunter, of: limit, next) {
                    if try follow(life, evidence, hunter) { return }
                    report.coverage.count(life.history)
                }
            }
        }
    }

    /// Searches until `next` returns nil for the report's duration, and the lives that have begun by then have ended.
    private func firstBreach(_ hunter: Hunter, of limit: Duration, _ next: (Duration) -> Attempt?) throws(Failure)
        -> (Life, Evidence)?
    {
        let start = MonotonicClock.now()
        let elapsed = { [before = report.duration] in before + (MonotonicClock.now() - start) }
        defer { report.duration = elapsed() }
        var found: (Life, Evidence)?
        var tempo = hunter.profile.tempo
        line.show { [unowned self] in report.progress(after: elapsed(), of: limit) }
        try hunter.run { _ in
            found == nil ? next(elapsed()) : nil
        } wants: { _ in
            found == nil
        } ended: { life throws(Failure) in
            report.coverage.count(life.verdicts, of: setup.plan.checkers)
            if let interruption = life.interruption { report.coverage.setAside(because: interruption) }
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
