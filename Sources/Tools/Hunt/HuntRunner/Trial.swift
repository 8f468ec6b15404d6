import HuntModel

/// How often a story breaks a promise.
struct Trial {
    let story: Story
    var lives: Int
    var breaches = 0
    /// Of the first life that has broken it.
    var evidence: Evidence?
    /// Whether all faults have happened in any life. One that waits for a message may wait in vain.
    private(set) var wasComplete = false
    /// Whether all moves of the races have happened in any life.
    private var wereMovesComplete = false
    /// Whether any fault has met a message or a process.
    private(set) var wasTouched = false

    init(story: Story, lives: Int, breaches: Int = 0, evidence: Evidence? = nil) {
        (self.story, self.lives, self.breaches, self.evidence) = (story, lives, breaches, evidence)
    }

    mutating func count(_ life: Life) {
        lives += 1
        if life.history.omittedFaults.isEmpty { wasComplete = true }
        if life.history.faults.allSatisfy({ $0.race?.isComplete != false }) { wereMovesComplete = true }
        if story.faults.isEmpty || life.history.faults.contains(where: \.hasMet) { wasTouched = true }
    }

    /// Why the lives did not tell the whole story; nil if one did.
    var gap: String? {
        if !wasComplete { return "a fault never happened; does the program still send its message?" }
        if !wereMovesComplete {
            return "a race never got through its moves; does the program still send their messages?"
        }
        return wasTouched ? nil : "no fault has met a message or a process"
    }
}
