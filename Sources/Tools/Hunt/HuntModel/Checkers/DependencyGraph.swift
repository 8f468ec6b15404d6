/// Says which transactions have to come before which others. Transactions are numbered from 0.
struct DependencyGraph {
    struct Edge: Equatable {
        let from: Int
        let to: Int
        /// The key that shows the order.
        let key: String
    }

    /// The edges that lead to each transaction.
    private var incoming: [[Edge]]

    init(count: Int) {
        incoming = Array(repeating: [], count: count)
    }

    /// Ignores an edge from a transaction to itself.
    mutating func add(from: Int, to: Int, key: String) {
        if from != to { incoming[to].append(Edge(from: from, to: to, key: key)) }
    }

    /// Returns the edges of a short cycle, in order; nil if there is none. It takes linear time.
    func cycle() -> [Edge]? {
        // Removes transactions that nothing depends on, for as long as there are any (Kahn, 1962).
        var dependants = Array(repeating: 0, count: incoming.count)
        for edge in incoming.joined() { dependants[edge.from] += 1 }
        var removable = dependants.indices.filter { dependants[$0] == 0 }
        while let next = removable.popLast() {
            for edge in incoming[next] {
                dependants[edge.from] -= 1
                if dependants[edge.from] == 0 { removable.append(edge.from) }
            }
        }
        // Each one that is left has a dependant that is left too, so a walk along them comes round.
        var successor: [Int: Int] = [:]
        for edge in incoming.joined() where dependants[edge.to] > 0 { successor[edge.from] = edge.to }
        guard var place = successor.keys.min() else { return nil }
        while let next = successor.removeValue(forKey: place) { place = next }
        return shortestCycle(through: place)
    }

    private func shortestCycle(through start: Int) -> [Edge] {
        /// For each transaction that was reached, the first edge of its shortest way to the start.
        var ways: [Int: Edge] = [:]
        var queue = [start][...]
        while ways[start] == nil, let next = queue.popFirst() {
            for edge in incoming[next] where ways[edge.from] == nil {
                ways[edge.from] = edge
                queue.append(edge.from)
            }
        }
        return ways[start].map { first in Array(sequence(first: first) { $0.to == start ? nil : ways[$0.to] }) } ?? []
    }
}
