import Hashing

/// Groups the entries of a ``PoolIndex`` by the leading hexadecimal digits of their identities, and summarises each group.
///
/// This is a burst trie (Heinz, Zobel and Williams, 2002). A leaf keeps its entries in a linked list, and is divided into
/// sixteen leaves when the list gets too long. The tree is therefore deep only where identities are dense, and its shape
/// does not depend on their order.
struct RangeTree: Sendable {
    typealias Entries = ChunkedList<PoolIndex.Entry>

    private struct Node: Sendable {
        /// The index of the first of sixteen children; 0 in a leaf.
        var firstChild: Int32 = 0
        /// In a leaf, the position of the newest entry.
        var newest: Int32 = RangeTree.endOfList
        var summary = PoolSummary.empty

        var isLeaf: Bool { firstChild == 0 }
    }

    /// A leaf with more entries is divided. A comparison lists ranges up to this size, so it rarely looks into a leaf.
    private static let maxLeafEntries = 48
    /// A tree up to this size stays in the processor's cache by itself.
    private static let maxCachedNodes = 1024
    private static let endOfList: Int32 = -1

    /// The root comes first.
    private var nodes: [Node] = [Node()]
    /// For each entry, the position of the next older one in its leaf.
    private var older = ChunkedList<Int32>()

    var summary: PoolSummary { nodes[0].summary }

    /// Adds the identity of the newest entry.
    mutating func append(_ id: TransactionID, among entries: Entries) {
        let (leaf, depth) = descend(to: id) { $0.add(id) }
        older.append(exchange(&nodes[leaf].newest, with: Int32(older.count)))
        if nodes[leaf].summary.count > Self.maxLeafEntries, depth < IDPrefix.maxDepth {
            divide(leaf, at: depth, among: entries)
        }
    }

    /// Tells the processor to fetch the paths of these identities into its cache. Call this before you append them.
    ///
    /// On one path, each step has to wait for memory before the next can begin. This method takes one step on every
    /// path before it takes the next, so that the waits overlap.
    func prepare(for ids: some Collection<TransactionID>) {
        guard nodes.count > Self.maxCachedNodes, ids.count > 1 else { return }
        var paths = ids.map { (id: $0, node: 0) }
        nodes.withUnsafeBufferPointer { nodes in
            guard let root = nodes.baseAddress else { return }
            for depth in 0..<IDPrefix.maxDepth {
                var hasMoved = false
                for index in paths.indices where !nodes[paths[index].node].isLeaf {
                    let child = Int(nodes[paths[index].node].firstChild) + paths[index].id.digit(depth)
                    paths[index].node = child
                    // A node may lie across two lines of the cache.
                    prefetch(root + child)
                    prefetch(root + child + 1)
                    hasMoved = true
                }
                if !hasMoved { return }
            }
        }
    }

    /// Removes the identity that was appended last.
    mutating func removeNewest(_ id: TransactionID) {
        let (leaf, _) = descend(to: id) { $0.subtract(id) }
        nodes[leaf].newest = older[older.count - 1]
        older.removeLast()
    }

    func summary(of prefix: IDPrefix, among entries: Entries) -> PoolSummary {
        let (node, isExact) = find(prefix)
        if isExact { return nodes[node].summary }
        return positions(in: prefix, among: entries).reduce(into: .empty) { $0.add(entries[$1].id) }
    }

    func positions(in prefix: IDPrefix, among entries: Entries) -> [Int] {
        let (node, isExact) = find(prefix)
        let all = positions(below: node)
        return isExact ? all : all.filter { prefix.matches(entries[$0].id) }
    }

    /// Changes the summaries on the way from the root to the leaf of an identity.
    private mutating func descend(to id: TransactionID, _ change: (inout PoolSummary) -> Void) -> (
        leaf: Int, depth: Int
    ) {
        var node = 0
        var depth = 0
        while true {
            change(&nodes[node].summary)
            if nodes[node].isLeaf { return (node, depth) }
            node = Int(nodes[node].firstChild) + id.digit(depth)
            depth += 1
        }
    }

    private mutating func divide(_ leaf: Int, at depth: Int, among entries: Entries) {
        let firstChild = nodes.count
        nodes.append(contentsOf: repeatElement(Node(), count: 16))
        let positions = positions(below: leaf)
        for position in positions { entries.prepare(position) }
        // The oldest entry moves first, because `removeNewest` expects the newest one at the head of its list.
        for position in positions.reversed() {
            let id = entries[position].id
            let child = firstChild + id.digit(depth)
            nodes[child].summary.add(id)
            older[position] = exchange(&nodes[child].newest, with: Int32(position))
        }
        nodes[leaf].firstChild = Int32(firstChild)
    }

    /// Returns the index of the tree node that covers a prefix. If the search reaches a leaf before the last digit,
    /// `isExact` is false: that leaf may also hold identities without the prefix.
    private func find(_ prefix: IDPrefix) -> (node: Int, isExact: Bool) {
        var node = 0
        for depth in 0..<prefix.depth {
            if nodes[node].isLeaf { return (node, false) }
            node = Int(nodes[node].firstChild) + prefix.digit(depth)
        }
        return (node, true)
    }

    private func positions(below node: Int) -> [Int] {
        var positions: [Int] = []
        positions.reserveCapacity(nodes[node].summary.count)
        collect(nodes[node], into: &positions)
        return positions
    }

    private func collect(_ node: Node, into positions: inout [Int]) {
        guard node.isLeaf else {
            for digit in 0..<16 { collect(nodes[Int(node.firstChild) + digit], into: &positions) }
            return
        }
        var position = node.newest
        while position != Self.endOfList {
            positions.append(Int(position))
            position = older[Int(position)]
        }
    }
}
