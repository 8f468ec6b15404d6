extension HookPlan {
    private static let nodeKeys: ConfigKeys = [
        ("init", "Runs once in each new node before it starts, and prints its id."),
        ("adding", "Runs in an added node before it starts."),
        ("added", "Runs in an added node when it is ready."),
        ("removed", "Runs in a node that is about to be stopped and removed."),
        ("timeout", "How long each hook but the build may take."),
    ]
    private static let clusterKeys: ConfigKeys = [
        ("build", "Runs in the cluster's directory before nodes are started, such as [make]."),
        ("build_timeout", "How long the build may take."),
        ("setup", "Runs once in the directory of a new cluster, after `init` and before any node starts."),
        ("ready", "Runs once in the first node, when all nodes of a new cluster are ready."),
    ]
    private static let roleKeys: ConfigKeys = [
        ("ready", "Runs once in the role's first node, when its first nodes are ready.")
    ]

    init(in file: ConfigSection) {
        self.init()
        let section = file.section("hooks", keys: Self.clusterKeys + Self.nodeKeys)
        read(Name.ofCluster, in: section)
        build = section.command("build", example: "[make]")
        buildTimeout = section.value("build_timeout", as: .duration(ConfigLimits.period), default: buildTimeout)
    }

    init(inRole role: ConfigSection, defaults: HookPlan) {
        self = defaults
        read(Name.ofRole, in: role.section("hooks", keys: Self.roleKeys + Self.nodeKeys))
    }

    private mutating func read(_ names: [Name], in section: ConfigSection) {
        for name in names { commands[name] = section.command(name.key, example: "[redis-cli, ping]") ?? commands[name] }
        timeout = section.value("timeout", as: .duration(ConfigLimits.period), default: timeout)
    }
}
