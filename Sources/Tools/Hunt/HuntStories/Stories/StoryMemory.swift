import ClusterConfig

/// What hunts have learnt about a story. Its file has these lines after the steps:
///
///     seen 2 of 10 times
///     settle 23s
///     no recovery in build 5f0c2a91
package struct StoryMemory: Equatable, Sendable {
    package struct Rate: Equatable, Sendable {
        /// The chance that `hunt again` may take of missing a bug that has not been fixed.
        private static let risk = 0.01
        fileprivate static let counts = 0...100_000

        package let breaches: Int
        package let lives: Int

        package init(breaches: Int, of lives: Int) {
            self.breaches = breaches
            self.lives = lives
        }

        /// The number of further lives in which an unfixed bug shows 99 times in 100.
        ///
        /// The true rate is unknown, and may be lower than the counted one. So each life's chance to miss the bug comes
        /// from Laplace's rule of succession, applied to all lives before it.
        package var livesNeeded: Int {
            var chanceToMiss = 1.0
            var count = 0
            while chanceToMiss > Self.risk {
                chanceToMiss *= Double(lives - breaches + count + 1) / Double(lives + count + 2)
                count += 1
            }
            return count
        }
    }

    /// How often reruns of the story have reproduced the bug.
    package var rate: Rate?
    /// The time that the program has turned out to need for agreeing, if that is more than the default.
    package var settle: Duration?
    /// The fingerprint of a program that has been given extra time after this story, and has not recovered.
    package var unrecoveredBuild: String?

    package init() {}

    /// Adds the counts of a new hunt to the stored counts. If the new counts alone call for more runs, they replace the
    /// stored counts, because a partial fix may have made the bug rarer.
    package mutating func note(_ new: Rate) {
        let lives = new.lives + (rate?.lives ?? 0)
        let sum = Rate(breaches: new.breaches + (rate?.breaches ?? 0), of: lives)
        rate = Rate.counts.contains(lives) && sum.livesNeeded > new.livesNeeded ? sum : new
    }

    static func isOwn(_ line: StoryLine) -> Bool { ["seen", "settle", "no"].contains(line.words.first) }

    /// Reads the memory in the text of a story.
    package init(parsing text: String) throws(StoryError) {
        for var line in StoryLine.all(in: text) where Self.isOwn(line) {
            if line.skip("seen") {
                let breaches = try line.number(in: Rate.counts)
                try line.require("of")
                rate = Rate(breaches: breaches, of: try line.number(in: breaches...Rate.counts.upperBound))
                try line.require("times")
            } else if line.skip("settle") {
                settle = .milliseconds(try line.milliseconds(in: 1...Story.times.upperBound))
            } else {
                for word in ["no", "recovery", "in", "build"] { try line.require(word) }
                guard let build = line.words.popFirst() else { throw line.expected("a fingerprint") }
                unrecoveredBuild = String(build)
            }
            try line.end()
        }
    }

    /// Returns the text of a story with this memory in place of its own. All other lines stay as they are.
    package func written(into text: String) -> String {
        var kept = StoryLine.all(in: text).filter { !Self.isOwn($0) }.map { String($0.text) }
        if kept.last == "" { kept.removeLast() }
        let own = [
            rate.map { "seen \($0.breaches) of \($0.lives) times" },
            settle.map { "settle \(DurationFormat.text(min($0, .milliseconds(Story.times.upperBound))))" },
            unrecoveredBuild.map { "no recovery in build \($0)" },
        ]
        let ending = text.contains("\r\n") ? "\r\n" : "\n"
        return (kept + own.compactMap(\.self)).map { $0 + ending }.joined()
    }
}
