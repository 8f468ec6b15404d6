import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Posix
import WireCalls

// The daemon checks a start before it changes anything, and the command only prints the result.
//
//     ClusterSetup         loads cluster.yaml and the template; ConfigurationCheck notices later edits
//     HostClaim            reserves the addresses of separate hosts
//     NodesToAdd           selects the nodes' numbers, and refuses foreign folders that are in the way
//     DescriptorNeed       compares the open files that the cluster needs with the limit
//     WorkerProgram        finds the programs of nodes, hooks and readiness checks
//     PortCheck            tries each port, and names the process that holds it
//
// Preflight runs the last four for each request, and returns the plan that Cluster+Adding carries out.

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
    private let ports: PortCheck

    init(_ layout: Layout, _ setup: ClusterSetup, _ loopback: Loopback = Loopback()) {
        ports = PortCheck(layout: layout, loopback: loopback)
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
        let all = (known.map(setup.settings) + new).sorted(on: \.number)
        if let clash = all.lazy.compactMap({ setup.plan.portClash(of: $0, among: all) }).first {
            throw APIError(.configuration, "\(layout.configFile): \(clash)")
        }
        if !new.isEmpty { try checkReach(of: all) }
        let numbersToStart = Set(selection.existing + selection.new)
        let selected = all.filter { numbersToStart.contains($0.number) }
        let programs = try WorkerProgram.find(filled(selected, among: all), in: setup.template)
        if let first = selected.first { try checkCommands(in: first, among: all) }
        let files = try render(new.filter { !inPlace.contains($0.number) && kept[$0.number] == nil }, among: all)
        let idle = known.filter { selection.existing.contains($0.number) && !running.contains($0.number) }
        try ports.check(idle.map(setup.settings), new: new)
        return Outcome(selection: selection, files: files, clones: clones, kept: kept, programs: programs)
    }

    /// Refuses nodes that should link, if none of them can be dialled.
    private func checkReach(of nodes: [NodeSettings]) throws(APIError) {
        let plan = setup.plan
        guard nodes.count > 1, plan.mesh.links != .none, plan.carrier.hasConnections,
            !nodes.contains(where: \.place.canBeDialled)
        else { return }
        let configured = nodes.first { !plan.node($0.number).place.canBeDialled }
        let remedy = configured.map { node in
            let keys = [
                plan.node(node.number).isPublic ? nil : "`public: false`",
                node.place.nat.map { "`nat: \($0.rawValue)`" },
            ]
            return
                "delete \(ReadableText.list(keys.compactMap(\.self))) from overrides.\(node.name) in \(layout.configFile)"
        }
        throw APIError(
            .configuration,
            "no node could dial another, because each is private or behind a NAT; "
                + (remedy ?? "first add a node without --private")
                + (plan.runsOwnPrograms
                    ? ". If the nodes meet at a server outside the cluster, write: mesh: {links: none}" : "")
        )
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
        try ports.check(ended.map(setup.settings))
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
        let names = try withAPIError(.internalError, "cannot read the cluster's directory") {
            try Directory.list(layout.directory)
        }
        let numbers = Set(names.compactMap(NodeName.number(ofName:))).subtracting(known)
        return numbers.filter { $0 != setup.plan.original }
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

    /// Checks that the programs of hooks and of the readiness check exist. They run only after the folders are made.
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
            if node.awaitsID { files[node.number]?.append(InitRecord.empty) }
        }
        return files
    }
}
