import Basics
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
    let policy: StopPolicy

    /// Stops the nodes, and records them as stopped.
    ///
    /// Processes that nodes have started and left behind are not touched; the end of the cluster kills them.
    ///
    /// - Returns: the names of the nodes that were running.
    func perform(on record: inout ClusterRecord) throws(SystemCallError) -> [String] {
        let marked = try ProcessMarker.processes(of: layout)
        let boot = try ProcessIdentity.currentBootID()
        var running: [(name: String, process: ProcessIdentity)] = []
        for index in record.nodes.indices {
            let node = record.nodes[index]
            var processes = ProcessMarker.leaders(among: marked[layout.marker(of: node.name)] ?? []).map { leader in
                ProcessIdentity(pid: leader.pid, startTicks: leader.startTicks, bootID: boot)
            }
            // A cluster that was moved has markers of its old directory.
            if let recorded = record.identity(of: node, in: layout), !processes.contains(recorded),
                try recorded.isAlive()
            {
                processes.append(recorded)
            }
            running += processes.map { (node.name, $0) }
            record.nodes[index].process = nil
            if node.isMeantToRun { record.nodes[index].intent = .stopped }
        }
        // All of them exit at the same time, so the wait is no longer than for one.
        for (_, process) in running { try signal(process, [policy.signal, .resume]) }
        let deadline = MonotonicClock.now() + policy.timeout
        for (_, process) in running where try !hasEnded(process, by: deadline) {
            try signal(process, [.kill])
            _ = try hasEnded(process, by: MonotonicClock.now() + Self.killTimeout)
        }
        return record.nodes.map(\.name).filter { name in running.contains { $0.name == name } }
    }

    /// Signals the process group that a process leads, unless the process has exited.
    private func signal(_ process: ProcessIdentity, _ signals: [Signal]) throws(SystemCallError) {
        guard try process.isAlive() else { return }
        for signal in signals { try ProcessGroup(id: process.pid).send(signal) }
    }

    private func hasEnded(_ process: ProcessIdentity, by deadline: Instant) throws(SystemCallError) -> Bool {
        guard let handle = try ProcessHandle.adopt(process) else { return true }
        return try Readable.wait(for: [handle.descriptor.rawValue], until: deadline)
    }
}
