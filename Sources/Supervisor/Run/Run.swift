import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import Posix

// `run` gives a command a cluster of its own.
//
//     TemporaryMesh    makes the copy, whose daemon cleans up if `run` is killed
//     GuardedCommand   runs the command, and ends what it leaves behind
//     TestNetwork      leads the command from the addresses that nodes announce to the copy
//     TestMark         keeps its verbs from the user's cluster if it has cleared their environment
//     RunReview        finds crashes with a CrashSearch, keeps the evidence in a FailedRun, and delivers CoverageFiles
//     Run+Fixture      takes requests from pytest, in place of a command
//
// The status of this copy has the addresses at which the kernel has the nodes' sockets, so they also serve programs whose
// calls are not intercepted. The command's variables are made from that status.

extension Verb {
    static let runCommand = Verb(
        name: "run",
        summary: "run a command, such as your tests, with a temporary cluster",
        operands: "[N] -- COMMAND…",
        operandCount: 0...Int.max,
        options: [
            TestNetwork.clientFaults, TemporaryMesh.allowCrashes, RunReview.failOnCrash, FailedRun.output,
            TemporaryMesh.freePorts,
            TemporaryMesh.copy, TestNetwork.direct,
            Run.fixture,
        ],
        details: """
            Starts a temporary cluster from your cluster.yaml, and waits until it is ready. Then it runs COMMAND,
            deletes the temporary cluster, and exits with the exit code of COMMAND. N is the number of nodes, as in `up
            N`. The general option --timeout limits how long to wait for the cluster to be ready. It does not limit how
            long COMMAND runs.

            If a node crashes, `run` fails even if COMMAND succeeds. After a crash or a failed COMMAND, `run` keeps the
            logs and a page that replays the run.

            COMMAND finds the nodes' addresses in the variable SUPERVISOR_NODES, as host:port,host:port. If cluster.yaml
            gives the nodes more ports, there is one variable for each. For example, a port named `admin` is in
            SUPERVISOR_NODES_ADMIN. SUPERVISOR_SOCKET is the path of the control socket.

            Any `supervisor` command that COMMAND runs acts on the temporary cluster, unless it selects another folder
            with -C.

            A temporary node may believe that it listens on its usual port, such as 4001, although it really has another
            one. So when a node tells a client where to connect, for example in a redirect, it may say localhost:4001.
            When COMMAND connects to that address, the supervisor sends the connection to the temporary node, and not to
            your real one.

            With --client-faults, you can use the name `client` for COMMAND in `link`, `partition`, `heal` and
            `messages`, as in `link client 1 --delay 300ms`. A fault affects COMMAND only if you name `client` in it.
            """,
        examples: [
            ("run -- go test -count=1 ./...", "run Go tests, without Go's cache of results"),
            ("run 5 -- npm test", "run tests with five nodes"),
            ("run -- bash", "open a shell with a temporary cluster"),
        ],
        run: Run.run
    )
}

struct Run {
    private static let nodesVariable = "SUPERVISOR_NODES"
    private static let hintOnCrashes = "If your test is meant to crash a node, add --allow-crashes"

