import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import Posix

/// Shrinks the story of a breach. Runs the lives that the ``Shrinker`` requests, and shows the progress.
extension Hunt {
    /// Prints and saves the original story, then shrinks it. Returns false if the finding is withdrawn.
    func follow(_ life: Life, number: Int, _ evidence: Evidence, _ hunter: Hunter) throws(Failure) -> Bool {
        let mayBeSlow = evidence.breach.property == .convergence && life.load.isHigh
        if report.coverage.lives > 0, report.stories.isEmpty { try print("searched \(report.extent)") }
        try print(sentence: Sentence(style(.bad, "✗ run \(number): ")) + evidence.headline.onOneLine)
        let file = try save(life.story, evidence)
        report.stories.append(
            .init(file: file, story: life.story, trial: Trial(lives: 1, breaches: 1), evidence: evidence)
        )
        report.isUnconfirmed = hunter.hasSuspect
        try print(HuntReport.steps(evidence.sentences, invocation.console))
        try print("  the whole story is in \(file.path); looking for a shorter one …")
        let start = MonotonicClock.now()
        let shrinker = try shrink(life, evidence, in: file, hunter)
        let (hasRecurred, hasWaited) = (shrinker.hasRecurred, hunter.hasSuspect)
        guard try isConfirmed(hunter, until: shrinker.repeatsEveryTime ? start + shrinker.timeToFinal : nil) else {
            report.stories.removeLast()
            report.needsWholeWait = false
            try file.delete()
            return false
        }
        let story = report.stories[report.stories.count - 1].story
        let rate = shrinker.candidates[shrinker.result].rate
        // Skip a small sample if the ten runs that `hunt again` makes by default are enough for this failure rate.
        let isTelling = max(rate.lives + 1, rate.livesNeeded) > Shrinker.repetitions
        try remember(isTelling ? rate : nil, in: report.stories[report.stories.count - 1], hasWaited: hasWaited, hunter)
        let subject = invocation.arguments.has(Self.keepGoing) ? "\(file.path): " : ""
        if mayBeSlow, !hasRecurred {
            report.notes.append(
                "\(subject)this story broke the promise only once. All processors were busy at that moment, which can "
                    + "make correct nodes too slow. Repeat the story on an idle machine, or raise `settle`"
            )
        }
        if story.faults.isEmpty { report.notes.append("\(subject)the promise breaks even without any fault") }
        if setup.oldVersion != nil, !story.mixesVersions {
            report.notes.append(
                "\(subject)the \(story.startsOld ? "old" : "new") version breaks the promise even without an upgrade"
            )
        }
        return true
    }

    /// Shrinks the story and saves each improvement, so that Ctrl-C loses nothing. Once the user has seen a short story,
    /// the file keeps that story until the hunt prints another. Returns the shrinker at its end.
    private func shrink(_ first: Life, _ original: Evidence, in file: StoryFile, _ hunter: Hunter) throws(Failure)
        -> Shrinker
    {
        try hunter.finishSecondChanceIfAlone()
        let start = MonotonicClock.now()
        let lull = first.settling.longestLull
        var shrinker = Shrinker(
            first.story,
            original.breach,
            took: first.duration,
            lull: lull,
            hunter.profile,
            foundAfter: invocation.arguments.has(Self.shrink) ? nil : start - began
        )
        var evidence = [0: original]
        var saved: Int?
        var told: Int?
        var folders = CandidateFolders()
        folders.add(first, original, as: 0)
        defer {
            report.mayShrinkFurther = shrinker.isUnfinished
            folders.removeAll()
        }
        func keep(_ place: Int) throws(Failure) {
            let candidate = shrinker.candidates[place]
            if saved != place {
                try file.save(candidate.story, evidence[place] ?? original)
                keepFolders(place, of: folders, beside: file)
            }
            saved = place
            report.stories[report.stories.count - 1] = .init(
                file: file,
                story: candidate.story,
                trial: candidate.trial,
                evidence: evidence[place]
            )
            report.needsWholeWait = !candidate.isConfirmed
        }
        func tell(_ place: Int) throws(Failure) {
            let change = HuntReport.change(from: first.story, to: shrinker.candidates[place].story)
            try print("  " + (told == nil ? "" : "a better story: ") + change)
            try print(HuntReport.steps((evidence[place] ?? original).sentences, invocation.console))
            told = place
        }
        try keep(0)
        line.show { "  \(shrinker.progress); at most \(Int(shrinker.timeLeft.seconds) + 1) s more" }
        note("found by", first.attempt.strategies)
        try hunter.run { running in
            shrinker.next(beside: running)
        } wants: { attempt throws(Failure) in
            shrinker.advance(to: MonotonicClock.now() - start)
            if told == nil, shrinker.isTimeToTell {
                try keep(shrinker.best)
                try tell(shrinker.best)
                let grace = hunter.isSuspectPending ? ", and waiting in case the nodes are only slow" : ""
                let wait =
                    report.needsWholeWait
                    ? " with the full \(ReadableText.trimmed(hunter.profile.settle.seconds)) s for recovery" : ""
                try print("  still repeating the story\(wait)\(grace)")
            }
            return shrinker.wants(attempt)
        } ended: { life throws(Failure) in
            report.isUnconfirmed = hunter.isSuspectPending || hunter.isSuspectCleared
            let breach = showsEarlierFinding(life, insteadOf: original.likeness, hunter) ? nil : life.breach
            if let place = shrinker.count(life.attempt, breach, took: life.duration), let breach {
                let latest = try Evidence(of: breach, in: life, setup)
                evidence[place] = latest
                folders.add(life, latest, as: place, keeping: shrinker.contenders)
                if saved == place { saved = nil }
            }
            try keep(told ?? shrinker.best)
        }
        if hunter.isSuspectCleared { return shrinker }
        try keep(shrinker.result)
        if shrinker.isBestRefuted {
            try print(
                "  the shorter story does not fail if the nodes get the full time to recover, "
                    + "so the hunt keeps the original story"
            )
            return shrinker
        }
        if told != shrinker.result { try tell(shrinker.result) }
        let result = shrinker.candidates[shrinker.result]
        let limit = result.repetitions.lives < Shrinker.repetitions ? "; there was no time for more repeats" : ""
        note("shrunk by", result.strategies)
        try print("  breaks it \(result.trial.breaches) of \(result.trial.lives) times\(limit)")
        return shrinker
    }

    /// Tells a benchmark which strategies have helped.
    private func note(_ label: String, _ used: Set<Strategy>) {
        guard setup.omittedStrategies != nil else { return }
        invocation.console.note("\(label): " + used.map(\.rawValue).sorted().joined(separator: " "))
    }

    private func save(_ story: Story, _ evidence: Evidence) throws(Failure) -> StoryFile {
        do {
            let file = try StoryFile.create(story, in: setup.layout)
            try file.save(story, evidence)
            return file
        } catch {
            hasUnsavedFinding = true
            let advice = "Save these lines as hunt/1.story yourself:\n" + story.text(comments: evidence.plainSentences)
            throw Failure(
                .failed,
                "a promise is broken, but its story cannot be saved: \(error.message)",
                advice: Sentence(advice)
            )
        }
    }
}
