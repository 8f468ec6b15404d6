import Basics
import ClusterFiles
import Glibc
import Posix
import Supervision
import WireCalls

/// Signals all processes of a node.
///
/// These are the group of its main process, and the processes that have left the group: its descendants, and those
/// with its ``ProcessMarker``.
extension LinuxSpawner {
    func send(_ requested: Signal, to id: SpawnID) {
        guard let group = group(of: id) else { return }
        let signal = substitute(for: requested)
        switch signal {
        case .pause, .resume: pauseOrResume(signal, group)
        case .kill: kill(group, of: id)
        default: askToStop(group, of: id, with: signal)
        }
    }

    func signalMainProcess(_ signal: Signal) throws(SystemCallError) {
        guard let main else { return }
        launcher.network.signalGuard(under: main.pid)?.prepare(for: signal, under: main.pid)
        let receiver = try ProcessTree.receiver(of: signal, under: main.pid)
        if receiver == main.pid { try main.send(signal) } else { try ProcessStat.read(pid: receiver)?.send(signal) }
    }

    /// In a partial mesh, each node that stops makes its neighbours dial others. With a thousand nodes, that load
    /// delays the remaining stop signals by seconds. So built-in nodes stand still until their own signal comes.
    func holdUntilSignalled() -> Bool {
        guard node.settings.traits.canBeHeld, node.settings.mesh.topology == .partial, let main else { return false }
        main.isHeld = true
        main.signalGroup(.stopIsComing)
        return true
    }

    /// Returns the id of the process group that a spawn has created; nil if that group is gone.
    private func group(of id: SpawnID) -> Int32? {
        if let main, main.spawn == id { return main.pid }
        return lost?.pid
    }

    /// A temporary cluster saves time by killing nodes that need no orderly stop.
    private func substitute(for signal: Signal) -> Signal {
        guard let copy = launcher.copy, let main, isMainProcessAlive || pendingExit != nil else { return signal }
        let isOrderly = node.options.passesStopSignals && node.stopPurpose == .request
        return copy.substitute(for: signal, to: main.pid, isOrderly: isOrderly)
    }

    private func kill(_ group: Int32, of id: SpawnID) {
        let others = watchOrphans(of: group, id)
        main?.signalGroup(.kill)
        others.kill()
        // A killed process may never exit, for example on a dead network drive. The lifecycle has a limit for that, but
        // it first has to learn that the main process is gone.
        if pendingExit != nil {
            node.loop.schedule(at: node.loop.now) { [weak self] in self?.reportPendingExit(id) }
        }
        if isMainProcessAlive { others.search() }
    }

    private func askToStop(_ group: Int32, of id: SpawnID, with signal: Signal) {
        let others = watchOrphans(of: group, id)
        for each in signalsToStop(with: signal) {
            if each == signal { launcher.network.signalGuard(under: group)?.prepare(for: signal, under: group) }
            main?.signalGroup(each)
        }
        main?.sparesGroup = true
        let hasGroupGotSignal = main != nil || node.history.wasAskedToStop
        others.ask(with: signal, besides: hasGroupGotSignal ? group : nil)
        if isMainProcessAlive { others.search() }
    }

    private func signalsToStop(with signal: Signal) -> [Signal] {
        // An earlier daemon has sent the signal, and many programs give up saving when they get a second one.
        if node.history.wasAskedToStop { return [.resume] }
        // Any signal wakes a held node, so its stop signal has to come first.
        if main?.isHeld == true { return [signal, .resume] }
        return signal.afterResuming
    }

    private func pauseOrResume(_ signal: Signal, _ group: Int32) {
        main?.signalGroup(signal)
        if signal == .pause { launcher.network.disk(of: node.name)?.completeStop { getpgid($0) == group } }
        if let orphans { return orphans.send(signal) }
        DaemonLog.noting {
            for other in try descendants() + markedProcesses() where other.group != group { try other.send(signal) }
        }
    }
}
