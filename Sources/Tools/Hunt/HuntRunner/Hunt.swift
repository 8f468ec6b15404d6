import Basics
import CommandKit
import ControlAPI
import Copies
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Workload

// The hunt runs schedules of requests and faults (stories) in copies of the user's cluster, until one run (a life) violates
// an invariant (a promise). HuntStories defines the stories, and HuntSearch chooses the next one. This target runs it with
// the clients in Workload, and the checkers in HuntModel judge the result.
//
//     Hunt            the verb: searches, or runs saved stories again; HistoryFiles checks histories from anywhere
//     Survey          begins the program's Profile before the first fault; each life adds to it
//     Hunter          runs lives side by side, in as many clusters of a ClusterPool as its Crowd admits
//     StoryGenerator  draws the stories, from the seed and the Profile, each by a Strategy
//     PointPlan       goes through the points of each operation; a LedgerFile keeps its progress for the next hunt
//     Life            one run: a reset, then WarmUp, StoryPlayer, and reads until the verdict is final
//     StoryPlayer     sends the calls of a FaultLedger; StoryClients make the requests, a BurstPlayer plays a burst, and a
//                     RacePlayer a race
//     RemovalReader   finds out which writes a leave or a wipe may take along
//     Settling        asks the Checkers what is wrong, and Waits whether it has been wrong for long enough
//     Coverage        counts what the lives have tested, and the PassRule decides between "not broken" and "unknown"
//     Shrinker        finds a short story that repeats the breach, among Candidates
//     Likeness        groups a breach with an earlier or a known finding
//     Evidence        the steps in words and the page, which a StoryFile saves and a HuntReport prints
//     HuntSummary     says what has held, what was not checked, and what to try next

extension Verb {
    package static let hunt = Verb(
        name: "hunt",
        summary: "search for bugs by running your program under random faults",
        operands: "[again [STORY…] | judge FILE…]",
        operandCount: 0...Int.max,
        options: Hunt.searchOptions + Hunt.againOptions + [HistoryFiles.keep] + Hunt.runOptions + [
            Hunt.junit, Hunt.schema,
        ],
        details: """
            Runs temporary copies of your cluster many times. In each short run, clients write while nodes are
            killed, links break and messages are delayed. Your own nodes and files are not changed.

            After each run, the hunt checks a promise, such as "every acknowledged write reaches every node". When a run
            breaks the promise, the hunt reduces it to the few steps that matter. It saves these steps in the folder
            `hunt`, as a file called a story.

            `hunt again` replays saved stories. `hunt judge` runs no nodes. Each FILE contains a history, which is a log
            of reads and writes. The command checks whether each history breaks the promise.

            `hunt`, `hunt again` and `hunt judge` exit with code 1 only if a promise is broken or a node has crashed. They
            exit with code 7 if they have tested too little to decide.

            A program needs no setup if it speaks the gossip protocol of the built-in node (the messages HANDSHAKE and
            TRANSACTION). For any other program, hunt.yaml says how to write and how to read, as in `write: {http: "PUT
            /kv/{value}"}` and `read: {http: GET /kv}`.

            The key `keep` in hunt.yaml selects the promise that your program must keep. For example, `keep:
            acknowledged` means that every acknowledged write must reach every node.

            Each kind of fault has a short name. The page docs/reference/stories.md explains them all.

            By default, the hunt uses the faults \(ReadableText.list(Fault.Kind.usual.map(\.name))).
            In --faults, the word `usual` stands for all of these.

            Other faults are used only if you list them in --faults or in hunt.yaml. They are \(ReadableText.list(Fault.Kind.allCases.filter { !$0.isUsual }.map(\.name))).

            The faults `duplicate` and `reorder` affect only UDP datagrams. The fault `power` simulates a power cut,
            which loses data that was not synced to disk. With `race`, the hunt picks one type of message, and decides
            in which order those messages arrive.
            """,
        examples: [
            ("hunt", "search for two minutes"),
            ("hunt --seconds 600 --faults kill,cut", "search for ten minutes, with only two kinds of fault"),
            ("hunt --faults usual,join,leave", "also add and remove nodes"),
            ("hunt --from 'python3 ../old.py'", "test a rolling upgrade from an old version"),
            ("hunt --seconds 28800 --keep-going", "search for eight hours, and do not stop at the first bug"),
            ("hunt again 1", "see whether hunt/1.story still breaks the promise"),
            ("hunt judge history.json", "check whether a history is linearizable"),
        ],
        run: Hunt.run
    )
}

