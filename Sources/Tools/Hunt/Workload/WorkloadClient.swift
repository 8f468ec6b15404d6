import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import HuntModel
import Posix
import Transport
import WireCalls

// The workload is what clients do during a hunt.
//
//     HuntPlan         hunt.yaml: the requests, and the checkers of its promises
//     WorkloadClient   sends a request as HTTP, as a line, over WebSocket, or through a command
//     GossipClient     stands in for hunt.yaml where the nodes speak HANDSHAKE and TRANSACTION
//     Exchange         one request, with its deadline
//     AnswerRules      decides whether an answer is an acknowledgement, a refusal, or neither

/// Writes to the nodes of one cluster and reads from them, as hunt.yaml describes.
///
/// Each `done` is called once, in a later turn of the loop, and within the request's timeout.
package final class WorkloadClient {
    private let plan: HuntPlan
    private let nodes: [NodeSettings]
    private let layout: Layout
    private let enclosure: Enclosure?
    private let transport: Transport
    private let book: AddressBook
    private let gossip: GossipClient
    private var exchanges: [UInt64: Exchange] = [:]

    /// The copy's `enclosure` and `loopback` hold for the commands as for its nodes.
    package init(
        _ plan: HuntPlan,
        nodes: [NodeSettings],
        in layout: Layout,
        _ transport: Transport,
        enclosure: Enclosure? = nil,
        loopback: Loopback = Loopback()
    ) {
        book = AddressBook(loopback)
        for node in nodes { book.apply(.added(node: node.number, ports: node.listeningPorts)) }
        self.enclosure = enclosure
        self.plan = plan
        self.nodes = nodes
        self.layout = layout
        self.transport = transport
        gossip = GossipClient(layout, transport, loopback)
    }

    /// What the commands have met outside the copy.
    package var remarks: [String] { book.remarks.map(\.text) }

    func write(_ value: String, key: String, at node: Int, done: @escaping (NodeAnswer) -> Void) {
        begin(done) { [self] exchange in
            guard let request = plan.write else { return gossip.write(value, at: settings(node), for: exchange) }
            send(request, value: value, key: key, to: settings(node), exchange)
        }
    }

    /// Reads the values of a key. A missing key is acknowledged without values.
    package func read(key: String, at node: Int, done: @escaping (NodeAnswer) -> Void) {
        begin(done) { [self] exchange in
            guard let request = plan.read else { return exchange.finish(gossip.read(at: settings(node))) }
            send(request, value: "", key: key, to: settings(node), exchange)
        }
    }

    /// Tries the nodes in order until one does not refuse the write, like a client that looks for the leader.
    package func write(
        _ value: String,
        key: String,
        trying order: [Int],
        done: @escaping (_ node: Int, NodeAnswer) -> Void
    ) {
        let (node, rest) = (order[0], order.filter { $0 != order[0] })
        write(value, key: key, at: node) { [unowned self] answer in
            guard answer.outcome == .refused, !rest.isEmpty else { return done(node, answer) }
            write(value, key: key, trying: rest, done: done)
        }
    }

    /// Reads keys at every node, and returns the answers by node, then by key.
    package func readEverywhere(_ keys: [String], done: @escaping ([[NodeAnswer]]) -> Void) {
        var answers = nodes.map { _ in [NodeAnswer?](repeating: nil, count: keys.count) }
        var missing = nodes.count * keys.count
        for (row, node) in nodes.enumerated() {
            for (column, key) in keys.enumerated() {
                read(key: key, at: node.number) { answer in
                    answers[row][column] = answer
                    missing -= 1
                    if missing == 0 { done(answers.map { $0.compactMap(\.self) }) }
                }
            }
        }
    }

    /// Runs the command of `keep`. The outcome is acknowledged for exit code 0, refused for any other, and unknown without one.
    package func check(with command: [String], history: [UInt8], done: @escaping (NodeAnswer) -> Void) {
        begin(done) { [self] exchange in
            let path = "\(layout.stateFolder)/hunt-history"
            do throws(SystemCallError) {
                try File.replace(path, with: history, isDurable: false)
            } catch {
                return exchange.finish(NodeAnswer(.unknown, "\(error)"))
            }
            let ports = nodes.map { String($0.port(named: plan.read?.port)) }.joined(separator: " ")
            let variables = [
                "HUNT_HISTORY": path, "HUNT_PORTS": ports, "HUNT_HOSTS": nodes.map(\.host).joined(separator: " "),
            ]
            run(command, variables, on: nil, timeout: WorkloadLimits.judgingTime, exchange) { result in
                // With 126 and 127 a shell says that it could not run the program.
                guard case .code(let code) = result.status, code != 126, code != 127 else {
                    return NodeAnswer(.unknown, result.complaint ?? "")
                }
                return NodeAnswer(code == 0 ? .acknowledged : .refused, result.lines.last ?? "exit code \(code)")
            }
        }
    }

    /// Abandons all requests and kills their commands. No `done` follows.
    package func cancelAll() {
        for exchange in exchanges.values { exchange.cancel() }
    }

    private func settings(_ number: Int) -> NodeSettings {
        guard let node = nodes.first(where: { $0.number == number }) else { preconditionFailure("no node \(number)") }
        return node
    }

    private func begin(_ done: @escaping (NodeAnswer) -> Void, start: @escaping (Exchange) -> Void) {
        let id = transport.takeID()
        let exchange = Exchange(loop: transport.loop, done: done)
        exchanges[id] = exchange
        exchange.atEnd { self.exchanges[id] = nil }
        exchange.after(.zero) { start(exchange) }
    }

    private func send(_ request: RequestPlan, value: String, key: String, to node: NodeSettings, _ exchange: Exchange) {
        let port = NodePort(node.port(named: request.port), of: node, book.loopback)
        let values = RequestText.values(value: value, key: key, node: node, port: port.number)
        let rules = request.rules
        exchange.limit(to: request.timeout)
        switch request.form {
        case .command(let words):
            run(words.map { $0.filled(with: values) }, as: request, at: node, exchange)
        case _ where !node.listeningPorts.contains(port.number):
            exchange.fail("\(node.name) is private and takes no connections")
        case .http(let method, let target, let body):
            exchange.request(
                method,
                target.filled(with: values),
                body: body.filled(with: values),
                port: port,
                rules: rules
            )
        case .line(let text):
            exchange.send(line: text.filled(with: values), port: port, rules: rules)
        case .webSocket(let text, let path):
            let (message, path) = (text.filled(with: values), path.filled(with: values))
            WebSocketCall(message, port: port, path: path, over: transport, for: exchange) { reply in
                if let answer = rules.answer(toMessage: reply) { return exchange.finish(answer) }
                exchange.remark = "neither yes nor no matches: \(reply)"
            }
        }
    }

    // MARK: Commands

    private func run(_ command: [String], as request: RequestPlan, at node: NodeSettings, _ exchange: Exchange) {
        var variables: [String: String]
        do {
            variables = try plan.cluster.filled(node, among: nodes).environment
        } catch {
            return exchange.fail("\(error)")
        }
        variables["PORT"] = String(node.port)
        if book.loopback.hosts != nil { variables["HOST"] = node.host }
        for named in node.namedPorts { variables[named.variable] = String(named.port) }
        run(command, variables, on: node.number, timeout: request.timeout, exchange) { result in
            guard case .code(let code) = result.status else { return NodeAnswer(.unknown, result.complaint ?? "") }
            if result.isTruncated { return NodeAnswer(.unknown, "the output of \(command[0]) is too long") }
            let output = AnswerRules.text(result.lines.joined(separator: "\n").utf8)
            let quote = result.complaint ?? (output.isEmpty ? "exit code 0 and no output" : output)
            return request.rules.answer(output, presuming: code == 0 ? .acknowledged : .unknown, quote: quote)
        }
    }

    private func run(
        _ command: [String],
        _ variables: [String: String],
        on host: Int?,
        timeout: Duration,
        _ exchange: Exchange,
        meaning: @escaping (NodeCommand.Result) -> NodeAnswer
    ) {
        var environment = CurrentProcess.environment().merging(variables) { _, own in own }
        // By the marker the daemon ends what a command leaves behind, also after this process was killed.
        environment[ProcessMarker.variable] = layout.commandMarker(of: "client")
        var request = SpawnRequest(
            command: command[0],
            arguments: Array(command.dropFirst()),
            environment: environment,
            workingDirectory: layout.directory
        )
        enclosure?.enclose(&request)
        exchange.isSent = true
        let running = NodeCommand(
            [request.command] + request.arguments,
            like: request,
            timeout: timeout,
            loop: transport.loop,
            spawn: { request throws(SpawnError) in try CommandCalls.spawn(request, on: host, book, transport.loop) },
            report: { [transport] in transport.report("\($0)") },
            done: { exchange.finish(meaning($0)) }
        )
        exchange.atEnd(running.cancel)
    }
}

extension NodeSettings {
    /// Returns the first port if the name is nil.
    fileprivate func port(named name: String?) -> Int { namedPorts.first { $0.name == name }?.port ?? port }
}
