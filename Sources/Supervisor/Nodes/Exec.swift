import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import WireCalls

extension Verb {
    static let exec = Verb(
        name: "exec",
        summary: "run a command in a node's folder, with the node's variables",
        operands: "NODE COMMAND…",
        operandCount: 2...Int.max,
        details: """
            Runs COMMAND with your input and output, and exits with its exit code. The code is 127 if COMMAND is not
            found, and 126 if it cannot be run. Everything after NODE is passed to COMMAND, including options. The node
            does not have to be running.

            COMMAND is not part of the node. Faults do not affect it, and `down` does not stop it. With
            `hosts: separate` in cluster.yaml, each node has its own localhost, and COMMAND uses the localhost of NODE.

            To attach a debugger to a node, start the debugger with `exec`. Linux allows only one debugger on a process,
            and the supervisor itself attaches to some nodes as a debugger. If you start your debugger with `exec`, the
            supervisor detaches so that yours can attach. If the supervisor is attached to a node, `supervisor status
            NODE` shows the command that starts your debugger for that node.
            """,
        examples: [
            ("exec node-1 ls -l", "list the files of node-1"),
            ("exec 2 sh -c 'echo $PORT'", "print a variable of node-2"),
            ("exec 2 bash", "open a shell in the folder of node-2"),
        ],
        run: Exec.run
    )
}

enum Exec {
    /// The variables that describe the user's present terminal, which may not be the one where the daemon was started.
    private static let terminalVariables = ["TERM", "COLORTERM", "COLUMNS", "LINES"]

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let (operands, verb) = (invocation.arguments.operands, invocation.verb)
        if invocation.deadline != nil {
            throw .usage("--timeout cannot end the command; write: supervisor exec NODE timeout 10 COMMAND", of: verb)
        }
        let name = try invocation.node(named: operands[0])
        let client = try ControlClient(invocation)
        var node = try client.surroundings(of: name)
        let own = CurrentProcess.environment()
        for variable in terminalVariables { node.variables[variable] = own[variable] }
        node.variables["PWD"] = node.directory
        var request = SpawnRequest(
            command: operands[1],
            arguments: Array(operands.dropFirst(2)),
            environment: node.variables,
            workingDirectory: node.directory
        )
        request.runsPlainScripts = true
        let status = try client.status()
        let observers = CommandCalls.Observers(
            syncs: syncObserver(invocation, in: node.directory),
            attaches: try debuggerObserver(for: request, at: status.nodes.first { $0.name == name }, invocation)
        )
        let view = NodeView(of: name, in: status, try reporting(enclosure(at: client.layout)), observers)
        let label = NodeLabels(status).label(of: name)
        let error: SpawnError
        switch try reporting(view?.run(request)) {
        case .success(let code): CurrentProcess.exit(code)
        // Below a hook or another `exec`, the syncs are intercepted already.
        case .failure(.system(let cause)) where cause.isBusy && view?.hasOwnHost == false:
            error = request.replaceCurrentProcess()
        case .failure(.system(let cause)) where cause.isBusy:
            throw Failure(
                .failed,
                "cannot give the command the network of \(label): this process has that of a node already",
                advice: "In a hook, or below another `exec`, dial the node by its name instead"
            )
        case .failure(let failure): error = failure
        case nil: error = request.replaceCurrentProcess()
        }
        invocation.console.report(Failure(.failed, "cannot run the command in \(label): \(error)"))
        CurrentProcess.exit(error.exitCode)
    }

    /// Returns nil for a cluster that is meant to last.
    private static func enclosure(at layout: Layout) throws(SystemCallError) -> Enclosure? {
        guard let root = try TemporaryRoot(around: layout) else { return nil }
        return try Enclosure(describedIn: root.path)
    }

    /// Returns nil if the node has no signal guard.
    ///
    /// `sudo` cannot gain its rights while its calls are intercepted, so the guard ends in advance for such a command.
    private static func debuggerObserver(for request: SpawnRequest, at node: NodeStatus?, _ invocation: Invocation)
        throws(Failure) -> ((Int32) -> Void)?
    {
        guard let pid = node?.guardedPID else { return nil }
        guard File.split(request.command).name == "sudo" else {
            return { thread in
                do throws(Failure) {
                    try ControlClient(invocation).request(APICall(.releaseGuard) { $0.thread = thread })
                } catch {
                    invocation.console.note(
                        sentence: "cannot end the signal guard for the debugger: \(error.message)"
                    )
                }
            }
        }
        let named = request.arguments.compactMap { Int32($0) }.filter(GuardThread.traces)
        for thread in named.isEmpty ? [Int32(pid)] : named {
            try ControlClient(invocation).request(APICall(.releaseGuard) { $0.thread = thread })
        }
        return nil
    }

    /// Returns nil if the cluster has no power cuts. Reporting a sync of the folder tests that, and changes nothing.
    private static func syncObserver(_ invocation: Invocation, in folder: String) -> CommandCalls.SyncObserver? {
        let tell = { (path: String?) in try? ControlClient(invocation).request(APICall(.writeBack) { $0.file = path }) }
        guard tell(folder) != nil else { return nil }
        return { path, done in
            // If the daemon has exited, its successor takes nothing from the files that are open now.
            _ = tell(path)
            done()
        }
    }
}
