import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Glibc
import Posix
import Supervision
import WireCalls

/// Starts, signals and watches the node's processes.
extension Node {
    /// Creates the node's next process, and tells the lifecycle and the driver.
    func createProcess(_ id: SpawnID) {
        do throws(SpawnError) {
            if let problem = try folderProblem() { return spawnFailed(id, .permanent(problem)) }
            let request: SpawnRequest
            do {
                request = try spawnRequest()
            } catch {
                return spawnFailed(id, .permanent(error.message))
            }
            let handle = try spawn(request)
            do {
                try watchProcess(handle, id, startedAt: Timestamp.now())
            } catch {
                throw .system(error)
            }
        } catch {
            return spawnFailed(id, error.failure)
        }
        handle { $0.spawned(id, at: loop.now) }
        if let process { driver.attach(to: process) }
    }

    /// Spawns the program, with a terminal if it needs one, and with its calls intercepted if the cluster has a wire.
    private func spawn(_ request: SpawnRequest) throws(SpawnError) -> ProcessHandle {
        var request = request
        try driver.willSpawn(&request)
        var terminal: TerminalLog.Attachment?
        if driver.usesTerminal {
            let attachment = try cluster.terminalLog.attach(to: &request)
            terminalCopier = attachment.copier
            terminal = consume attachment
        }
        // The request has only the terminal's descriptor numbers, so the optimiser would close it before the spawn.
        defer { withExtendedLifetime(terminal) {} }
        guard cluster.interception.isActive else { return try request.spawn() }
        return try cluster.interception.nodes.spawnIntercepted(request, for: name)
    }

    /// Tells the lifecycle that the process cannot be started.
    func spawnFailed(_ id: SpawnID, _ failure: SpawnFailure) {
        explanation = nil
        handle { $0.spawnFailed(id, failure, at: loop.now, using: &random) }
    }

    /// Returns how to start the next process.
    ///
    /// - Throws: if a placeholder cannot be replaced.
    private func spawnRequest() throws(TemplateError) -> SpawnRequest {
        let settings = try cluster.settings(of: self)
        let isUsual = settings.program.key == self.settings.program.key
        let program = isUsual ? program : WorkerProgram.asConfigured(settings, in: cluster.setup.template)
        let marker = cluster.layout.marker(of: name)
        var request = SpawnRequest(
            command: program.command,
            arguments: program.arguments + settings.program.command.dropFirst(),
            environment: cluster.environment.variables(of: settings, with: driver.environment, marker: marker),
            workingDirectory: folderPath,
            takesInput: cluster.setup.plan.worker.takesInput,
            output: .append(toFile: logPath),
            // A paused node has to survive the daemon: when the last process of a session that looks after a stopped
            // group ends, the kernel sends that group SIGHUP (POSIX.1-2017, _Exit).
            standing: .sessionLeader
        )
        cluster.copy?.enclosure.enclose(&request)
        return request
    }

    /// Runs a hook or a readiness check, with the working directory and the environment of the node's program.
    func run(
        _ command: [String],
        timeout: Duration,
        splitsOutput: Bool = false,
        done: @escaping (NodeCommand.Result) -> Void
    ) -> NodeCommand {
        do {
            let filled = try cluster.setup.plan.values(of: settings, among: cluster.nodes(visibleTo: self)).fill(
                command
            )
            var request = try spawnRequest()
            request.environment[ProcessMarker.variable] = cluster.layout.commandMarker(of: name)
            request.takesInput = false
            return NodeCommand(
                filled.map { cluster.copy?.enclosure.redirected($0) ?? $0 },
                like: request,
                timeout: timeout,
                splitsOutput: splitsOutput,
                loop: loop,
                spawn: { request throws(SpawnError) in
                    try CommandCalls.spawn(request, on: number, cluster.interception.book, loop, syncs: syncObserver)
                },
                report: { DaemonLog.write("\($0)") },
                done: done
            )
        } catch {
            return NodeCommand(problem: error.message, loop: loop, done: done)
        }
    }

