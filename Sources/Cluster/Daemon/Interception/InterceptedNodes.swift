import ControlAPI
import EventLoop
import Posix

/// The nodes whose system calls this daemon answers.
final class InterceptedNodes {
    private unowned let cluster: Cluster
    /// By the pid of the node's first process. A node may have two entries while its old processes are exiting.
    private var calls: [Int32: NodeCalls] = [:]
    /// The nodes whose sockets the daemon may not inspect, with the reason.
    private var unobserved: [String: String] = [:]

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    var all: [NodeCalls] { Array(calls.values) }

    func contains(pid: Int32) -> Bool { calls[pid] != nil }

    /// What `status` says about single nodes that are not observed.
    var notes: [String] {
        unobserved.sorted { NodePair.isBefore($0.key, $1.key) }.map { node, reason in
            "the connections of \(node) are not observed until it is restarted: \(reason)"
        }
    }

    /// Spawns a node's process with the filter on its system calls.
    func spawnIntercepted(_ request: SpawnRequest, for node: String) throws(SpawnError) -> ProcessHandle {
        try request.spawnIntercepted(includingSyncs: cluster.setup.plan.wire == .all) { pid, intercepted in
            add(intercepted, of: node, pid: pid)
            calls[pid]?.shareWithWire()
        }
    }

    /// Begins to answer the calls of a process that is new, or that the wire process has kept from an earlier daemon.
    func add(_ intercepted: consuming InterceptedCalls, of node: String, pid: Int32) {
        do throws(SystemCallError) {
            let added = try NodeCalls(of: node, pid: pid, intercepted, cluster)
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
