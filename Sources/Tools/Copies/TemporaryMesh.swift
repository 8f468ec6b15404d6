import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Glibc
import JSON
import Posix
import Supervision
import WireCalls

/// A mesh in a temporary directory, to try a program without touching the user's cluster.
/// ``Enclosure`` has the map of the parts that keep it apart.
package struct TemporaryMesh {
    enum Purpose: String { case check, hunt, maelstrom, run }

    /// The first node's port and known peers in the user's own cluster.
    package struct Original: Equatable, Sendable {
        package let port: Int
        /// The contents of its known-peers.json; nil if there is none, or if each node gets its own from a template.
        package var knownPeers: [UInt8]?
    }

    /// How many nodes `check` runs.
    package static let nodeCount = 3
    /// For how many nodes that its command may add `run` claims free ports.
    private static let spareNodes = 16
    private static let maxAttempts = 200
    private static let pauseInMicroseconds: UInt32 = 5_000
    private static let knownPeersFile = "known-peers.json"
    private static let maxFileBytes = 1 << 20

    package static let copy = CommandOption(
        "copy",
        value: "PATHS",
        "also copy these files or folders into the temporary cluster, such as `data,target`. "
            + "Without this option, the supervisor leaves out large files and folders when it copies your project"
    )

    package static let allowCrashes = CommandOption(
        "allow-crashes",
        "report the crashes of nodes, but do not fail for them"
    )
    package static let freePorts = CommandOption(
        "free-ports",
        "tell each temporary node its real port. Otherwise, a node may believe that it listens on its usual "
            + "port, although the supervisor has given it another. "
            + "Use this option if your scripts look for the port with `ss` or `lsof`"
    )

    package let layout: Layout
    package let plan: ClusterPlan
    package let enclosure: Enclosure
    /// How the programs of the copy see the loopback.
    package let loopback: Loopback
    /// Why the copy has no loopback of its own, and so has moved to free ports; nil if it has one.
    package let obstacle: String?
    /// Whether the nodes' sockets are at other ports than the nodes believe.
    package private(set) var translatesPorts = false
    /// The user's files that the directory has.
    private(set) var contents: CopyContents
    package private(set) var original: Original
    /// Contains the cluster's directory and the template.
    private let root: TemporaryRoot
    private let ports: PortClaim
    let purpose: Purpose

    /// Creates the directory for three nodes with the program of the user's plan; nothing runs in it yet.
    ///
    /// - Parameter wholes: the paths of `--copy`.
    package init(for plan: ClusterPlan, in layout: Layout, copyingWhole wholes: [String] = []) throws(Failure) {
        var own = ClusterPlan()
        own.name = "check"
        own.nodes = Self.nodeCount
        // The wire would hide refusals from the program, but separate hosts cannot do without it.
        own.wire = plan.hosts == .separate ? .on : .off
        (own.basePort, own.hosts) = (plan.basePort, plan.hosts)
        own.worker = plan.worker
        own.worker.publish = []
        own.lists = plan.lists
        own.hooks = plan.hooks
        own.hooks.commands = plan.hooks.commands.filter { $0.key == .initialise || $0.key == .setup }
        for (name, override) in plan.overrides where override.port != nil && override.command == nil {
            own.overrides[name, default: NodeOverride()].port = override.port
        }
        own.lifecycle.stop = plan.lifecycle.stop
        own.allowedOutside = plan.allowedOutside
        let contents = CopyContents(of: layout, plan, copyingWhole: wholes, into: try Self.room(forCopies: 1))
        try self.init(own, .check, from: plan, in: layout, contents)
    }

    /// Creates the directory for a copy of the user's whole cluster, without its pools; nothing runs in it yet.
    ///
    /// - Parameters:
    ///   - count: how many copies the hunt makes.
    ///   - onFreePorts: whether the user says that the program takes all ports from cluster.yaml.
    ///   - first: another copy of the same hunt, whose files this one gets even if the user's have changed since.
    package init(
        forHunting plan: ClusterPlan,
        in layout: Layout,
        copyingWhole wholes: [String] = [],
        asOneOf count: Int = 1,
        onFreePorts: Bool = false,
        like first: TemporaryMesh? = nil
    ) throws(Failure) {
        var own = plan
        // Nodes without connections need a wire process even where it cannot intercept their calls.
        if own.wire != .off { own.wire = plan.carrier.hasConnections || Self.obstacleOfMachine == nil ? .all : .on }
        own.allowsPowerCuts = false
        let room = try Self.room(forCopies: count)
        let contents = first?.contents ?? CopyContents(of: layout, plan, copyingWhole: wholes, into: room)
        let snapshot = first?.enclosure.snapshot
        try self.init(own, .hunt, from: plan, in: layout, contents, snapshot: snapshot, onFreePorts: onFreePorts)
    }

    /// Creates the directory for `run`: the user's cluster with all its policies, but without its pools.
    ///
    /// - Parameters:
    ///   - onFreePorts: whether the user says that the program takes all ports from cluster.yaml.
    ///   - tester: the process whose servers the nodes may reach, with those of its descendants.
    ///   - isMeasured: whether the cluster is for `bench`; see ``TemporaryRoot/recordsMessages``.
    package init(
        forCommand plan: ClusterPlan,
        in layout: Layout,
        copyingWhole wholes: [String],
        onFreePorts: Bool,
        hasClient: Bool = false,
        testedBy tester: Int32 = CurrentProcess.pid,
        isMeasured: Bool = false
    )
        throws(Failure)
    {
        // Built-in nodes usually read only their own folders, so a large project costs them nothing.
        let needsFiles =
            plan.runsOwnPrograms || !plan.commands.isEmpty || !wholes.isEmpty
            || plan.allRoles.contains { !$0.worker.environmentFiles.isEmpty || !$0.template.entries.isEmpty }
            || !NamedPaths(of: plan, in: layout).upward.isEmpty
        let room = try Self.room(forCopies: 1)
        let contents =
            needsFiles
            ? CopyContents(of: layout, plan, copyingWhole: wholes, into: room) : CopyContents(nothingOf: layout, plan)
        var own = plan
        if hasClient, !plan.observesConnections { own.wire = .all }
        try self.init(
            own,
            .run,
            from: plan,
            in: layout,
            contents,
            onFreePorts: onFreePorts || Self.canMove(plan),
            hasClient: hasClient,
            testedBy: tester,
            isMeasured: isMeasured
        )
    }

    /// Creates the directory for a plan that needs none of the user's files, and no interception; nothing runs in it yet.
    package init(running plan: ClusterPlan) throws(Failure) {
        (purpose, obstacle, loopback, ports) = (.maelstrom, nil, Loopback(), try PortClaim(for: plan))
        var own = plan
        (own.basePort, own.pagePort, own.template) = (ports.basePort, nil, .empty)
        (self.plan, original) = (own, Original(port: own.node(.first).port, knownPeers: nil))
        let root = try reporting(TemporaryRoot(for: purpose.rawValue))
        self.root = root
        contents = CopyContents(nothingOf: Layout(directory: root.path))
        do throws(SystemCallError) {
            enclosure = try Enclosure(in: root.path, around: contents, testedBy: nil)
            layout = Layout(directory: enclosure.mirror)
            try Directory.create(layout.directory, mode: 0o700)
            try File.create(layout.configFile, with: Array(own.yaml.utf8))
        } catch {
            try reporting(root.delete())
            throw Failure(error)
        }
    }

    private init(
        _ own: ClusterPlan,
        _ purpose: Purpose,
        from plan: ClusterPlan,
        in layout: Layout,
        _ contents: CopyContents,
        snapshot: String? = nil,
        onFreePorts: Bool = false,
        hasClient: Bool = false,
        testedBy tester: Int32 = CurrentProcess.pid,
        isMeasured: Bool = false
    ) throws(Failure) {
        self.purpose = purpose
        self.contents = contents
        obstacle = plan.wire == .off ? "cluster.yaml has `wire: off`" : Self.obstacleOfMachine
        if let obstacle, plan.hosts == .separate {
            throw Failure(
                .configuration,
                "`hosts: separate` needs the supervisor to intercept connections, which is not possible here: "
                    + "\(obstacle)"
            )
        }
        if let obstacle, hasClient {
            throw Failure(
                .configuration,
                "--client-faults needs the supervisor to intercept connections, which is not possible here: \(obstacle)"
            )
        }
        var own = own
        // A copy has none of the data that `keep_data` protects.
        own.keepsData = nil
        for index in own.roles.indices { own.roles[index].keepsData = nil }
        // The copy's cluster.yaml spells out the default known peers, and must not name a private node among them.
        own.mesh.knownPeers = own.mesh.knownPeers.filter { own.overrides[$0]?.canBeDialled != false }
        let moves = obstacle != nil || onFreePorts && plan.hosts == .shared
        // Separate hosts of `run` get addresses of their own from the daemon, so any client can use their real ports.
        let hasLoopback = obstacle == nil && (purpose != .run || plan.hosts == .shared)
        translatesPorts = hasLoopback && !moves
        // A copy on free ports ignores fixed ones, which would collide with the cluster and other copies.
        if moves {
            for number in own.overrides.keys { own.overrides[number]?.port = nil }
            for index in own.roles.indices { own.roles[index].worker.portByIndex = nil }
        }
        let spare = purpose == .run && moves ? Self.spareNodes : 0
        ports = try moves ? PortClaim(for: own, spare: spare) : PortClaim(offsets: [0])
        let closedPort = hasLoopback ? UInt16(ports.basePort) : nil
        let root = try reporting(TemporaryRoot(for: isMeasured ? "bench" : purpose.rawValue))
        self.root = root
        do {
            enclosure = try Enclosure(
                in: root.path,
                around: contents,
                testedBy: tester,
                loopbackPort: closedPort,
                hasClient: hasClient
            )
        } catch {
            try reporting(root.delete())
            throw Failure(error)
        }
        self.layout = Layout(directory: enclosure.mirror + (layout.directory == "/" ? "" : layout.directory))
        // Name the template node-1 if it is the user's own node, because that name decides whether symbolic links stay
        // links.
        own.template = Self.copy(of: plan.template, at: "\(root.path)/\(plan.original == nil ? "template" : "node-1")")
        for (index, role) in plan.roles.enumerated() where index < own.roles.count {
            let place = "\(root.path)/template-\(plan.templates.firstIndex(of: role.template) ?? 0)"
            own.roles[index].template = Self.copy(of: role.template, at: place)
        }
        own.pagePort = nil
        if moves { own.basePort = ports.basePort }
        self.plan = purpose == .run ? own : Self.restartingAtOnce(own)
        loopback = Loopback(
            hosts: own.separateHosts,
            copy: Loopback.Copy(in: enclosure, directory: self.layout.directory),
            seal: enclosure.seal
        )
        original = Original(port: plan.node(.first).port, knownPeers: nil)
        do throws(Failure) {
            try requireSeal(beside: layout)
            let listening = NodeName.upTo(own.nodes + spare).flatMap { own.node($0).listeningPorts }
            try reporting(moves ? loopback.keep(Set(listening)) : loopback.reserve(listening))
            try copyFiles(of: layout, like: snapshot)
            try reporting(File.create(self.layout.configFile, with: Array(self.plan.yaml.utf8), mode: 0o600))
            var copied: Set<String> = []
            for (role, ofCopy) in zip(plan.allRoles, self.plan.allRoles) {
                guard let source = role.template.folder, let target = ofCopy.template.folder, !copied.contains(target)
                else { continue }
                copied.insert(target)
                try copyTemplate(source, to: target, of: plan, in: layout)
            }
        } catch {
            try delete()
            throw error
        }
    }

    /// Why this machine does not let the supervisor translate addresses; nil if it does.
    private static let obstacleOfMachine: String? = {
        do throws(WireObstacle) {
            try InterceptionTest().finish()
            return Loopback.obstacle
        } catch {
            return "\(error)"
        }
    }()

    /// Returns the share of TMPDIR for one folder of a copy. The snapshot takes as much, and the nodes need room, too.
    private static func room(forCopies count: Int) throws(Failure) -> FreeSpace {
        var room = try reporting(FreeSpace(at: TemporaryRoot.parent))
        room.bytes /= Int64(4 * (count + 1))
        return room
    }

    /// Returns the canonical paths that `--copy` names.
    package static func wholePaths(_ invocation: Invocation) throws(Failure) -> [String] {
        try (invocation.arguments[copy]?.split(separator: ",") ?? []).map { path throws(Failure) in
            guard let whole = try? Directory.canonicalPath(String(path)) else {
                throw .usage("--copy names \(path), which does not exist", of: invocation.verb)
            }
            return whole
        }
    }

    /// Deletes everything. The daemon must have exited.
    package func delete() throws(Failure) {
        try reporting(root.delete())
    }

    /// Returns the regular files below a folder of the copy, without following links. A node may delete one at any time,
    /// so what cannot be read is left out.
    package func files(in folder: String) -> [(path: String, info: FileInfo)] {
        ((try? Directory.list(folder)) ?? []).flatMap { name -> [(path: String, info: FileInfo)] in
            let path = "\(folder)/\(name)"
            guard let info = try? FileInfo(at: path) else { return [] }
            return info.kind == .folder ? files(in: path) : info.kind == .regular ? [(path, info)] : []
        }
    }

    package func node(_ name: NodeName) -> NodeSettings { plan.node(name) }

    // MARK: The plan

    /// Returns whether the plan shows that its nodes work on any ports: it tells them those of their peers, and spells
    /// out none. Free ports serve outside clients better than translated ones, because no redirect needs translating.
    private static func canMove(_ plan: ClusterPlan) -> Bool {
        let words = plan.lists.values.flatMap { $0.each.split { !$0.isLetter } }
        let numbers = Set(plan.yaml.split { !$0.isNumber }.compactMap { Int($0) })
        return (!plan.runsOwnPrograms || words.contains("port") || words.contains("address"))
            && numbers.isDisjoint(with: plan.nodeNames.flatMap { plan.node($0).listeningPorts })
    }

    /// Returns the template of a copy. A list stays as it is, because its paths lead to the copy of the user's files.
    private static func copy(of template: TemplatePlan, at folder: String) -> TemplatePlan {
        template.folder == nil ? template : .folder(folder)
    }

    /// Returns the plan with nodes that are restarted at once when they crash.
    private static func restartingAtOnce(_ plan: ClusterPlan) -> ClusterPlan {
        var own = plan
        own.changeLifecycles {
            $0.restart = .always
            $0.backoff = Backoff(initial: .milliseconds(20), factor: 1, max: .milliseconds(100))
            $0.limit = IntensityLimit(count: 1_000, within: .seconds(1))
        }
        return own
    }

    // MARK: The files

    private mutating func copyFiles(of user: Layout, like snapshot: String?) throws(Failure) {
        do {
            // `run` never puts the files back, so it needs no snapshot.
            if purpose != .run { try contents.takeSnapshot(in: enclosure.snapshot, like: snapshot) }
            try contents.write(to: enclosure.mirror, from: purpose == .run ? nil : enclosure.snapshot)
            try Directory.createParents(of: layout.configFile)
            // Without the user's files, the folders have no original whose modes could protect them.
            if contents.originals.isEmpty { try File.setMode(of: layout.directory, to: 0o700) }
        } catch {
            let advice: Sentence? = error.isDiskFull ? "Make room, or name a folder on another disk in TMPDIR" : nil
            throw Failure(.failed, "cannot copy \(user.directory): \(error)", advice: advice)
        }
    }

    /// Creates a template from one of the user. Its known peers are nodes of the temporary mesh.
    private mutating func copyTemplate(_ name: String, to target: String, of plan: ClusterPlan, in user: Layout)
        throws(Failure)
    {
        try reporting(Directory.create(target, mode: 0o700))
        let source = user.path(of: name)
        var knownPeers: [UInt8]?
        // `check` starts the first node alone, for which a template would name no peers.
        let rendersPeers = purpose != .check
        let isMissing = try reporting(FileInfo.ifExists(at: source, followingLinks: true)) == nil
        if isMissing, name == TemplatePlan.nameOfNone { return }
        if isMissing, name == TemplatePlan.usualFolder {
            for file in DefaultTemplate.files where rendersPeers || file.outputPath != Self.knownPeersFile {
                try reporting(File.create("\(target)/\(file.path)", with: file.contents))
            }
            if !rendersPeers { knownPeers = ownKnownPeers }
        } else {
            let names = try reporting(Directory.list(source))
            let files: [NodeFile]
            do {
                files = try TemplateListing(.folder(name), in: user).sortedFiles
            } catch {
                throw Failure(error)
            }
            for file in files {
                let isPeers = rendersPeers ? file.path == Self.knownPeersFile : file.path.hasPrefix(Self.knownPeersFile)
                let isOurs =
                    NodeTemplate.isLog(file.path)
                    || [NodeTemplate.idFile, NodeTemplate.filesRecord].contains(file.path)
                if !isPeers, !isOurs { _ = try reporting(file.create(in: target)) }
            }
            if plan.original != nil, names.contains("transactions.json") {
                switch purpose {
                case .check: try copyWholePool(from: source, to: target)
                case .hunt, .maelstrom, .run:
                    try reporting(File.replace("\(target)/transactions.json", with: Array("[]".utf8)))
                }
            }
            if names.contains(Self.knownPeersFile) {
                let path = "\(source)/\(Self.knownPeersFile)"
                let text = TextDecoder.decode(try reporting(File.read(path, limitInBytes: Self.maxFileBytes)))
                original.knownPeers = text
                knownPeers = moved(text, from: plan)
            } else if !rendersPeers, names.contains("\(Self.knownPeersFile).template") {
                knownPeers = ownKnownPeers
            }
        }
        guard let knownPeers else { return }
        try reporting(File.create("\(target)/\(Self.knownPeersFile)", with: knownPeers))
    }

    /// Copies transactions.json at a moment when it is whole: a node-1 that is running may be rewriting it in place.
    private func copyWholePool(from source: String, to target: String) throws(Failure) {
        for _ in 0..<Self.maxAttempts {
            // The first copy stays if the file is missing, large, or never JSON.
            guard let pool = try? File.read("\(source)/transactions.json", limitInBytes: Self.maxFileBytes) else {
                return
            }
            if (try? JSONValue(parsing: TextDecoder.decode(pool))) != nil {
                return try reporting(File.replace("\(target)/transactions.json", with: pool))
            }
            usleep(Self.pauseInMicroseconds)
        }
    }

    /// The known peers as the template's `{{known_peers}}` gives them to a whole mesh.
    private var ownKnownPeers: [UInt8] {
        let addresses = plan.knownPeers(of: .first, existing: plan.nodeNames)
        return JSONValue.array(addresses.map(JSONValue.string)).bytes()
    }

    /// Returns a list of addresses with the ports of this mesh in place of the user's. Any other text stays as it is.
    private func moved(_ text: [UInt8], from user: ClusterPlan) -> [UInt8] {
        guard plan.hosts == .shared, let addresses = (try? JSONValue(parsing: text))?.array?.map(\.string),
            !addresses.contains(nil)
        else {
            return text
        }
        var namesNode = false
        let moved = addresses.compactMap(\.self).map { address -> String in
            let start = address.lastIndex { !$0.isNumber }.map(address.index(after:)) ?? address.startIndex
            let number = Int(address[start...]).map { user.name(withOwnPort: $0)?.number ?? $0 - user.basePort }
            guard let number, plan.nodeNumbers.contains(number) else { return address }
            namesNode = true
            return "\(address[..<start])\(node(NodeName(number)).port)"
        }
        // Addresses of another range of ports would lead out of this mesh.
        return namesNode ? JSONValue.array(moved.map(JSONValue.string)).bytes() : ownKnownPeers
    }
}
