import Basics
import CommandKit
import HuntModel
import Inspect
import Posix

// The hunt runs schedules of requests and faults (stories) in copies of the user's cluster, until one run (a life) violates
// an invariant (a promise). HuntModel decides, Workload has the clients, and this target drives them.
//
//     Hunt            the verb: searches, or runs saved stories again; HistoryFiles checks histories from anywhere
//     Survey          finds the program's Habits before the first fault
//     Hunter          runs lives in several HuntedClusters side by side; takes its stories from a StoryGenerator
//     Life            one run: a reset, then WarmUp, StoryPlayer, and reads until the Judge has decided
//     Judge           asks the Checkers what is wrong, and Waits whether it has been wrong for long enough
//     Coverage        counts what the faults have met, and decides between "not broken" and "unknown"
//     StorySearch     finds a short story that repeats the breach, with a Shrinker
//     Evidence        the steps in words and the page, which a StoryFile saves and a HuntReport prints

extension Verb {
    package static let hunt = Verb(
        name: "hunt",
        summary: "find the faults under which a program breaks its promise",
        operands: "[again [STORY…] | judge FILE…]",
        operandCount: 0...Int.max,
        options: Hunt.searchOptions + Hunt.againOptions + [HistoryFiles.keep] + Hunt.runOptions + [Hunt.junit],
        details: """
            Runs temporary copies of your cluster through many short lives, in which clients write while nodes die, links break
            and messages come late. The first life that breaks a promise is shrunk to a short story, and saved in the folder
            hunt. `hunt again` runs saved stories, and `hunt judge` checks recorded histories. Exits with code 1 if a promise is
            broken, and with 7 if the hunt cannot tell. Your own nodes and files stay as they are.

            Programs that speak HANDSHAKE and TRANSACTION need no file. For others, hunt.yaml has three lines, such as
            `write: {http: "PUT /kv/{value}"}`, `read: {http: GET /kv}` and `keep: acknowledged`.

            The fault loss delays messages, like `link --loss --resend`. The fault drop loses them, like `link --loss`.
            Both lose datagrams for good, and only datagrams meet the faults duplicate and reorder.
            """,
        examples: [
            ("hunt", "search for two minutes"),
            ("hunt --seconds 600 --faults kill,cut", "longer, with two kinds of fault"),
            ("hunt again 1", "does hunt/1.story still break the promise?"),
            ("hunt judge history.json", "is this history linearizable?"),
        ],
        run: Hunt.run
    )
}

/// The verb `hunt`, while it runs.
final class Hunt {
    static let seconds = CommandOption("seconds", value: "N", "how long to search (120)")
    static let seed = CommandOption("seed", value: "N", "what faults and writes are drawn from (random)")
    static let faults = CommandOption("faults", value: "KINDS", "only these faults, such as kill,cut")
    static let nodes = CommandOption("nodes", value: "N", "the size of the cluster (as in cluster.yaml)")
    static let times = CommandOption("times", value: "N", "with again: how often to run each story (10)")
    static let slow = CommandOption("slow", "with again: show the story step by step on a page")
    static let clusters = CommandOption("clusters", value: "N", "how many run side by side (two per processor)")
    static let junit = CommandOption("junit", value: "FILE", "also write the result as JUnit XML")
    fileprivate static let searchOptions = [seconds, seed, faults, nodes]
    fileprivate static let againOptions = [times, slow]
    fileprivate static let runOptions = [clusters, TemporaryMesh.copy]

    private var setup: HuntSetup
    private var invocation: Invocation { setup.invocation }
    private var style: Style { invocation.console.style }
    private var line: LiveLine
    private var report = HuntReport()

    private init(_ setup: HuntSetup) {
        self.setup = setup
        line = LiveLine(setup.invocation.console)
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let operands = invocation.arguments.operands
        let junitFile = try invocation.arguments[junit].map { path throws(Failure) in
            try JUnitFile(path, beside: try invocation.layout())
        }
        var cases: [JUnitFile.Case]?
        let result = Result { () throws(Failure) in
            try checkOptions(invocation)
            if operands.first == "judge" { return try HistoryFiles(invocation).judge { cases = $0 } }
            CurrentProcess.raiseDescriptorLimit()
            try Hunt(try HuntSetup(invocation)).run { cases = $0 }
        }
        if case .failure(let error) = result, cases == nil {
            cases = [.init(name: "hunt", result: .error(error.message))]
        }
        try junitFile?.write(cases ?? [])
        try result.get()
    }

    private static func checkOptions(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        let word = arguments.operands.first
        let others =
            switch word {
            case nil: againOptions + [HistoryFiles.keep]
            case "again": searchOptions + [HistoryFiles.keep]
            case "judge": searchOptions + againOptions + runOptions
            case let word?: throw .usage("unexpected argument \"\(word)\"", of: verb)
            }
        guard let option = others.first(where: arguments.has) else { return }
        let owner = option.name == HistoryFiles.keep.name ? "judge" : "again"
        throw .usage("--\(option.name) is \(word == nil ? "only" : "not") for `hunt \(word ?? owner)`", of: verb)
    }

    /// - Parameter concluded: called with the results, unless the hunt fails before it has any.
    private func run(concluded: ([JUnitFile.Case]) -> Void) throws(Failure) {
        defer { line.clear() }
        let operands = invocation.arguments.operands
        var interruption: Failure?
        do {
            if operands.isEmpty { try search() } else { try again(operands.dropFirst()) }
        } catch let error where report.isBroken || [.interrupted, .timedOut].contains(error.exitCode) {
            (report.interruption, interruption) = (error.message, error)
        }
        concluded(report.cases)
        try conclude()
        if let interruption { throw interruption }
    }

