import ClusterConfig
import ClusterFiles
import ControlAPI
import Glibc
import Posix
import Signals
import Supervision
import Time

/// Starts, signals and watches the node's processes.
extension Node {
    /// How much of the end of a log may hold the reason of a crash. Java prints up to 1,024 calls below it.
    private static let searchedLogBytes: Int64 = 128 << 10

    /// Starts a process. Between the exit of its predecessor and this call there is no timer and no turn of the loop.
    func spawn(_ id: SpawnID) {
        if !cluster.startGate.holdsBack(self, id) { makeProcess(id) }
    }

    /// Tells the lifecycle that the process cannot be started.
    func cannotSpawn(_ id: SpawnID, _ failure: SpawnFailure) {
        explanation = nil
        handle { $0.spawnFailed(id, failure, at: loop.now, using: &cluster.random) }
    }

    func makeProcess(_ id: SpawnID) {
        do throws(SpawnError) {
            if let problem = try folderProblem() { return cannotSpawn(id, .permanent(problem)) }
            let request: SpawnRequest
            do {
                request = try cluster.spawnRequest(for: self)
            } catch {
                return cannotSpawn(id, .permanent(error.message))
            }
            try start(id, request)
        } catch {
            return cannotSpawn(id, error.failure)
        }
        handle { $0.spawned(id, at: loop.now) }
        beginProbing()
    }

    /// Returns why no process may run in the folder: it would write to files of somebody else.
    private func folderProblem() throws(SpawnError) -> String? {
        do {
            guard try cluster.folders.isReplaced(name, folder) else { return nil }
        } catch {
            throw .system(error)
        }
        return "\(cluster.layout.nodePath(name)) is not the folder that the supervisor made: its "
            + "\(FolderIdentity.fileName) is missing or belongs to another node. Put the node's folder back, or forget the node with: supervisor remove \(number)"
    }

    private func start(_ id: SpawnID, _ request: SpawnRequest) throws(SpawnError) {
        if !isBuiltIn { logStart = log.end }
        let handle: ProcessHandle
        if cluster.setup.plan.worker.usesTerminal, !isBuiltIn {
            handle = try cluster.terminalLog.spawn(request) { request throws(SpawnError) in
                try cluster.wiring.spawn(request, for: self)
            }
        } else {
            handle = try cluster.wiring.spawn(request, for: self)
        }
        do {
            try hold(handle, id, startedAt: Timestamp.now())
        } catch {
            throw .system(error)
        }
    }

    /// Begins to watch a process that was just started, or one that has outlived its daemon.
    func hold(
        _ handle: consuming ProcessHandle,
        _ id: SpawnID,
        startedAt: Timestamp,
        identity: ProcessIdentity? = nil
    ) throws(SystemCallError) {
        process = try NodeProcess(handle, id, startedAt: startedAt, identity: identity, loop: loop) {
            [unowned self] status in processEnded(id, status)
        }
        cluster.hasRunNodes = true
        if !isBuiltIn { followPool() }
        if cluster.ending == nil {
            cluster.logKeeper.keep(cluster.layout.logPath(of: name), notingGrowth: !isBuiltIn)
        }
    }

    private func followPool() {
        pool = cluster.programPools?.follow(cluster.layout.nodePath(name), sync: cluster.lastSync) {
            [unowned self] report in
            cluster.formation.poolReported(by: name, report)
            cluster.meshChanged()
        }
    }

    func processEnded(_ id: SpawnID, _ status: ExitStatus) {
        probe?.cancel()
        probe = nil
        link = nil
        pool?.cancel()
        pool = nil
        memory = nil
        turnedAway = nil
        if missedDeadline == nil, !isBuiltIn { examineExit(status) }
        exitedAt = Timestamp.now()
        lastHung = hung
        place = nil
        cluster.formation.processEnded(name)
        handle { $0.exited(id, status: status, at: loop.now, using: &cluster.random) }
    }

    /// The daemon must not wait for a rotation.
    private var log: LogFile { LogFile(of: name, at: cluster.layout.logPath(of: name), patience: .zero) }

