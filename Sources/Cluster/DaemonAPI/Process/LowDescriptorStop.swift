import Basics
import ClusterConfig
import ClusterFiles
import Posix
import Supervision

/// Stops the nodes of an earlier daemon with only one open file at a time.
///
/// Usually the daemon holds a few files for each node, so that it can restart it. `down` must also work in a shell whose
/// limit on open files is too low for that.
struct LowDescriptorStop {
    /// How long to wait for a killed process to exit.
    private static let killTimeout: Duration = .seconds(5)

    let layout: Layout

    /// Stops the nodes, and records them as stopped.
    ///
    /// - Returns: the names of the nodes that were running.
    func perform(on record: inout ClusterRecord, by plan: ClusterPlan) throws(SystemCallError) -> [NodeName] {
        let marked = try ProcessMarker.processes(of: layout)
        var running: [(node: NodeSettings, process: ProcessIdentity)] = []
        for index in record.nodes.indices {
            let node = record.nodes[index]
            let leaders = ProcessMarker.leaders(among: marked[layout.marker(of: node.name)] ?? [])
            var processes = try leaders.map { leader throws(SystemCallError) in try leader.identity() }
            // A cluster that was moved has markers of its old directory.
            if let recorded = record.identity(of: node, in: layout), !processes.contains(recorded),
                try recorded.isAlive()
            {
                processes.append(recorded)
            }
            running += processes.map { (plan.node(node), $0) }
            record.nodes[index].process = nil
            if node.isMeantToRun { record.nodes[index].intent = .stopped }
        }
        try stop(running)
        return record.nodes.map(\.name).filter { name in running.contains { $0.node.name == name } }
    }

    /// Stops the nodes role by role, each before the roles that it comes after.
    func stop(_ running: [(node: NodeSettings, process: ProcessIdentity)]) throws(SystemCallError) {
        let roles = Dictionary(grouping: running, by: \.node.role?.name).values
        for role in roles.sorted(on: \.[0].node.prerequisites.count, by: >) {
            let policy = role.map(\.node.lifecycle.stop).max { $0.timeout < $1.timeout } ?? StopPolicy()
            try stopNodes(ledBy: role.map(\.process), policy)
        }
    }

    /// Stops these processes, their groups and their descendants, and returns when all have exited.
    private func stopNodes(ledBy leaders: [ProcessIdentity], _ policy: StopPolicy) throws(SystemCallError) {
        var groups: Set<Int32> = []
        for leader in leaders where try leader.isAlive() { groups.insert(leader.pid) }
        let descendants = Set(groups.flatMap { ProcessTree.members(under: $0) })
        let all = try ProcessStat.all().filter { groups.contains($0.group) || descendants.contains($0.pid) }
        // All groups exit at the same time, so the wait is no longer than for one.
        for leader in leaders { try signal(leader, policy.signal.afterResuming) }
        let deadline = MonotonicClock.now() + policy.timeout
        // Those outside the groups come last, because their parents may stop them.
        for stat in all.filter({ groups.contains($0.group) }) + all.filter({ !groups.contains($0.group) }) {
            let process = try stat.identity()
            guard let handle = try ProcessHandle.adopt(process) else { continue }
            if !groups.contains(stat.group) { for signal in policy.signal.afterResuming { try handle.send(signal) } }
            let exit = [handle.descriptor.rawValue]
            if try Readable.wait(for: exit, until: deadline) { continue }
            if groups.contains(stat.pid) { try signal(process, [.kill]) }
            try handle.send(.kill)
            _ = try Readable.wait(for: exit, until: MonotonicClock.now() + Self.killTimeout)
            _ = consume handle
        }
    }

    /// Signals the process group that a process leads, unless the process has exited.
    private func signal(_ process: ProcessIdentity, _ signals: [Signal]) throws(SystemCallError) {
        guard try process.isAlive() else { return }
        for signal in signals { try ProcessGroup(id: process.pid).send(signal) }
    }
}
