import Basics
import ClusterConfig
import ControlAPI
import JSON
import MaelstromModel

/// `txn-rw-register`: transactions read and write several keys. No value is written to a key twice, so each read shows
/// which transaction it has seen.
struct TransactionWorkload: MaelstromWorkload {
    /// A story's transactions share so few keys that they conflict.
    private static let storyKeys = 1...3
    /// The transaction for the value `v5` of a story writes 50, 51, ….
    fileprivate static let valuesPerStoryWrite = 10

    let checker: any Checker
    let replies: [String: KeyValuePairs<String, ReplyShape>] = [
        "txn": ["txn": .list(.tuple([.anything, .anything, .anything]))]
    ]
    private var keys: KeyPool
    private let maxLength: Int

    init(_ isolation: IsolationLevel, _ options: WorkloadOptions) {
        (checker, keys, maxLength) = (IsolationChecker(isolation), KeyPool(options), options.maxTransactionLength)
    }

    mutating func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        let steps = (0..<Int.random(in: 1...maxLength, using: &random)).map { _ in
            if Bool.random(using: &random) { return Step.read(keys.drawKey(using: &random)) }
            let (key, value) = keys.drawWrite(using: &random)
            return .write(key, value)
        }
        return request(steps, as: steps.contains(where: \.isWrite) ? .write(Step.text(of: steps)) : .read)
    }

    var countsFinalReads: Bool { false }

    /// Reads every key that was written.
    func finalReads(after calls: [Call]) -> [Request] {
        let written = Set(calls.flatMap { Transaction($0).asked }.filter(\.isWrite).compactMap { Int($0.key) }).sorted()
        return stride(from: 0, to: written.count, by: maxLength).map {
            request(written[$0...].prefix(maxLength).map(Step.read), as: .read)
        }
    }

    func request(for operation: ClientOperation, key: String) -> Request {
        guard let number = operation.value.map(Notation.number) else {
            return request(Self.storyKeys.map(Step.read), as: .read)
        }
        var random = SeededGenerator(seed: UInt64(number))
        let steps = (0..<maxLength).map { place in
            let key = Int.random(in: Self.storyKeys, using: &random)
            return place == 1 || Bool.random(using: &random)
                ? Step.write(key, number * Self.valuesPerStoryWrite + place) : .read(key)
        }
        return request(steps, as: operation)
    }

    var legend: String? {
        let first = 5 * Self.valuesPerStoryWrite
        return
            "each write in this report stands for a whole transaction. "
            + "For example, `write v5` is a transaction that writes numbers from \(first) to "
            + "\(first + maxLength - 1)"
    }

    private func request(_ steps: [Step], as operation: ClientOperation) -> Request {
        Request(
            operation: operation,
            body: ["type": "txn", "txn": .array(steps.map(\.json))],
            gist: "txn " + Step.text(of: steps)
        )
    }

    func values(in reply: JSONValue) -> [String] { Step.all(in: reply).filter { !$0.isWrite }.compactMap(\.value) }

    func gist(of reply: JSONValue) -> String {
        let reads = Step.all(in: reply).filter { !$0.isWrite }
        return reads.isEmpty
            ? "acknowledged" : reads.map { "r(\($0.key)) = \($0.value ?? "null")" }.joined(separator: ", ")
    }
}

/// A read or a write in a transaction.
private struct Step {
    let json: JSONValue
    let isWrite: Bool
    let key: String
    /// Nil for a read that has found nothing, or has not happened yet.
    let value: String?

    init(_ json: JSONValue) {
        let parts = (json.array ?? []) + [.null, .null, .null]
        (self.json, isWrite, key) = (json, parts[0] == "w", Notation.plain.text(of: parts[1]))
        value = parts[2] == .null ? nil : Notation.plain.text(of: parts[2])
    }

    static func read(_ key: Int) -> Step { Step(["r", .integer(key), nil]) }
    static func write(_ key: Int, _ value: Int) -> Step { Step(["w", .integer(key), .integer(value)]) }
    static func all(in body: JSONValue?) -> [Step] { body?["txn"]?.array?.map(Step.init) ?? [] }

    static func text(of steps: [Step]) -> String {
        steps.map { $0.isWrite ? "w(\($0.key), \($0.value ?? "null"))" : "r(\($0.key))" }.joined(separator: " ")
    }
}

private struct Transaction {
    let call: Call
    let asked: [Step]
    /// Empty unless the transaction was acknowledged.
    let done: [Step]

