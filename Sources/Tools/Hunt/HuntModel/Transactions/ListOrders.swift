/// Infers from the reads in which order the values were appended to each list.
///
/// Lists only grow, so every read has to be a prefix of the longest. Transactions are named by their places in ``calls``.
struct ListOrders {
    struct Append {
        let transaction: Int
        let value: String
        /// The value's index in the list, or nil if no read has returned the value. Lists only grow, so an unread value
        /// must come after all values that were read.
        fileprivate(set) var place: Int?
    }

    struct List {
        /// The appends of one transaction stand together, in their order.
        fileprivate(set) var appends: [Append] = []
        /// The places in ``appends`` of the values of the longest read.
        fileprivate(set) var order: [Int] = []
        /// The reads, apart from those that end with their own transaction's append.
        fileprivate(set) var reads: [(transaction: Int, length: Int)] = []
        fileprivate var byValue: [String: Int] = [:]
        fileprivate var longestReader = 0

        /// Returns the transaction whose value stands at a place in the list.
        func writer(at place: Int) -> Int { appends[order[place]].transaction }

        func place(of value: String) -> Int? { byValue[value].flatMap { appends[$0].place } }

        /// Returns the append before or after another one, if the same transaction has made both.
        fileprivate func sibling(of index: Int, by offset: Int) -> Append? {
            guard appends.indices.contains(index + offset) else { return nil }
            return appends[index + offset].transaction == appends[index].transaction ? appends[index + offset] : nil
        }
    }

    /// One read of a transaction.
    private struct Read {
        let transaction: Int
        let step: TransactionStep
        let list: Int
        var values: [String]
    }

    let calls: [Call]
    private(set) var lists: [List] = []
    /// True for the acknowledged transactions, and for those of unknown outcome whose values somebody has read.
    private(set) var isCommitted: [Bool]
    /// A value that clients have appended to one list twice, so that a read does not tell whose it is.
    private(set) var repeatedAppend: (key: String, value: String)?
    /// Pairs of an earlier and a later transaction, whose unread appends are taken to be in this order.
    var assumedPairs: Set<[Int]> = []
    private var listsByKey: [String: Int] = [:]

    init(of calls: [Call]) {
        self.calls = calls
        isCommitted = calls.indices.map { calls[$0].isAcknowledged }
        for transaction in calls.indices {
            for step in calls[transaction].steps {
                guard let value = step.value else { continue }
                let list = enter(step.key)
                let earlier = lists[list].byValue.updateValue(lists[list].appends.count, forKey: value)
                if earlier != nil { repeatedAppend = (step.key, value) }
                lists[list].appends.append(Append(transaction: transaction, value: value))
            }
        }
    }

    func list(_ key: String) -> List? { listsByKey[key].map { lists[$0] } }

    /// Returns the committed transactions that have appended a value which no read shows.
    func unreadWriters(of list: List) -> [Int] {
        var writers: [Int] = []
        for append in list.appends where append.place == nil && isCommitted[append.transaction] {
            if writers.last != append.transaction { writers.append(append.transaction) }
        }
        return writers
    }

    private mutating func enter(_ key: String) -> Int {
        if let known = listsByKey[key] { return known }
        listsByKey[key] = lists.count
        lists.append(List())
        return lists.count - 1
    }

    /// - Throws: an anomaly for the first read that no order of the transactions can explain, such as a dirty read.
    mutating func inferFromReads(allowingDirtyReads: Bool) throws(Anomaly) {
        for transaction in calls.indices where calls[transaction].isAcknowledged {
            let (steps, found) = (calls[transaction].steps, calls[transaction].lists)
            for (place, step) in steps.enumerated() where step.isRead {
                var read = Read(transaction: transaction, step: step, list: enter(step.key), values: found[place])
                if allowingDirtyReads { read.values = committedValues(of: read) }
                try compareWithOwnAppends(read, at: place, in: steps)
                try extendOrder(by: read)
                let length = read.values.count
                if length > 0, lists[read.list].writer(at: length - 1) == transaction { continue }
                if !allowingDirtyReads { try refuseIntermediateValue(in: read) }
                lists[read.list].reads.append((transaction, length))
            }
        }
    }

    /// Returns the values without those that may have been rolled back since.
    private func committedValues(of read: Read) -> [String] {
        let list = lists[read.list]
        return read.values.filter { list.byValue[$0].map { isCommitted[list.appends[$0].transaction] } ?? true }
    }

    private func compareWithOwnAppends(_ read: Read, at place: Int, in steps: [TransactionStep]) throws(Anomaly) {
        for (other, step) in steps.enumerated() {
            guard let value = step.value, step.key == read.step.key, read.values.contains(value) != (other < place)
            else { continue }
            throw other < place
                ? anomaly(
                    .internalRead,
                    read,
                    "without the value \(value), which the same transaction had just appended"
                )
                : anomaly(
                    .internalRead,
                    read,
                    "with the value \(value), which the same transaction appended only afterwards"
                )
        }
    }

    private mutating func extendOrder(by read: Read) throws(Anomaly) {
        let list = read.list
        for (place, value) in read.values.enumerated() {
            let known = place < lists[list].order.count ? lists[list].appends[lists[list].order[place]].value : nil
            if known == value { continue }
            let index = try source(of: value, at: place, in: read)
            if let known {
                let problem =
                    "whose \(place == 0 ? "first element" : "element number \(place + 1)") is \(value), "
                    + "but in another read of the same list, that element is \(known)"
                throw anomaly(.contradiction, read, problem, after: lists[list].longestReader)
            }
            lists[list].order.append(index)
            lists[list].appends[index].place = place
            lists[list].longestReader = read.transaction
            isCommitted[lists[list].appends[index].transaction] = true
        }
    }

    /// Returns the index of the append that wrote a value. Throws if the value is invented, aborted, duplicated, or out
    /// of order within its transaction.
    private func source(of value: String, at place: Int, in read: Read) throws(Anomaly) -> Int {
        let list = lists[read.list]
        guard let index = list.byValue[value] else {
            throw anomaly(.inventedValue, read, "with the value \(value), which no client has appended to that list")
        }
        let writer = list.appends[index].transaction
        if calls[writer].outcome == .refused {
            throw anomaly(
                .abortedRead,
                read,
                "with the value \(value), although the transaction that appended that value was refused",
                after: writer
            )
        }
        if list.appends[index].place ?? .max < place {
            throw anomaly(
                .doubledValue,
                read,
                "with the value \(value) twice, although that value was appended only once",
                after: writer
            )
        }
        if let earlier = list.sibling(of: index, by: -1), earlier.place ?? .max >= place {
            let problem =
                "in which the value \(value) does not come after \(earlier.value), "
                + "although one transaction appended first \(earlier.value) and then \(value)"
            throw anomaly(.brokenTransaction, read, problem, after: writer)
        }
        return index
    }

    private func refuseIntermediateValue(in read: Read) throws(Anomaly) {
        let list = lists[read.list]
        guard let last = read.values.last, let next = list.sibling(of: list.order[read.values.count - 1], by: 1) else {
            return
        }
        let problem = "with the value \(last) but without \(next.value), although one transaction appended both"
        throw anomaly(.intermediateRead, read, problem, after: next.transaction)
    }

    private func anomaly(_ name: Anomaly.Name, _ read: Read, _ problem: String, after other: Int? = nil) -> Anomaly {
        let earlier = other.flatMap { $0 == read.transaction ? nil : [calls[$0]] } ?? []
        return Anomaly(
            name,
            "a transaction's read of \(read.step.listName) returned a list \(problem)",
            among: earlier + [calls[read.transaction]]
        )
    }
}
