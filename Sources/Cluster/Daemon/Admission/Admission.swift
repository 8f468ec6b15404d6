import ClusterConfig
import Planning
import Supervision

// Admission decides who starts next, and which hook runs. The StartGate holds the nodes that wait, and Hooks runs the hooks.
//
// Hooks decide when a node counts as a member of the cluster. The first nodes become members together, when the hook
// `ready` succeeds. A later node runs `adding` before it starts, and becomes a member when `added` succeeds. A hook
// that cluster.yaml does not define succeeds at once.
//
// A role may have a hook `ready` of its own. It runs for the role's first nodes: before the cluster's `ready`, or in a
// cluster that has members already, in place of `adding` and `added`.

/// What ``Admission`` knows of a node.
package protocol AdmissionCandidate {
    var wanted: NodeSettings { get }
    var state: NodeState { get }
    var membership: Membership { get }
    var isWanted: Bool { get }
    var hasProcess: Bool { get }
    var hasRun: Bool { get }
    /// Whether the node is a job that has succeeded.
    var isDone: Bool { get }
    /// Whether this is a restart that does not wait for its turn.
    var skipsTurn: Bool { get }
    var startCondition: StartCondition? { get }
}

extension AdmissionCandidate {
    /// Whether later roles and hooks can count on the node.
    var isReadyOrDone: Bool { state == .ready || isDone }
}

package enum StartCondition {
    /// Closed connections block one of the node's ports.
    case freePort
    /// The program may dial only once, so one of its known peers should listen by then.
    case knownPeer
}

