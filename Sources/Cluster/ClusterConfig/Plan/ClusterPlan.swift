import Supervision

// This target turns the text of cluster.yaml and of the template into values. It opens no file; ClusterFiles does.
//
//     Plan/       ClusterPlan holds every setting, with a RolePlan for each role, and derives the NodeSettings of each node
//     Reading/    parses and validates cluster.yaml
//     Template/   fills in the placeholders of a node's files and commands, and reads `.env`
//     Files/      describes the files of nodes and programs: NameHint and FileKind tell code from data, and
//                 RecordedInputs has what a process was started with
//     Writing/    writes a plan as YAML or JSON

/// The contents of cluster.yaml, validated and with all defaults filled in.
package struct ClusterPlan: Equatable, Sendable {
    /// 1 to 63 of `a`…`z`, `0`…`9` and `-`, with no `-` at either end.
    package var name = "mesh"
    /// How many nodes `up` starts in all roles together, 1 to 1000.
    package var nodes = 3
    /// Node N listens on this port plus N.
    package var basePort = 4000
    package var hosts = HostPolicy.shared
    /// The addresses that separate hosts get. This is no key: the daemon chooses them, and keeps them in the state file.
    package var hostBlock = HostBlock.ofCopies
    /// The folder that is copied into each node's folder; absolute, or relative to the cluster's directory.
    package var template = TemplatePlan.usual
    package var worker = WorkerPlan()
    /// The entries of `roles`, in the order of the file.
    package var roles: [RolePlan] = []
    /// The roles of existing nodes, by number. This is no key: a command learns them from the running cluster.
    package var rolesOfNodes: [NodeName: NodeRole] = [:]
    /// Nil unless the nodes speak Maelstrom's protocol.
    package var maelstrom: MaelstromPlan?
    /// Lists of the cluster's nodes, by the name that a placeholder such as `{{list.members}}` contains.
    package var lists: [String: NodeList] = [:]
    package var wire = WirePolicy.on
    package var signalGuard = SignalGuardPolicy.on
    /// What stays open to the processes of a temporary cluster.
    package var allowedOutside: [OutsideEntry] = []
    /// Whether the daemon follows what the nodes have not synchronised, so that a power cut can lose it.
    package var allowsPowerCuts = false
    /// The port of the page that shows the mesh in a browser; nil for no page. No node has this port.
    package var pagePort: Int? = 4000
    package var pageAccess = PageAccess()
    /// The sections `restart`, `stop` and `health`.
    package var lifecycle = LifecyclePolicy()
    /// The command that succeeds once a node is ready; nil to look at its port instead.
    package var readiness: [String]?
    /// The paths and patterns of the files that the nodes depend on; nil to derive them from the command.
    package var sources: [String]?
    /// Whether `down` spares the nodes' folders; nil leaves each node as it was marked before.
    package var keepsData: Bool?
    package var hooks = HookPlan()
    package var logs = LogPolicy()
    package var mesh = MeshPolicy()
    package var network = NetworkPlan()
    /// Settings of single nodes, by node number.
    package var overrides: [NodeName: NodeOverride] = [:]
    /// What is valid in the file, but may be a mistake; each with line and column.
    package var warnings: [String] = []
    /// The names of the variables that the file and its `env_file`s refer to.
    package var variableNames: Set<String> = []

    package init() {}

    /// The commands that run besides the nodes' programs, each with its key in cluster.yaml.
    package var commands: [(key: String, command: [String])] {
        allRoles.flatMap(\.commands) + hooks.commands(named: roles.isEmpty ? [.setup] : [.setup, .ready])
            + (mesh.validator.map { [(MeshPolicy.validatorKey, $0)] } ?? [])
    }

    /// Whether any role has the hook `init`. The nodes of the others then have their names as ids.
    package var givesIDs: Bool { hooks.givesIDs || roles.contains(where: \.hooks.givesIDs) }
    package var hasHooks: Bool { !hooks.commands.isEmpty || roles.contains { !$0.hooks.commands.isEmpty } }

    /// The number of the node that serves as the template, or nil. With `template: node-1` the user's own folder runs as
    /// node-1, and the other nodes are its clones.
    package var original: NodeName? { template.isOriginal ? .first : nil }

    package static func isOriginal(_ template: String) -> Bool {
        template.split(separator: "/").filter { $0 != "." } == ["node-1"] && !template.hasPrefix("/")
    }
}

