import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Posix

/// Checks everything that can prevent nodes from starting, without changing anything on the disk.
struct Preflight {
    /// The plan for a request that passed the checks.
    struct Outcome {
        var selection: NodesToAdd
        /// The rendered files of the new nodes, by node number.
        var files: [Int: [NodeFile]]
        /// The new nodes whose folders the user has made already, by node number.
        var clones: [Int: HandMadeClone]
        /// The folders that `remove --keep` has left, by node number. New nodes with these numbers run in them.
        var kept: [Int: FolderIdentity]
        /// The programs of all selected nodes, by node number.
        var programs: [Int: WorkerProgram]
    }

    let layout: Layout
    let setup: ClusterSetup

    init(_ layout: Layout, _ setup: ClusterSetup) {
        self.layout = layout
        self.setup = setup
    }

    /// Checks a request to add or start nodes.
    ///
    /// - Parameters:
    ///   - running: the numbers of running nodes, which hold their own ports.
    ///   - deleted: the numbers of nodes whose folders were deleted, and that a bare `up` makes again.
    ///   - isInUse: whether this daemon has run nodes before the request, so that it stays if the request fails.
    func check(
        _ request: AddNodes,
        known: [NodeRecord],
        running: Set<Int>,
        deleted: Set<Int>,
        isInUse: Bool
    ) throws(APIError) -> Outcome {
        try checkDirectory()
        let numbers = Set(known.map(\.number))
        let unknown = try foreignNumbers(known: numbers)
        let kept = keptFolders(among: unknown, for: request)
        let foreign = unknown.subtracting(kept.keys)
        let (clones, obstacles) = try findClones(among: foreign)
        let selection = try NodesToAdd(
            request.amount,
            known: numbers,
            foreign: foreign.subtracting(clones.keys),
            expected: deleted.union(clones.keys),
            obstacles: obstacles,
            plan: setup.plan,
            layout: layout
        )
        if !selection.new.isEmpty {
            try DescriptorNeed(known.count + selection.new.count, of: setup.plan).check(isInUse: isInUse)
        }
        let inPlace = selection.new.filter { $0 == setup.plan.original || clones[$0] != nil }
        for number in inPlace { try checkLog(of: number) }
        for number in selection.new where kept[number] != nil { try checkPort(ofKept: setup.plan.node(number)) }
        let new = selection.new.map { setup.settings($0, isPrivateByRequest: !request.isPublic) }
        let all = (known.map(setup.settings) + new).sorted { $0.number < $1.number }
        let numbersToStart = Set(selection.existing + selection.new)
        let selected = all.filter { numbersToStart.contains($0.number) }
        let programs = try WorkerProgram.find(filled(selected, among: all), in: setup.template)
        if let first = selected.first { try checkCommands(in: first, among: all) }
        let files = try render(new.filter { !inPlace.contains($0.number) && kept[$0.number] == nil }, among: all)
        let idle = known.filter { selection.existing.contains($0.number) && !running.contains($0.number) }
        try PortCheck(layout: layout).check(idle.map(setup.settings), new: new)
        return Outcome(selection: selection, files: files, clones: clones, kept: kept, programs: programs)
    }

    /// Returns the kept folders that `up` may reuse. `add` always creates empty nodes, so it reuses none.
    private func keptFolders(among numbers: Set<Int>, for request: AddNodes) -> [Int: FolderIdentity] {
        if case .more = request.amount { return [:] }
        return numbers.reduce(into: [:]) { kept, number in
            let path = layout.nodePath(NodeName.name(of: number))
            if FolderOrigin(of: path) == .kept { kept[number] = try? FolderIdentity.read(in: path) }
        }
    }

    private func checkPort(ofKept node: NodeSettings) throws(APIError) {
        let path = layout.nodePath(node.name)
        guard let port = (try? DotEnv.load(from: path))?["PORT"], port != String(node.port) else { return }
        throw APIError(
            .conflict,
            "\(path) was kept with PORT=\(port) in its .env, but \(node.name) has port \(node.port) now; "
                + "change that line, or move the folder away"
        )
    }

    /// Returns the foreign folders that are copies of the user's node-1, and for each other one why it is not.
    private func findClones(among foreign: Set<Int>) throws(APIError) -> ([Int: HandMadeClone], [Int: String]) {
        guard let original = setup.plan.original else { return ([:], [:]) }
        let all = foreign.union([original]).sorted().map(setup.plan.node)
        var (clones, obstacles): ([Int: HandMadeClone], [Int: String]) = ([:], [:])
        for node in all where node.number != original {
            let files = try setup.template.render(setup.plan.values(of: node, among: all))
            let clone = HandMadeClone(folder: layout.nodePath(node.name), port: node.port, files: files)
            do {
                obstacles[node.number] = try clone.obstacle()
            } catch {
                obstacles[node.number] = "\(error)"
            }
            if obstacles[node.number] == nil { clones[node.number] = clone }
        }
        return (clones, obstacles)
    }