    /// Finds out why a program has ended, before its successor writes to the log.
    private func examineExit(_ status: ExitStatus) {
        (wrongListener, explanation) = (nil, nil)
        // The log says nothing about an end that came from outside.
        guard lifecycle.state != .stopping, ![.unknown, .signal(.kill), .signal(.terminate)].contains(status) else {
            return
        }
        let isStarting = lifecycle.state == .starting
        // Without health checks a program is ready from its start.
        if isStarting || lifecycle.uptime(at: loop.now) ?? .zero < Self.timeToListen { awaitPortIfBlocked() }
        guard blockedPort == nil else { return }
        if !status.isSuccess {
            explanation = .init(log: log.lines(from: logStart, atMostBytes: Self.searchedLogBytes).map(\.text))
        } else if isStarting {
            explanation = .finished(beforeServing: settings.port)
        }
    }

    func signalGroup(_ signal: Signal, _ id: SpawnID) {
        guard let process, process.spawn == id else { return }
        process.signalGroup(signal)
    }

    func killGroup(_ id: SpawnID) {
        if let process, process.spawn == id, !process.isReaped { place = ProcessPlace.of(pid: process.pid) }
        signalGroup(.kill, id)
        remains?.kill()
    }

    /// Checks whether the group of an exited process is empty, and tells the lifecycle.
    func verifyGroupEmpty(_ id: SpawnID) {
        guard let pid = process?.pid ?? lost?.pid else {
            handle { $0.groupEmptied(id, at: loop.now) }
            return
        }
        let remains = self.remains ?? makeRemains(of: pid, id)
        if remains.isEmpty() {
            remains.cancel()
            self.remains = nil
            process = nil
            lost = nil
            handle { $0.groupEmptied(id, at: loop.now) }
        } else {
            self.remains = remains
            handle { $0.groupNotEmpty(id, at: loop.now) }
        }
    }

    /// If the leader exited unseen, its group id may have been reused, so each member has to carry the node's marker.
    private func makeRemains(of pid: Int32, _ id: SpawnID) -> Remains {
        let marker = lost == nil ? nil : cluster.layout.marker(of: name)
        return Remains(ofGroup: pid, marker: marker, loop: loop) { [weak self] in self?.verifyGroupEmpty(id) }
    }

    // MARK: Readiness of programs that do not report it

    /// Begins to probe the port of a program that does not report readiness.
    func beginProbing() {
        guard !isBuiltIn, let process else { return }
        let id = process.spawn
        if let command = cluster.setup.plan.readiness {
            let health = cluster.setup.plan.lifecycle.health ?? HealthPolicy()
            probe = ReadinessCheck(
                interval: health.interval,
                loop: loop,
                attempt: { [unowned self] in cluster.run(command, in: self, timeout: health.timeout, done: $0) },
                report: { [unowned self] isServing in probed(id, isServing: isServing) }
            )
            return
        }
        guard let health = cluster.setup.plan.lifecycle.health, settings.isPublic,
            let port = UInt16(exactly: settings.port)
        else {
            handle { $0.becameReady(id, at: loop.now) }
            return
        }
        let pid = process.pid
        probe = PortProbe(
            port: port,
            interval: health.interval,
            loop: loop,
            isIdle: { ProcessTree.isIdle(under: pid) },
            report: { [unowned self] isServing in probed(id, isServing: isServing) }
        )
    }

    private func probed(_ id: SpawnID, isServing: Bool) {
        if isServing && lifecycle.state == .ready {
            heartbeat()
        } else if isServing {
            wrongListener = nil
            handle { $0.becameReady(id, at: loop.now) }
        } else if lifecycle.state == .ready {
            handle { $0.becameUnready(id, at: loop.now) }
        } else {
            lookForWrongListener()
        }
    }
}

extension SpawnError {
    /// Classifies the error: lack of resources is transient, everything else permanent.
    fileprivate var failure: SpawnFailure {
        guard case .system(let error) = self else { return .permanent("\(self)") }
        switch error.code {
        case EAGAIN, ENOMEM, EMFILE, ENFILE, ENOSPC, EDQUOT: return .transient("\(self)")
        default: return .permanent("\(self)")
        }
    }
}
