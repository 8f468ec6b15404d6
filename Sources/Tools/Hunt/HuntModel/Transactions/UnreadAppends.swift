import Basics
import ClusterConfig

/// Decides snapshot isolation where several transactions have appended to a list after its last read.
///
/// They must not have overlapped, but nothing shows which was first. Finding an order without a cycle is NP-complete. It
/// matters only among transactions that are not serializable, though, and these come in small groups.
struct UnreadAppends {
    /// There are too many orders to try.
    struct TooMany: Error {}

    private static let maxTries = 20_000
    private static let maxPairs = 200

    private let orders: ListOrders
    /// For each list with several unread writers, these writers in the order in which they ended.
    private let rivals: [[Int]]

    init(in orders: ListOrders) {
        self.orders = orders
        rivals = orders.lists.map(orders.unreadWriters).filter { $0.count > 1 }.map { writers in
            writers.sorted { (orders.calls[$0].ended, $0) < (orders.calls[$1].ended, $1) }
        }
    }

    /// Returns the cycle of one order if every order has one; otherwise nil.
    func unavoidableCycle() throws(TooMany) -> [Dependency]? {
        guard !rivals.isEmpty, hasCycleInOrderOfTime else { return nil }
        let components = IsolationGraph(orders, .serializable).components()
        var groups: [Int: [[Int]]] = [:]
        for writers in rivals {
            for case (let component?, let group) in Dictionary(grouping: writers, by: { components[$0] })
            where group.count > 1 {
                groups[component, default: []].append(group)
            }
        }
        let members = Dictionary(grouping: components.indices) { components[$0] }
        var tries = 0
        for (component, rivals) in groups.sorted(on: \.key) {
            if let cycle = try cycle(among: members[component] ?? [], rivals, tries: &tries) { return cycle }
        }
        return nil
    }

    /// A database nearly always commits in the order in which it answers, so that order is tried first.
    private var hasCycleInOrderOfTime: Bool {
        var graph = IsolationGraph(orders, .snapshotIsolation)
        for writers in rivals {
            for (earlier, later) in zip(writers, writers.dropFirst()) {
                graph.add(.writeWrite, from: earlier, to: later)
            }
        }
        return graph.cycle() != nil
    }

    private func cycle(among members: [Int], _ rivals: [[Int]], tries: inout Int) throws(TooMany) -> [Dependency]? {
        guard members.count <= IsolationGraph.maxCompared else { throw TooMany() }
        let pairs = rivals.flatMap { group in
            group.indices.flatMap { place in group[..<place].map { [$0, group[place]] } }
        }
        .distinct
        guard pairs.count <= Self.maxPairs else { throw TooMany() }
        let graph = IsolationGraph(among: members, orders, .snapshotIsolation)
        if try canOrder(pairs.map { $0.compactMap(members.firstIndex) }[...], in: graph, tries: &tries) { return nil }
        var assuming = orders
        assuming.assumedPairs = Set(pairs)
        return IsolationGraph.shortestCycle(among: members, assuming, .snapshotIsolation)
    }

    private func canOrder(_ pairs: ArraySlice<[Int]>, in graph: IsolationGraph, tries: inout Int) throws(TooMany)
        -> Bool
    {
        guard graph.cycle() == nil else { return false }
        guard let pair = pairs.first else { return true }
        tries += 1
        guard tries <= Self.maxTries else { throw TooMany() }
        for (earlier, later) in [(pair[0], pair[1]), (pair[1], pair[0])] {
            var ordered = graph
            ordered.add(.writeWrite, from: earlier, to: later)
            if try canOrder(pairs.dropFirst(), in: ordered, tries: &tries) { return true }
        }
        return false
    }
}