/// How browsers outside this machine or container reach the page. By default they do not.
package struct PageAccess: Equatable, Sendable {
    package enum Addresses: String, CaseIterable, Sendable {
        case loopback, all
    }

    package var listen = Addresses.loopback
    /// Where browsers find the page besides localhost, such as `https://mesh.example.org` behind a proxy.
    package var origins: [String] = []

    package init() {}

    /// Whether the page is for browsers on this machine only.
    package var isLocal: Bool { listen == .loopback && origins.isEmpty }
}

/// What a node runs, unless its ``NodeOverride`` says otherwise.
package struct WorkerPlan: Equatable, Sendable {
    /// The program and its arguments; never empty.
    package var command = NodeProgram.builtIn
    /// Environment variables of every node. They override the supervisor's own and those in the node's `.env`.
    package var environment: [String: String] = [:]
    /// The files with further variables, which ``environment`` overrides; absolute, or relative to the cluster's directory.
    package var environmentFiles: [String] = []
    /// The working directory, likewise; nil for the node's own folder.
    package var directory: String?
    /// The host name, which needs separate hosts; nil for the node's name.
    package var hostName: String?
    package var publish: [PublishedPort] = []
    /// The port of every node, which needs separate hosts; nil if each has its own.
    package var port: Int?
    /// A role's ports, if `port` gives each of its nodes another one. ``port`` is then nil.
    package var portByIndex: Progression?
    /// The names of each node's additional ports.
    package var ports: [String] = []
    /// Their numbers, if cluster.yaml gives them. That needs separate hosts, too.
    package var portNumbers: [String: Int] = [:]
    /// Whether programs write to a terminal. Many then write each line at once, not a block of lines.
    package var usesTerminal = false
    /// Whether programs have a standard input that `supervisor attach` writes to.
    package var takesInput = false
    /// Whether programs of the user's own report themselves over a link, as the built-in node does.
    package var reports = false

    package init() {}
}

/// Commands that run when the cluster changes.
package struct HookPlan: Equatable, Sendable {
    /// When a command runs, and in which node.
    package enum Name: String, CaseIterable, Sendable {
        /// Once in each new node, before any of them starts. It prints the node's id.
        case initialise = "init"
        /// Once, in the directory of a new cluster, when its nodes have their ids and before any of them starts.
        case setup
        /// Once, in the first node of a role, when the role's first nodes are ready.
        case readyOfRole
        /// Once, in the first node, when all nodes of a new cluster are ready.
        case ready
        /// In an added node, before it starts.
        case adding
        /// In an added node, when it is ready.
        case added
        /// In a node that is about to be stopped and removed.
        case removed

        static let ofCluster = allCases.filter { $0 != .readyOfRole }
        static let ofRole = allCases.filter { $0 != .setup && $0 != .ready }

        /// The key under `hooks`.
        package var key: String { self == .readyOfRole ? Self.ready.rawValue : rawValue }
    }

    package var commands: [Name: [String]] = [:]
    /// How long a command may take.
    package var timeout: Duration = .seconds(30)
    /// The command that makes the program. It runs in the cluster's directory, not in a node.
    package var build: [String]?
    package var buildTimeout: Duration = .seconds(600)

    package init() {}

    package var givesIDs: Bool { commands[.initialise] != nil }

    func commands(named names: [Name]) -> [(key: String, command: [String])] {
        names.compactMap { name in commands[name].map { ("hooks.\(name.key)", $0) } }
    }
}

/// Whether the nodes share the machine's addresses, or each has one of its own.
package enum HostPolicy: String, CaseIterable, Sendable {
    case shared, separate
}

/// Whether the connections between nodes pass through the wire.
package enum WirePolicy: String, CaseIterable, Sendable {
    /// If any node runs a program of the user's own.
    case on
    case off
    /// Even if all nodes are built in.
    case all
}

