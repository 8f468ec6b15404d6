import ClusterConfig

/// A graph of transactions that has a cycle exactly if their dependencies have one that a level forbids.
///
/// Snapshot isolation allows a cycle with two anti-dependencies in a row (Cerone and Gotsman, "Analysing Snapshot
/// Isolation", 2016). So at that level each transaction has two vertices, its start and its commit. An anti-dependency
/// leads from a start to a commit, and every other dependency from a commit to a start.
struct IsolationGraph {
    /// The most transactions of which all pairs are compared.
    static let maxCompared = 200

    private let level: IsolationLevel
    private let count: Int
    /// What a transaction's commit adds to the number of its start.
    private let commitOffset: Int
    private var graph: DependencyGraph

    /// Creates the graph of a whole history. To stay linear, it links only the neighbours in each list.
    init(_ orders: ListOrders, _ level: IsolationLevel) {
        self.init(count: orders.calls.count, level)
        for list in orders.lists { add(list, unread: orders.unreadWriters(of: list)) }
        if level >= .strictSerializable { addRealTime(of: orders) }
    }

    /// Creates the graph of all dependencies among a few transactions, which it numbers by their places in `members`.
    init(among members: [Int], _ orders: ListOrders, _ level: IsolationLevel) {
        self.init(count: members.count, level)
        for (from, earlier) in members.enumerated() {
            for (to, later) in members.enumerated() where earlier != later {
                guard let reason = orders.dependencies(from: earlier, to: later, at: level).first else { continue }
                add(reason.kind, from: from, to: to)
            }
        }
    }

    private init(count: Int, _ level: IsolationLevel) {
        self.level = level
        self.count = count
        commitOffset = level == .snapshotIsolation ? count : 0
        graph = DependencyGraph(count: count + commitOffset)
        for start in 0..<commitOffset { graph.add(from: start, to: start + commitOffset, isFree: true) }
    }

    /// Returns the transactions of a cycle, in order.
    func cycle() -> [Int]? { graph.cycle()?.filter { !$0.isFree }.map { $0.from % count } }

    /// Returns a number for each transaction that it shares with those on a common cycle; nil if it is on none.
    func components() -> [Int?] { Array(graph.components().prefix(count)) }

    /// Returns the dependencies of a cycle in the graph of a whole history; nil if there is none.
    func dependenciesOfCycle(in orders: ListOrders) -> [Dependency]? {
        cycle().map { Self.shortestCycle(among: $0, orders, level) }
    }

    /// Drops the transactions that a cycle can do without, such as those that merely appended between two others.
    static func shortestCycle(among all: [Int], _ orders: ListOrders, _ level: IsolationLevel) -> [Dependency] {
        let shorter = all.count <= maxCompared ? IsolationGraph(among: all, orders, level).cycle() : nil
        let members = shorter?.map { all[$0] } ?? all
        let reasons = zip(members, members.dropFirst() + members).map {
            orders.dependencies(from: $0, to: $1, at: level)
        }
        // Two transactions are easiest to follow if both reasons concern one list.
        let keysBack = Set(members.count == 2 ? reasons[1].compactMap(\.key) : [])
        let shared = reasons[0].compactMap(\.key).first(where: keysBack.contains)
        return reasons.map { all in all.first { shared != nil && $0.key == shared } ?? all[0] }
    }

    mutating func add(_ kind: Dependency.Kind, from earlier: Int, to later: Int) {
        guard earlier != later, kind.level <= level else { return }
        if kind == .readWrite {
            graph.add(from: earlier, to: later + commitOffset)
        } else {
            graph.add(from: earlier + commitOffset, to: later)
        }
    }

    private mutating func add(_ list: ListOrders.List, unread: [Int]) {
        let length = list.order.count
        for place in list.order.indices.dropFirst() {
            add(.writeWrite, from: list.writer(at: place - 1), to: list.writer(at: place))
        }
        for read in list.reads {
            if read.length > 0 { add(.writeRead, from: list.writer(at: read.length - 1), to: read.transaction) }
            if read.length < length { add(.readWrite, from: read.transaction, to: list.writer(at: read.length)) }
        }
        for writer in unread where length > 0 { add(.writeWrite, from: list.writer(at: length - 1), to: writer) }
        guard level >= .snapshotIsolation, !unread.isEmpty else { return }
        add(readers: list.reads.filter { $0.length == length }.map(\.transaction), before: unread)
    }

    /// Orders those who have read the longest list before those whose appends nobody has read.
    private mutating func add(readers: [Int], before writers: [Int]) {
        let isWriter: (Int) -> Bool = Set(writers).contains
        let junction = graph.addJunction()
        for reader in readers where !isWriter(reader) { graph.add(from: reader, to: junction) }
        for writer in writers { graph.add(from: junction, to: writer + commitOffset, isFree: true) }
        // The junction would order a transaction that does both before itself. Two of these form a cycle already.
        guard let first = readers.first(where: isWriter) else { return }
        for writer in writers { add(.conflict, from: first, to: writer) }
        for reader in readers where isWriter(reader) { add(.conflict, from: reader, to: first) }
    }

    /// Adds the real-time order: if A ended before B began, A comes before B. Direct edges would be quadratic in
    /// number, so the graph gets a chain of auxiliary vertices, one for each commit. A transaction
    /// with an unknown outcome never ends, because it may commit at any later time.
    private mutating func addRealTime(of orders: ListOrders) {
        let times = orders.calls.indices.map { orders.calls[$0].time }
        let committed = times.indices.filter { orders.isCommitted[$0] }
        var ends = committed.filter { orders.calls[$0].isAcknowledged }
            .sorted { times[$0].upperBound < times[$1].upperBound }[...]
        var past = graph.addJunction()
        for transaction in committed.sorted(by: { times[$0].lowerBound < times[$1].lowerBound }) {
            while let ended = ends.first, times[ended].upperBound < times[transaction].lowerBound {
                ends.removeFirst()
                let junction = graph.addJunction()
                graph.add(from: ended, to: junction)
                graph.add(from: past, to: junction, isFree: true)
                past = junction
            }
            graph.add(from: past, to: transaction, isFree: true)
        }
    }
}
