import ClusterConfig

/// Decides whether a job with `job: once` is due. It is due only if all its stores were created empty, and the job has
/// not succeeded on them since.
///
/// The rule asks only the stores. Nothing about the job is a reason to run it: neither an edit nor a new name, nor the
/// loss of its folder or of the state file.
struct OnceRule {
    /// What is known about the data of a node.
    enum Contents: Equatable {
        /// The node is about to be created, and will find no data.
        case empty
        /// The node is about to be created, but may find its data in this file.
        case mayHaveData(path: String)
        /// The node's data exists, and lists the jobs that it still needs.
        case existing(pendingJobs: Set<String>)

        var isOfNewNode: Bool { if case .existing = self { false } else { true } }
    }

    struct Subject {
        let settings: NodeSettings
        let isMarked: Bool
        let contents: Contents
        /// For a job, an existing database file that it may write to without any server.
        var database: String?
    }

    /// Why a job is not due.
    enum Obstacle: Equatable {
        case usedStore(String)
        case possibleData(store: String, path: String)
        /// The job itself may work on this file.
        case ownData(path: String)
    }

    /// All nodes, including those that are about to be created.
    private let nodes: [Subject]
    private let storeRoles: StoreRoles

    init(_ nodes: [Subject]) {
        self.nodes = nodes
        storeRoles = StoreRoles(of: nodes.map { ($0.settings, $0.isMarked) })
    }

    /// Returns why a job must not run unless a command names it; nil if it is due.
    func obstacle(to job: NodeSettings) -> Obstacle? {
        let name = job.role?.name ?? ""
        for store in stores(of: job).sorted() {
            let members = contents(ofRole: store)
            for contents in members {
                switch contents {
                case .empty: continue
                case .existing(let pendingJobs): if !pendingJobs.contains(name) { return .usedStore(store) }
                // A new replica may find the files that the other nodes of its role have just written.
                case .mayHaveData(let path):
                    guard members.allSatisfy(\.isOfNewNode) else { continue }
                    return store == name ? .ownData(path: path) : .possibleData(store: store, path: path)
                }
            }
        }
        // Without `keep_data`, the servers before the job may be mere caches, while its real store is a file.
        guard newStore(of: job) != nil, stores(of: job).isDisjoint(with: storeRoles.marked) else { return nil }
        return nodes.first { $0.settings.number == job.number }?.database.map { .ownData(path: $0) }
    }

    /// Returns a store of the job whose nodes are all about to be created; nil if there is none.
    func newStore(of job: NodeSettings) -> String? {
        storeRoles.stores(after: job.prerequisites).sorted().first { contents(ofRole: $0).allSatisfy(\.isOfNewNode) }
    }

    /// The nodes of the jobs that are due.
    private var dueNodes: [NodeSettings] {
        nodes.map(\.settings).filter { $0.job == .once && !$0.runsOnRequest && obstacle(to: $0) == nil }
    }

    /// The roles of the jobs that are due.
    var dueJobs: Set<String> { Set(dueNodes.compactMap(\.role?.name)) }

    /// The jobs that each new node has to list as pending, by the node's number.
    var pendingJobsOfNewNodes: [Int: Set<String>] {
        var pendingJobs: [Int: Set<String>] = [:]
        for job in dueNodes {
            let stores = stores(of: job)
            for node in nodes where node.contents.isOfNewNode && stores.contains(node.settings.role?.name ?? "") {
                pendingJobs[node.settings.number, default: []].insert(job.role?.name ?? "")
            }
        }
        return pendingJobs
    }

    /// Returns the roles that have to be new for the job to run.
    private func stores(of job: NodeSettings) -> Set<String> {
        let name = job.role?.name ?? ""
        let stores = storeRoles.stores(after: job.prerequisites)
        // A job without a store may write anywhere, so all servers and the job itself stand in.
        if stores.isEmpty { return storeRoles.servers.union([name]) }
        guard stores.isDisjoint(with: storeRoles.marked) else { return stores }
        // No earlier role keeps its data, so the job may fill the data of a later role, or its own.
        let others = nodes.filter { $0.isMarked && ($0.settings.comesAfter(job) || $0.settings.role?.name == name) }
        return stores.union(others.compactMap(\.settings.role?.name))
    }

    private func contents(ofRole role: String) -> [Contents] {
        nodes.filter { $0.settings.role?.name == role }.map(\.contents)
    }
}