    /// Checks the ports of the nodes that will be started again when their record is taken over.
    func checkRestart(of record: ClusterRecord) throws(APIError) {
        let ended = record.nodes.filter { node in
            node.isMeantToRun && (try? record.identity(of: node, in: layout)?.isAlive()) != true
        }
        try PortCheck(layout: layout).check(ended.map(setup.settings))
    }

    /// Checks that the user's node has no log of its own, since ours is deleted in the end.
    private func checkLog(of original: Int) throws(APIError) {
        let name = NodeName.name(of: original)
        if LogGrowthNotes.exist(ofLog: layout.logPath(of: name)) { return }
        let folder = layout.nodePath(name)
        let names = ((try? Directory.list(folder)) ?? []).filter { name in
            NodeTemplate.isLog(name) && Int(name.dropFirst("node.log.".count)) ?? 0 <= setup.plan.logs.keep
        }
        let logs = names.map { "\(folder)/\($0)" }
        guard let log = logs.first(where: { (try? FileInfo(at: $0))?.sizeInBytes ?? 0 > 0 }) else { return }
        throw APIError(.conflict, "\(log) exists, and the supervisor writes the node's output there; rename the file")
    }

    private func checkDirectory() throws(APIError) {
        guard access(layout.directory, W_OK | X_OK) == 0 else {
            let error = SystemCallError("write to", layout.directory)
            throw APIError(.internalError, "cannot create nodes here: \(error)")
        }
    }

    /// Returns the numbers of foreign files and folders with a node's name, except for the original.
    private func foreignNumbers(known: Set<Int>) throws(APIError) -> Set<Int> {
        do {
            let names = try Directory.list(layout.directory)
            let numbers = Set(names.compactMap(NodeName.number(ofName:))).subtracting(known)
            return numbers.filter { $0 != setup.plan.original }
        } catch {
            throw APIError(.internalError, "cannot read the cluster's directory: \(error)")
        }
    }

    /// Returns the settings with their placeholders replaced.
    private func filled(_ nodes: [NodeSettings], among all: [NodeSettings]) throws(APIError) -> [NodeSettings] {
        var filled: [NodeSettings] = []
        for node in nodes {
            do {
                filled.append(try setup.plan.filled(node, among: all))
            } catch {
                throw APIError(.configuration, "\(layout.configFile): \(error.message)")
            }
        }
        return filled
    }

    /// Checks that the programs of hooks and of the readiness check exist. They run only after the nodes have started.
    private func checkCommands(in node: NodeSettings, among all: [NodeSettings]) throws(APIError) {
        for (key, command) in setup.plan.commands {
            var node = node
            node.program = NodeProgram(command: command, key: key)
            _ = try WorkerProgram.find(filled([node], among: all), in: setup.template)
        }
    }

    private func render(_ new: [NodeSettings], among all: [NodeSettings]) throws(APIError) -> [Int: [NodeFile]] {
        var files: [Int: [NodeFile]] = [:]
        for node in new {
            files[node.number] = try setup.template.render(setup.plan.values(of: node, among: all))
        }
        return files
    }
}

/// Selects the nodes for a request to add nodes.
struct NodesToAdd: Equatable, Sendable {
    /// Existing nodes, to be started if they are not running.
    var existing: [Int] = []
    /// The numbers of nodes to create.
    var new: [Int] = []
    /// Numbers that are skipped because a foreign file or folder has the node's name.
    var skipped: [Int] = []

