import Basics
import ClusterFiles
import Posix
import Supervision

/// Lists a node's processes. The daemon uses the list to stop them, and to sum their memory and processor time.
///
/// Most descend from the node's first process. One whose parent has exited, such as a server that a script has put into the
/// background, can only be recognised by its ``ProcessMarker``.
final class ProcessCensus {
    /// How long a memory figure is cached. Measuring is slow, because the kernel walks all pages of the process, so
    /// each status refreshes only the oldest figures.
    private static let memoryLifetime: Duration = .seconds(1)
    private static let maxMeasurements = 16

    private let layout: Layout
    private let nodes: NodeRegistry
    /// The processes of this machine whose environment was read already.
    private var seen: Set<Int32> = []
    /// Those that have the marker of a node, by its name.
    private var marked: [NodeName: Set<Int32>] = [:]
    /// The turn of the loop in which a stop has last caused an update.
    private var lastSearch: Instant?
    /// The processes that earlier daemons have left, by marker; nil until they are searched for.
    private var inherited: [String: [ProcessStat]]?
    /// The latest measurement of each node, and its first process then.
    private var memory: [NodeName: (pid: Int32, bytes: Int?, at: Instant)] = [:]

    init(_ layout: Layout, _ nodes: NodeRegistry) {
        self.layout = layout
        self.nodes = nodes
    }

    /// Reads the markers of the processes that have started since the last call.
    func update() throws(SystemCallError) {
        if nodes.all.allSatisfy(\.settings.traits.isSingleProcess) { return }
        let running = Set(try Directory.list("/proc").compactMap { Int32($0) })
        marked = marked.mapValues { $0.intersection(running) }
        for pid in running.subtracting(seen) {
            guard let marker = ProcessMarker.marker(of: pid),
                let node = nodes.all.first(where: { layout.marker(of: $0.name) == marker })
            else { continue }
            marked[node.name, default: []].insert(pid)
        }
        seen = running
    }

    /// Returns the processes that have a node's marker. All nodes that stop in one turn of the loop share one update.
    func markedProcesses(of node: Node) throws(SystemCallError) -> [Int32] {
        if node.settings.traits.isSingleProcess { return [] }
        if exchange(&lastSearch, with: node.loop.now) != node.loop.now { try update() }
        // An id may have passed to another process between two updates.
        return marked[node.name, default: []].filter { ProcessMarker.isPresent(layout.marker(of: node.name), in: $0) }
    }

    /// Returns the processes of earlier daemons that have a marker, whatever the state file says. The first call reads the
    /// environment of every process on the machine, which can block.
    func survivors(marked marker: String) throws(SystemCallError) -> [ProcessStat] {
        if inherited == nil { inherited = try ProcessMarker.processes(of: layout) }
        return inherited?[marker] ?? []
    }

    func processes(of node: Node) -> Set<Int32> {
        guard let pid = node.process?.pid else { return [] }
        return node.settings.traits.isSingleProcess
            ? [pid] : marked[node.name, default: []].union(ProcessTree.members(under: pid))
    }

    /// Includes the children that have exited, so that the sum does not fall with them.
    func processorTime(of node: Node) -> Duration? {
        let times = processes(of: node).compactMap(
            node.settings.traits.isSingleProcess ? ProcessorTime.used : ProcessorTime.usedWithReapedChildren
        )
        return times.isEmpty ? nil : times.reduce(.zero, +)
    }

    func memoryBytes(of node: Node) -> Int? { measurement(of: node)?.bytes }

    func measureMemory(of nodes: [Node]) {
        let running = nodes.filter { $0.lifecycle.process != nil }
        let ages = running.compactMap { node in measurement(of: node).map { (node: node, age: node.loop.now - $0.at) } }
        let old = ages.filter { $0.age > Self.memoryLifetime }.sorted(on: \.age, by: >).prefix(Self.maxMeasurements)
        for node in old.map(\.node) + running.filter({ measurement(of: $0) == nil }) {
            // Each process may exit meanwhile.
            let sizes = processes(of: node).compactMap { try? ProcessMemory.bytes(of: $0) }
            memory[node.name] = node.process.map {
                ($0.pid, sizes.isEmpty ? nil : Int(sizes.reduce(0, +)), node.loop.now)
            }
        }
    }

    private func measurement(of node: Node) -> (pid: Int32, bytes: Int?, at: Instant)? {
        memory[node.name].flatMap { $0.pid == node.process?.pid ? $0 : nil }
    }
}
