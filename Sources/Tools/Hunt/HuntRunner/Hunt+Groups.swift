import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import Workload

/// Groups breaches with the findings that hunt.yaml sets aside, and with the earlier findings of this hunt.
extension Hunt {
    /// Reads the stories that hunt.yaml names as `known`.
    func loadKnownStories() throws(Failure) {
        report.known = try setup.plan.known.distinct.map { name throws(Failure) in
            let file = StoryFile(namedInPlan: name, in: setup.layout)
            do throws(Failure) {
                let (story, _) = try file.load(roles: setup.cluster.memberRoleNames, jobs: setup.jobs)
                return .init(file: file, story: story)
            } catch {
                let place = setup.plan.places["known"] ?? "known"
                throw Failure(
                    .configuration,
                    "\(place): \(error.message)",
                    advice:
                        "The list `known` in hunt.yaml names this story, but the hunt cannot load it. "
                        + "Correct the name or the story's file, or remove the name from `known`"
                )
            }
        }
    }

    /// Plays each known story until it breaks the promise, to see what its breach looks like. The story of a bug that has
    /// been mended must not hide a new one.
    func playKnownStories(_ hunter: Hunter) throws(Failure) {
        for (index, entry) in report.known.enumerated() {
            if let obstacle = obstacle(to: entry.story, hunter.profile) {
                tell("\(entry.file.path) has no effect in `known`, because this hunt cannot replay it: \(obstacle)")
                continue
            }
            var lives = 0
            var wantsMore: Bool { report.known[index].evidence == nil }
            line.show { "playing the known finding \(entry.file.path)" }
            try hunter.run { running in
                wantsMore && lives + running.count < Shrinker.repetitions
                    ? Attempt(entry.story, for: .repetition(candidate: 0)) : nil
            } wants: { _ in
                wantsMore
            } ended: { life throws(Failure) in
                lives += 1
                if let breach = life.breach { report.known[index].evidence = try Evidence(of: breach, in: life, setup) }
            }
            guard wantsMore else { continue }
            tell(
                "\(entry.file.path) did not fail in \(ReadableText.lives(lives)), so its entry in `known` has no effect. "
                    + "If the bug is fixed, remove the entry"
            )
        }
        if report.known.contains(where: { $0.evidence == nil }) { hunter.profile.points.reopenEarlierBreaches() }
    }

    private func obstacle(to story: Story, _ profile: Profile) -> Sentence? {
        if story.nodes != profile.size { return "it has \(ReadableText.count(story.nodes, "node"))" }
        if story.startsOld || story.mixesVersions, setup.oldVersion == nil { return "it needs the old version" }
        if let obstacle = profile.obstacle(toRequestsOf: story) { return "it \(obstacle)" }
        return story.faults.lazy.compactMap(profile.obstacle).first
    }

    /// Counts a breach for the finding that it looks like, and returns that finding's file; nil if it looks like none.
    func group(_ likeness: Likeness, of life: Life, _ hunter: Hunter) -> StoryFile? {
        for list in [\HuntReport.known, \.stories] {
            let place = report[keyPath: list].firstIndex {
                $0.evidence?.likeness.covers(likeness, hunter.profile) == true
            }
            guard let place else { continue }
            let trial: PointTrial? = if case .trial(let trial) = life.attempt.errand { trial } else { nil }
            let line = life.history.forbidden == nil ? nil : life.breach?.text
            report[keyPath: list][place].lookAlikes.append(.init(likeness: likeness, trial: trial, line: line))
            if let trial { hunter.profile.points.noteBreach(in: trial, isKnown: list == \.known) }
            report.coverage.count(life.history, isOfFinding: true)
            return report[keyPath: list][place].file
        }
        return nil
    }

    /// Removes wrongly grouped breaches from their findings, and has their trials played again. Two breaches turn out to
    /// be separate bugs when the program survives a crash between their calls.
    func reviewGroups(_ hunter: Hunter) {
        for list in [\HuntReport.known, \.stories] {
            for (place, entry) in report[keyPath: list].enumerated() {
                for breach in entry.lookAlikes {
                    guard let trial = breach.trial,
                        entry.evidence?.likeness.covers(breach.likeness, hunter.profile) == false
                    else { continue }
                    hunter.profile.points.reopen(trial)
                    ledger?.save(hunter.profile)
                    report[keyPath: list][place].lookAlikes.removeAll { $0.trial == trial }
                }
            }
        }
    }

    /// Returns whether a shorter story looks like an earlier finding whose symptom the original lacks.
    /// Accepting such a story would lose the new finding.
    func showsEarlierFinding(_ life: Life, insteadOf original: Likeness, _ hunter: Hunter) -> Bool {
        guard let likeness = life.breach.map(life.likeness) else { return false }
        return (report.known + report.stories.dropLast()).compactMap(\.evidence?.likeness).contains {
            $0.covers(likeness, hunter.profile) && !$0.hasSymptom(of: original)
        }
    }

    /// Shrinks a breach, and returns whether it is a new finding. Its short story may turn out to look like an earlier one.
    func isNewFinding(_ life: Life, _ evidence: Evidence, _ hunter: Hunter) throws(Failure) -> Bool {
        let notes = report.notes
        let number = report.coverage.lives + report.stories.count + 1
        guard try follow(life, number: number, evidence, hunter) else {
            report.coverage.count(life.history)
            return false
        }
        let entry = report.stories.removeLast()
        guard let earlier = group((entry.evidence ?? evidence).likeness, of: life, hunter) else {
            report.stories.append(entry)
            if case .trial(let trial) = life.attempt.errand {
                hunter.profile.points.noteBreach(in: trial)
            }
            return true
        }
        report.notes = notes
        report.needsWholeWait = false
        try entry.file.delete()
        try print("  this looks like the same bug as \(earlier.path), so \(entry.file.path) was deleted")
        return false
    }
}