    private func print(_ text: String) throws(Failure) {
        line.clear()
        if !invocation.wantsJSON { try invocation.console.print(text) }
    }

    // MARK: Searching

    private func search() throws(Failure) {
        let seconds = try invocation.arguments.number(Self.seconds, in: 1...1_000_000, of: invocation.verb) ?? 120
        report.seed = setup.seed
        invocation.console.note(setup.introduction)
        try Hunter.with(setup) { hunter throws(Failure) in
            try noteObstacles(hunter)
            report.coverage.hasLeader = hunter.generator.hasLeader
            while let (story, evidence) = try firstBreach(hunter, until: .seconds(seconds)) {
                if try follow(story, evidence, hunter) { break }
            }
        }
    }

    /// Notes what the copies have noticed.
    private func noteRemarks(_ hunter: Hunter) throws(Failure) {
        report.printedNotes += hunter.remarks.filter { !report.printedNotes.contains($0) && !report.notes.contains($0) }
        report.notes += try hunter.newRemarks()
    }

    private func tell(_ note: String) {
        line.clear()
        invocation.console.note(note)
        report.printedNotes.append(note)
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
    private func firstBreach(_ hunter: Hunter, until limit: Duration) throws(Failure) -> (Story, Evidence)? {
        let (start, before) = (MonotonicClock.now(), report.duration)
        var elapsed: Duration { before + (MonotonicClock.now() - start) }
        var found: (Story, Evidence)?
        let stories = AnyIterator { elapsed < limit ? hunter.generator.next(within: limit - elapsed) : nil }
        try hunter.run(stories, waiting: hunter.fullWaits) { life, breach throws(Failure) in
            report.duration = elapsed
            report.count(life.verdicts, of: setup.plan.checkers)
            if let breach {
                found = (life.story, try Evidence(of: breach, in: life, setup))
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

    /// Waits for the cluster that has got a second chance, if any has, and returns whether the finding stands.
    private func isConfirmed(_ hunter: Hunter) throws(Failure) -> Bool {
        if hunter.isSuspectPending {
            try print(
                "  watching the first cluster for up to a minute, in case it is only slow; `settle` in hunt.yaml spares that"
            )
        }
        let suspect = try hunter.awaitSuspect()
        report.isUnconfirmed = false
        guard let (isCleared, time) = suspect else { return true }
        let (took, settle) = (ReadableText.duration(seconds: time.seconds), ReadableText.trimmed(hunter.settle.seconds))
        guard isCleared else {
            try print("  the first cluster was still wrong \(took) after healing")
            return true
        }
        setup.plan.settle = hunter.settle
        tell(
            "withdrawn: the nodes were only slow, and kept the promise \(took) after healing; "
                + "going on with `settle: \(settle)s`, which you can add to hunt.yaml"
        )
        return false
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

    // MARK: Again

    private func again(_ names: ArraySlice<String>) throws(Failure) {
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
            line.draw("running \(file.path) \(ReadableText.count(lives, "time"))")
            let trial = try trial(of: story, in: file, lives: lives)
            report.duration = MonotonicClock.now() - start
            try show(trial, of: file)
        }
    }

    private func trial(of story: Story, in file: StoryFile, lives: Int) throws(Failure) -> Trial {
        if !setup.plan.canCompare, story.requests.contains(where: { $0.expectation != nil }) {
            throw Failure(.configuration, "\(file.path) has a step cas, but hunt.yaml has no request cas")
        }
        var setup = setup
        (setup.cluster.nodes, setup.clusterCount) = (story.nodes, min(setup.clusterCount, lives))
        setup.kinds = story.faults.map(\.kind)
        return try Hunter.with(setup) { hunter throws(Failure) in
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
                    if case .success(let breach?) = life.result { hunter.giveSecondChance(to: life, accusedOf: breach) }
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
        try print(HuntReport.steps(of: evidence, style))
        try file.save(evidence)
    }

    // MARK: The end

    private func conclude() throws(Failure) {
        line.clear()
        if report.stories.isEmpty, report.coverage.lives > 0 { try print(report.summary(style)) }
        for note in report.closingNotes { invocation.console.note(note) }
        if invocation.wantsJSON { try invocation.console.print(report.json) }
        let broken = report.stories.filter { $0.trial.breaches > 0 }.map(\.file)
        guard let first = broken.first else {
            guard report.interruption == nil, case let doubts = report.doubts, !doubts.isEmpty else { return }
            throw Failure(
                .unknown,
                "it is unknown whether the promise holds: \(doubts.map(\.reason).joined(separator: "; "))",
                advice: doubts.compactMap(\.advice).first
            )
        }
        if let reason = report.interruption { invocation.console.note("the hunt has ended early: \(reason)") }
        let again = "supervisor hunt again \(ReadableText.forShell(first.argument))"
        let steps = invocation.arguments.has(Self.slow) ? try showSteps(of: first) : "\(again) --slow"
        throw Failure(
            .failed,
            "a promise is broken by \(ReadableText.list(broken.map(\.path)))",
            advice:
                "Again:         \(again)\nSee it:        \(broken.map(\.pagePath).joined(separator: " "))\nStep by step:  \(steps)"
        )
    }

    /// Opens the page of the latest life, and returns its address. Real processes cannot be slowed down: their timeouts
    /// would tell another story.
    private func showSteps(of file: StoryFile) throws(Failure) -> String {
        let url = "file://\(try reporting(Directory.canonicalPath(file.pagePath)).percentEncoded)#steps"
        guard invocation.console.isInteractive else { return url }
        do {
            try Browser.open(url, named: url)
        } catch {
            invocation.console.note(error.message)
        }
        return url
    }
}
