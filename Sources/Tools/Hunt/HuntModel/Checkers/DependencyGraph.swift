/// Says which transactions have to come before which others. Its vertices are numbered from 0.
struct DependencyGraph {
    struct Edge: Equatable {
        let from: Int
        let to: Int
        /// The key that shows the order.
        let key: String
        /// Whether the edge only continues another one, and so adds nothing to the length of a cycle.
        let isFree: Bool
        /// The next edge that leaves the same vertex.
        fileprivate let sibling: Int?
    }

    /// The search for a shorter cycle ends after so many steps, which keeps its time linear.
    private static let searchSteps = (fixed: 2_000_000, perEdge: 5)

    private var edges: [Edge] = []
    /// The first edge that leaves each vertex.
    private var firstEdges: [Int?]

    init(count: Int) {
        firstEdges = Array(repeating: nil, count: count)
    }

    /// Adds a vertex that is no transaction. Through it, n transactions come before m others with n + m edges.
    mutating func addJunction() -> Int {
        firstEdges.append(nil)
        return firstEdges.count - 1
    }

    /// Ignores an edge from a vertex to itself.
    mutating func add(from: Int, to: Int, key: String = "", isFree: Bool = false) {
        if from == to { return }
        edges.append(Edge(from: from, to: to, key: key, isFree: isFree, sibling: firstEdges[from]))
        firstEdges[from] = edges.count - 1
    }

    /// Returns the edges of a cycle, in order; nil if there is none. It is a shortest one, unless the graph is so large
    /// and tangled that the search runs out of steps.
    func cycle() -> [Edge]? {
        var search = CycleSearch(in: self)
        var best: (edges: [Edge], length: Int)?
        let maxSteps = Self.searchSteps.fixed + Self.searchSteps.perEdge * edges.count
        for start in firstEdges.indices where search.components[start] != nil {
            best = search.cycle(through: start, shorterThan: best?.length ?? .max) ?? best
            if best?.length == 2 || search.steps > maxSteps { break }
        }
        return best?.edges
    }

    /// Returns a number for the strongly connected component of each vertex; nil for a vertex on no cycle.
    ///
    /// This is Tarjan's algorithm (1972), without recursion, because a path can have millions of vertices.
    func components() -> [Int?] {
        var components = [Int?](repeating: nil, count: firstEdges.count)
        // 0 stands for a vertex that was not visited yet, and `Int.max` for one whose component is complete.
        var lowest = [Int](repeating: 0, count: firstEdges.count)
        var open: [Int] = []
        var path: [(vertex: Int, number: Int, next: Int?)] = []
        func visit(_ vertex: Int) {
            open.append(vertex)
            lowest[vertex] = open.count
            path.append((vertex, open.count, firstEdges[vertex]))
        }
        for root in firstEdges.indices where lowest[root] == 0 {
            visit(root)
            while let (vertex, number, next) = path.last {
                if let next, lowest[edges[next].to] == 0 {
                    visit(edges[next].to)
                } else if let next {
                    lowest[vertex] = min(lowest[vertex], lowest[edges[next].to])
                    path[path.count - 1].next = edges[next].sibling
                } else {
                    path.removeLast()
                    guard lowest[vertex] == number else { continue }
                    let component = open.count > number ? vertex : nil
                    while open.count >= number, let member = open.popLast() {
                        components[member] = component
                        lowest[member] = .max
                    }
                }
            }
        }
        return components
    }

    /// Breadth-first searches within the components.
    private struct CycleSearch {
        private let graph: DependencyGraph
        /// For each vertex, the start of the last search that reached it, and the edge by which it did.
        private var arrivals: [(start: Int, edge: Int)]
        private(set) var components: [Int?]
        private(set) var steps = 0

        init(in graph: DependencyGraph) {
            self.graph = graph
            components = graph.components()
            arrivals = Array(repeating: (-1, 0), count: components.count)
        }

        /// Later searches avoid the start, because no shorter cycle leads through it.
        mutating func cycle(through start: Int, shorterThan limit: Int) -> (edges: [Edge], length: Int)? {
            defer { components[start] = nil }
            var near: [Int] = []
            var far: [Int] = []
            var length = 0
            follow(edgesOf: start, near: &near, far: &far)
            while length < limit, !near.isEmpty || !far.isEmpty {
                guard let edge = near.popLast() else {
                    swap(&near, &far)
                    length += 1
                    continue
                }
                let vertex = graph.edges[edge].to
                if arrivals[vertex].start == start { continue }
                arrivals[vertex] = (start, edge)
                if vertex == start { return (way(around: start), length) }
                follow(edgesOf: vertex, near: &near, far: &far)
            }
            return nil
        }

        private mutating func follow(edgesOf vertex: Int, near: inout [Int], far: inout [Int]) {
            var next = graph.firstEdges[vertex]
            while let edge = next {
                steps += 1
                next = graph.edges[edge].sibling
                guard components[graph.edges[edge].to] == components[vertex] else { continue }
                if graph.edges[edge].isFree { near.append(edge) } else { far.append(edge) }
            }
        }

        private func way(around start: Int) -> [Edge] {
            sequence(first: graph.edges[arrivals[start].edge]) {
                $0.from == start ? nil : graph.edges[arrivals[$0.from].edge]
            }
            .reversed()
        }
    }
}
