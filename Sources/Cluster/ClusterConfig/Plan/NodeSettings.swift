import Basics
import Supervision

extension NodeName {
    /// The node numbers for which there is a port above `basePort`.
    ///
    /// - Parameter named: the number of named ports per node.
    static func numbers(basePort: Int, named: Int = 0) -> ClosedRange<Int> {
        1...max(1, min(ConfigLimits.nodes, ConfigLimits.port - basePort - named * NamedPort.distance))
    }
}

/// Returns the lowest numbers that are not taken, in ascending order. They may exceed ``ClusterPlan/nodeNumbers``.
package func nextFreeNumbers(count: Int, taken: Set<Int>) -> [Int] {
    Array((1...).lazy.filter { !taken.contains($0) }.prefix(count))
}

/// An additional port of a node.
package struct NamedPort: Equatable, Sendable {
    /// The distance between two ports of a node. It is the highest node number, so no two nodes get the same port.
    package static let distance = ConfigLimits.nodes

    package let name: String
    package let port: Int

    /// The environment variable that contains the port, such as `PORT_CLIENT`.
    package var variable: String { "PORT_\(name.uppercased())" }
}

/// The program of a node, as cluster.yaml names it.
package struct NodeProgram: Hashable, Sendable {
    /// The command of the worker that comes with the supervisor.
    static let builtIn = [builtInName]
    package static let builtInName = "node-worker"

    /// The program and its arguments; never empty.
    package var command = NodeProgram.builtIn
    /// The key in cluster.yaml that names it, such as `overrides.node-4.command`, for error messages.
    package var key = "worker.command"

    package init() {}

    package init(command: [String], key: String) {
        self.command = command
        self.key = key
    }

    /// Whether this is the worker that comes with the supervisor and reports to it, not a program of the user's own.
    package var isBuiltIn: Bool { command == Self.builtIn }
}

