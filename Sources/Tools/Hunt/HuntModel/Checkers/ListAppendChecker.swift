import ClusterConfig
import ControlAPI
import HuntStories

// Transactions append unique values to lists, and read whole lists. A read of [v1 v2] shows that v1's transaction came
// before v2's, and that the reader came after both and before whoever appended next. If these dependencies form a cycle,
// no order of the transactions explains the reads (Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
// Experimental Observations", 2020; Adya, "Weak Consistency", 1999). The parts are in ../Transactions:
//
//     TransactionGenerator  makes the transactions of a life
//     ListOrders            infers the order of each list, and finds the reads that are wrong by themselves
//     IsolationGraph        has a cycle exactly if the dependencies have one that a level forbids
//     UnreadAppends         tries the orders of the appends that nobody has read
//     Dependency            says why one transaction came before another
//     Anomaly               names a finding, and explains it

/// Checks an isolation level. A plain write counts as a transaction with one append, and a plain read as one with one read.
struct ListAppendChecker: Checker {
    let level: IsolationLevel
    let needs = CheckerNeeds(distinctValues: true, readsDuringFaults: true, transactions: true)

    var name: String { level.rawValue }
    var promise: String {
        switch level {
        case .readUncommitted: "transactions do not overwrite each other in a cycle"
        case .readCommitted: "transactions read only what others have committed"
        case .snapshotIsolation: "each transaction reads one snapshot, and no two change a key at the same time"
        case .serializable: "the results are the same as if the transactions had run one at a time"
        case .strictSerializable:
            "the results are the same as if the transactions had run one at a time, in real-time order"
        }
    }

    func verdict(on observation: Observation) -> Verdict {
        let history = observation.history
        let verdict = verdict(on: history)
        guard verdict.breach?.promise == name, let removal = history.removals?.lowerBound else { return verdict }
        // Once a removed node has taken appends along, later lists may contradict earlier ones.
        var before = history
        before.after = []
        before.calls = history.calls.map {
            $0.ended < removal
                ? $0 : Call($0.operation, key: $0.key, node: $0.node, time: $0.time, NodeAnswer(.unknown, ""))
        }
        return self.verdict(on: before).breach.map(Verdict.broken)
            ?? .unknown("a removed or wiped node may have held committed transactions alone")
    }

    private func verdict(on history: History) -> Verdict {
        if history.calls.contains(where: { $0.operation.expected != nil }) {
            return .unknown("a list has no compare-and-set")
        }
        if level == .strictSerializable, let flaw = history.flawOfTimes {
            let weaker = ListAppendChecker(level: .serializable).verdict(on: history)
            if let anomaly = weaker.breach?.anomaly { return .broken(anomaly.breach(of: level)) }
            return weaker == .kept ? .unknown("the history is serializable, but \(flaw)") : weaker
        }
        let others = Self.warmUp(of: history) + history.after
        var orders = ListOrders(of: others.isEmpty ? history.calls : history.calls + others)
        if let (key, value) = orders.repeatedAppend { return .ambiguous(value: value, key: key) }
        do {
            try orders.inferFromReads(allowingDirtyReads: level == .readUncommitted)
        } catch {
            return .broken(error.breach(of: level))
        }
        // A lost value comes before the cycles, because it would also look like one that was appended last.
        let silence = history.after.isEmpty ? nil : FinalReads(history).silence
        if let breach = silence ?? loss(in: history.after, orders) { return .broken(breach) }
        do {
            if let anomaly = try weakestCycle(in: orders) { return .broken(anomaly.breach(of: level)) }
        } catch {
            return .unknown("too many appends were never read, so their order is unknown; read every list at the end")
        }
        return orders.gap.map(Verdict.unknown) ?? .kept
    }

    /// Returns a call for each write from before the story.
    private static func warmUp(of history: History) -> [Call] {
        history.earlier.sorted().map { value in
            let answer = NodeAnswer(value == history.initial ? .acknowledged : .unknown, "before the story")
            let node = history.firstLeader ?? Call.unnamedNode
            return Call(.write(value), key: ClientRequest.key(1), node: node, time: .zero ... .zero, answer)
        }
    }

    /// Finds a committed append that no node shows in the end. A single node that lacks it may only be stale, which all
    /// levels but the strict one allow.
    private func loss(in finalReads: [Call], _ orders: ListOrders) -> Breach? {
        var longest: [String: (read: Call, values: [String])] = [:]
        for read in finalReads where read.hasAnswer {
            for (step, values) in zip(read.steps, read.lists) where step.isRead {
                if values.count > longest[step.key]?.values.count ?? -1 { longest[step.key] = (read, values) }
            }
        }
        let losses = longest.flatMap { key, last in
            let shown = Set(last.values)
            let missing = orders.list(key)?.appends.filter {
                orders.isCommitted[$0.transaction] && !shown.contains($0.value)
            }
            return (missing ?? []).filter { orders.calls[$0.transaction].ended <= last.read.began }
                .map { (key: key, append: $0, read: last.read) }
        }
        guard
            let (key, lost, read) = losses.min(by: { ($0.append.transaction, $0.key) < ($1.append.transaction, $1.key) }
            )
        else { return nil }
        let writer = orders.calls[lost.transaction]
        let proof =
            writer.isAcknowledged
            ? "the transaction that appended it was acknowledged"
            : "a reader has seen an effect of the transaction that appended it (the commit was never acknowledged)"
        let text: Sentence =
            "\(lost.value) is missing from the list \(TransactionStep.listName(of: key)) on every node, "
            + "although \(proof). This is called a lost append"
        return Breach(of: name, .convergence, text, witnesses: [writer, read], values: [lost.value])
    }

    /// Returns a cycle of the weakest level that is broken, so that the history keeps the level below.
    private func weakestCycle(in orders: ListOrders) throws(UnreadAppends.TooMany) -> Anomaly? {
        func cycle(forbiddenBy level: IsolationLevel) throws(UnreadAppends.TooMany) -> Anomaly? {
            var cycle = IsolationGraph(orders, level).dependenciesOfCycle(in: orders)
            if cycle == nil, level == .snapshotIsolation { cycle = try UnreadAppends(in: orders).unavoidableCycle() }
            return cycle.map { Anomaly($0, breaking: level, among: orders.calls) }
        }
        guard let own = try cycle(forbiddenBy: level) else { return nil }
        do {
            for weaker in IsolationLevel.allCases where weaker >= .readCommitted && weaker < level {
                if let anomaly = try cycle(forbiddenBy: weaker) { return anomaly }
            }
            return own
        } catch {
            return try cycle(forbiddenBy: .serializable)?.leavingSnapshotIsolationOpen
        }
    }
}
