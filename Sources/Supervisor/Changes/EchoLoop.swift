import Basics

/// Notices files that the nodes write, so that each build or restart is followed by the next.
///
/// The kernel does not say who has written a file, and a node may close it again at once.
struct EchoLoop {
    /// A file that git tracks has the higher limit, because an editor's autosave is the likelier cause.
    private static let maxRounds = (untracked: 5, tracked: 20)
    /// A person mostly needs longer from one save to the next.
    private static let maxPause: Duration = .seconds(2)

    /// The files whose changes cause no further round.
    private(set) var setAside: Set<String> = []
    /// The tracked ones among them that have changed since the latest round.
    private var skipped: Set<String> = []
    private var rounds: [String: Int] = [:]
    private var lastEnd: Instant?

    /// Takes a tracked file back if it changes twice without a round in between, because no start explains the second time.
    mutating func noteChanges(ofTracked files: Set<String>) {
        for file in files.intersection(skipped) {
            setAside.remove(file)
            rounds[file] = nil
        }
        skipped.formUnion(files.intersection(setAside))
    }

    /// Records a round of building and updating. Returns the files that are set aside now, because they have caused too
    /// many rounds in a row that came at once or changed nothing.
    ///
    /// - Parameter likelyData: these files count whatever the pause, because a node may write one at long intervals.
    mutating func noteRound(
        causedBy files: Set<String>,
        tracked: Set<String> = [],
        likelyData: Set<String> = [],
        during time: ClosedRange<Instant>,
        hadEffect: Bool
    ) -> Set<
        String
    > {
        let isEcho = !hadEffect || lastEnd.map { time.lowerBound - $0 < Self.maxPause } == true
        lastEnd = time.upperBound
        skipped = []
        // Nodes may write their untracked files in turns.
        rounds = rounds.filter {
            likelyData.contains($0.key) || isEcho && (files.contains($0.key) || !tracked.contains($0.key))
        }
        for file in files { rounds[file, default: 0] += 1 }
        let new = files.filter {
            rounds[$0] == (tracked.contains($0) ? Self.maxRounds.tracked : Self.maxRounds.untracked)
        }
        setAside.formUnion(new)
        return new
    }
}