package struct Admission<Candidate: AdmissionCandidate> {
    enum Decision {
        case start, wait
        /// The node starts as soon as one of these listens. They may need it to get ready, as for a quorum.
        case startIfListening([Candidate])
    }

    /// A hook, the node in which it runs, and the nodes that advance if it succeeds.
    typealias Hook = (name: HookPlan.Name, node: Candidate, admitted: [Candidate])

    /// Ordered by number.
    let nodes: [Candidate]
    var isSetUp = false
    var pendingSteps = PendingSteps()

    var hasMembers: Bool { nodes.contains { $0.membership == .member } }

    /// Whether a node is kept from starting because it has no id.
    var awaitsIDs: Bool { nodes.contains { $0.wanted.awaitsID && $0.state == .starting && !$0.hasProcess } }

    /// Whether a node cannot start until the hook `setup` has run.
    var awaitsSetup: Bool { nodes.contains { awaitsSetup($0) && $0.state == .starting && !$0.hasProcess } }

    func awaitsSetup(_ node: Candidate) -> Bool { node.wanted.hooks.commands[.setup] != nil && !isSetUp && !hasMembers }

    /// Whether the hook `ready` of the node's role has yet to succeed.
    func awaitsHookOfRole(_ node: Candidate) -> Bool {
        node.wanted.hooks.commands[.readyOfRole] != nil
            && !role(of: node).contains { [.founder, .member].contains($0.membership) }
    }

    /// Returns the nodes of earlier roles that keep a node from starting.
    ///
    /// A role that has never started needs them all ready. Later, as after `down --keep`, a node waits only for those that
    /// are on their way. A node that has run waits only for those that the same request starts. A job with
    /// `job: always` is treated as if it had not run yet, because `up` may start it while its database recovers from a crash.
    package func awaited(by node: Candidate) -> [Candidate] {
        if node.wanted.prerequisites.isEmpty { return [] }
        let companions = pendingSteps.starts(awaitedBy: node.wanted.name)
        let hasRun = node.hasRun && node.wanted.job != .always
        if hasRun, companions.isEmpty { return [] }
        let earlier = nodes.filter { node.wanted.comesAfter($0.wanted) }
        guard role(of: node).contains(where: { $0.hasRun || [.founder, .member].contains($0.membership) }) else {
            return earlier.filter { !staysReady($0) || awaitsHookOfRole($0) }
        }
        return earlier.filter { other in
            // With settings from different versions of cluster.yaml, two nodes may come after each other.
            if other.wanted.comesAfter(node.wanted) { return false }
            // A node that waits for the hook `adding` does not hold up a server. It does hold up a job if its role has no
            // other member, because the job would then have no database to work on.
            if holdsBack(other) { return node.wanted.isJob && !hasMembers(inRoleOf: other) }
            // A node that comes back only for its users' last writes is stopped before the earlier roles.
            if pendingSteps.action(for: node.wanted.name) != nil, other.state == .ready { return false }
            if companions.contains(other.wanted.name) { return !staysReady(other) }
            if other.wanted.isJob { return !hasRun && !other.isDone }
            return !hasRun && [.created, .starting, .backoff].contains(other.state)
        }
    }

    /// Whether a node is ready or done, and no request is about to stop it.
    func staysReady(_ node: Candidate) -> Bool {
        node.isReadyOrDone && pendingSteps.action(for: node.wanted.name) == nil
    }

    func role(of node: Candidate) -> [Candidate] { nodes.filter { $0.wanted.role?.name == node.wanted.role?.name } }

    private func hasMembers(inRoleOf node: Candidate) -> Bool { role(of: node).contains { $0.membership == .member } }

    /// Whether the node has to wait for the hook `adding` before it starts for the first time.
    func holdsBack(_ node: Candidate) -> Bool {
        node.membership == .new && node.wanted.hooks.commands[.adding] != nil && hasMembers && !awaitsHookOfRole(node)
    }

    /// Decides whether a node that wants a process gets it now.
    func decision(on node: Candidate) -> Decision {
        let condition = node.startCondition
        if node.wanted.awaitsID || holdsBack(node) || condition == .freePort { return .wait }
        if awaitsSetup(node) || !awaited(by: node).isEmpty { return .wait }
        let name = node.wanted.name
        if node.wanted.mesh.start == .inTurn {
            if node.skipsTurn { return .start }
            let earlier = nodes.prefix { $0.wanted.name != name }.filter { !$0.wanted.isJob }
            return earlier.contains { isComing($0) || $0.state == .backoff } ? .wait : .start
        }
        guard condition == .knownPeer else { return .start }
        let seeds = node.wanted.mesh.knownPeers.compactMap { seed in
            nodes.first { $0.wanted.name == seed && $0.wanted.canBeKnownPeer }
        }
        if seeds.contains(where: { $0.wanted.name != name && $0.state == .ready }) { return .start }
        let coming = seeds.prefix { $0.wanted.name != name }.filter(isComing)
        if coming.isEmpty { return .start }
        // Without `health.ready` or reports, a node that serves its port is ready.
        return node.wanted.readiness != nil || node.wanted.worker.reports ? .startIfListening(coming) : .wait
    }

    /// Returns the hook that is due, apart from `init`, `setup` and `removed`. No other may be running.
    ///
    /// - Parameter failed: the names of the nodes whose hooks have failed, and are not to be tried again yet.
    func nextHook(failed: some Collection<NodeName>) -> Hook? {
        guard let first = nodes.first(where: { $0.membership != .member }) else { return nil }
        let founders = nodes.filter { $0.membership != .member && awaitsHookOfRole($0) }
        for node in founders where node.isReadyOrDone {
            let role = role(of: node)
            let isDue = role.allSatisfy { $0.isReadyOrDone && !failed.contains($0.wanted.name) }
            if isDue { return (.readyOfRole, role[0], role) }
        }
        guard hasMembers else {
            let isComplete =
                nodes.contains(where: \.isReadyOrDone) && nodes.allSatisfy { $0.isReadyOrDone || isLeftOut($0) }
            guard failed.isEmpty, isComplete else { return nil }
            return (.ready, nodes.first { !$0.wanted.isJob } ?? first, nodes.filter { !awaitsHookOfRole($0) })
        }
        // The hooks `adding` and `added` usually talk to the existing members, so they run only after those members have
        // started. One case would deadlock: a member waits for a job, that job waits for a new database, and the database
        // waits for its hook `adding`. The hooks do not wait for such a member.
        let starting = nodes.filter { $0.membership == .member && $0.state == .starting && !$0.wanted.isJob }
        let waitsForNewDatabase = { (member: Candidate) in
            awaited(by: member).contains { job in job.wanted.isJob && awaited(by: job).contains(where: holdsBack) }
        }
        if !starting.allSatisfy(waitsForNewDatabase) { return nil }
        let new = nodes.filter {
            $0.membership != .member && !failed.contains($0.wanted.name) && !awaitsHookOfRole($0)
        }
        let ready = new.filter(\.isReadyOrDone)
        if let next = ready.first {
            let hasHook = { (node: Candidate) in node.wanted.hooks.commands[.added] != nil }
            return (.added, next, hasHook(next) ? [next] : ready.filter { !hasHook($0) })
        }
        // A consensus protocol takes one newcomer at a time.
        if new.contains(where: { $0.membership == .prepared && [.starting, .unready, .backoff].contains($0.state) }) {
            return nil
        }
        return new.first { holdsBack($0) && $0.state == .starting && awaited(by: $0).isEmpty }.map {
            (.adding, $0, [$0])
        }
    }

    /// Whether `up ROLE` has left this node stopped. The other nodes then become members without waiting for it.
    private func isLeftOut(_ node: Candidate) -> Bool {
        node.state == .stopped && !node.hasRun && node.wanted.hooks.commands[.ready] == nil
    }

    private func isComing(_ node: Candidate) -> Bool {
        switch node.state {
        case .starting: !holdsBack(node) && node.startCondition != .freePort && awaited(by: node).isEmpty
        case .stopping: node.isWanted
        case .created, .ready, .unready, .paused, .stopped, .backoff, .failed: false
        }
    }
}