    private var syncObserver: CommandCalls.SyncObserver? {
        guard cluster.pageCache != nil, cluster.interception.isActive else { return nil }
        return { [unowned cluster] path, done in
            cluster.pageCache?.synchronised(path, among: cluster.nodes.map(\.name))
            done()
        }
    }

    /// Returns an error message if a foreign folder has replaced the node's, whose files the process would overwrite.
    private func folderProblem() throws(SpawnError) -> String? {
        do {
            guard try cluster.folders.isReplaced(name, folder) else { return nil }
        } catch {
            throw .system(error)
        }
        return "\(folderPath) is not the folder that the supervisor made: its "
            + "\(FolderIdentity.fileName) is missing or belongs to another node. Put the node's folder back, or forget the node with: supervisor remove \(number)"
    }

    /// Begins to watch a process that was just started, or one that has outlived its daemon.
    func watchProcess(
        _ handle: consuming ProcessHandle,
        _ id: SpawnID,
        startedAt: Timestamp,
        identity: ProcessIdentity? = nil
    ) throws(SystemCallError) {
        process = try NodeProcess(handle, id, startedAt: startedAt, identity: identity, loop: loop) {
            [unowned self] status in processEnded(id, status)
        }
        cluster.hasRunNodes = true
    }

    /// - Parameter notingGrowth: whether to note when lines are written, for a program that does not date them.
    func watchLog(notingGrowth: Bool) {
        guard cluster.shutdown == nil, let writer = terminalCopier ?? process?.pid else { return }
        let path = logPath
        let rescue = LogRescue(
            path,
            writer: writer,
            isFolderOurs: { [folders = cluster.folders, name, folder] in (try? folders.isOurs(name, folder)) == true },
            report: { [events = cluster.events, name] in events.record(.warning, node: name, message: "\(name): \($0)")
            }
        )
        cluster.logRotator.startWatching(path, notingGrowth: notingGrowth, rescue: rescue)
    }

    func processEnded(_ id: SpawnID, _ status: ExitStatus) {
        // Many programs exit once the hook `removed` has told the others, and must not start again.
        if departure != nil, lifecycle.state != .stopping { handle { $0.stopRequested(at: loop.now) } }
        cluster.logRotator.writerExited(of: logPath)
        driver.exited(status)
        cluster.interception.exited(self)
        memory = nil
        exitedAt = Timestamp.now()
        lastHung = hung
        place = nil
        cluster.formation.processEnded(name)
        handle { $0.exited(id, status: status, at: loop.now, using: &random) }
    }

    func signalGroup(_ signal: Signal, _ id: SpawnID) {
        guard let process, process.spawn == id else { return }
        let isOrderly = cluster.options.passesStopSignals && !cluster.isResetting && cluster.shutdown == nil
        let substitute =
            process.isReaped ? nil : cluster.copy?.substitute(for: signal, to: process.pid, isOrderly: isOrderly)
        process.signalGroup(substitute ?? signal)
        if signal == .pause { disk.completeStop { getpgid($0) == process.pid } }
    }

    func killGroup(_ id: SpawnID) {
        signalGroup(.kill, id)
        orphans?.kill()
    }

    /// Checks whether the group of an exited process is empty, and tells the lifecycle.
    func verifyGroupEmpty(_ id: SpawnID) {
        guard let pid = process?.pid ?? lost?.pid else {
            handle { $0.groupEmptied(id, at: loop.now) }
            return
        }
        let orphans = self.orphans ?? makeOrphans(of: pid, id)
        if orphans.isEmpty() {
            orphans.cancel()
            self.orphans = nil
            process = nil
            lost = nil
            handle { $0.groupEmptied(id, at: loop.now) }
        } else {
            self.orphans = orphans
            handle { $0.groupNotEmpty(id, at: loop.now) }
        }
    }

    /// Returns a watcher for the rest of the group. If the leader exited while no daemon ran, its group id may have been
    /// reused, so only members with the node's marker count.
    private func makeOrphans(of pid: Int32, _ id: SpawnID) -> Orphans {
        let marker = lost == nil ? nil : cluster.layout.marker(of: name)
        return Orphans(ofGroup: pid, marker: marker, loop: loop) { [weak self] in self?.verifyGroupEmpty(id) }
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
