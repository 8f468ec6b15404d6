import Basics
import CommandKit
import HuntModel
import Inspect
import Posix

// The hunt runs schedules of requests and faults (stories) in copies of the user's cluster, until one run (a life) violates
// an invariant (a promise). HuntModel decides, Workload has the clients, and this target drives them.
//
//     Hunt            the verb: searches, or runs saved stories again
//     Hunter          runs lives in several HuntedClusters side by side; takes its stories from a StoryGenerator
//     Life            one run: a reset, then WarmUp, StoryPlayer, and reads until the Judge has decided
//     Judge           asks the Checkers what is wrong, and Waits whether it has been wrong for long enough
//     StorySearch     finds a short story that repeats the breach, with a Shrinker
//     Evidence        the steps in words and the page, which a StoryFile saves and a HuntReport prints

extension Verb {
    package static let hunt = Verb(
        name: "hunt",
        summary: "find the faults under which a program breaks its promise",
        operands: "[again [STORY…]]",
        operandCount: 0...Int.max,
        options: Hunt.searchOptions + Hunt.againOptions + [Hunt.clusters, Hunt.junit, TemporaryMesh.copy],
        details: """
            Runs temporary copies of your cluster through many short lives, in which clients write while nodes die, links break
            and messages come late. The first life that breaks a promise is shrunk to a short story, and saved in the folder
            hunt. `hunt again` runs saved stories. Exits with code 1 if a promise is broken. Your own nodes and files stay as they are.

            Programs that speak HANDSHAKE and TRANSACTION need no file. For others, hunt.yaml has three lines, such as
            `write: {http: "PUT /kv/{value}"}`, `read: {http: GET /kv}` and `keep: acknowledged`.

            The fault loss delays messages, like `link --loss --resend`. The fault drop loses them, like `link --loss`.
            Both lose datagrams for good, and only datagrams meet the faults duplicate and reorder.
            """,
        examples: [
            ("hunt", "search for two minutes"),
            ("hunt --seconds 600 --faults kill,cut", "longer, with two kinds of fault"),
            ("hunt again 1", "does hunt/1.story still break the promise?"),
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

    private let setup: HuntSetup
    private var invocation: Invocation { setup.invocation }
    private var style: Style { invocation.console.style }
    private var line: LiveLine
    private var report = HuntReport()
    private let junitFile: OutputFile?

    private init(_ invocation: Invocation) throws(Failure) {
        setup = try HuntSetup(invocation)
        line = LiveLine(invocation.console)
        let layout = setup.layout
        junitFile = try invocation.arguments[Self.junit].map { path throws(Failure) in
            try OutputFile(path, beside: layout)
        }
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        let isAgain = arguments.operands.first == "again"
        if let word = arguments.operands.first, !isAgain { throw .usage("unexpected argument \"\(word)\"", of: verb) }
        if let option = (isAgain ? searchOptions : againOptions).first(where: arguments.has) {
            throw .usage("--\(option.name) is \(isAgain ? "not" : "only") for `hunt again`", of: verb)
        }
        CurrentProcess.raiseDescriptorLimit()
        let hunt = try Hunt(invocation)
        defer { hunt.line.clear() }
        do {
            if isAgain { try hunt.again(arguments.operands.dropFirst()) } else { try hunt.search() }
        } catch let error where hunt.report.isBroken || [.interrupted, .timedOut].contains(error.exitCode) {
            hunt.report.interruption = error.message
            try hunt.conclude()
            throw error
        }
        try hunt.conclude()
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
            let found = try firstBreach(hunter, within: .seconds(seconds))
            try note(hunter)
            if let (story, evidence) = found { try shrink(story, evidence, hunter) }
        }
    }

    /// Notes what the lives so far have not shown.
    private func note(_ hunter: Hunter) throws(Failure) {
        report.printedNotes += hunter.remarks.filter { !report.printedNotes.contains($0) }
        report.notes += try hunter.notesOnUnchecked + hunter.newRemarks()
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

    private func firstBreach(_ hunter: Hunter, within time: Duration) throws(Failure) -> (Story, Evidence)? {
        let start = MonotonicClock.now()
        var found: (Story, Evidence)?
        let stories = AnyIterator { MonotonicClock.now() - start < time ? hunter.generator.next() : nil }
        try hunter.run(stories, waiting: hunter.fullWaits) { life, breach throws(Failure) in
            report.duration = MonotonicClock.now() - start
            if let breach {
                found = (life.story, try Evidence(of: breach, in: life, setup))
            } else {
                report.count(life.history)
            }
            line.draw(report.progress)
            return found == nil
        }
        return found
    }

    /// Shows and saves the whole story first, so that nothing is lost if the user does not wait for a shorter one.
    private func shrink(_ story: Story, _ evidence: Evidence, _ hunter: Hunter) throws(Failure) {
        if report.lives > 0 { try print(report.summary) }
        try print(style(.bad, "✗ life \(report.lives + 1): ") + ReadableText.onOneLine(evidence.breach.text))
        let first = Trial(story: story, lives: 1, breaches: 1, evidence: evidence)
        let file = try save(story, evidence)
        report.stories = [(file, first)]
        try print("  the whole story is in \(file.path); looking for the shortest way there …")
        let best = try StorySearch(hunter, for: evidence.breach.promise).shortest(from: first, evidence.breach) {
            line.draw("  " + HuntReport.change(from: story, to: $0))
        }
        try print("  " + HuntReport.change(from: story, to: best.story))
        try print(HuntReport.steps(of: best.evidence ?? evidence, style))
        try print("  breaks it \(best.breaches) of \(best.lives) times")
        try file.save(best.story, best.evidence ?? evidence)
        report.stories = [(file, best)]
        if best.story.faults.isEmpty, setup.plan.writePlace != nil, let advice = evidence.breach.advice {
            report.notes.append("this needs no fault. \(advice)")
        }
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
        var setup = setup
        (setup.cluster.nodes, setup.clusterCount) = (story.nodes, min(setup.clusterCount, lives))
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
            let trial = try hunter.trial(of: story, lives: lives) { trial in
                report.stories = earlier + [(file, trial)]
                return trial.breaches == 0 || !invocation.arguments.has(Self.slow)
            }
            try note(hunter)
            return trial
        }
    }

    private func show(_ trial: Trial, of file: StoryFile) throws(Failure) {
        guard let evidence = trial.evidence else {
            if !trial.wasComplete {
                report.notes.append("\(file.path): a fault never happened; does the program still send its message?")
            }
            return try print(
                (trial.wasComplete ? style(.good, "✓ ") : style(.caution, "? "))
                    + "\(file.path): no promise broken in \(trial.lives) \(trial.lives == 1 ? "life" : "lives")"
            )
        }
        try print(style(.bad, "✗ ") + "\(file.path) breaks the promise \(trial.breaches) of \(trial.lives) times")
        try print(HuntReport.steps(of: evidence, style))
        try file.save(evidence)
    }

    // MARK: The end

    private func conclude() throws(Failure) {
        line.clear()
        if report.stories.isEmpty, report.lives > 0 { try print(report.summary) }
        for note in report.notes { invocation.console.note(note) }
        if invocation.wantsJSON { try invocation.console.print(report.json) }
        try junitFile?.write(Array(report.junit.utf8), mode: junitFile?.existing?.mode ?? 0o644)
        let broken = report.stories.filter { $0.trial.breaches > 0 }.map(\.file)
        guard let first = broken.first else { return }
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
