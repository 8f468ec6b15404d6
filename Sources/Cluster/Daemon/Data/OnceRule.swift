import ClusterConfig

/// Decides whether a job with `job: once` is due, which means that it may run without the user asking for it. The job is
/// due only if all its stores were created empty, and it has not succeeded on them since.
///
/// The decision depends only on the state of the stores. So the job does not run again when the user edits it or renames
/// it, or when its folder or the state file is lost.
struct OnceRule {
    struct Subject {
        let settings: NodeSettings
        let isMarked: Bool
        /// The jobs that the node's data still needs; nil if the node is about to be created.
        let pendingJobs: Set<String>?

        var role: String { settings.role?.name ?? "" }
        var isNew: Bool { pendingJobs == nil }
    }

    /// Why a job is not due.
    enum Obstacle: Equatable {
        case usedStore(String)
        case possibleData(store: String, path: String)
        /// The job itself may work on this file.
        case ownData(path: String)
    }

    /// Returns the path of a file that a node may find outside its own folder; nil if there is none.
    typealias Search = (NodeSettings) -> String?

    /// All nodes, including those that are about to be created.
    private let nodes: [Subject]
    private let storeRoles: StoreRoles
    private let findData: Search
    private let findDatabase: Search

    /// The two searches read the disk, so the rule calls them only for a job whose stores are new.
    init(_ nodes: [Subject], findData: @escaping Search = { _ in nil }, findDatabase: @escaping Search = { _ in nil }) {
        self.nodes = nodes
        storeRoles = StoreRoles(of: nodes.map(\.settings), marked: nodes.filter(\.isMarked).map(\.settings))
        self.findData = findData
        self.findDatabase = findDatabase
    }

    /// Returns the reason why a job is not due; nil if it is due. The user can still run the job by its name.
    func obstacle(to job: NodeSettings) -> Obstacle? {
        let name = job.role?.name ?? ""
        let stores = stores(of: job)
        let members = nodes.filter { stores.contains($0.role) }
        if let used = members.first(where: { $0.pendingJobs?.contains(name) == false }) { return .usedStore(used.role) }
        // A new replica may find the files that the older nodes of its role have just written, so it is not searched.
        let olderRoles = Set(members.filter { !$0.isNew }.map(\.role))
        for node in members where !olderRoles.contains(node.role) {
            guard let path = findData(node.settings) else { continue }
            return node.role == name ? .ownData(path: path) : .possibleData(store: node.role, path: path)
        }
        // If no store has `keep_data`, we do not know where the user's data is. The servers that the job comes after may
        // only be caches, and the job may really write to an SQLite file.
        guard newStore(of: job) != nil, stores.isDisjoint(with: storeRoles.marked) else { return nil }
        return findDatabase(job).map { .ownData(path: $0) }
    }

    /// Returns a store of the job whose nodes are all about to be created; nil if there is none.
    func newStore(of job: NodeSettings) -> String? {
        storeRoles.stores(after: job.prerequisites).subtracting(nodes.filter { !$0.isNew }.map(\.role)).min()
    }

    /// The roles of the jobs that are due.
    var dueJobs: Set<String> { Set(dueNodes.compactMap(\.role?.name)) }

    /// The jobs that each new node has to list as pending, by the node's number.
    var pendingJobsOfNewNodes: [Int: Set<String>] {
        var pendingJobs: [Int: Set<String>] = [:]
        for job in dueNodes {
            let stores = stores(of: job)
            for node in nodes where node.isNew && stores.contains(node.role) {
                pendingJobs[node.settings.number, default: []].insert(job.role?.name ?? "")
            }
        }
        return pendingJobs
    }

    /// The nodes of the jobs that are due.
    private var dueNodes: [NodeSettings] {
        nodes.map(\.settings).filter { $0.job == .once && !$0.runsOnRequest && obstacle(to: $0) == nil }
    }

    /// Returns the roles that have to be new for the job to run.
    private func stores(of job: NodeSettings) -> Set<String> {
        let name = job.role?.name ?? ""
        let stores = storeRoles.stores(after: job.prerequisites)
        // A job without a store may write anywhere, so all servers and the job itself have to be new.
        if stores.isEmpty { return storeRoles.servers.union([name]) }
        guard stores.isDisjoint(with: storeRoles.marked) else { return stores }
        // No earlier role has `keep_data`. The job may then fill the data of a later role that has it, or its own.
        let others = nodes.filter { $0.isMarked && ($0.settings.comesAfter(job) || $0.role == name) }
        return stores.union(others.map(\.role))
    }
}
