import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import Inspect
import JSON
import Posix

/// What is kept of a life that has broken a promise.
struct Evidence {
    /// The most lines in which a finding is told. Its page has all steps.
    private static let maxLines = 15
    /// The most lines for the proof of an anomaly, so that some are left for the faults.
    private static let maxLinesOfProof = 11

    let breach: Breach
    let likeness: Likeness
    /// The text of the breach, with the nodes' roles.
    let headline: Sentence
    /// The document of the history, with the witnesses marked.
    let history: JSONValue
    /// The steps in words, or an ``Outline`` of them; the last one is the breach.
    let sentences: [Sentence]
    /// Why an overloaded machine may have caused the breach; nil if it has not.
    let overload: String?
    /// What the processes of `client` have written to standard error.
    let clientErrors: [String]
    /// The document of the page.
    let run: [UInt8]
    /// What has to be masked when any of this is saved.
    let secrets: Secrets

    /// The ``sentences`` for files, in which each node is called `node-N`.
    var plainSentences: [String] { sentences.map(\.plain) }
    /// The comment lines at the top of a story file. They describe the finding, and secrets in them are masked. The
    /// steps below them stay unmasked, because `hunt again` has to run them.
    var comments: [String] { plainSentences.map { secrets.masked($0) } }

    /// Call this before the life's cluster is reset.
    init(of breach: Breach, in life: Life, _ setup: HuntSetup) throws(Failure) {
        let (plan, layout) = (setup.plan, life.cluster.mesh.layout)
        secrets = setup.invocation.console.secrets
        // The hook `setup` may have written an `env_file` in the copy.
        if setup.cluster.hooks.commands[.setup] != nil { secrets.add(from: layout) }
        self.breach = plan.dialect.qualified(breach, in: life.history)
        headline = life.history.namingRoles(in: self.breach.text)
        likeness = life.likeness(of: breach)
        overload = life.load.caveat(on: breach)
        clientErrors = life.history.clientErrors.map(\.text)
        history = life.history.json(keep: plan.keep.name, breach: breach)
        let writes = plan.keep.needs.writes
        let end = breach.time ?? .seconds(Int.max)
        let past = life.history.until(end)
        let all = past.sentences(witnesses: breach.witnesses, writes: writes).filter { $0.at <= end }
        let ending = (Sentence(Self.time(of: breach, in: life)) + breach.text).onOneLine
        let proof = Self.shortened(proof: breach.anomaly?.sentences ?? [])
        func steps(of history: History, besides others: Int) -> [ToldStep] {
            let lines = Self.maxLines - proof.count - 1 - others
            return Outline.sentences(of: history, upTo: breach, writes: writes, within: lines)
        }
        let told =
            Self.decisiveRound(of: life, breach) { steps(of: $0, besides: 0) }
            ?? Self.witnessedRound(of: life.story, past, breach) { steps(of: $0, besides: 1) }
            ?? steps(of: past, besides: 0).map(\.text)
        sentences = (told.map(\.onOneLine) + proof + [ending]).map(past.namingRoles)
        let shown = (past.forbidden == nil ? life.history : past).condensed(keeping: breach.witnesses, writes: writes)
        let start = Timestamp(milliseconds: life.storyStart / 1_000)
        var (run, status) = try Record.recorded(since: start, layout, setup.invocation)
        let labels = NodeLabels(status)
        for step in all {
            run.add(
                sentence: past.namingRoles(in: step.text).labelled(with: labels),
                atMicroseconds: life.storyStart + step.at.nanoseconds / 1_000
            )
        }
        run.add(
            sentence: past.namingRoles(in: ending).labelled(with: labels),
            atMicroseconds: Timestamp.microsecondsNow()
        )
        let promise = (plan.checkers + [Checkers.afterHealing]).first { $0.name == breach.promise }?.promise
        let title = past.namingRoles(in: breach.text).labelled(with: labels)
        var finding: JSONObject = [
            "start": .string(Timestamp.text(microseconds: life.storyStart)),
            "promise": .string(self.breach.marking(promise ?? "every node answers reads again after healing")),
            "headline": .string(title.plain),
            "story": .string(life.story.text(comments: [])),
            "history": shown.json(keep: plan.keep.name, breach: breach, labels: labels),
        ]
        finding["labelled_headline"] = title.labelledText.map(JSONValue.string)
        if status.supervisor != nil {
            run.add(try ControlClient(layout, DaemonWaiter(setup.invocation, layout)).failedDials())
        }
        run.tell(finding: .object(finding))
        self.run = run.document(status, configuration: PublicConfiguration.text(in: setup.layout), savedAt: .now())
    }

    private static func shortened(proof: [Sentence]) -> [Sentence] {
        guard proof.count > maxLinesOfProof else { return proof }
        return proof.prefix(maxLinesOfProof - 1) + [
            "… the page has the other \(proof.count - maxLinesOfProof + 1) steps of the proof"
        ]
    }

    /// Returns the steps of the round that has broken the promise, if the story repeats one fault.
    private static func decisiveRound(of life: Life, _ breach: Breach, _ tell: (History) -> [ToldStep]) -> [Sentence]? {
        let story = life.story
        guard story.rounds > 1, story.stepCount == 1, let fault = breach.precedingFault,
            let round = story.unrolled.faults.firstIndex(of: fault)
        else { return nil }
        let steps = tell(life.history.only(fault)).map(\.text)
        return steps.prefix(1).map { "in round \(round + 1) of \(story.rounds), \($0)" } + steps.dropFirst()
    }

    /// Returns the steps of one round, if a story repeats a burst: the round with the first witness, else the one before the
    /// first crash, else the last. The other rounds are mentioned, because one of them may have done the damage.
    private static func witnessedRound(
        of story: Story,
        _ history: History,
        _ breach: Breach,
        _ tell: (History) -> [ToldStep]
    ) -> [Sentence]? {
        guard story.rounds > 1, story.volume > 0 else { return nil }
        let untilCrash = history.crashes.map(\.at).min().map(history.until) ?? history
        let step = breach.witnesses.lazy.compactMap(\.step).first ?? untilCrash.calls.last(where: \.isOfBurst)?.step
        guard let step, let round = story.roundStarts.lastIndex(where: { $0 <= step.at }) else { return nil }
        let start = story.roundStarts[round]
        let excerpt = history.only(stepsIn: start...start + story.end)
        let began = (excerpt.calls.map(\.began) + excerpt.faults.map(\.time.lowerBound)).min() ?? .zero
        var steps = tell(excerpt)
        // The crashes of earlier rounds come first, and must not get this round's number.
        if let first = steps.firstIndex(where: { $0.at >= began }) {
            steps[first].text = "in round \(round + 1) of \(story.rounds), \(steps[first].text)"
        }
        return steps.map(\.text) + ["the other rounds have the same steps"]
    }

    /// Returns how long the hunt has waited for the breach to go away, as the beginning of a sentence.
    private static func time(of breach: Breach, in life: Life) -> String {
        guard breach.property != .safety else { return "" }
        let wait =
            breach.property == .convergence
            ? life.settling.waits.quiet + .seconds(life.settling.waits.burstTime.components.seconds / 2)
            : .seconds(life.timeSinceHealing.components.seconds)
        return
            "\(ReadableText.trimmed(wait.seconds)) s "
            + "\(life.history.faults.isEmpty ? "later" : "after all faults have ended"), "
    }
}
