import Basics
import CommandKit
import ControlAPI
import HuntModel
import Inspect
import Posix

/// What is kept of a life that has broken a promise.
struct Evidence {
    let breach: Breach
    let history: History
    /// The steps in words; the last one is the breach.
    let sentences: [String]
    /// The document of the page.
    let run: [UInt8]

    /// Call this before the life's cluster is reset.
    init(of breach: Breach, in life: Life, _ setup: HuntSetup) throws(Failure) {
        self.breach = breach
        history = life.history
        let steps = history.sentences(namingKeys: Set(life.story.requests.map(\.key)).count > 1)
        let wait = "\(ReadableText.trimmed(setup.plan.settle.seconds)) s after all is healed, "
        let ending = ReadableText.onOneLine((breach.property == .convergence ? wait : "") + breach.text)
        sentences = steps.map { ReadableText.onOneLine($0.text) } + [ending]
        let now = Timestamp.now()
        var (run, status) = try Record.recorded(since: life.storyStart, life.cluster.mesh.layout, setup.invocation)
        for (time, text) in steps {
            run.add(
                step: text,
                at: Timestamp(milliseconds: life.storyStart.milliseconds + time.nanoseconds / 1_000_000)
            )
        }
        run.add(step: ending, at: now, isBreach: true)
        self.run = run.document(status, configuration: PublicConfiguration.text(in: setup.layout), savedAt: .now())
    }
}
