import Basics
import Gossip
import Hashing

/// Records every submitted transaction, which nodes have it, and how far it has travelled. Safety and liveness are
/// checked against this record.
///
/// The ledger is updated whenever a transaction is stored or lost, so that a check never has to search all pools.
package struct Ledger: Sendable {
    /// One transaction.
    package struct Entry: Sendable {
        let id: Digest256
        /// The complete TRANSACTION message. All senders share these bytes.
        let message: [UInt8]
        /// The same message as sent in a reconciliation.
        let missedMessage: [UInt8]
        package let submittedAt: Instant
        /// Whether a client has been told that the transaction is stored.
        package internal(set) var isAcknowledged = false
        /// Number of pool files that have the transaction.
        package internal(set) var holders = 0
        /// Number of those pool files whose nodes are up.
        package internal(set) var liveHolders = 0
        /// The largest number of links that a copy has crossed.
        package internal(set) var lastHop = 0
        /// When half, 99 % and all of the native nodes that were up first had the transaction.
        package internal(set) var halfAt: Instant?
        package internal(set) var ninetyNinePercentAt: Instant?
        package internal(set) var allAt: Instant?
    }

    package private(set) var entries: [Entry] = []
    private var numbers: [Digest256: Int] = [:]
    /// Number of transactions that at least one native node has that is up.
    private(set) var liveCount = 0
    /// Total number of transactions in the pools of all native nodes that are up.
    private(set) var liveCopies = 0
    /// Number of transactions that a power cut has removed from the last pool file that had them.
    package private(set) var forgotten = 0
    /// Number of times that a native node stored a transaction from another node.
    package private(set) var deliveries = 0

    func number(of id: Digest256) -> Int? { numbers[id] }

    /// Returns the transaction's text, the `data` of its message.
    func text(_ number: Int) -> ArraySlice<UInt8> {
        entries[number].message.dropFirst(MessageEncoder.transactionHead.count).dropLast()
    }

    // MARK: Events

    /// Records a submitted transaction and returns its number.
    ///
    /// - Parameter text: the transaction in canonical form, so that the ledger can compute its identity without the
    ///   nodes' own code.
    mutating func submitted(_ text: [UInt8], now: Instant) -> Int {
        let id = SHA256.hash(text)
        let message = MessageEncoder.transactionHead + text + [MessageEncoder.transactionTail]
        let missed = MessageEncoder.missedTransactionHead + text + [MessageEncoder.transactionTail]
        numbers[id] = entries.count
        entries.append(Entry(id: id, message: message, missedMessage: missed, submittedAt: now))
        return entries.count - 1
    }

    mutating func acknowledged(_ number: Int) { entries[number].isAcknowledged = true }

    /// Records that a native node has written a transaction to its file.
    ///
    /// - Parameters:
    ///   - hop: number of links that the transaction has crossed; 0 if it was submitted to this node.
    ///   - nodes: number of native nodes that are up.
    mutating func stored(_ number: Int, hop: Int, of nodes: Int, now: Instant) {
        entries[number].holders += 1
        if hop > 0 { deliveries += 1 }
        entries[number].lastHop = max(entries[number].lastHop, hop)
        cameUp(number)
        review(number, of: nodes, now: now)
    }

    /// Records that one more node that is up has the transaction.
    mutating func cameUp(_ number: Int) {
        entries[number].liveHolders += 1
        liveCopies += 1
        if entries[number].liveHolders == 1 { liveCount += 1 }
    }

    /// Records that a node that has the transaction is down.
    mutating func wentDown(_ number: Int) {
        entries[number].liveHolders -= 1
        liveCopies -= 1
        if entries[number].liveHolders == 0 { liveCount -= 1 }
    }

    /// Records that a node that is down has lost the transaction from its file.
    mutating func erased(_ number: Int) {
        entries[number].holders -= 1
        if entries[number].holders == 0 { forgotten += 1 }
    }

    /// Updates the delivery times after the number of native nodes that are up has changed.
    mutating func reviewAll(of nodes: Int, now: Instant) {
        for number in entries.indices where entries[number].allAt == nil { review(number, of: nodes, now: now) }
    }

    private mutating func review(_ number: Int, of nodes: Int, now: Instant) {
        let live = entries[number].liveHolders
        guard nodes > 0, 2 * live >= nodes else { return }
        if entries[number].halfAt == nil { entries[number].halfAt = now }
        if entries[number].ninetyNinePercentAt == nil, 100 * live >= 99 * nodes {
            entries[number].ninetyNinePercentAt = now
        }
        if entries[number].allAt == nil, live == nodes { entries[number].allAt = now }
    }
}