/// The specification of one node: all that the plan says about it, with its placeholders unfilled.
///
/// Sections of the plan are held whole, so that a new key in them is compared and recorded without further code.
package struct NodeSettings: Equatable, Sendable {
    /// How the daemon talks to the program.
    package enum Driver: Equatable, Sendable {
        case reporting, observed
        case piped(MaelstromPlan)
    }

    /// What the hook `init` prints in the node.
    package enum ID: Equatable, Sendable {
        /// The cluster has no such hook.
        case unused
        case awaited
        case known(String)

        /// The value of the placeholder. An awaited id is empty, so that texts can be checked before the hook runs.
        package var placeholderValue: String? {
            switch self {
            case .unused: nil
            case .awaited: ""
            case .known(let id): id
            }
        }
    }

    package var name: NodeName
    /// The node's name in exported files, such as `web-1`; nil outside an export.
    package var exportedName: String?
    /// Nil in a cluster without `roles`.
    package var role: NodeRole?
    /// The roles whose nodes start before this one, and stop after it.
    package var prerequisites: Set<String>
    /// When the node runs, if it is a job; nil for a server.
    package var job: JobKind?
    /// Whether the node runs to its end. A job is not a member of the mesh.
    package var isJob: Bool { job != nil }
    /// Whether the node is a job whose role has `nodes: 0`.
    package var runsOnRequest = false
    /// Whether the node runs a program of the user's in a role beside one of built-in nodes. It is then a *client* of the
    /// mesh, unless it turns out to take part in the gossip.
    package var isBesideMesh = false
    /// `localhost`, or the node's own address with separate hosts.
    package var host = NodeSettings.sharedHost
    package var port: Int
    /// `ws://localhost:4003`, or `http://localhost:4003` without WebSocket. Other nodes may be unable to dial it.
    package var address: String
    package var place: NetworkPlace
    package var usesWebSocket: Bool
    /// The section `worker`, with the node's role and its override applied.
    package var worker: WorkerPlan
    var commandKey: String
    /// The port that the node would have without a port of its own; nil unless its override or its index sets ``port``.
    package var usualPort: Int?
    package var id = ID.unused
    /// Whether the node was added with `--private`, whatever the configuration says.
    package var isPrivateByRequest: Bool
    package var template: TemplatePlan
    package var lists: [String: NodeList]
    package var lifecycle: LifecyclePolicy
    package var readiness: [String]?
    package var sources: [String]?
    package var keepsData: Bool?
    package var hooks: HookPlan
    package var mesh: MeshPolicy
    package var maelstrom: MaelstromPlan?

    package static let sharedHost = "localhost"

    package var program: NodeProgram {
        get { NodeProgram(command: worker.command, key: commandKey) }
        set { (worker.command, commandKey) = (newValue.command, newValue.key) }
    }

    package var driver: Driver {
        maelstrom.map(Driver.piped) ?? (isBuiltIn || worker.reports && !isJob ? .reporting : .observed)
    }
    /// The key of cluster.yaml that gives the node a port of its own.
    package var portKey: String {
        role.flatMap { worker.portByIndex?[$0.index] == port ? "roles.\($0.name).port" : nil }
            ?? "overrides.\(name).port"
    }

    package var isBuiltIn: Bool { worker.command == NodeProgram.builtIn }
    /// The command of `mesh.validate`, if the node runs it.
    package var validator: [String]? { isBuiltIn ? mesh.validator : nil }
    /// Whether the node's own processes run code of the user's.
    package var runsUsersCode: Bool { !isBuiltIn || mesh.validator != nil }
    /// Whether other nodes may start with this one as a known peer. A possible client is one only if the user says so.
    package var canBeKnownPeer: Bool {
        let isChosen = mesh.knownPeers != MeshPolicy.usualKnownPeers && mesh.knownPeers.contains(name)
        return place.canBeDialled && !isJob && (!isBesideMesh || isChosen)
    }
    package var environment: [String: String] { worker.environment }
    package var isPublic: Bool { place.isPublic }
    package var awaitsID: Bool { id == .awaited }
    /// `node-2 (web)`, or only the name in a cluster without roles.
    package var nameWithRole: String { name.text + (role.map { " (\($0.name))" } ?? "") }
    /// The working directory of its processes; absolute, or relative to the cluster's directory.
    package var workingDirectory: String { worker.directory.map(filledAlone) ?? folderName }
    /// The value of `{{name}}`.
    package var folderName: String { exportedName ?? name.text }
    /// The host name that cluster.yaml gives to the node.
    package var configuredHostName: String? { worker.hostName.map(filledAlone) }

    /// Fills the placeholders of a text that names no other node. The parser has checked them.
    func filledAlone(_ text: String) -> String { (try? values(among: []).fill(text, in: .list)) ?? text }

    package func comesAfter(_ other: NodeSettings) -> Bool {
        other.role.map { prerequisites.contains($0.name) } ?? false
    }

    /// The additional ports. A port without a configured number has a fixed offset from the node's default port.
    package var namedPorts: [NamedPort] {
        worker.ports.enumerated().map {
            NamedPort(name: $1, port: worker.portNumbers[$1] ?? (usualPort ?? port) + ($0 + 1) * NamedPort.distance)
        }
    }

    /// All ports on which the node may listen. Only the built-in node is known not to listen when it is private.
    package var listeningPorts: [Int] { isJob ? [] : (isPublic || !isBuiltIn ? [port] : []) + namedPorts.map(\.port) }
}

extension ClusterPlan {
    /// The node numbers of this cluster: 1 to 1000, as long as there are ports.
    package var nodeNumbers: ClosedRange<Int> { NodeName.numbers(basePort: basePort, named: derivedPortCount) }

    /// The nodes that cluster.yaml declares. Nodes that were added with `add` are not included.
    package var nodeNames: [NodeName] { NodeName.upTo(nodes) }

    /// Returns whether ``nodeNames`` contains a node, without building that list.
    package func contains(_ name: NodeName) -> Bool { name.number >= 1 && name.number <= nodes }

    /// The most named ports of a node that follow from `base_port`.
    var derivedPortCount: Int { allRoles.map(\.worker.derivedPortCount).max() ?? 0 }

    /// The addresses of the nodes; nil if they share those of the machine.
    package var separateHosts: HostBlock? { hosts == .separate ? hostBlock : nil }

    /// - Precondition: the node's number is in ``nodeNumbers``.
    package func node(_ name: NodeName) -> NodeSettings { node(name, as: role(of: name)) }

