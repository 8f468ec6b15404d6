import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Workload

/// Runs saved stories.
extension Hunt {
    /// A story that needs more lives than this gets them only with `--times`.
    private static let maxUnaskedLives = 300

    private var shrinks: Bool { invocation.arguments.has(Self.shrink) }

    func again(_ names: ArraySlice<String>) throws(Failure) {
        let typed = try invocation.arguments.number(Self.times, in: 1...100_000, of: invocation.verb)
        let files =
            names.isEmpty
            ? try StoryFile.all(in: setup.layout) : names.map { StoryFile($0, in: setup.layout, among: names) }
        if files.isEmpty {
            throw Failure(
                .usage,
                "there is no story to replay in the folder `\(StoryFile.folder(in: setup.layout))`",
                advice: "A hunt saves a story when it finds a bug. Start a hunt with: supervisor hunt"
            )
        }
        if shrinks, files.count > 1 {
            throw .usage(
                "--shrink takes one story, as in: supervisor hunt again \(files[0].argument) --shrink",
                of: invocation.verb
            )
        }
        let start = MonotonicClock.now()
        for (file, (story, memory)) in try files.map({ file throws(Failure) in
            (file.withUnusedNames(), try file.load(roles: setup.cluster.memberRoleNames, jobs: setup.jobs))
        }) {
            let lives = typed ?? max(Shrinker.repetitions, min(memory.rate?.livesNeeded ?? 0, Self.maxUnaskedLives))
            let earlier = report.stories.count
            let result = Result { () throws(Failure) in
                try self.run(
                    .init(file: file, story: story, memory: memory),
                    lives: lives,
                    onceBroken: typed ?? Shrinker.repetitions
                )
            }
            report.duration = MonotonicClock.now() - start
            // The lives that have ended are shown even if Ctrl-C has come before the last one.
            if report.stories.count > earlier, !(shrinks && report.isBroken) {
                try show(report.stories[earlier], of: lives)
            }
            try result.get()
        }
        if !report.isBroken, let line = report.coverage.lineOnExcuses { report.notes.append(Sentence(line)) }
    }

