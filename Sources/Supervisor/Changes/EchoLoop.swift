import Basics

/// Notices files that the nodes write, so that each build or restart is followed by the next.
///
/// The kernel does not say who has written a file, and a node may close it again at once.
struct EchoLoop {
    private static let maxRounds = 5
    /// A person mostly needs longer from one save to the next.
    private static let maxPause: Duration = .seconds(2)

    /// The files whose changes cause no further round.
    private(set) var setAside: Set<String> = []
    private var rounds: [String: Int] = [:]
    private var lastEnd: Instant?

    /// Records a round of building and updating. Returns the files that are set aside now, because they have caused too
    /// many rounds in a row that came at once or changed nothing.
    mutating func noteRound(causedBy files: Set<String>, during time: ClosedRange<Instant>, hadEffect: Bool) -> Set<
        String
    > {
        let isEcho = !hadEffect || lastEnd.map { time.lowerBound - $0 < Self.maxPause } == true
        lastEnd = time.upperBound
        for file in files { rounds[file] = isEcho ? rounds[file, default: 0] + 1 : 1 }
        let new = files.filter { rounds[$0] == Self.maxRounds }
        setAside.formUnion(new)
        return new
    }
}
