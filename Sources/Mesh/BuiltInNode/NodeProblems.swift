import Basics
import Posix

/// What a node knows to be wrong with it, beyond the state of its pool file.
struct NodeProblems {
    /// How long an incident is reported. Nothing tells the node when its cause has gone.
    private static let incidentLifetime: Duration = .seconds(30)

    /// Whether somebody has changed the pool file, and the node has not been able to put the pool back.
    var isPoolDisplaced = false
    var wasPoolMissing = false
    /// The repair at the start, if it has left transactions out.
    var lossyRepair: PoolRepair?
    var leftovers = PoolFolder.Leftovers()
    private var incident: (text: String, until: Instant)?

    /// Records a failure that may or may not happen again, such as a lack of descriptors.
    mutating func noteIncident(_ text: String, now: Instant) { incident = (text, now + Self.incidentLifetime) }

    /// Returns a sentence for each problem, the gravest first.
    func sentences(about pool: borrowing PoolFile, now: Instant) -> [String] {
        var sentences = [Self.sentence(about: pool, isDisplaced: isPoolDisplaced)].compactMap(\.self)
        if let incident, now < incident.until { sentences.append(incident.text) }
        for path in leftovers.rescues {
            sentences.append(
                "the node may be missing transactions, because it exited while it was rewriting its transactions.json. "
                    + "There is a copy of the transactions. Send them again with this command, "
                    + "and then delete the copy:\n" + "supervisor send - < \(ReadableText.forShell(path))"
            )
        }
        if !leftovers.edits.isEmpty {
            sentences.append(
                "transactions.json was edited, and the running node has undone that edit. "
                    + "Stop a node before you edit that file. "
                    + "The edited version is saved as \(ReadableText.few(leftovers.edits)). "
                    + "Delete the saved version when you no longer need it, and this note will disappear"
            )
        }
        if let lossyRepair { sentences.append("\(lossyRepair)") }
        if wasPoolMissing {
            sentences.append(
                "transactions.json was deleted or moved while the node ran, so the node has written it again"
            )
        }
        return sentences
    }

    private static func sentence(about pool: borrowing PoolFile, isDisplaced: Bool) -> String? {
        func cause(_ error: SystemCallError) -> String { error.isDiskFull ? "the disk is full" : "\(error)" }
        if isDisplaced, pool.copyFailure != nil {
            return
                "cannot store transactions, because transactions.json was changed or removed while the node had no second "
                + "copy. After a restart it has only what that file and its peers have"
        }
        if pool.isFull {
            return "cannot store further transactions, because transactions.json has reached "
                + "\(PoolFile.maxFileBytes >> 30) GiB, and the node could not load a larger file. It still serves its pool"
        }
        if let failure = pool.failure {
            let obstacle =
                "transactions.json "
                + (isDisplaced ? "was changed or removed, and the node cannot restore it" : "cannot be written")
            return "cannot store transactions, because \(obstacle): \(cause(failure))"
        }
        return pool.copyFailure.map {
            "cannot keep the second copy that protects the pool if somebody edits transactions.json: \(cause($0))"
        }
    }
}

extension Worker {
    var problemSentences: [String] {
        problems.sentences(about: poolFile, now: loop.now) + [validator?.problem].compactMap(\.self) + knownPeerProblems
    }
}