    let invocation: Invocation
    let mesh: TemporaryMesh
    let network: TestNetwork
    let review: RunReview
    let interruption: SignalReceiver
    private let mark: TestMark

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let (count, request) = try operands(of: invocation)
        if let request { check(request, invocation) }
        let run = try Run(nodes: count, invocation)
        let result = Result { () throws(Failure) in
            if let request { try run.perform(request) } else { try run.serveFixture() }
        }
        do {
            try run.cleanUp()
        } catch {
            // An earlier failure decides the exit code.
            if (try? result.get().code) == 0 { throw error }
            invocation.console.report(error)
        }
        let outcome = try result.get()
        // Raises SIGINT again, because a shell aborts its script only if that signal has killed the child.
        if outcome.wasInterrupted, outcome.code == ExitCode.interrupted.rawValue { SignalReceiver.obey(.interrupt) }
        CurrentProcess.exit(outcome.code)
    }

    /// Returns no request for pytest's fixture.
    private static func operands(of invocation: Invocation) throws(Failure) -> (count: Int?, SpawnRequest?) {
        let arguments = invocation.arguments
        if arguments.has(RunReview.failOnCrash), arguments.has(TemporaryMesh.allowCrashes) {
            throw .usage("--fail-on-crash cannot be used with --allow-crashes", of: invocation.verb)
        }
        let hasCount = arguments.operands.first.flatMap { Int($0) } != nil
        let count = hasCount ? try arguments.count(in: 1...AddNodes.maxCount, of: invocation.verb) : nil
        var words = arguments.operands.dropFirst(hasCount ? 1 : 0)
        guard let command = words.popFirst() else {
            if arguments.has(fixture) { return (count, nil) }
            throw .usage("missing argument: COMMAND; for a cluster that stays, did you mean up?", of: invocation.verb)
        }
        if arguments.has(fixture) { throw .usage("unexpected argument \"\(command)\"", of: invocation.verb) }
        // An outer `run` may have set the variables of named ports that this cluster lacks.
        let environment = CurrentProcess.environment().filter { !$0.key.hasPrefix(nodesVariable) }
        var request = SpawnRequest(command: command, arguments: Array(words), environment: environment)
        request.runsPlainScripts = true
        return (count, request)
    }

    /// Exits as a shell does if the command cannot run, before a cluster is started for it.
    private static func check(_ request: SpawnRequest, _ invocation: Invocation) {
        do {
            try request.checkExecutable()
        } catch {
            report(
                error,
                invocation.console,
                advice: error.exitCode == 127 ? advice(onMissing: request, invocation) : nil
            )
            CurrentProcess.exit(error.exitCode)
        }
    }

    private static func advice(onMissing request: SpawnRequest, _ invocation: Invocation) -> Sentence? {
        let rest = request.arguments.map { " " + ReadableText.forShell($0) }.joined()
        // In Compose, `run web` runs a command in a service.
        if (try? invocation.layout().loadPlan())?.roleNames.contains(request.command) == true {
            return "\(request.command) is a role. To run a command in one of its nodes: "
                + "supervisor exec \(request.command)\(rest.isEmpty ? " COMMAND" : rest)"
        }
        guard request.command.contains(where: \.isWhitespace) else {
            return request.command.contains("=")
                ? "To set a variable, write: supervisor run -- env \(request.command)\(rest)" : nil
        }
        let needsShell = request.command.contains { "|&;<>$*()`=".contains($0) }
        let words = needsShell ? "sh -c \(ReadableText.forShell(request.command + rest))" : request.command + rest
        return "The command and its arguments are separate words: supervisor run -- \(words)"
    }

    private static func report(_ error: SpawnError, _ console: Console, advice: Sentence? = nil) {
        console.report(Failure(.failed, "cannot run the command: \(error)", advice: advice))
    }

    private init(nodes count: Int?, _ invocation: Invocation) throws(Failure) {
        self.invocation = invocation
        let layout = try invocation.announcedLayout()
        try layout.refuseNodeFolder()
        let original = try invocation.builtPlan(in: layout)
        var plan = original
        try plan.setNodes(count, from: "`run`", invocation.console)
        invocation.noteUnused(by: plan, in: layout)
        let hasClient = try TestNetwork.wantsClient(for: plan, invocation)
        let failedRun = try FailedRun(beside: layout, invocation)
        let test = try invocation.arguments.number(Self.fixture, in: 1...Int(Int32.max), of: invocation.verb)
        mark = try reporting(TestMark(on: test.map(Int32.init) ?? CurrentProcess.pid, of: layout))
        interruption = try reporting(SignalReceiver([.interrupt, .terminate, .hangUp]))
        mesh = try TemporaryMesh(
            forCommand: plan,
            in: layout,
            copyingWhole: try TemporaryMesh.wholePaths(invocation),
            onFreePorts: invocation.arguments.has(TemporaryMesh.freePorts),
            hasClient: hasClient,
            testedBy: test.map(Int32.init) ?? CurrentProcess.pid
        )
        network = TestNetwork(of: mesh, beside: layout, original, resized: plan, invocation.arguments)
        let coverage = CoverageFiles(of: mesh, for: layout, by: plan)
        review = RunReview(of: mesh, coverage, failedRun, invocation)
    }

    private func perform(_ request: SpawnRequest) throws(Failure) -> GuardedCommand.Outcome {
        var request = request
        let status = try form()
        request.environment.merge(try variables(status)) { _, new in new }
        guard try reporting(interruption.take()).isEmpty else { throw .interrupted }
        let interception = try reporting(network.intercept(&request, status))
        let command = GuardedCommand(request, interception: interception) { Self.report($0, invocation.console) }
        var outcome = try reporting(
            command.run {
                // A running daemon deletes the copy itself. Nobody is left to read of an error.
                if mesh.layout.runningDaemon == nil { try? cleanUp() }
            }
        )
        CurrentProcess.ignoreBrokenPipes()
        let hasFailed = outcome.code != 0 && !outcome.wasInterrupted
        for remark in network.takeRemarks(hasFailed: hasFailed) { invocation.console.note(remark) }
        let findings = review.finish(hasFailed: hasFailed)
        for note in findings.logs + findings.notes { invocation.console.note(note) }
        if hasFailed, let note = network.noteOnAddresses(status) { invocation.console.note(note) }
        let problems = findings.crashes + (hasFailed ? ["\(request.command) exited with \(outcome.code)"] : [])
        let failsForCrash = outcome.code == 0 && findings.result != .passed
        if !problems.isEmpty {
            let hint = failsForCrash && !invocation.arguments.has(RunReview.failOnCrash) ? Self.hintOnCrashes : nil
            let advice = [findings.evidence, hint].compactMap(\.self).joined(separator: "\n")
            invocation.console.report(
                Failure(
                    .failed,
                    Sentence(problems.joined(separator: "\n")),
                    advice: advice.isEmpty ? nil : Sentence(advice)
                )
            )
        }
        for doubt in findings.doubts { invocation.console.report(Failure(.unknown, doubt.text, advice: doubt.advice)) }
        if failsForCrash { outcome.code = (findings.result == .crashed ? ExitCode.failed : .unknown).rawValue }
        return outcome
    }

    /// Starts the nodes, and waits until they have formed.
    func form() throws(Failure) -> ClusterStatus {
        for warning in mesh.warnings(invocation.console.labels) { invocation.console.note(warning) }
        let status = try mesh.form(invocation, interruption) { error, client in
            let isLate = error.exitCode == .timedOut
            let isStarting = isLate && (try? client.status())?.nodes.contains { $0.state == .starting } == true
            let findings = review.look(afterFailedStart: error)
            // The report of failed nodes has their last lines already.
            for note in (isLate ? findings.logs : []) + findings.notes { invocation.console.note(note) }
            let advice = [isStarting ? mesh.noteOnPorts : nil, findings.evidence].compactMap(\.self)
            return Failure(
                error.exitCode == .someOnly ? .failed : error.exitCode,
                "the command has not run: \(error.message.plain)",
                advice: Sentence(advice.joined(separator: "\n"))
            )
        }
        if mesh.enclosure.hasClient, !status.hasClient || status.wirePID == nil {
            throw Failure(
                .failed,
                "the command has not run, because the daemon cannot carry its traffic",
                advice: status.notes.first.map { Sentence($0.plain) }
            )
        }
        review.begin()
        return status
    }

    func variables(_ status: ClusterStatus) throws(Failure) -> [String: String] {
        func addresses(_ port: (NodeStatus) -> Int?) -> String {
            status.nodes.filter { !$0.isJob }.compactMap { node in port(node).map { "\(node.host):\($0)" } }.joined(
                separator: ","
            )
        }
        var variables = [
            Self.nodesVariable: addresses(\.port),
            "SUPERVISOR_SOCKET": SocketPlace(mesh.layout).pathForClients,
            TemporaryRoot.clusterVariable: mesh.layout.directory,
        ]
        for name in Set(mesh.plan.allRoles.flatMap(\.worker.ports)) {
            variables["\(Self.nodesVariable)_\(name.uppercased())"] = addresses { $0.ports[name] }
        }
        let members = status.nodes.filter { $0.canBeDialled && mesh.plan.node($0.name).isBuiltIn }
        guard let first = members.first else { return variables }
        let tokenPath = try ControlClient(mesh.layout, DaemonWaiter(invocation, mesh.layout)).surroundings(
            of: first.name
        )
        .tokenPath
        let ofMesh = ClientVariables.values(for: members.map { ($0.host, $0.port) }, tokenPath: tokenPath)
        return variables.merging(ofMesh) { _, new in new }
    }

    private func cleanUp() throws(Failure) { try mesh.stopAndDelete(invocation.console) }
}
