import Basics
import CommandKit
import HuntModel
import Posix

/// Runs saved stories.
extension Hunt {
    func again(_ names: ArraySlice<String>) throws(Failure) {
        let lives =
            try invocation.arguments.number(Self.times, in: 1...100_000, of: invocation.verb) ?? StorySearch.trialLives
        let files = names.isEmpty ? try StoryFile.all(in: setup.layout) : names.map { StoryFile($0, in: setup.layout) }
        if files.isEmpty {
            throw Failure(
                .usage,
                "there is no story in \(StoryFile.folder(in: setup.layout))",
                advice: "Look for one with: supervisor hunt"
            )
        }
        let start = MonotonicClock.now()
        for (file, story) in try files.map({ file throws(Failure) in (file, try file.load()) }) {
            line.show { "running \(file.path) \(ReadableText.count(lives, "time"))" }
            let earlier = report.stories.count
            let result = Result { () throws(Failure) in try self.trial(of: story, in: file, lives: lives) }
            report.duration = MonotonicClock.now() - start
            // A breach is shown and saved even if Ctrl-C has come before the last life.
            let broken = report.stories.dropFirst(earlier).first { $0.trial.breaches > 0 }?.trial
            if let broken { try show(broken, of: file) }
            let trial = try result.get()
            if broken == nil { try show(trial, of: file) }
        }
    }

    private func trial(of story: Story, in file: StoryFile, lives: Int) throws(Failure) -> Trial {
        if !setup.plan.traits.canCompare, story.requests.contains(where: { $0.expectation != nil }) {
            throw Failure(.configuration, "\(file.path) has a step cas, but hunt.yaml has no request cas")
        }
        var setup = setup
        (setup.cluster.nodes, setup.clusterCount) = (story.nodes, min(setup.clusterCount, lives))
        setup.kinds = story.faults.map(\.kind)
        return try Hunter.with(setup) { hunter throws(Failure) in
            hunter.loop.everySecond(line.refresh)
            for fault in story.faults {
                guard
                    let reason = hunter.obstacles[fault.kind] ?? fault.trigger.flatMap({ _ in hunter.obstacles[.hold] })
                else { continue }
                throw Failure(
                    .configuration,
                    "\(file.path): the fault \(fault.kind.rawValue) is not possible: \(reason)"
                )
            }
            let earlier = report.stories
            while true {
                let trial = try hunter.trial(of: story, lives: lives) { trial, life in
                    report.stories = earlier + [(file, trial)]
                    report.count(life.verdicts, of: setup.plan.checkers)
                    report.coverage.count(life.history.crashes)
                    if let breach = life.breach { hunter.giveSecondChance(to: life, accusedOf: breach) }
                    report.isUnconfirmed = hunter.hasSuspect
                    return trial.breaches == 0 || !invocation.arguments.has(Self.slow)
                }
                try noteRemarks(hunter)
                if hunter.isSuspectPending, let breach = trial.evidence?.breach {
                    try print("\(file.path): \(ReadableText.onOneLine(breach.text))")
                }
                if try isConfirmed(hunter) { return trial }
                report.stories = earlier
            }
        }
    }

    private func show(_ trial: Trial, of file: StoryFile) throws(Failure) {
        guard let evidence = trial.evidence else {
            if let gap = trial.gap { report.notes.append("\(file.path): \(gap)") }
            let mark = trial.gap == nil && report.doubts.isEmpty ? style(.good, "✓ ") : style(.caution, "? ")
            return try print("\(mark)\(file.path): no promise broken in \(HuntReport.lives(trial.lives))")
        }
        try print(style(.bad, "✗ ") + "\(file.path) breaks the promise \(trial.breaches) of \(trial.lives) times")
        try print(HuntReport.steps(evidence.sentences, style))
        try file.save(evidence)
    }
}