/// The verb `hunt`, while it runs.
final class Hunt {
    static let seconds = CommandOption("seconds", value: "N", "how many seconds to search (default: 120)")
    static let seed = CommandOption(
        "seed",
        value: "N",
        "the random seed that chooses the faults and writes (default: a new one each time)"
    )
    static let faults = CommandOption(
        "faults",
        value: "KINDS",
        "the kinds of fault to use, such as `kill,cut` or `usual,power` "
            + "(default: those in hunt.yaml, or else the group `usual`)"
    )
    static let nodes = CommandOption(
        "nodes",
        value: "N",
        "the number of nodes, as in `up N` (default: as in cluster.yaml)"
    )
    static let from = CommandOption(
        "from",
        value: "COMMAND",
        "test an upgrade. COMMAND starts an old version of your program. "
            + "The nodes begin with that version, and switch to the current one during the run. "
            + "To upgrade only the nodes of one role, put the role's name before the command, as in --from 'web: "
            + "./old-server'"
    )
    static let keepGoing = CommandOption("keep-going", "keep searching after the first bug, and group similar failures")
    static let times = CommandOption(
        "times",
        value: "N",
        "for `hunt again`: how many times to replay each story (default: 10, or more if its bug is rare)"
    )
    static let slow = CommandOption("slow", "for `hunt again`: show the story step by step in the browser")
    static let shrink = CommandOption(
        "shrink",
        "for `hunt again`: search for a shorter story, and save it as a new file"
    )
    static let clusters = CommandOption(
        "clusters",
        value: "N",
        "how many temporary clusters run at the same time (default: as many as the machine can handle)"
    )
    static let schema = CommandOption("schema", "print the JSON Schema of hunt.yaml, for editors")
    static let junit = CommandOption("junit", value: "FILE", "also write the result to this file as JUnit XML")
    fileprivate static let searchOptions = [seconds, seed, faults, nodes, keepGoing]
    fileprivate static let againOptions = [times, slow, shrink]
    /// A finding with a longer story says how to shrink it further.
    private static let maxReadableSteps = 15
    fileprivate static let runOptions = [
        from, clusters, TemporaryMesh.copy, TemporaryMesh.freePorts, TemporaryMesh.allowCrashes,
    ]

    var setup: HuntSetup
    var invocation: Invocation { setup.invocation }
    var style: Style { invocation.console.style }
    let line: ProgressLine
    var report = HuntReport()
    let began = MonotonicClock.now()
    /// Whether a promise was broken, but its story could not be saved.
    var hasUnsavedFinding = false
    /// Whether the program has turned out to need more time to agree than the default.
    var hasLearntSettle = false
    /// Nil until a search has tried the program without faults.
    var ledger: LedgerFile?

    private init(_ setup: HuntSetup) {
        self.setup = setup
        line = ProgressLine(setup.invocation.console)
        report.rule = setup.plan.passRule
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        var cases: [JUnitFile.Case]?
        do throws(Failure) {
            if invocation.arguments.has(schema) { return try printSchema(invocation) }
            let junitFile = try openJUnitFile(invocation)
            let result = Result { () throws(Failure) in try huntOrJudge(invocation) { cases = $0 } }
            if case .failure(let error) = result, cases == nil {
                cases = [.init(name: "hunt", result: .error(error.message.plain))]
            }
            try junitFile?.write(cases ?? [])
            try result.get()
        } catch {
            // Exit code 1 is kept for findings, so that scripts can rely on it.
            throw cases?.contains(where: \.isFailure) == true ? error : error.avoidingFindingCode(.unknown)
        }
    }

