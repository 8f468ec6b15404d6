import ControlAPI
import HuntModel
import HuntStories

/// How often a story breaks a promise.
package struct Trial: Sendable {
    package private(set) var lives: Int
    package private(set) var breaches: Int
    /// Whether all faults have happened in any life. One that waits for a message may wait in vain.
    private var wereFaultsComplete = false
    /// Whether all moves of the races have happened in any life.
    private var wereMovesComplete = false
    private var hadEffect = false
    private var hasLastingFaults = false
    private var missingCall: (call: FileCall, nth: Int)?

    package init(lives: Int = 0, breaches: Int = 0) {
        self.lives = lives
        self.breaches = breaches
    }

    /// Nil if the story has not broken the promise.
    package var rate: StoryMemory.Rate? { breaches > 0 ? StoryMemory.Rate(breaches: breaches, of: lives) : nil }

    var misses: Int { lives - breaches }

    package mutating func count(isBroken: Bool, _ history: History = History()) {
        lives += 1
        if isBroken { breaches += 1 }
        if history.omittedFaults.isEmpty { wereFaultsComplete = true }
        if history.faults.allSatisfy({ $0.race?.isComplete != false }) { wereMovesComplete = true }
        hasLastingFaults = (history.omittedFaults + history.faults.map(\.kind)).contains(where: \.isLasting)
        missingCall = history.missingCall
        let isFaultless = history.faults.isEmpty && history.omittedFaults.isEmpty
        if isFaultless || history.faults.contains(where: \.hadEffect) { hadEffect = true }
    }

    /// Why no life has played the whole story; nil if one has.
    package var gap: String? {
        if !wereFaultsComplete, hasLastingFaults {
            return
                "one of the story's faults could not be injected. Either its node or its message was missing, "
                + "or the fault would have left the cluster without a majority"
        }
        if !wereFaultsComplete {
            let problem = "one of the story's faults was never triggered, because the program did not"
            guard let (call, nth) = missingCall else { return "\(problem) send the message that triggers it" }
            return "\(problem) make the call that triggers it (`\(nth) \(call.text)`)"
                + (call.operation == .rename ? ". For a rename, give the file's old name" : "")
        }
        if !wereMovesComplete {
            return
                "the story was only partly replayed. "
                + "Its `race` step has to deliver certain messages in a fixed order, and could not do so. "
                + "Perhaps your program has changed, and no longer sends all the messages that are listed in that "
                + "step"
        }
        return hadEffect ? nil : Coverage.noEffect
    }
}