    init(_ call: Call) {
        let trip = call.answer.roundTrips.first
        (self.call, asked, done) = (call, Step.all(in: trip?.request), Step.all(in: trip?.success))
    }

    func lastWrite(of key: String) -> String? { asked.last { $0.isWrite && $0.key == key }?.value }
}

/// Checks read uncommitted and read committed, as Adya defines them ("Weak Consistency", 1999, section 3.2).
///
///     G0    transactions overwrite each other in a cycle
///     G1a   a transaction reads what a refused one has written
///     G1b   a transaction reads a value that its writer has overwritten before it ended
///     G1c   transactions read from each other in a cycle
///
/// Read uncommitted forbids G0, and read committed all four. Clients do not see the order of writes. They learn some of it
/// where a transaction reads a key and then writes it, and where a value is the one that stays.
///
/// A store that keeps nothing has none of these anomalies, so the checker also looks for written keys without a value.
struct IsolationChecker: Checker {
    private let isolation: IsolationLevel
    let needs = CheckerNeeds(distinctValues: true, readsDuringFaults: true)

    init(_ isolation: IsolationLevel) {
        self.isolation = isolation
    }

    var name: String { isolation.rawValue }
    var promise: String {
        isolation == .readUncommitted
            ? "transactions do not overwrite each other in a cycle"
            : "transactions read only the final values of committed transactions, and never depend on each "
                + "other in a circle"
    }

    func verdict(on observation: Observation) -> Verdict {
        let history = observation.history
        let all = history.calls.map(Transaction.init)
        let finals = history.after.filter(\.isRead).map(Transaction.init)
        var writers: [[String]: Int] = [:]
        for (index, transaction) in all.enumerated() {
            for step in transaction.asked where step.isWrite {
                let value = step.value ?? ""
                let earlier = writers.updateValue(index, forKey: [step.key, value])
                if earlier != nil { return .ambiguous(value: value, key: step.key) }
            }
        }
        var (overwrites, sightings) = (DependencyGraph(count: all.count), DependencyGraph(count: all.count))
        for (index, transaction) in all.enumerated() where transaction.call.isAcknowledged {
            if let breach = alteration(of: transaction) ?? forgottenWrite(in: transaction) { return .broken(breach) }
            for (place, read) in transaction.done.enumerated() where !read.isWrite {
                guard let value = read.value else { continue }
                let writer = writers[[read.key, value]]
                if let breach = wrongRead(read, by: transaction, from: writer.map { all[$0] }, history) {
                    return .broken(breach)
                }
                guard let writer else { continue }
                sightings.add(from: writer, to: index, key: read.key)
                if transaction.done[place...].contains(where: { $0.isWrite && $0.key == read.key }) {
                    overwrites.add(from: writer, to: index, key: read.key)
                }
            }
        }
        let breach =
            cycle(in: overwrites, of: all, "each overwrites a value that the previous one wrote (anomaly G0)")
            ?? (isolation == .readCommitted
                ? cycle(in: sightings, of: all, "each reads a value that the previous one wrote (anomaly G1c)") : nil)
            ?? mixedState(all, writers, finals) ?? lostKey(all, finals)
        if let breach { return .broken(breach) }
        guard all.contains(where: \.call.isAcknowledged) else { return .unknown("no transaction was acknowledged") }
        let hasSeenValue = (all + finals).contains { $0.done.contains { !$0.isWrite && $0.value != nil } }
        return hasSeenValue ? .kept : .unknown("no read has returned a value")
    }

    private func breach(_ text: Sentence, _ calls: [Call], leniency: String? = nil) -> Breach {
        var breach = Breach(of: name, .safety, text, witnesses: calls)
        breach.leniency = leniency
        return breach
    }

    private func alteration(of transaction: Transaction) -> Breach? {
        let isSame = transaction.asked.elementsEqual(transaction.done) {
            ($0.isWrite, $0.key) == ($1.isWrite, $1.key) && (!$0.isWrite || $0.value == $1.value)
        }
        if isSame { return nil }
        let text: Sentence =
            "\(node: transaction.call.node) answers the transaction \(Step.text(of: transaction.asked)) with steps that "
            + "differ from the requested ones"
        return breach(
            text,
            [transaction.call],
            leniency: "Maelstrom does not compare the steps of a reply with those of its request"
        )
    }

