import ClusterConfig

/// Remembers the roles whose hook `ready` has succeeded, and decides whether the hook runs again for new nodes.
///
/// Such a hook often loads sample data into a database. `down` deletes the role's nodes but keeps a database with
/// `keep_data`, so the hook must not run again just because its role has new nodes.
struct ReadyHooks {
    /// The command of each hook that has succeeded, by its role.
    private(set) var commands: [String: String]

    init(commands: [String: String] = [:]) {
        self.commands = commands
    }

    mutating func noteSuccess(of node: NodeSettings) {
        guard let role = node.role?.name, let command = node.hooks.commands[.readyOfRole] else { return }
        commands[role] = Self.text(of: command)
    }

    /// Returns the store with kept data that the hook of a new node's role might overwrite; nil if the hook may run.
    ///
    /// - Parameter changes: the request that creates the node.
    func keptStore(ofHookIn node: NodeSettings, _ changes: UpPlan, _ roles: StoreRoles, in plan: ClusterPlan)
        -> String?
    {
        guard let role = node.role?.name, let command = node.hooks.commands[.readyOfRole] else { return nil }
        let marked = roles.marked
        var stores = roles.stores(after: node.prerequisites)
        // The hook of a role with `keep_data` works on that role's own data, and perhaps on the roles before it.
        if marked.contains(role) { stores = stores.intersection(node.prerequisites).union([role]) }
        let folders = Dictionary(uniqueKeysWithValues: changes.create.map { ($0.settings.number, $0.folder) })
        let kept = changes.all.filter { store in
            let name = store.role?.name ?? ""
            // A store that starts only after the hook cannot be what the hook works on.
            return stores.contains(name) && marked.contains(name) && !store.comesAfter(node)
                && folders[store.number] != .fromTemplate
        }
        let hasRunUnderOldName = commands.contains {
            plan.role(named: $0.key) == nil && $0.value == Self.text(of: command)
        }
        if commands[role] != nil || hasRunUnderOldName { return kept.first?.role?.name }
        // A folder that is taken back may come from a cluster of which there is no record any more.
        return kept.first { folders[$0.number] != nil }?.role?.name
    }

    private static func text(of command: [String]) -> String { command.joined(separator: " ") }
}

extension ReadyHooks {
    /// Creates a record in which the hook `ready` of every role in these configurations has succeeded.
    ///
    /// State files of earlier releases do not say which hooks have run. Assuming that all have is the choice that
    /// cannot overwrite data.
    init(assumingSuccessIn plans: [ClusterPlan]) {
        self.init()
        for plan in plans {
            for role in plan.roles where role.nodes > 0 { noteSuccess(of: plan.sample(of: role)) }
        }
    }
}