    /// - Parameter onceBroken: the number of lives that suffices if one of them has broken the promise.
    private func run(_ fresh: HuntReport.Entry, lives: Int, onceBroken: Int) throws(Failure) {
        let (story, file) = (fresh.story, fresh.file)
        if let obstacle = setup.profile.obstacle(toRequestsOf: story) {
            throw Failure(.configuration, "\(file.path) \(obstacle)")
        }
        line.show { "running \(file.path): 0 of \(ReadableText.lives(lives))" }
        var setup = setup
        try setup.cluster.setTotalNodes(story.nodes, from: file.path)
        if let settle = fresh.memory.settle, !setup.plan.isSettleFixed {
            setup.plan.settle = max(setup.plan.settle, settle)
        }
        setup.clusterCount = min(setup.clusterCount, lives)
        setup.kinds = story.faults.map(\.kind) + (shrinks ? story.aids(among: setup.kinds) : [])
        if story.startsOld || story.mixesVersions {
            let saved = story.oldCommand == "" ? nil : story.oldCommand
            setup.oldVersion = try setup.findOldVersion(typed: invocation.arguments[Self.from] ?? saved)
            if setup.oldVersion == nil { throw Failure(.configuration, "\(file.path) \(HuntSetup.lackOfOldVersion)") }
        }
        try Hunter.with(setup, line) { hunter throws(Failure) in
            for fault in story.faults {
                guard let reason = hunter.profile.obstacle(to: fault) else { continue }
                throw Failure(
                    .configuration,
                    "\(file.path): the fault `\(fault.kind.name)` is not possible: \(reason)"
                )
            }
            learn(from: hunter)
            // A program that has changed may now recover, although slowly.
            let mayBeSlow = setup.plan.isSettleFixed ? false : try hunter.digest().word != fresh.memory.unrecoveredBuild
            let earlier = report.stories
            var folders = CandidateFolders()
            // The saved folders are replaced last, because a breach may still be withdrawn.
            defer {
                if !shrinks, report.stories.dropFirst(earlier.count).first?.evidence != nil {
                    keepFolders(0, of: folders, beside: file)
                }
            }
            while true {
                var entry = fresh
                line.show { "running \(file.path): \(entry.trial.lives) of \(ReadableText.lives(lives))" }
                var first: Life?
                var wantsMore: Bool { entry.evidence == nil || !invocation.arguments.has(Self.slow) && !shrinks }
                try hunter.run { running in
                    wantsMore && entry.trial.lives + running.count < (entry.evidence == nil ? lives : onceBroken)
                        ? Attempt(story, for: .repetition(candidate: 0)) : nil
                } wants: { _ in
                    wantsMore
                } ended: { life throws(Failure) in
                    entry.trial.count(isBroken: life.breach != nil, life.history)
                    entry.checks.count(life.verdicts, of: setup.plan.checkers, in: life.history)
                    if let breach = life.breach {
                        if entry.evidence == nil {
                            let evidence = try Evidence(of: breach, in: life, setup)
                            if !shrinks { folders.add(life, evidence, as: 0) }
                            entry.evidence = evidence
                            first = life
                        }
                        if mayBeSlow { hunter.giveSecondChance(to: life, accusedOf: breach) }
                    }
                    report.stories = earlier + [entry]
                    if let interruption = life.interruption { report.coverage.setAside(because: interruption) }
                    report.coverage.count(life.history.crashes)
                    report.coverage.countExcuses(in: life.history)
                    report.coverage.countSparedFiles(in: life.history)
                    report.isUnconfirmed = hunter.hasSuspect
                }
                try noteRemarks(hunter)
                if shrinks, let first, let evidence = entry.evidence {
                    report.stories = earlier
                    guard try follow(first, number: entry.trial.lives, evidence, hunter) else { continue }
                    report.stories[earlier.count].checks = entry.checks
                    return
                }
                if hunter.isSuspectPending, let headline = entry.evidence?.headline {
                    try print(sentence: "\(file.path): \(headline.onOneLine)")
                }
                if !mayBeSlow, !setup.plan.isSettleFixed, entry.evidence?.breach.property ?? .safety != .safety {
                    report.notes.append(
                        "this version of the program has had extra time to recover before, so the hunt has not waited "
                            + "again. To make it wait, delete the line `no recovery` in \(file.path)"
                    )
                }
                let hasWaited = hunter.hasSuspect
                if try isConfirmed(hunter) {
                    return try remember(entry.newRate, in: entry, hasWaited: hasWaited, hunter)
                }
                report.stories = earlier
            }
        }
    }

    /// - Parameter lives: how many were asked for.
    private func show(_ entry: HuntReport.Entry, of lives: Int) throws(Failure) {
        let path = entry.file.path
        let trial = entry.trial
        guard let evidence = entry.evidence else {
            let isClear = trial.lives == lives && (report.commonDoubts + report.doubts(of: entry)).isEmpty
            let mark = isClear ? style(.good, "✓ ") : style(.caution, "? ")
            let doubt = isClear ? "" : ", but the result is uncertain"
            let rate = entry.memory.rate.flatMap { $0.breaches > 0 ? $0 : nil }
            let before = rate.map { " (earlier, it failed \($0.breaches) of \($0.lives) times)" } ?? ""
            return try print("\(mark)\(path): no promise broken in \(ReadableText.lives(trial.lives))\(doubt)\(before)")
        }
        try print(style(.bad, "✗ ") + "\(path) breaks the promise \(trial.breaches) of \(trial.lives) times")
        try print(HuntReport.steps(evidence.sentences, invocation.console))
        try entry.file.save(evidence)
    }
}
