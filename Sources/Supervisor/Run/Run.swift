import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import Posix

// `run` gives a command a cluster of its own.
//
//     TemporaryMesh    makes the copy, whose daemon cleans up if `run` is killed
//     GuardedCommand   runs the command, and ends what it leaves behind
//     FailedRun        shows and keeps the logs and the page
//
// The command's calls are not intercepted. So the status of this copy has the addresses at which the kernel has the
// nodes' sockets, and the command's variables are made from that status.

extension Verb {
    static let runCommand = Verb(
        name: "run",
        summary: "run a command, such as your tests, with a temporary cluster",
        operands: "[N] -- COMMAND…",
        operandCount: 0...Int.max,
        options: [FailedRun.output, Run.freePorts, TemporaryMesh.copy],
        details: """
            Starts a copy of the cluster with N new nodes, waits until it has formed, runs the command, cleans up, and exits
            with the command's code. If the command fails, the logs and a recorded page are kept. --timeout limits the start.

            The command finds the nodes in SUPERVISOR_NODES (host:port,…), a named port in a variable such as
            SUPERVISOR_NODES_CLIENT, and the control socket in SUPERVISOR_SOCKET. Verbs that it runs without -C act on the copy.
            """,
        examples: [
            ("run -- go test ./...", "the tests get a cluster of their own"),
            ("run 5 -- npm test", "with five nodes"),
            ("run -- bash", "a shell, whose cluster ends with it"),
        ],
        run: Run.run
    )
}

struct Run {
    static let freePorts = CommandOption("free-ports", "give the nodes other ports, instead of translating theirs")
    private static let nodesVariable = "SUPERVISOR_NODES"

    private let invocation: Invocation
    private let mesh: TemporaryMesh
    private let failedRun: FailedRun
    private let interruption: SignalWatch

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let (count, request) = try operands(of: invocation)
        do {
            try request.checkExecutable()
        } catch {
            report(error, invocation.console)
            CurrentProcess.exit(error.exitCode)
        }
        let run = try Run(nodes: count, invocation)
        let result = Result { () throws(Failure) in try run.perform(request) }
        do {
            try run.cleanUp()
        } catch {
            // An earlier failure decides the exit code.
            if (try? result.get().code) == 0 { throw error }
            invocation.console.report(error)
        }
        let outcome = try result.get()
        // Raises SIGINT again, because a shell aborts its script only if that signal has killed the child.
        if outcome.wasInterrupted, outcome.code == ExitCode.interrupted.rawValue { SignalWatch.obey(.interrupt) }
        CurrentProcess.exit(outcome.code)
    }

    private static func operands(of invocation: Invocation) throws(Failure) -> (count: Int?, SpawnRequest) {
        let arguments = invocation.arguments
        let hasCount = arguments.operands.first.flatMap { Int($0) } != nil
        let count = hasCount ? try arguments.count(in: 1...AddNodes.maxCount, of: invocation.verb) : nil
        var words = arguments.operands.dropFirst(hasCount ? 1 : 0)
        guard let command = words.popFirst() else {
            throw .usage("missing argument: COMMAND; for a cluster that stays, did you mean up?", of: invocation.verb)
        }
        // An outer `run` may have set the variables of named ports that this cluster lacks.
        let environment = CurrentProcess.environment().filter { !$0.key.hasPrefix(nodesVariable) }
        return (count, SpawnRequest(command: command, arguments: Array(words), environment: environment))
    }

    private static func report(_ error: SpawnError, _ console: Console) {
        console.report(Failure(.failed, "cannot run the command: \(error)"))
    }

    private init(nodes count: Int?, _ invocation: Invocation) throws(Failure) {
        self.invocation = invocation
        let layout = try invocation.announcedLayout()
        try Up.refuseNodeFolder(layout)
        var plan = try layout.loadPlan()
        plan.nodes = count ?? plan.nodes
        invocation.noteUnused(by: plan, in: layout)
        failedRun = try FailedRun(beside: layout, invocation)
        interruption = try reporting(SignalWatch([.interrupt, .terminate, .hangUp]))
        mesh = try TemporaryMesh(
            forCommand: plan,
            in: layout,
            copyingWhole: try TemporaryMesh.wholePaths(invocation),
            onFreePorts: invocation.arguments.has(Self.freePorts)
        )
        for warning in mesh.warnings { invocation.console.note(warning) }
        if mesh.translatesPorts, layout.runningDaemon != nil {
            invocation.console.note(
                "your own cluster is running; a client that follows a node's redirect would reach it, unless you add --free-ports"
            )
        }
    }

    private func perform(_ request: SpawnRequest) throws(Failure) -> GuardedCommand.Outcome {
        var request = request
        request.environment.merge(variables(try form())) { _, new in new }
        guard try reporting(interruption.take()).isEmpty else { throw .interrupted }
        let command = GuardedCommand(request) { Self.report($0, invocation.console) }
        let outcome = try reporting(
            command.run {
                // A running daemon deletes the copy itself. Nobody is left to read of an error.
                if mesh.layout.runningDaemon == nil { try? cleanUp() }
            }
        )
        CurrentProcess.ignoreBrokenPipes()
        if outcome.code != 0, !outcome.wasInterrupted {
            failedRun.showLogs(of: mesh)
            let message = "\(request.command) exited with \(outcome.code)"
            invocation.console.report(Failure(.failed, message, advice: failedRun.keep(mesh)))
        }
        return outcome
    }

    private func form() throws(Failure) -> ClusterStatus {
        _ = try mesh.daemon(invocation.console).start()
        let client = try ControlClient(mesh.layout, DaemonWaiter(invocation, mesh.layout, interruption))
        let formation = try Formation(client, invocation.console)
        _ = try client.addNodes(AddNodes(.configured))
        do {
            let progress = FormationProgress(wanted: mesh.plan.nodes)
            return try formation.wait(from: progress, until: invocation.deadlineForNodes()).status
        } catch {
            if error.exitCode == .interrupted { throw error }
            // The report of failed nodes has their last lines already.
            if error.exitCode == .timedOut { failedRun.showLogs(of: mesh) }
            // The usual advice names verbs for a cluster that is about to be deleted.
            throw Failure(
                error.exitCode == .someOnly ? .failed : error.exitCode,
                "the command has not run: \(error.message)",
                advice: failedRun.keep(mesh)
            )
        }
    }

    private func variables(_ status: ClusterStatus) -> [String: String] {
        func addresses(_ port: (NodeStatus) -> Int?) -> String {
            status.nodes.compactMap { node in port(node).map { "\(node.host):\($0)" } }.joined(separator: ",")
        }
        var variables = [
            Self.nodesVariable: addresses(\.port),
            "SUPERVISOR_SOCKET": SocketPlace(mesh.layout).pathForClients,
            TemporaryRoot.clusterVariable: mesh.layout.directory,
        ]
        for name in mesh.plan.worker.ports {
            variables["\(Self.nodesVariable)_\(name.uppercased())"] = addresses { $0.ports[name] }
        }
        return variables
    }

    private func cleanUp() throws(Failure) { try mesh.stopAndDelete(invocation.console) }
}
