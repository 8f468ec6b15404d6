import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import HuntModel
import Posix
import Supervision
import WireCalls
import Workload

/// A running cluster, the user's own or a copy, with a client that writes to its nodes and reads from them.
package final class LiveCluster {
    package let plan: HuntPlan
    package let waits: Waits
    package let loop: HuntLoop
    package let client: WorkloadClient
    package let control: ControlClient
    /// The labels of the nodes that the cluster had at the beginning.
    package let labels: NodeLabels
    /// The instant from which the times of calls count.
    package let origin: Instant

    /// Returns nil unless reads have to tell what the nodes hold.
    package convenience init?(ifDescribed client: ControlClient, _ invocation: Invocation) throws(Failure) {
        // The status of a large mesh is long, so the files decide first. A mistake in them is reported below, if it matters.
        guard try HuntPlan.exists(in: client.layout) || (try? client.layout.loadPlan())?.carrier.hasConnections != true
        else { return nil }
        let status = try client.status()
        guard !status.holdsTransactions, let plan = try HuntPlan.describing(status, in: client.layout) else {
            return nil
        }
        // Empty pools, and programs without links, count as converged if there is nothing to compare.
        if !plan.showsWrites, status.takesTransactions, status.hasPools || status.progress.isLinkless { return nil }
        try self.init(plan, status, in: client.layout, invocation)
    }

    package init(
        _ plan: HuntPlan,
        _ status: ClusterStatus,
        in layout: Layout,
        _ invocation: Invocation,
        since origin: Instant = MonotonicClock.now()
    ) throws(Failure) {
        var plan = plan
        // The daemon chooses the addresses of separate hosts, so cluster.yaml does not have them.
        if case .ipv4(let address, _) = status.nodes.first.flatMap({ SocketAddress(literal: $0.host, port: 0) }) {
            plan.cluster.hostBlock = HostBlock(base: address)
        }
        plan.cluster.rolesOfNodes = status.roles
        let enclosure = try reporting(TemporaryRoot(around: layout)).map { root throws(Failure) in
            try reporting(Enclosure(describedIn: root.path))
        }
        if enclosure == nil { try Self.requireSameAddresses(in: plan.cluster, as: status) }
        let copy = enclosure.flatMap { Loopback.Copy(in: $0, directory: layout.directory) }
        let loopback = Loopback(hosts: plan.cluster.separateHosts, copy: copy, seal: enclosure?.seal)
        CurrentProcess.raiseDescriptorLimit()
        self.plan = plan
        self.origin = origin
        labels = NodeLabels(status)
        let names = status.servers.map(\.name)
        waits = Waits(settle: plan.settle, roundTrip: plan.cluster.slowestRoundTrip(among: names))
        loop = try HuntLoop(until: nil)
        control = try ControlClient(layout, DaemonWaiter(invocation, layout, loop.signals))
        client = WorkloadClient(plan, nodes: [], in: layout, loop.transport, enclosure: enclosure, loopback: loopback)
        client.findToken = { [control] node throws(Failure) in try control.credentials(of: node)?.token }
        loop.watch(client, of: plan)
        client.processes.replacesAfterFailure = true
        client.countsRepeats = false
        client.extraTime = waits.allowance / 2
        try reporting(client.follow(members: names))
    }

    deinit { client.cancelAll() }

    /// Throws if cluster.yaml has been edited so that a request would go to somebody else's port.
    private static func requireSameAddresses(in plan: ClusterPlan, as status: ClusterStatus) throws(Failure) {
        for node in status.servers where plan.role(named: node.role) != nil {
            let planned = plan.node(node.name)
            let hasPorts = planned.port == node.port && planned.namedPorts.allSatisfy { node.ports[$0.name] == $0.port }
            if hasPorts, planned.host == node.host { continue }
            throw Failure(
                .configuration,
                "\(node.name) runs at other addresses than the configuration gives it",
                advice:
                    "Name the cluster's file with --file, or apply your change with: supervisor up --update"
            )
        }
    }

    /// Returns the ready nodes that take reads.
    package func readers(in status: ClusterStatus) -> [NodeName] { client.readers(among: status.readyNames) }

    package var now: Duration { MonotonicClock.now() - origin }

    /// Waits for an answer, and serves all other requests meanwhile.
    ///
    /// - Returns: nil if the deadline comes first.
    package func wait<Value>(until deadline: Instant?, for start: (@escaping (Value?) -> Void) -> Void) throws(Failure)
        -> Value?
    {
        var cancel = {}
        defer { cancel() }
        return try loop.wait { (done: @escaping (Value?) -> Void) in
            let events = loop.transport.loop
            if let timer = deadline.map({ events.schedule(at: $0) { done(nil) } }) { cancel = { events.cancel(timer) } }
            start(done)
        }
    }

    package func pause(for time: Duration) throws(Failure) {
        try loop.wait { done in _ = loop.transport.loop.schedule(after: time) { done(()) } }
    }

    /// Returns the request of a call and its answer, a line each.
    package func evidence(_ call: Call) -> Sentence {
        "request: \(client.text(of: call))\n\(node: call.node): \(call.answer.sentence)"
    }

    package func advice(on call: Call) -> String {
        let isSilent = plan.traits.isAdjustable && !call.answer.isFromNode
        return isSilent ? "Check the nodes with: supervisor status" : plan.dialect.advice(on: call, afterWaiting: nil)
    }

    /// Throws if a read shows that more reads cannot tell what each node holds.
    package func requireTelling(_ read: Call, askedAt node: NodeName) throws(Failure) {
        let place = plan.prefix(forRequest: "read")
        if let other = read.answer.redirectedTo, other != node {
            let name = node
            throw Failure(
                .configuration,
                "\(place)\(name) redirects reads to \(read.node), so the answers do not show the data of \(name)",
                advice: "Write a `read` that each node answers from its own data"
            )
        }
        guard plan.traits.isAdjustable, !read.isAcknowledged, read.answer.unmatchedKey == nil, read.answer.blamesRequest
        else { return }
        throw Failure(.configuration, "\(place)a read fails\n\(evidence(read))", advice: "Correct `read` in hunt.yaml")
    }
}

