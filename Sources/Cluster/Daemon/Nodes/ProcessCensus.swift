import Basics
import ClusterFiles
import Posix

/// Finds all processes of a node, to stop them, and to add up their memory and processor time.
///
/// Most descend from the node's first process. One whose parent has exited, such as a server that a script has put into the
/// background, can only be recognised by its ``ProcessMarker``.
final class ProcessCensus {
    private let layout: Layout
    private let runsOwnPrograms: Bool
    /// The processes of this machine whose environment was read already.
    private var seen: Set<Int32> = []
    /// Those that have the marker of a node, by its name.
    private var marked: [String: Set<Int32>] = [:]
    /// The turn of the loop in which a stop has last caused an update.
    private var lastSearch: Instant?

    init(_ layout: Layout, runsOwnPrograms: Bool) {
        self.layout = layout
        self.runsOwnPrograms = runsOwnPrograms
    }

    /// Reads the markers of the processes that have started since the last call.
    func update(for nodes: [Node]) throws(SystemCallError) {
        guard runsOwnPrograms else { return }
        let running = Set(try Directory.list("/proc").compactMap { Int32($0) })
        marked = marked.mapValues { $0.intersection(running) }
        for pid in running.subtracting(seen) {
            guard let marker = ProcessMarker.marker(of: pid),
                let node = nodes.first(where: { layout.marker(of: $0.name) == marker })
            else { continue }
            marked[node.name, default: []].insert(pid)
        }
        seen = running
    }

    /// Returns the processes that have a node's marker. All nodes that stop in one turn of the loop share one update.
    func markedProcesses(of node: String, among nodes: [Node], now: Instant) throws(SystemCallError) -> [Int32] {
        if lastSearch != now { try update(for: nodes) }
        lastSearch = now
        // An id may have passed to another process between two updates.
        return marked[node, default: []].filter { ProcessMarker.isPresent(layout.marker(of: node), in: $0) }
    }

    /// - Parameter pid: the node's first process.
    func memoryBytes(of node: String, _ pid: Int32) -> Int? {
        // Each process may exit meanwhile.
        let sizes = processes(of: node, pid).compactMap { try? ProcessMemory.bytes(of: $0) }
        return sizes.isEmpty ? nil : Int(sizes.reduce(0, +))
    }

    /// Includes the children that have exited, so that the sum does not fall with them.
    func processorTime(of node: String, _ pid: Int32) -> Duration? {
        guard runsOwnPrograms else { return ProcessorTime.used(by: pid) }
        let times = processes(of: node, pid).compactMap(ProcessorTime.usedWithReapedChildren)
        return times.isEmpty ? nil : times.reduce(.zero, +)
    }

    func processes(of node: String, _ pid: Int32) -> Set<Int32> {
        guard runsOwnPrograms else { return [pid] }
        return marked[node, default: []].union(ProcessTree.members(under: pid))
    }
}
