import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls

/// The nodes whose system calls this daemon answers, and what their ``NodeCalls`` need for that.
final class InterceptedNodes {
    let loop: EventLoop
    let book: SocketBook
    let layout: Layout
    let endpoints: Endpoints
    let wire: WireSupervisor
    let connector: Connector
    let traps: TrapRequests
    let report: (NetworkEvent) -> Void
    /// Nil unless power cuts are allowed.
    var pageCache: PageCache?
    /// The further kinds of call that the filter of a new process intercepts, for file traps and failing disks.
    var addedCalls: [InterceptedCall.Kind] = []
    var interrupted = InterruptedNodes()
    /// Whether the cluster is the copy of a hunt or a test.
    var isInCopy = false
    private let guardPolicy: SignalGuardPolicy
    /// By the pid of the node's first process. A node may have two entries while its old processes are exiting.
    private var calls: [Int32: NodeCalls] = [:]
    /// The nodes whose sockets the daemon may not inspect, with the reason.
    private var unobserved: [NodeName: String] = [:]

    init(
        _ connector: Connector,
        _ wire: WireSupervisor,
        _ traps: TrapRequests,
        _ layout: Layout,
        _ guardPolicy: SignalGuardPolicy
    ) {
        self.guardPolicy = guardPolicy
        self.layout = layout
        self.connector = connector
        self.wire = wire
        self.traps = traps
        loop = connector.loop
        book = connector.book
        endpoints = connector.endpoints
        report = connector.report
    }

    /// Nil if the shared memory could not be allocated. Nodes still run, because only crash recovery needs that memory.
    private(set) lazy var firstCall: FirstCall? = {
        var call: FirstCall?
        DaemonLog.noting { call = try FirstCall() }
        return call
    }()

    var all: [NodeCalls] { Array(calls.values) }

    subscript(pid pid: Int) -> NodeCalls? { Int32(exactly: pid).flatMap { calls[$0] } }

    /// What `status` says about single nodes that are not observed.
    var notes: [Sentence] {
        unobserved.sorted(on: \.key).map { node, reason -> Sentence in
            "the connections of \(node: node) are not observed until it is restarted: \(reason)"
        }
    }

    /// Spawns a node's process with the filter on its system calls.
    func spawn(_ request: SpawnRequest, for node: NodeName, interceptingSyncs: Bool) throws(SpawnError) -> ProcessHandle
    {
        let signalGuard = newGuard(for: node, interceptingSyncs: interceptingSyncs)
        pageCache?.willSpawn(node, interceptingWrites: addedCalls.contains(.write))
        // In a copy, an interruption matters until the test or the life has ended.
        if !isInCopy { interrupted.forget(node) }
        return try request.spawn(intercepting: signalGuard.kinds) { pid, intercepted in
            add(intercepted, signalGuard, of: node, pid: pid)
            calls[pid]?.shareWithWire()
        }
    }

    private func newGuard(for node: NodeName, interceptingSyncs: Bool) -> SignalGuard {
        // File calls are intercepted to record refused writes, which a program may not report. That needs the signal
        // guard, because a signal could otherwise make an intercepted `open` fail with EINTR.
        let watchesWrites =
            book.loopback.seal?.kind != nil && guardPolicy != .off && endpoints[node]?.settings.isBuiltIn != true
        let kinds =
            book.loopback.interceptedCalls + (interceptingSyncs ? [.sync] : [])
            + (pageCache != nil || watchesWrites ? [.file] : [])
            + addedCalls + [.outputMode]
        return SignalGuard(guardPolicy, isInCopy: isInCopy, beside: kinds)
    }

    /// Takes the calls of a process that the wire process has kept from an earlier daemon.
    func takeBack(_ descriptors: inout ReceivedDescriptors, of node: NodeName, pid: Int) {
        guard let pid = Int32(exactly: pid) else { return }
        guard let descriptor = descriptors.take() else {
            return DaemonLog.write("cannot observe the connections of \(node): too many open files; raise `ulimit -n`")
        }
        pageCache?.loseTrack(of: node, because: "an earlier daemon has started its process")
        add(InterceptedCalls(descriptor), newGuard(for: node, interceptingSyncs: true), of: node, pid: pid)
        calls[pid]?.signalGuard.adopt(processesUnder: pid)
    }

    private func add(
        _ intercepted: consuming InterceptedCalls,
        _ signalGuard: SignalGuard,
        of node: NodeName,
        pid: Int32
    ) {
        do throws(SystemCallError) {
            calls[pid] = try NodeCalls(of: node, pid: pid, intercepted, signalGuard, among: self)
            connector.rules.processStarted(of: node)
            unobserved[node] = nil
        } catch {
            DaemonLog.write("cannot observe the connections of \(node): \(error)")
        }
    }

    /// Stops answering, because the last process that made these calls has exited.
    func remove(_ ended: NodeCalls) {
        loop.deregister(ended)
        guard calls[ended.pid] === ended else { return }
        calls[ended.pid] = nil
        unobserved[ended.node] = nil
    }

    func removeAll() { calls = [:] }

    /// Warns once that the daemon may not inspect a node's sockets, so that its connections bypass the wire.
    func markUnobserved(_ node: NodeName, because error: SystemCallError) {
        guard unobserved[node] == nil else { return }
        unobserved[node] = "\(error)"
        report(.warning("its connections are not observed until it is restarted: \(error)", node: node))
    }
}
