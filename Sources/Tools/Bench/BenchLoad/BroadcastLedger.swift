import Basics

/// Records for each transaction when it was due, how its node answered, and which nodes have it.
package struct BroadcastLedger {
    /// The answer of the node that received the transaction.
    private enum Answer: UInt8 {
        case none, success, error
    }

    private struct Entry {
        let due: Instant
        let source: Int
        var answer = Answer.none
        /// The number of nodes that have the transaction.
        var seenCount: UInt16 = 0
        var isSampled = false

        var isTaken: Bool { answer != .none || seenCount > 0 }
    }

    /// For how many transactions every arrival is kept. The default run has no more.
    static let maxSamples = 10_000

    /// The number of measured nodes.
    package let nodeCount: Int
    private var entries: [Entry] = []
    /// One bit for each transaction and node.
    private var seen: [UInt64] = []
    /// The unanswered transactions of each source, in order of submission.
    private var unanswered: [ArraySlice<Int>]
    /// Whether each source has ever answered; some programs do not.
    private var answers: [Bool]
    package private(set) var completeCount = 0
    package private(set) var duplicateCount = 0
    package private(set) var rejectedCount = 0
    /// The number of transactions that some node has answered or forwarded.
    package private(set) var takenCount = 0
    /// How often a node had a transaction in its pool without having forwarded it.
    package private(set) var foundCount = 0
    /// The number of received copies.
    package private(set) var copiesSeen = 0
    /// Latencies from the due time to SUCCESS, and to arrival from the last node.
    package private(set) var successLatencies: [Duration] = []
    package private(set) var broadcastLatencies: [Duration] = []
    /// The seconds to each arrival, for a sample of the transactions, by their numbers.
    private var samples: [Int: [Double]] = [:]
    /// Each transaction is in the sample with this chance, which halves whenever the sample is full.
    private var sampleChance = 1.0
    private var random = SeededGenerator(seed: 1)
    package private(set) var firstDue: Instant?
    package private(set) var lastComplete: Instant?

    package init(nodeCount: Int, sourceCount: Int) {
        self.nodeCount = nodeCount
        unanswered = Array(repeating: [], count: sourceCount)
        answers = Array(repeating: false, count: sourceCount)
    }

    package var sentCount: Int { entries.count }

    /// The number of pairs of a transaction and a node that has it.
    package var arrivalCount: Int { copiesSeen - duplicateCount + foundCount }

    /// Whether every node has every transaction that was not rejected.
    package var isComplete: Bool { completeCount + rejectedCount >= sentCount }

    /// - Parameter due: when it should have been submitted. Latencies count from here, so that they show it if the mesh
    ///   delays the load.
    package mutating func sent(to source: Int, due: Instant) {
        unanswered[source].append(entries.count)
        entries.append(Entry(due: due, source: source))
        let words = (entries.count * nodeCount + 63) / 64
        while seen.count < words { seen.append(0) }
        firstDue = firstDue ?? due
        if Double.random(in: 0..<1, using: &random) < sampleChance { sample(entries.count - 1) }
    }

    private mutating func sample(_ number: Int) {
        entries[number].isSampled = true
        samples[number] = []
        guard samples.count > Self.maxSamples else { return }
        sampleChance /= 2
        for number in samples.keys.sorted() where Bool.random(using: &random) {
            entries[number].isSampled = false
            samples[number] = nil
        }
    }

    /// The spread of the sampled transactions that are complete or lost.
    package var curve: SpreadCurve {
        let counted = samples.filter { number, _ in
            let entry = entries[number]
            return isOwed(entry) || entry.answer == .none && entry.seenCount == nodeCount
        }
        return SpreadCurve(counted.values.map { ($0, nodeCount) })
    }

    /// A source has answered its oldest unanswered transaction.
    package mutating func answered(by source: Int, isSuccess: Bool, at now: Instant) {
        guard let number = unanswered[source].popFirst() else { return }
        answers[source] = true
        if !entries[number].isTaken { takenCount += 1 }
        entries[number].answer = isSuccess ? .success : .error
        if isSuccess {
            successLatencies.append(now - entries[number].due)
        } else {
            rejectedCount += 1
        }
    }

    /// The connection to a source has closed, so pending answers are lost.
    package mutating func sourceEnded(_ source: Int) {
        unanswered[source] = []
    }

    /// A node has forwarded a transaction.
    package mutating func seen(_ number: Int, by node: Int, at now: Instant) {
        // Ignore numbers that were never submitted.
        guard entries.indices.contains(number) else { return }
        copiesSeen += 1
        guard note(number, node) else {
            duplicateCount += 1
            return
        }
        if entries[number].isSampled { samples[number]?.append((now - entries[number].due).seconds) }
        guard entries[number].seenCount == nodeCount else { return }
        broadcastLatencies.append(now - entries[number].due)
        lastComplete = now
    }

    /// A node has the transaction in its pool, although it did not forward it.
    package mutating func found(_ number: Int, on node: Int) {
        if entries.indices.contains(number), note(number, node) { foundCount += 1 }
    }

    /// - Returns: false if that was already known.
    private mutating func note(_ number: Int, _ node: Int) -> Bool {
        let bit = number * nodeCount + node
        guard seen[bit >> 6] & (1 << (bit & 63)) == 0 else { return false }
        seen[bit >> 6] |= 1 << (bit & 63)
        if !entries[number].isTaken { takenCount += 1 }
        entries[number].seenCount += 1
        if entries[number].seenCount == nodeCount, entries[number].answer != .error { completeCount += 1 }
        return true
    }

    // MARK: What is missing

    /// The number of missing transactions on each node: those that were submitted, not rejected, and acknowledged if
    /// the source acknowledges.
    package var missing: [Int] {
        var missing = Array(repeating: 0, count: nodeCount)
        for (number, entry) in entries.enumerated() where isOwed(entry) {
            for node in 0..<nodeCount where !has(number, node) { missing[node] += 1 }
        }
        return missing
    }

    /// The number of accepted transactions that are missing on some node.
    package var lostCount: Int { entries.count { isOwed($0) && $0.seenCount < nodeCount } }

    /// The number of unanswered transactions that are missing on some node, for sources that do answer.
    package var unansweredCount: Int {
        entries.count { $0.answer == .none && answers[$0.source] && $0.seenCount < nodeCount }
    }

    private func isOwed(_ entry: Entry) -> Bool {
        switch entry.answer {
        case .success: true
        case .error: false
        case .none: !answers[entry.source]
        }
    }

    private func has(_ number: Int, _ node: Int) -> Bool {
        let bit = number * nodeCount + node
        return seen[bit >> 6] & (1 << (bit & 63)) != 0
    }
}