    /// - Parameters:
    ///   - role: the node's role. If cluster.yaml does not have it, the node gets the keys outside of `roles`.
    ///   - isPrivate: whether the node was added with `--private`.
    ///   - earlier: the port that the node still has, whatever cluster.yaml says.
    package func node(_ name: NodeName, as role: NodeRole?, isPrivate: Bool = false, port earlier: Int? = nil)
        -> NodeSettings
    {
        let kind = roles.first { $0.name == role?.name } ?? unnamedRole
        let override = overrides[name]?.completed(by: kind.network) ?? kind.network
        let host = separateHosts?.host(of: name) ?? NodeSettings.sharedHost
        let usualPort = kind.worker.port ?? basePort + name.number
        let ownPort = override.port ?? kind.worker.portByIndex?[role?.index ?? name.number]
        let port = earlier ?? ownPort ?? usualPort
        let usesWebSocket = override.usesWebSocket != false
        var place = network.place(of: name, override)
        if isPrivate { place.isPublic = false }
        var own = kind.worker
        own.command = override.command ?? own.command
        own.environment.merge(override.environment) { _, overriding in overriding }
        let section = kind.name.flatMap { kind.worker.command == worker.command ? nil : "roles.\($0)" } ?? "worker"
        var settings = NodeSettings(
            name: name,
            role: role,
            prerequisites: kind.prerequisites,
            job: kind.job,
            runsOnRequest: kind.isJob && kind.nodes == 0,
            isBesideMesh: hasBuiltInRole && !kind.isBuiltIn && own.command != NodeProgram.builtIn && !own.reports,
            host: host,
            port: port,
            address: "\(usesWebSocket ? "ws" : "http")://\(host):\(port)",
            place: place,
            usesWebSocket: usesWebSocket,
            worker: own,
            commandKey: override.command == nil ? "\(section).command" : "overrides.\(name).command",
            usualPort: ownPort == nil ? nil : usualPort,
            id: givesIDs ? .awaited : .unused,
            isPrivateByRequest: isPrivate,
            template: kind.template,
            lists: lists,
            lifecycle: kind.lifecycle,
            readiness: kind.readiness,
            sources: kind.sources,
            keepsData: kind.keepsData,
            hooks: kind.hooks,
            mesh: mesh,
            maelstrom: maelstrom
        )
        if kind.template.differsByNode { settings.template = kind.template.filled(for: settings) }
        return settings
    }

    /// Whether cluster.yaml has the node's role. A node outlives its role until the user removes it.
    package func hasRole(of node: NodeSettings) -> Bool {
        roles.isEmpty ? node.role == nil : roles.contains { $0.name == node.role?.name }
    }

    /// Returns the port that cluster.yaml gives to this node alone, in its override or by its index.
    package func ownPort(of name: NodeName) -> Int? {
        overrides[name]?.port ?? role(of: name).flatMap { role(named: $0.name)?.worker.portByIndex?[$0.index] }
    }

    /// Returns the node with this ``ownPort(of:)``; nil if there is none.
    package func name(withOwnPort port: Int) -> NodeName? {
        let names = roles.contains { $0.worker.portByIndex != nil } ? NodeName.upTo(nodes) : []
        return (names + overrides.keys).filter { ownPort(of: $0) == port }.min()
    }

    /// Returns an error message if the port in a node's override has another use; otherwise nil.
    package func portClash(of node: NodeSettings, among nodes: @autoclosure () -> [NodeSettings]) -> String? {
        guard node.usualPort != nil else { return nil }
        let setting = "\(node.portKey) is \(node.port)"
        if let named = node.namedPorts.first(where: { $0.port == node.port }) {
            return "\(setting), which is also its port '\(named.name)'; choose another"
        }
        guard hosts == .shared else { return nil }
        if node.port == pagePort { return "\(setting), the port of the web page; choose another, or set ui.port" }
        let other = nodes().first { $0.name != node.name && $0.listeningPorts.contains(node.port) }
        guard let other else { return nil }
        if let leftover = [node, other].first(where: { !hasRole(of: $0) }), let role = leftover.role {
            return "the port \(node.port) is still taken by the node of the role `\(role.name)`. "
                + "You have deleted that role from this file, but its node still exists. "
                + "Choose another port, or remove the old node and keep its folder with: "
                + "supervisor remove \(role.name) --keep"
        }
        return "\(setting), but \(other.name) needs that port too; "
            + "choose another port, or add `hosts: separate` to give each node its own IP address"
    }

    /// Whether any node, existing or not, is configured to run a program of the user's own.
    package var runsOwnPrograms: Bool {
        allRoles.contains { $0.worker.command != NodeProgram.builtIn }
            || overrides.values.contains { $0.command ?? NodeProgram.builtIn != NodeProgram.builtIn }
    }

    /// The links that the mesh should have. Those of built-in nodes follow from the topology, and nodes of several roles
    /// rarely all link with each other.
    package var expectedLinks: MeshPolicy.Links {
        guard carrier.hasConnections else { return .none }
        return !runsOwnPrograms ? .full : allowsIdleNodes ? .connected : mesh.links
    }

