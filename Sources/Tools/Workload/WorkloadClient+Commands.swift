import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import HuntModel
import Posix
import Supervision
import WireCalls

/// Runs the programs that hunt.yaml names.
extension WorkloadClient {
    /// Returns the variables of a command that talks to a node.
    func variables(of node: NodeSettings) throws -> [String: String] {
        var variables = try node.filled(among: memberSettings)
            .withVariablesOfFiles(in: layout, inheriting: CurrentProcess.environment()).environment
        variables["PORT"] = String(node.port)
        if book.loopback.hosts != nil { variables["HOST"] = node.host }
        for named in node.namedPorts { variables[named.variable] = String(named.port) }
        return variables
    }

    func run(_ command: [String], as request: RequestPlan, at node: NodeSettings, _ exchange: Exchange) {
        let variables: [String: String]
        do {
            variables = try self.variables(of: node)
        } catch {
            return exchange.fail("\(error)")
        }
        run(command, variables, on: node.name, timeout: request.timeout, exchange) { result in
            guard case .code(let code) = result.status else {
                var answer = NodeAnswer(.unknown, result.complaint ?? "")
                answer.isSpawnFailure = result.isSpawnFailure
                return answer
            }
            if result.isTruncated {
                var answer = NodeAnswer(.unknown, "the output of \(command[0]) is too long")
                answer.isTooLarge = true
                return answer
            }
            let output = AnswerText(result.lines.map { $0 + "\n" }.joined().utf8, isLines: true)
            let quote = result.complaint ?? (output.plain.isEmpty ? "exit code 0 and no output" : output.plain)
            return request.rules.answer(
                output,
                status: Int(code),
                presuming: code == 0 ? .acknowledged : .unknown,
                quote: quote
            )
        }
    }

    func run(
        _ command: [String],
        _ variables: [String: String],
        on host: NodeName?,
        timeout: Duration,
        _ exchange: Exchange,
        meaning: @escaping (NodeCommand.Result) -> NodeAnswer
    ) {
        exchange.isSent = true
        exchange.atEnd(
            start(command, variables, on: host, timeout: timeout, done: { exchange.finish(meaning($0)) }).cancel
        )
    }

    /// - Parameters:
    ///   - host: the node whose `localhost` the command has; nil for the command of `keep`.
    ///   - timeout: nil for a process of `client`, of whose standard error only the end is kept.
    func start(
        _ command: [String],
        _ variables: [String: String],
        on host: NodeName?,
        timeout: Duration?,
        prepare: (inout SpawnRequest) -> Void = { _ in },
        done: @escaping (NodeCommand.Result) -> Void
    ) -> NodeCommand {
        var environment = CurrentProcess.environment().merging(variables) { _, own in own }
        // By the marker the daemon ends what a command leaves behind, also after this process was killed.
        environment[ProcessMarker.variable] = layout.commandMarker(of: .client)
        var request = SpawnRequest(
            command: command[0],
            arguments: Array(command.dropFirst()),
            environment: environment,
            workingDirectory: layout.directory
        )
        enclosure?.enclose(&request)
        return NodeCommand(
            [request.command] + request.arguments,
            like: request,
            timeout: timeout,
            maxOutputBytes: timeout == nil ? nil : WorkloadLimits.answerBytes,
            loop: transport.loop,
            spawn: { request throws(SpawnError) in
                var request = request
                prepare(&request)
                let observers = CommandCalls.Observers(syncs: syncObserver, opens: host == nil ? nil : openObserver)
                return try CommandCalls.spawn(request, on: host, book, transport.loop, observers)
            },
            report: { [transport] in transport.report("\($0)") },
            done: done
        )
    }
}
