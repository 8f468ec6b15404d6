import Basics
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
    let breach: Breach
    let likeness: Likeness
    /// The text of the breach, with the nodes' roles.
    let headline: String
    /// The document of the history, with the witnesses marked.
    let history: JSONValue
    /// The steps in words; the last one is the breach.
    let sentences: [String]
    /// The same for a long story, with only the witnesses and the faults next to them.
    let outline: [String]
    /// Why an overloaded machine may have caused the breach; nil if it has not.
    let overload: String?
    /// What the processes of `client` have written to standard error.
    let clientErrors: [String]
    /// The document of the page.
    let run: [UInt8]

    /// Call this before the life's cluster is reset.
    init(of breach: Breach, in life: Life, _ setup: HuntSetup) throws(Failure) {
        let (plan, layout) = (setup.plan, life.cluster.mesh.layout)
        self.breach = plan.dialect.qualified(breach, in: life.history)
        headline = life.history.namingRoles(in: self.breach.text)
        likeness = Likeness(breach, in: life.history, of: life.story)
        overload = life.load.caveat(on: breach)
        clientErrors = life.history.clientErrors.map(\.text)
        history = life.history.json(keep: plan.keep.name, breach: breach)
        let writes = plan.keep.needs.writes
        let end = breach.time ?? .seconds(Int.max)
        let past = life.history.until(end)
        func steps(of history: History) -> [Sentence] {
            history.sentences(witnesses: breach.witnesses, writes: writes).filter { $0.at <= end }
        }
        let all = steps(of: past)
        let ending = ReadableText.onOneLine(Self.time(of: breach, in: life) + breach.text)
        let told =
            (Self.decisiveRound(of: life, breach) ?? Self.witnessedRound(of: life.story, past, breach, steps)
            ?? all.map(\.text)).map(ReadableText.onOneLine)
        let proof = breach.anomaly?.sentences ?? []
        sentences = (told + proof + [ending]).map(past.namingRoles)
        let excerpt = steps(of: past.excerpt(around: breach)).map { ReadableText.onOneLine($0.text) }
        outline = (excerpt + proof + [ending]).map(past.namingRoles)
        let shown = (past.forbidden == nil ? life.history : past).condensed(keeping: breach.witnesses, writes: writes)
        let start = Timestamp(milliseconds: life.storyStart / 1_000)
        var (run, status) = try Record.recorded(since: start, layout, setup.invocation)
        for (time, text) in all {
            run.add(step: past.namingRoles(in: text), atMicroseconds: life.storyStart + time.nanoseconds / 1_000)
        }
        run.add(step: past.namingRoles(in: ending), atMicroseconds: Timestamp.microsecondsNow())
        let promise = (plan.checkers + [Checkers.afterHealing]).first { $0.name == breach.promise }?.promise
        run.tell(finding: [
            "start": .string(Timestamp.text(microseconds: life.storyStart)),
            "promise": .string(self.breach.marking(promise ?? "every node answers reads again after healing")),
            "headline": .string(past.namingRoles(in: breach.text)),
            "story": .string(life.story.text(comments: [])),
            "history": shown.json(keep: plan.keep.name, breach: breach),
        ])
        self.run = run.document(status, configuration: PublicConfiguration.text(in: setup.layout), savedAt: .now())
    }

    /// Returns the steps of the round that has broken the promise, if the story repeats one fault.
    private static func decisiveRound(of life: Life, _ breach: Breach) -> [String]? {
        let story = life.story
        guard story.rounds > 1, story.stepCount == 1, let fault = breach.precedingFault,
            let round = story.unrolled.faults.firstIndex(of: fault)
        else { return nil }
        let steps = life.history.only(fault).sentences().map(\.text)
        return steps.prefix(1).map { "in round \(round + 1) of \(story.rounds), \($0)" } + steps.dropFirst()
    }

    /// Returns the steps of one round, if a story repeats a burst: the round with the first witness, else the one before the
    /// first crash, else the last. The other rounds are mentioned, because one of them may have done the damage.
    private static func witnessedRound(
        of story: Story,
        _ history: History,
        _ breach: Breach,
        _ tell: (History) -> [Sentence]
    ) -> [String]? {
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
            "\(ReadableText.trimmed(wait.seconds)) s \(life.history.faults.isEmpty ? "later" : "after all is healed"), "
    }
}