    private static func openJUnitFile(_ invocation: Invocation) throws(Failure) -> JUnitFile? {
        guard let path = invocation.arguments[junit] else { return nil }
        if invocation.arguments.operands.dropFirst().map(Directory.resolved).contains(Directory.resolved(path)) {
            throw Failure(
                .usage,
                "refusing to write to \(path), because it is also an input of this command and would be overwritten",
                advice: "Choose another file for --junit"
            )
        }
        do {
            return try JUnitFile(path, beside: try invocation.layout(), masking: invocation.console.secrets)
        } catch {
            throw error.avoidingFindingCode(.usage)
        }
    }

    private static func huntOrJudge(_ invocation: Invocation, concluded: ([JUnitFile.Case]) -> Void) throws(Failure) {
        try checkOptions(invocation)
        invocation.console.noteQuickBuild()
        if invocation.arguments.operands.first == "judge" {
            return try HistoryFiles(invocation).judge(concluded: concluded)
        }
        CurrentProcess.raiseDescriptorLimit()
        let setup: HuntSetup
        do {
            setup = try HuntSetup(invocation)
        } catch {
            throw error.avoidingFindingCode(.configuration)
        }
        try Hunt(setup).run(concluded: concluded)
    }

    private static func printSchema(_ invocation: Invocation) throws(Failure) {
        // Exit code 0 would tell a script that its hunt had found nothing.
        guard invocation.arguments.operands.isEmpty, invocation.arguments.hasOnly([schema] + CommandOption.global)
        else {
            throw .usage(
                "--schema only prints the schema of hunt.yaml, so it takes no other arguments",
                of: invocation.verb
            )
        }
        try invocation.console.print(HuntPlan.schema.text(.pretty))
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
        let problem = word == nil ? "is only for" : "cannot be used with"
        throw .usage("--\(option.name) \(problem) `hunt \(word ?? owner)`", of: verb)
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
        } catch let error where hasUnsavedFinding {
            concluded([.init(name: "hunt", result: .failure(error.message.plain, lines: []))])
            throw error
        }
        concluded(report.cases)
        try conclude()
        if let interruption { throw interruption }
    }

    func print(_ text: String) throws(Failure) {
        line.clear()
        if invocation.wantsJSON { return }
        try invocation.console.print(text)
    }

    func print(sentence: Sentence) throws(Failure) { try print(sentence.text(with: invocation.console.labels)) }

    /// Notes what the hunter's survey has found, and from now on the lives that it has to retry.
    func learn(from hunter: Hunter) {
        report.surveyed = hunter.profile
        hunter.stalled = { [unowned self] in report.coverage.countStall(because: $0) }
    }

    /// Notes what the copies have noticed.
    func noteRemarks(_ hunter: Hunter) throws(Failure) {
        report.printedNotes += hunter.remarks.filter { !report.printedNotes.contains($0) && !report.notes.contains($0) }
        report.notes += try hunter.newRemarks()
    }

    func tell(_ note: Sentence) {
        line.note(sentence: note)
        report.printedNotes.append(note)
    }

    /// Saves a copy of the nodes' folders beside the story's file. If copying fails, the report says so and the hunt goes on.
    func keepFolders(_ place: Int, of candidates: CandidateFolders, beside file: StoryFile) {
        let subject = "the nodes' folders were not kept"
        do {
            let obstacle = try candidates.install(place, as: file.folders, masking: invocation.console.secrets)
            report.missingFolders[file.path] = obstacle.map { "\(subject), because \($0)" }
        } catch {
            report.missingFolders[file.path] = "\(subject): \(error)"
        }
    }

    /// Waits for the cluster that has got a second chance, if any has, and returns whether the finding stands.
    ///
    /// - Parameter deadline: the time at which the wait ends, if that is earlier than usual.
    func isConfirmed(_ hunter: Hunter, until deadline: Instant? = nil) throws(Failure) -> Bool {
        let rest = min(deadline.map { $0 - MonotonicClock.now() } ?? Waits.secondChance, Waits.secondChance)
        if hunter.isSuspectPending, rest > .seconds(1) {
            try print(
                "  waiting up to \(Int(rest.seconds)) s to see whether the failed cluster is only slow. "
                    + "To skip this wait, set `settle` in hunt.yaml"
            )
        }
        line.show { "  still waiting for the failed cluster to recover" }
        let suspect = try hunter.awaitSuspect(until: deadline)
        report.isUnconfirmed = false
        guard let (isCleared, time) = suspect else { return true }
        let (took, settle) = (
            ReadableText.duration(seconds: time.seconds), ReadableText.trimmed(hunter.profile.settle.seconds)
        )
        guard isCleared else {
            try print("  the failed cluster had still not recovered \(took) after the faults ended")
            return true
        }
        setup.plan.settle = hunter.profile.settle
        hasLearntSettle = true
        tell(
            "withdrawn: the nodes were only slow. They had recovered \(took) after the faults ended. "
                + "The hunt continues, and now waits \(settle) s for them"
        )
        return false
    }

    /// Stores in a story's file how often it has repeated, and what the hunt has learnt about the program's recovery. If
    /// that fails, the report says so.
    ///
    /// - Parameters:
    ///   - rate: the failure rate that this hunt has measured; nil keeps the stored one.
    ///   - hasWaited: whether a cluster has had its second chance after this story.
    func remember(_ rate: StoryMemory.Rate?, in entry: HuntReport.Entry, hasWaited: Bool, _ hunter: Hunter)
        throws(Failure)
    {
        var memory = entry.memory
        if let rate { memory.note(rate) }
        if hasLearntSettle { memory.settle = hunter.profile.settle }
        if hasWaited { memory.unrecoveredBuild = try hunter.digest().word }
        do {
            try entry.file.save(memory)
        } catch {
            report.notes.append("cannot store in \(entry.file.path) how often it has failed: \(error.message)")
        }
    }

    // MARK: The end

    private func conclude() throws(Failure) {
        line.clear()
        let keepsGoing = invocation.arguments.has(Self.keepGoing)
        let summary = report.stories.isEmpty || keepsGoing ? HuntSummary(report: report, setup: setup) : nil
        let namesUntried = summary?.hasDetails == true && !invocation.wantsJSON
        for note in (namesUntried ? [] : report.notesOnUntried) + report.closingNotes {
            invocation.console.note(sentence: note)
        }
        if let summary { try print(sentence: summary.text) }
        for line in report.linesOnGroups(listingAll: keepsGoing) { try print(sentence: line) }
        if invocation.wantsJSON { try invocation.console.print(report.json) }
        let broken = report.findings.map(\.file)
        guard let first = broken.first else {
            guard report.interruption == nil, case let doubts = report.doubts, !doubts.isEmpty else { return }
            throw Failure(
                .unknown,
                "the hunt has no verdict: \(doubts.map(\.text).joined(separator: "; "))",
                advice: doubts.compactMap(\.advice).first
            )
        }
        if let reason = report.interruption {
            invocation.console.note(sentence: "the hunt has ended early: \(reason)")
        }
        let allowance = invocation.arguments.has(TemporaryMesh.allowCrashes) ? " --allow-crashes" : ""
        let again = "supervisor hunt again \(ReadableText.forShell(first.argument))\(allowance)"
        let steps = invocation.arguments.has(Self.slow) ? try showSteps(of: first) : "\(again) --slow"
        let folders = broken.filter { report.missingFolders[$0.path] == nil }.map(\.folders.path).joined(separator: " ")
        let isLong = report.stories.first { $0.evidence != nil }?.story.stepCount ?? 0 > Self.maxReadableSteps
        let advice =
            "Again:         \(again)\nSee it:        \(broken.map(\.pagePath).joined(separator: " "))\nStep by step:  \(steps)"
            + (folders.isEmpty ? "" : "\nNodes' files:  \(folders)")
            + (isLong || report.mayShrinkFurther ? "\nShorten it:    \(again) --shrink" : "")
        throw Failure(
            .failed,
            "the program breaks a promise in \(ReadableText.list(broken.map(\.path)))",
            advice: Sentence(advice)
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
            invocation.console.note(sentence: error.message)
        }
        return url
    }
}

extension Failure {
    /// Returns the failure with another exit code if its own could be mistaken for a finding or for a partial success.
    func avoidingFindingCode(_ code: ExitCode) -> Failure {
        [.failed, .someOnly].contains(exitCode) ? exiting(with: code) : self
    }
}