    /// - Parameters:
    ///   - known: the numbers of the cluster's nodes.
    ///   - foreign: the numbers of foreign files and folders with a node's name.
    ///   - expected: nodes that an `up` without a number adds in any case.
    ///   - obstacles: why foreign folders cannot run as clones of the user's node-1.
    /// - Throws: if there are not enough node numbers, or if a foreign file or folder is in the way.
    init(
        _ amount: AddNodes.Amount,
        known: Set<Int>,
        foreign: Set<Int>,
        expected: Set<Int> = [],
        obstacles: [Int: String] = [:],
        plan: ClusterPlan,
        layout: Layout
    ) throws(APIError) {
        let total: Int
        switch amount {
        case .more(let count):
            new = nextFreeNumbers(count: count, taken: known.union(foreign))
            skipped = foreign.filter { number in new.contains { $0 > number } }.sorted()
            try checkNumbers(plan)
            return
        case .upTo(let wanted): total = wanted
        case .configured:
            total = plan.nodes
            new = Array(expected.subtracting(known))
            if let original = plan.original, known.isEmpty, !new.contains(original) { new.append(original) }
        }
        existing = known.sorted()
        new = (new + nextFreeNumbers(count: max(0, total - known.count - new.count), taken: known.union(new))).sorted()
        let taken = new.filter(foreign.contains).map { layout.nodePath(NodeName.name(of: $0)) }
        if !taken.isEmpty {
            let (exist, them) = taken.count == 1 ? ("exists", "it") : ("exist", "them")
            let isUsers = taken.allSatisfy { FolderOrigin(of: $0) == .user }
            let origin =
                isUsers
                ? "the supervisor did not make \(them)"
                : "this cluster has no record of \(them), as with a copy or a folder of an earlier cluster"
            let problem = "\(ReadableText.few(taken)) \(exist), but \(origin); move \(them) away"
            let advice = OriginalNode.advice(in: layout).map { ". \($0)" } ?? ""
            throw APIError(
                .conflict,
                problem + advice + Self.text(of: obstacles.filter { new.contains($0.key) }, layout)
            )
        }
        try checkNumbers(plan)
    }

    private static func text(of obstacles: [Int: String], _ layout: Layout) -> String {
        if obstacles.isEmpty { return "" }
        let all = obstacles.sorted { $0.key < $1.key }.map { (name: NodeName.name(of: $0), reason: $1) }
        let paths = all.map { ReadableText.forShell(layout.nodePath($0.name)) }.joined(separator: " ")
        return all.map { "\n\($0.name) cannot run as a clone: \($0.reason)" }.joined()
            + "\nIf you need nothing in there, `up` makes new clones after: rm -r \(paths)"
    }

    private func checkNumbers(_ plan: ClusterPlan) throws(APIError) {
        if let last = new.last, last > plan.nodeNumbers.upperBound {
            throw APIError(
                .badRequest,
                "node-\(last) is out of range: node numbers go up to \(plan.nodeNumbers.upperBound) "
                    + "with base_port \(plan.basePort); ask for fewer nodes, or change base_port"
            )
        }
    }
}

/// The number of open files that the cluster's processes need. All of them have the same limit.
struct DescriptorNeed {
    /// Open files besides those of the nodes: the event loop, the socket, the lock, clients and temporary files.
    private static let reserve = 32

    let nodes: Int
    /// Whether the wire process carries the connections between nodes.
    let isObserved: Bool

    init(_ nodes: Int, of plan: ClusterPlan) {
        self.nodes = nodes
        isObserved = plan.observesConnections
    }

    /// The need of the process that needs the most.
    ///
    /// For each node the daemon has a pidfd and a connection, and two more to intercept its calls and to redirect
    /// connections to it. In a full mesh a node has one link to each other node, or two while both have dialled. The
    /// wire process has two sockets for each link, and each node's calls.
    var count: Int { Self.reserve + nodes * (isObserved ? max(4, nodes) : 2) }

    /// Whether the cluster is small enough for the hard limit (`ulimit -Hn`).
    func fits(_ most: Int = CurrentProcess.maxDescriptors) -> Bool { count <= most }

    /// Throws if the cluster is too large for the hard limit.
    ///
    /// - Parameters:
    ///   - isInUse: whether nodes run under this daemon already. It keeps its limit, so it has to be replaced.
    ///   - isRoot: whether the user may raise the hard limit of a shell without further rights.
    func check(
        most: Int = CurrentProcess.maxDescriptors,
        isInUse: Bool = false,
        isRoot: Bool = CurrentProcess.uid == 0
    ) throws(APIError) {
        if fits(most) { return }
        let raise = isRoot ? "ulimit -n \(count)" : "sudo prlimit --pid $$ --nofile=\(count)"
        let advice =
            isInUse
            ? "The running daemon keeps its limit, so type: supervisor down --keep && \(raise) && supervisor up \(nodes)"
            : "Use a shell with a higher limit, or raise that of this shell with: \(raise)"
        let alternative = isObserved ? "\nOr write `wire: off` in cluster.yaml to observe no connections" : ""
        throw APIError(
            .unavailable,
            "\(nodes) nodes need \(count) open files in one process, and the limit is \(most)\n\(advice)\(alternative)"
        )
    }
}