extension ClusterStatus {
    package var readyNames: [NodeName] { nodes.filter { $0.state == .ready }.map(\.name) }

    package var roles: [NodeName: NodeRole] {
        nodes.reduce(into: [:]) { roles, node in
            roles[node.name] = node.role.map { NodeRole($0, index: node.index ?? 1) }
        }
    }

    /// Throws if the user has chosen a job to take writes.
    package func refuseJobs(among names: [NodeName]) throws(Failure) {
        guard let job = nodes.first(where: { $0.isJob && names.contains($0.name) }) else { return }
        throw Failure(.usage, "\(job.nameWithRole) is a job, which takes no writes", advice: "Name another node")
    }

    /// Returns the nodes that may get writes.
    ///
    /// - Parameter names: those that the user has chosen; nil for all that take the plan's writes.
    package func writers(_ names: [NodeName]?, by plan: HuntPlan) throws(Failure) -> [NodeName] {
        let missing = (names ?? []).filter { name in !nodes.contains { $0.name == name } }
        guard missing.isEmpty else { throw .noNodes(missing) }
        try refuseJobs(among: names ?? [])
        let takesWrites = { (node: NodeStatus) in RoleName.isChosen(node.role, by: plan.traits.rolesOfWrites) }
        let chosen = members.filter { names?.contains($0.name) ?? takesWrites($0) }
        if let other = chosen.first(where: { !takesWrites($0) }) {
            let quoted = (plan.traits.rolesOfWrites?.sorted() ?? []).map { "`\($0)`" }
            let roles = (quoted.count == 1 ? "the role " : "the roles ") + ReadableText.list(quoted)
            let role = other.role.map { " (role `\($0)`)" } ?? ""
            throw Failure(.usage, "cannot write to \(other.name)\(role): hunt.yaml allows writes only to \(roles)")
        }
        let ready = chosen.filter { $0.state == .ready }
        guard ready.isEmpty else { return ready.map(\.name) }
        let labels = NodeLabels(self)
        let problem: Sentence =
            chosen.count == 1
            ? "\(labels.label(of: chosen[0].name)) \(chosen[0].state.predicate)" : "no node is ready"
        throw Failure(.failed, problem, advice: "Check the nodes with: supervisor status")
    }
}