/// Which programs are traced, so that a signal cannot make a call fail that the wire has suspended.
package enum SignalGuardPolicy: String, CaseIterable, Codable, Sendable {
    /// Traces the programs that handle SIGCHLD, SIGIO or the signal of a timer that they set. In the temporary cluster
    /// of a hunt or of `run`, this setting acts like ``all``.
    case on
    case off
    /// Also traces the programs that handle signals from other processes, such as SIGHUP and SIGUSR1.
    case all
}

/// How much of each log is kept.
package struct LogPolicy: Equatable, Sendable {
    /// A log is rotated when it reaches this size, 4 KiB to 1 TiB.
    package var maxSizeBytes = 10 << 20
    /// How many rotated files are kept, 0 to 100.
    package var keep = 3

    package init() {}
}

/// The topology of the mesh and the durability of its transactions.
package struct MeshPolicy: Equatable, Sendable {
    /// The numbers of the nodes that every node knows when it starts; distinct, in the order of the file.
    package var knownPeers = MeshPolicy.usualKnownPeers
    package var topology = Topology.full
    /// How many peers a node of a partial mesh has, one of ``degrees``.
    package var degree = 8
    package var durability = Durability.normal
    /// The command with which each built-in node checks the transactions that enter the mesh there.
    package var validator: [String]?
    package var links = Links.auto
    package var start = StartOrder.together
    /// The web origins, such as `https://example.org`, whose pages may connect to the nodes.
    package var allowedOrigins: [String] = []

    static let usualKnownPeers = [NodeName(1), NodeName(3)]
    package static let validatorKey = "mesh.validate"
    /// The valid degrees of a partial mesh: below 3 it would fall apart.
    package static let degrees = 3...64

    package enum Topology: String, CaseIterable, Sendable {
        /// Every node is linked to every other.
        case full
        /// Every node is linked to ``MeshPolicy/degree`` others.
        case partial
    }

    /// Which links the user's own programs make. The mesh is formed when these exist.
    package enum Links: String, CaseIterable, Sendable {
        /// Found out by watching the programs.
        case auto
        /// Every node is linked to every other.
        case full
        /// Every node can reach every other through the links.
        case connected
        case none
    }

    package enum StartOrder: String, CaseIterable, Sendable {
        case together
        /// Each node starts when the one before it is ready.
        case inTurn = "in turn"
        /// No node and no connection waits for a peer that is starting: the programs dial again by themselves.
        case independent
    }

    /// When a transaction is synced to the disk.
    package enum Durability: String, CaseIterable, Sendable {
        /// Before it is acknowledged, on the node that acknowledges it. Its peers sync a moment later.
        case normal
        /// On every node, before that node passes it on or lets anybody read it.
        case strict
    }

    package init() {}
}

/// The settings of a single node that differ from the others'. A setting that is nil is left to the node's role.
package struct NodeOverride: Equatable, Sendable {
    /// Whether the node accepts connections; a private node only dials others.
    package var isPublic: Bool? = true
    package var nat: NATKind?
    package var region: Region?
    package var uplinkBytesPerSecond: Int?
    package var downlinkBytesPerSecond: Int?
    /// Whether the node speaks WebSocket; one that does not speaks plain HTTP and must be public.
    package var usesWebSocket: Bool? = true
    /// The port that replaces the node's default port. It does not affect the named ports.
    package var port: Int?
    /// The program and its arguments, if it is not that of ``WorkerPlan``; never empty.
    package var command: [String]?
    /// Environment variables that override the worker's.
    package var environment: [String: String] = [:]

    package init() {}

    package var canBeDialled: Bool { isPublic != false && nat == nil }

    /// Fills each unset network setting with the role's value.
    func completed(by role: NodeOverride) -> NodeOverride {
        var complete = self
        complete.isPublic = isPublic ?? role.isPublic
        complete.usesWebSocket = usesWebSocket ?? role.usesWebSocket
        complete.nat = nat ?? role.nat
        complete.region = region ?? role.region
        complete.uplinkBytesPerSecond = uplinkBytesPerSecond ?? role.uplinkBytesPerSecond
        complete.downlinkBytesPerSecond = downlinkBytesPerSecond ?? role.downlinkBytesPerSecond
        return complete
    }
}
