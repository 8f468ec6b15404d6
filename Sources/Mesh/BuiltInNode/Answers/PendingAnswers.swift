import Basics
import Gossip

/// The answers that wait until their transactions are on the disk.
///
/// A client matches answers to transactions by their order, so an ERROR waits behind an earlier SUCCESS too.
struct PendingAnswers {
    typealias Answer = (submitter: Submitter, answer: SubmissionAnswer)

    private struct Group {
        let answers: [Answer]
        /// The offset up to which the pool file has to be on the disk; nil if no answer is a SUCCESS.
        let poolEnd: Int64?
    }

    /// Beyond this many answers, the node waits for the disk instead of taking further transactions.
    private static let maxCount = 65_536

    private var groups = FIFOQueue<Group>()
    private var count = 0

    var isEmpty: Bool { count == 0 }
    var isFull: Bool { count > Self.maxCount }

    /// Adds the answers to one batch.
    ///
    /// - Parameter poolEnd: the size of the pool file with that batch.
    mutating func append(_ answers: [Answer], poolEnd: Int64) {
        groups.append(Group(answers: answers, poolEnd: answers.contains(where: \.answer.isSuccess) ? poolEnd : nil))
        count += answers.count
    }

    /// Removes and returns the answers to the oldest batch; nil if they have to wait, or if there are none.
    mutating func takeOldest(isOnDisk: (_ poolEnd: Int64) -> Bool) -> [Answer]? {
        guard let oldest = groups.first, oldest.poolEnd.map(isOnDisk) ?? true else { return nil }
        _ = groups.popFirst()
        count -= oldest.answers.count
        return oldest.answers
    }
}
