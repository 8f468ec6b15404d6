import Basics
import ClusterFiles
import Glibc
import Posix
import Supervision
import WireCalls

/// Signals all processes of the node, and waits for them.
///
/// These are the group of its first process, and those that have left the group: its descendants, and processes with its
/// ``ProcessMarker``. The first one is often a shell or `npm`, which dies of the stop signal at once. So after that signal
/// the lifecycle learns of its exit only when the others have exited too, or are killed.
extension NodeProcesses {
    func send(_ requested: Signal, to id: SpawnID) {
        guard let group = first.map({ $0.spawn == id ? $0.pid : nil }) ?? lost?.pid else { return }
        let signal = substitute(for: requested)
        if signal == .pause || signal == .resume { return pauseOrResume(signal, group) }
        // The descendants have to be found before their parents exit.
        let others = orphans ?? makeOrphans(of: group, id, known: descendants())
        orphans = others
        if signal == .kill {
            first?.signalGroup(.kill)
            others.kill()
            // A killed process may never exit, which the lifecycle reports.
            if pendingExit != nil {
                node.loop.schedule(at: node.loop.now) { [weak self] in self?.reportPendingExit(id) }
            }
        } else {
            // Any signal wakes a held node, so its stop signal has to come first.
            let signals = first?.isHeld == true ? [signal, .resume] : signal.afterResuming
            // An earlier daemon may have sent the signal, and many programs give up saving when they get a second one.
            for each in node.history.wasAskedToStop ? [.resume] : signals {
                if each == signal { launcher.network.signalGuard(under: group)?.prepare(for: signal, under: group) }
                first?.signalGroup(each)
            }
            first?.sparesGroup = true
            others.ask(with: signal, besides: first != nil || node.history.wasAskedToStop ? group : nil)
        }
        if isFirstProcessAlive { _ = others.isEmpty() }
    }

    /// In a partial mesh, each node that stops makes its neighbours dial others. With a thousand nodes, that load
    /// delays the remaining stop signals by seconds. So built-in nodes stand still until their own signal comes.
    func holdUntilSignalled() -> Bool {
        guard node.settings.traits.canBeHeld, node.settings.mesh.topology == .partial, let first else { return false }
        first.isHeld = true
        first.signalGroup(.stopIsComing)
        return true
    }

    func firstProcessEnded(_ id: SpawnID, _ status: ExitStatus) {
        guard let orphans, !orphans.isKilling, !orphans.isEmpty() else { return reportExit(id, status) }
        pendingExit = status
    }

    func releaseGroup() -> Bool {
        guard orphans?.isEmpty() ?? true else { return false }
        orphans.take()?.cancel()
        first = nil
        lost = nil
        detached = []
        return true
    }

    private func reportExit(_ id: SpawnID, _ status: ExitStatus) {
        if lost == nil { log.finish() }
        node.processEnded(id, status)
    }

    /// Returns the descendants of the first process. The built-in node has none.
    func descendants() -> [ProcessStat] {
        guard isFirstProcessAlive, !node.settings.traits.isSingleProcess, let pid = first?.pid else { return [] }
        return Self.stats(of: ProcessTree.members(under: pid).dropFirst())
    }

    /// Returns the members that are left of the group.
    ///
    /// If its leader was lost, the id may have been reused. A member must then have the node's marker, or work in its
    /// folder: Redis and PostgreSQL overwrite their environment.
    func remainingMembers(ofGroup id: Int32) throws(SystemCallError) -> [ProcessStat] {
        let group = ProcessGroup(id: id)
        if try group.isEmpty() { return [] }
        let members = try group.members().filter { !$0.hasEnded }
        guard lost != nil else { return members }
        // A group whose leader runs is somebody else's.
        if members.contains(where: { $0.pid == id }) { return [] }
        return members.filter { member in
            ProcessMarker.isPresent(layout.marker(of: node.name), in: member.pid)
                || (try? Directory.linkTarget("/proc/\(member.pid)/cwd")).map {
                    $0.isWithin(node.workingPath)
                }
                    == true
        }
    }

    private var isFirstProcessAlive: Bool { first?.isReaped == false }

    private func substitute(for signal: Signal) -> Signal {
        guard let copy = launcher.copy, let first, isFirstProcessAlive || pendingExit != nil else { return signal }
        let isOrderly = node.options.passesStopSignals && node.stopPurpose == .request
        return copy.substitute(for: signal, to: first.pid, isOrderly: isOrderly)
    }

    private func pauseOrResume(_ signal: Signal, _ group: Int32) {
        first?.signalGroup(signal)
        if signal == .pause { launcher.network.disk(of: node.name)?.completeStop { getpgid($0) == group } }
        if let orphans { return orphans.send(signal) }
        DaemonLog.noting {
            for other in try descendants() + markedProcesses() where other.group != group { try other.send(signal) }
        }
    }

    /// Returns the processes with the node's marker, and their descendants.
    private func markedProcesses() throws(SystemCallError) -> [ProcessStat] {
        let marked = try census.markedProcesses(of: node)
        return Self.stats(of: Set(marked.filter { $0 != first?.pid }.flatMap { ProcessTree.members(under: $0) }))
    }

    /// Leaves out the processes that have exited.
    private static func stats(of pids: some Sequence<Int32>) -> [ProcessStat] {
        pids.compactMap { try? ProcessStat.read(pid: $0) }.filter { !$0.hasEnded }
    }

    /// Returns a watcher for all processes but the first.
    private func makeOrphans(of group: Int32, _ id: SpawnID, known descendants: [ProcessStat]) -> Orphans {
        var known = descendants + detached
        // The search for markers reads all of /proc. A restart after a crash does without it if the filter shows that no
        // process is left, and a stop repeats it only while it finds processes.
        let mayHaveOthers = !node.settings.traits.isSingleProcess && launcher.network.mayHaveProcesses(under: group)
        var searches =
            isFirstProcessAlive || lost != nil || mayHaveOthers && node.history.explanation != .wentIntoBackground
        return Orphans(
            loop: node.loop,
            find: { [unowned self] () throws(SystemCallError) in
                var found = exchange(&known, with: [])
                if searches { found += try markedProcesses() }
                if !isFirstProcessAlive {
                    found += try remainingMembers(ofGroup: group)
                } else if found.allSatisfy({ $0.group == group }) {
                    found = []
                }
                searches = !found.isEmpty
                return found
            },
            emptied: { [weak self] in self?.othersEnded(id) }
        )
    }

    private func othersEnded(_ id: SpawnID) {
        if isFirstProcessAlive { return }
        if pendingExit == nil { return node.checkGroup(of: id) }
        if orphans?.isEmpty() == true { reportPendingExit(id) }
    }

    private func reportPendingExit(_ id: SpawnID) {
        if node.lifecycle.process == id, let status = pendingExit.take() { reportExit(id, status) }
    }
}
