import Basics
import ControlAPI

/// What the nodes hold in the end, by their reads after healing.
struct FinalReads {
    /// A node that has answered every read.
    struct Holder {
        let node: String
        /// One for each key.
        let reads: [Call]
        private let holdings: [String: (read: Call, values: Set<String>)]
        /// The key to use for every look-up if one read shows all keys; otherwise nil.
        private let onlyKey: String?

        fileprivate init(node: String, reads: [Call], showsAllKeys: Bool) {
            self.node = node
            self.reads = reads
            onlyKey = showsAllKeys ? reads.first?.key : nil
            holdings = Dictionary(uniqueKeysWithValues: reads.map { ($0.key, ($0, Set($0.answer.values))) })
        }

        /// Returns the read of a key at this node, with its values. Returns nil if no client has read the key here.
        func holding(of key: String) -> (read: Call, values: Set<String>)? { holdings[onlyKey ?? key] }

        func read(of key: String) -> Call? { holding(of: key)?.read }
    }

    /// The name of the promise that a ``silence`` breaks.
    static let promiseOfAnswers = "answers"

    let holders: [Holder]
    /// Whether all nodes were asked, and each has answered for itself.
    let isComplete: Bool
    private let unanswered: [Call]
    private let history: History

    init(_ history: History) {
        let reads = history.after.isEmpty ? Self.lastReads(among: history.calls) : history.after.filter(\.isRead)
        let unanswered = reads.filter { !$0.hasAnswer }
        var seen = Set(unanswered.map(\.node))
        let byNode = Dictionary(grouping: reads, by: \.node)
        holders = reads.map(\.node).filter { seen.insert($0).inserted }.map { node in
            // Clients that were redirected have read the same key at one node, which counts once.
            var keys: Set<String> = []
            let reads = byNode[node, default: []].filter { keys.insert($0.key).inserted }
            return Holder(node: node, reads: reads, showsAllKeys: history.habits.contains(.readsAllKeys))
        }
        isComplete = !history.after.isEmpty && holders.reduce(0) { $0 + $1.reads.count } == reads.count
        self.unanswered = unanswered
        self.history = history
    }

    /// Returns the reads that stand in for the final ones in a history that has none: the last of each key at each node,
    /// if it began after all writes had ended.
    private static func lastReads(among calls: [Call]) -> [Call] {
        let end = calls.filter { !$0.isRead }.map(\.ended).max() ?? .seconds(-1)
        var seen: Set<[String]> = []
        return calls.filter { $0.isRead && $0.isAcknowledged && $0.began > end }.sorted(on: \.began, by: >)
            .filter { seen.insert([$0.node, $0.key]).inserted }.sorted(on: { ($0.node, $0.key) }, by: <)
    }

    /// The breach of the first node that has to answer, and has not.
    var silence: Breach? {
        guard let read = unanswered.first(where: { !$0.answer.isTooLarge }),
            holders.isEmpty || !history.habits.contains(.readsAtLeaderOnly)
        else {
            return nil
        }
        let text: Sentence = "\(node: read.node) does not answer a read (\(read.answer.sentence))"
        return Breach(of: Self.promiseOfAnswers, .availability(node: read.node), text, witnesses: [read])
    }

    /// The verdict if the reads are not fit to be compared; nil if they are.
    var obstacle: Verdict? {
        silence.map(Verdict.broken) ?? incompleteness.map(Verdict.unknown)
            ?? (holders.isEmpty ? .unknown("no read follows the last write") : nil)
    }

    /// Why the reads may not show all that the nodes hold; nil if they do.
    var incompleteness: Sentence? {
        if let read = unanswered.first(where: \.answer.isTooLarge) {
            return "a read at \(node: read.node) is too large for the hunt (\(read.answer.sentence))"
        }
        return pageSize.map {
            "every read returned exactly \($0) values. The program probably cuts off longer answers"
        }
    }

    /// The number of values in each read, if that looks like the limit of a program that answers in pages. Only a life
    /// without faults can tell: after a crash, the nodes may have lost all but a snapshot of such a size.
    private var pageSize: Int? {
        let sizes = Set(holders.flatMap(\.reads).map(\.answer.values.count))
        guard sizes.count == 1, let size = sizes.first, Volume.isUsualPageSize(size), history.faults.isEmpty,
            history.calls.count(where: { $0.isOfBurst && $0.isAcknowledged }) >= size + Volume.pageMargin
        else { return nil }
        return size
    }

    /// The verdict if no breach was found: unknown if a key with an acknowledged write was never read.
    var withoutBreach: Verdict {
        let keys = Set(history.calls.filter { !$0.isRead && $0.isAcknowledged }.map(\.key))
        let unread = keys.filter { key in holders.allSatisfy { $0.read(of: key) == nil } }.min()
        return unread.map { .unknown("no read of \($0) follows the last write") } ?? .kept
    }

    /// Returns a breach if a node holds more copies of a value than clients have written.
    func duplicate(breaking promise: String) -> Breach? {
        if history.habits.contains(.repeatsValues) { return nil }
        let writes = Dictionary(grouping: history.calls.filter(\.mayHaveWritten), by: \.value)
        for read in holders.flatMap(\.reads) {
            let copies = read.answer.values.counted
            for value in read.answer.values {
                let written = writes[value, default: []].count + (history.earlier.contains(value) ? 1 : 0)
                guard let count = copies[value], written > 0, count > written else { continue }
                let text: Sentence =
                    "\(node: read.node) has the value \(value) \(ReadableText.times(count)), "
                    + "although that value was written only \(ReadableText.times(written))"
                    + (value == history.initial && written == 1 ? ", before the story's first step" : "")
                return Breach(
                    of: promise,
                    .convergence,
                    text,
                    witnesses: writes[value, default: []] + [read],
                    values: [value]
                )
            }
        }
        return nil
    }
}

extension [String] {
    /// How often each element occurs.
    var counted: [String: Int] { Dictionary(map { ($0, 1) }, uniquingKeysWith: +) }
}

extension ReadableText {
    package static func times(_ number: Int) -> String {
        number == 1 ? "once" : number == 2 ? "twice" : count(number, "time")
    }
}