    /// Whether the mesh may form although a node has no link, as a dashboard has that nobody calls.
    package var allowsIdleNodes: Bool {
        runsOwnPrograms && mesh.links == .auto && memberRoles.count > 1 && !hasBuiltInRole
    }

    /// Whether one of the roles has built-in nodes. The mesh then consists of those, and of the programs that join them.
    package var hasBuiltInRole: Bool { roles.contains { $0.isBuiltIn && $0.nodes > 0 } }

    /// The roles that are members of a built-in mesh from their start; nil unless another role may be a client.
    package var rolesOfBuiltInMesh: Set<String>? {
        let certain = memberRoles.filter { !sample(of: $0).isBesideMesh }
        return certain.count == memberRoles.count ? nil : Set(certain.compactMap(\.name))
    }

    /// Whether connections between nodes are to pass through the wire: a program of the user's own applies no faults.
    package var observesConnections: Bool {
        wire == .all
            || (runsOwnPrograms && carrier.hasConnections || hosts == .separate || allowsPowerCuts || hasNetwork
                || publishesPorts)
                && wire == .on
    }

    /// Whether the daemon finds the links and messages of all nodes itself. A node's report and an observation of the
    /// same link could disagree, so one observed node is enough for that.
    package var observesLinks: Bool { (runsOwnPrograms || observesConnections) && !reports }

    /// Whether all programs report their links and messages themselves.
    package var reports: Bool { allRoles.allSatisfy(\.worker.reports) }

    /// Whether a wire process runs. A carrier may need one even with `wire: off`, and no interception.
    package var needsWireProcess: Bool { observesConnections || carrier.needsWireProcess }

    /// Returns the addresses that a node knows when it starts.
    ///
    /// These are the configured known peers that exist. If that leaves none but the node itself, it would never find the
    /// others, so the two lowest other nodes are added.
    ///
    /// - Parameter existing: the nodes to choose from. The caller leaves out nodes that were added with `add --private`.
    package func knownPeers(of name: NodeName, existing: some Sequence<NodeName>) -> [String] {
        knownNodes(of: name, existing: existing).map { node($0).address }
    }

    /// Returns the nodes that a node knows when it starts.
    package func knownNodes(of name: NodeName, existing: some Sequence<NodeName>) -> [NodeName] {
        let reachable = existing.filter {
            roles.isEmpty ? overrides[$0]?.canBeDialled ?? true : node($0).canBeKnownPeer
        }
        return mesh.knownNodes(of: name, reachable: reachable)
    }
}

extension MeshPolicy {
    private static let substitutePeers = 2

    package func knownNodes(of name: NodeName, reachable: some Sequence<NodeName>) -> [NodeName] {
        var known = knownPeers.filter { reachable.contains($0) }
        if known.allSatisfy({ $0 == name }) {
            known += Set(reachable).subtracting([name]).sorted().prefix(Self.substitutePeers)
        }
        return known
    }
}

extension WorkerPlan {
    /// How many named ports follow from `base_port`.
    var derivedPortCount: Int { port == nil && portNumbers.isEmpty ? ports.count : 0 }
}

extension NodeSettings {
    /// The `NODE_ID` that cluster.yaml gives to a program of the user's own, in place of the node's name.
    package var ownID: String? { isBuiltIn ? nil : environment["NODE_ID"] }
}

extension NodeSettings {
    /// Returns the variables that stand for the keys of `mesh`.
    ///
    /// The user's program may use a variable such as ALLOWED_ORIGINS for its own purpose. So if the user has set the
    /// variable, and the matching key of `mesh` has its default value, the user's value is kept.
    package func meshVariables(besides own: [String: String]) -> [String: String] {
        let usual = MeshPolicy()
        var variables: [String: String] = [:]
        func add(_ name: String, _ value: String, isUsual: Bool) {
            if isBuiltIn || !isUsual || own[name] == nil { variables[name] = value }
        }
        add("TOPOLOGY", mesh.topology.rawValue, isUsual: mesh.topology == usual.topology)
        add("DEGREE", String(mesh.degree), isUsual: mesh.degree == usual.degree)
        add("DURABILITY", mesh.durability.rawValue, isUsual: mesh.durability == usual.durability)
        add("ALLOWED_ORIGINS", mesh.allowedOrigins.joined(separator: ","), isUsual: mesh.allowedOrigins.isEmpty)
        variables["VALIDATE"] = validator?.map(ReadableText.forShell).joined(separator: " ")
        return variables
    }
}
