import Basics

/// Notices files that the nodes write, so that each build or restart is followed by the next.
///
/// The kernel does not say who has written a file, and a node may close it again at once.
struct EchoLoop {
    /// How many rounds a file may trigger before it is ignored. The limit is higher for a file that git tracks, because
    /// frequent changes of such a file more likely come from an editor's autosave than from a node.
    private static let maxRounds = (untracked: 5, tracked: 20)
    /// A person mostly needs longer from one save to the next.
    private static let maxPause: Duration = .seconds(2)

    /// The files whose changes cause no further round.
    private(set) var setAside: Set<String> = []
    /// The tracked ones among them that have changed since the latest round.
    private var skipped: Set<String> = []
    private var rounds: [String: Int] = [:]
    private var lastEnd: Instant?
    /// How many rounds in a row each file has caused, however far apart.
    private var streaks: [String: Int] = [:]

    /// The files that have just caused five rounds in a row, and still count because a person may be saving them.
    var doubtful: [String] { streaks.filter { $1 == Self.maxRounds.untracked && !setAside.contains($0) }.map(\.key) }

    /// Takes a tracked file back if it changes twice without a round in between, because no start explains the second time.
    mutating func noteChanges(ofTracked files: Set<String>) {
        for file in files.intersection(skipped) {
            setAside.remove(file)
            rounds[file] = nil
        }
        skipped.formUnion(files.intersection(setAside))
    }

    /// Records one round, which is a build followed by an update. Returns the files that the watch should ignore from
    /// now on, because they keep triggering rounds that follow each other quickly or restart no node.
    ///
    /// - Parameter likelyData: files that a node probably writes. Their rounds count towards the limit even if they are
    ///   far apart, because a node may write a snapshot only once a minute.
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
        streaks = Dictionary(uniqueKeysWithValues: files.map { ($0, streaks[$0, default: 0] + 1) })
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
