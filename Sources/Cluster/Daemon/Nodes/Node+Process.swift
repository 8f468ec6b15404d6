import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Glibc
import Posix
import Supervision
import WireCalls

/// Starts and watches the node's processes.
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

    /// Spawns the program, with its calls intercepted if the cluster has a wire.
    private func spawn(_ request: SpawnRequest) throws(SpawnError) -> ProcessHandle {
        var request = request
        let stream = try openOutput()
        // The request has only the descriptor's number, so the optimiser would close it before the spawn.
        defer { withExtendedLifetime(stream) {} }
        request.output = .descriptors(output: stream.rawValue, error: stream.rawValue)
        // Keeps colours and cursor movements out of the log.
        if driver.usesTerminal { request.environment["TERM"] = "dumb" }
        try driver.willSpawn(&request)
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
            [unowned self] status in firstProcessEnded(id, status)
        }
        cluster.hasRunNodes = true
    }

    /// Tells the driver and the lifecycle of an exit.
    func processEnded(_ id: SpawnID, _ status: ExitStatus) {
        // A process that was lost has never had a driver.
        if lost == nil {
            // Many programs exit once the hook `removed` has told the others, and must not start again.
            if departure != nil, lifecycle.state != .stopping { handle { $0.stopRequested(at: loop.now) } }
            finishLog()
            warnIfCrashedWhileStopping(status)
            driver.exited(status)
            cluster.interception.exited(self)
            memory = nil
            lastHung = hung
            place = nil
            cluster.formation.processEnded(name)
        }
        exitedAt = Timestamp.now()
        handle { $0.exited(id, status: status, at: loop.now, using: &random) }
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
