import Basics
import ControlAPI
import EventLoop
import Posix
import WireCalls

/// The nodes whose system calls this daemon answers.
final class InterceptedNodes {
    private unowned let cluster: Cluster
    /// By the pid of the node's first process. A node may have two entries while its old processes are exiting.
    private var calls: [Int32: NodeCalls] = [:]
    /// The nodes whose sockets the daemon may not inspect, with the reason.
    private var unobserved: [String: String] = [:]
    /// Whether the latest reset has allowed slow disks; nil before the first.
    var allowsSlowDisks: Bool?

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    var all: [NodeCalls] { Array(calls.values) }

    func contains(pid: Int32) -> Bool { calls[pid] != nil }

    /// Whether any process is left that has inherited its filter from this one.
    func hasProcesses(under pid: Int32) -> Bool { calls[pid]?.hasProcesses == true }

    subscript(pid pid: Int) -> NodeCalls? { Int32(exactly: pid).flatMap { calls[$0] } }

    /// What `status` says about single nodes that are not observed, or only in part.
    var notes: [String] {
        let old = calls.values.filter { !$0.isComplete }.map(\.node).sorted(by: NodePair.isBefore)
        let ofOld =
            "an earlier release has started \(ReadableText.few(old)), so datagrams from there are not observed; "
            + "start them again with: supervisor restart all --rolling"
        return unobserved.sorted(on: \.key, by: NodePair.isBefore).map { node, reason in
            "the connections of \(node) are not observed until it is restarted: \(reason)"
        } + (old.isEmpty ? [] : [ofOld])
    }

    /// Whether the daemon intercepts the syncs of new processes. Interception lets a signal interrupt `fsync`, so a
    /// temporary copy enables it only when a reset asks for it.
    var interceptsSyncs: Bool {
        cluster.pageCache != nil || cluster.setup.plan.wire == .all && allowsSlowDisks ?? !cluster.hasLives
    }

    /// Spawns a node's process with the filter on its system calls.
    func spawnIntercepted(_ request: SpawnRequest, for node: String) throws(SpawnError) -> ProcessHandle {
        let kinds =
            cluster.loopback.interceptedCalls + (interceptsSyncs ? [.sync] : [])
            + (cluster.pageCache == nil ? [] : [.file])
        cluster.pageCache?.willSpawn(node)
        return try request.spawn(intercepting: kinds) { pid, intercepted in
            add(intercepted, of: node, pid: pid, isComplete: true)
            calls[pid]?.shareWithWire()
        }
    }

    /// Begins to answer the calls of a process that is new, or that the wire process has kept from an earlier daemon.
    func add(_ intercepted: consuming InterceptedCalls, of node: String, pid: Int32, isComplete: Bool) {
        do throws(SystemCallError) {
            let added = try NodeCalls(of: node, pid: pid, isComplete: isComplete, intercepted, cluster)
            calls[pid] = added
            cluster.interception.connector.rules.processStarted(of: node)
            unobserved[node] = nil
        } catch {
            DaemonLog.write("cannot observe the connections of \(node): \(error)")
        }
    }

    /// Stops answering, because the last process that made these calls has exited.
    func remove(_ ended: NodeCalls) {
        cluster.loop.deregister(ended)
        guard calls[ended.pid] === ended else { return }
        calls[ended.pid] = nil
        unobserved[ended.node] = nil
    }

    func removeAll() { calls = [:] }

    /// Warns once that the daemon may not inspect a node's sockets, so that its connections bypass the wire.
    func markUnobserved(_ node: String, because error: SystemCallError) {
        guard unobserved[node] == nil else { return }
        unobserved[node] = "\(error)"
        let message = "\(node): its connections are not observed until it is restarted: \(error)"
        cluster.events.record(.warning, node: node, message: message)
    }
}