    /// Finds a transaction that writes a key, and then reads null from it.
    private func forgottenWrite(in transaction: Transaction) -> Breach? {
        var written: [String: String] = [:]
        for step in transaction.done {
            if step.isWrite { written[step.key] = step.value }
            guard step.value == nil, let value = written[step.key] else { continue }
            return breach(
                "a transaction at \(node: transaction.call.node) reads null from key \(step.key), "
                    + "after its own write of the value \(value) to that key",
                [transaction.call],
                leniency: "Maelstrom may overlook a transaction that does not see its own write"
            )
        }
        return nil
    }

    /// Finds a key with an acknowledged write, for which the final reads of all nodes return null.
    private func lostKey(_ all: [Transaction], _ finals: [Transaction]) -> Breach? {
        let nodes = Set(finals.map(\.call.node))
        var emptyReads: [String: [Call]] = [:]
        for read in finals {
            for step in read.done where step.value == nil { emptyReads[step.key, default: []].append(read.call) }
        }
        let lost = emptyReads.filter { Set($0.value.map(\.node)) == nodes }
        for writer in all {
            for write in writer.done where write.isWrite {
                guard let reads = lost[write.key] else { continue }
                let text: Sentence =
                    "no node has a value for key \(write.key), "
                    + "although \(node: writer.call.node) had acknowledged a write of the value \(write.value ?? "")"
                var breach = Breach(of: name, .convergence, text, witnesses: [writer.call] + reads)
                breach.leniency = "Maelstrom does not check the final values"
                return breach
            }
        }
        return nil
    }

    private func wrongRead(_ read: Step, by reader: Transaction, from writer: Transaction?, _ history: History)
        -> Breach?
    {
        var found: Sentence {
            "a transaction at \(node: reader.call.node) reads the value \(read.value ?? "") from key \(read.key)"
        }
        guard let writer else {
            let isOfWarmUp = read.value.flatMap { Int($0) }.map {
                history.earlier.contains("v\($0 / TransactionWorkload.valuesPerStoryWrite)")
            }
            return isOfWarmUp == true
                ? nil
                : breach(
                    "\(found), but no client has written that value to that key (a read of a key without a "
                        + "value must return null)",
                    [reader.call],
                    leniency: "Maelstrom may overlook a value that no client has written"
                )
        }
        guard isolation == .readCommitted, writer.call.time != reader.call.time || writer.call != reader.call else {
            return nil
        }
        if writer.call.outcome == .refused {
            return breach(
                "\(found), although \(node: writer.call.node) refused the transaction that wrote that value (anomaly G1a)",
                [writer.call, reader.call]
            )
        }
        guard let last = writer.lastWrite(of: read.key), last != read.value else { return nil }
        return breach(
            "\(found), which it should never have seen. Another transaction wrote that value, "
                + "but replaced it with \(last) before committing (anomaly G1b)",
            [writer.call, reader.call]
        )
    }

    private func cycle(in graph: DependencyGraph, of all: [Transaction], _ deed: String) -> Breach? {
        graph.cycle().map { edges in
            let keys = Set(edges.map(\.key)).sorted()
            let text: Sentence =
                "\(edges.count) transactions form a cycle on \(keys.count == 1 ? "key" : "keys") "
                + "\(ReadableText.few(keys)): \(deed)"
            return breach(text, edges.map { all[$0.to].call })
        }
    }

    /// Finds a node whose final values no order of whole transactions can have left.
    private func mixedState(_ all: [Transaction], _ writers: [[String]: Int], _ finals: [Transaction]) -> Breach? {
        var byKey: [String: Set<Int>] = [:]
        for (name, index) in writers where all[index].call.isAcknowledged { byKey[name[0], default: []].insert(index) }
        for (node, reads) in Dictionary(grouping: finals, by: \.call.node).sorted(on: \.key) {
            var graph = DependencyGraph(count: all.count)
            for read in reads.flatMap(\.done) {
                guard let last = writers[[read.key, read.value ?? ""]] else { continue }
                for earlier in byKey[read.key, default: []].sorted() {
                    graph.add(from: earlier, to: last, key: read.key)
                }
            }
            guard let edges = graph.cycle() else { continue }
            let keys = edges.map(\.key)
            let text: Sentence =
                "\(edges.count) transactions wrote the keys \(ReadableText.few(keys)), but no order of these "
                + "transactions explains the final values at \(node: node) (anomaly G0)"
            let shown = reads.filter { $0.asked.contains { keys.contains($0.key) } }.map(\.call)
            var breach = Breach(of: name, .convergence, text, witnesses: edges.map { all[$0.to].call } + shown)
            breach.leniency =
                "Maelstrom does not check the final values, so it usually misses transactions that overwrite each other (G0)"
            return breach
        }
        return nil
    }
}
