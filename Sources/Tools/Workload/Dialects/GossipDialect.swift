import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Glibc
import HuntModel
import JSON
import Posix
import Submitting
import Transport
import WebSocket

/// Writes values as TRANSACTION messages, and reads them from transactions.json.
final class GossipDialect: Dialect {
    /// Tells the values from the transactions that a template contains.
    private static let mark = "hunt-"
    private static let firstPause: Duration = .milliseconds(4)
    private static let maxPause: Duration = .milliseconds(100)

    /// How long a program gets to send SUCCESS, before its file counts for the first time.
    private static let firstAnswerTime: Duration = .milliseconds(500)

    private(set) var traits: DialectTraits = DialectTraits()
    private let time = Timestamp.now()
    /// The programs that have answered SUCCESS. Their files are no acknowledgement.
    private var answering: Set<[String]> = [[NodeProgram.builtInName]]
    /// The programs that have stored a transaction without answering.
    private var silent: Set<[String]> = []
    /// False once a node has turned out to have a role, because `check` refuses a cluster with roles.
    private var canBeChecked = true

    /// - Parameter roles: the roles whose nodes keep transactions; nil for all.
    init(at roles: Set<String>? = nil) {
        traits.rolesOfWrites = roles
        traits.rolesOfReads = roles
    }

    var valueTraits: ValueTraits { ValueTraits(envelopeBytes: transaction("").utf8.count) }

    func send(_ request: NodeRequest, from client: WorkloadClient, for exchange: Exchange) {
        guard let value = request.operation.value else {
            return exchange.finish(read(at: request.node, in: client.layout))
        }
        write(value, at: request.node, from: client, for: exchange)
    }

    func text(of call: Call, at node: NodeSettings) -> Sentence {
        let request: Sentence =
            call.isRead ? "a read of \(node.name)/transactions.json" : "a TRANSACTION to \(node: node.name)"
        guard node.workingDirectory != node.name.text else { return request }
        return "\(request) (its pool is read in its own folder, not in its `directory`)"
    }

    func advice(on call: Call, afterWaiting wait: Duration?) -> String {
        guard canBeChecked else {
            return "Add the requests `write` and `read` to hunt.yaml; see: supervisor hunt --help"
        }
        return "If the program speaks HANDSHAKE and TRANSACTION, begin with: supervisor check\n"
            + "Otherwise add `write` and `read` to hunt.yaml; see: supervisor hunt --help"
    }

    private func write(_ value: String, at node: NodeSettings, from client: WorkloadClient, for exchange: Exchange) {
        if node.role != nil { canBeChecked = false }
        guard node.listeningPorts.contains(node.port) else {
            return exchange.fail("\(node: node.name) is private and takes no connections")
        }
        exchange.limit(to: Profile.defaultRequestTimeout + client.extraTime)
        var port = NodePort(node.port, of: node, client.loopback)
        do { port.token = try client.token(of: node) } catch { return exchange.fail(error.message) }
        let message = TransactionClient.message(data: transaction(value))
        if node.usesWebSocket {
            WebSocketCall(message, port: port, path: "/", over: client.transport, for: exchange) {
                self.answer(in: $0, of: node)
            }
        } else {
            post(message, to: node, port, over: client.transport, for: exchange)
        }
        look(
            for: value,
            at: node,
            in: client.layout,
            after: silent.contains(node.program.command) ? Self.firstPause : Self.firstAnswerTime,
            exchange
        )
    }

    /// Returns a transaction with the five members of the teaching network.
    private func transaction(_ value: String) -> String {
        SampleTransaction(recipient: Self.mark + value, amount: 1, time: time).json.text()
    }

    /// Returns the meaning of a message; nil unless it is SUCCESS or ERROR.
    private func answer(in message: UnsafeRawBufferPointer, of node: NodeSettings) -> NodeAnswer? {
        guard let answer = TransactionClient.Answer(message) else { return nil }
        if answer == .success { answering.insert(node.program.command) }
        // After an error, the node may have forwarded the transaction that it could not store.
        return NodeAnswer(answer == .success ? .acknowledged : .unknown, AnswerText(message).plain)
    }

    private func post(
        _ message: String,
        to node: NodeSettings,
        _ port: NodePort,
        over transport: Transport,
        for exchange: Exchange
    ) {
        let url: WebSocketURL
        do { url = try WebSocketURL("http://\(port.authority)") } catch { return exchange.fail("\(error)") }
        let submitter = TransactionClient(url, via: port.addresses, token: port.token, over: transport) {
            [self] event, submitter in
            switch event {
            case .opened:
                if exchange.beginSending(on: submitter.connection) { submitter.submit(Array(message.utf8)) }
            case .responded(let response):
                let result = AnswerRules().answer(toStatus: response.head.status, body: AnswerText(response.body))
                guard result.outcome == .acknowledged else { return exchange.finish(result) }
                if let answer = response.body.withUnsafeBytes({ answer(in: $0, of: node) }) { exchange.finish(answer) }
            // The POST has been answered, and the node's file will tell the rest.
            case .ended(.dropped), .ponged, .answered: break
            case .ended(let end): exchange.fail(submitter.connection, end)
            }
        }
        exchange.atEnd(submitter.close)
    }

    private func look(
        for value: String,
        at node: NodeSettings,
        in layout: Layout,
        after pause: Duration,
        _ exchange: Exchange
    ) {
        exchange.after(pause) { [self] in
            if answering.contains(node.program.command) { return }
            if exchange.isSent {
                let pool = read(at: node, in: layout)
                if pool.values.contains(value) {
                    silent.insert(node.program.command)
                    return exchange.finish(NodeAnswer(.acknowledged, "stored in transactions.json"))
                }
                exchange.remark = pool.outcome == .acknowledged ? "transactions.json lacks the transaction" : pool.text
            }
            look(for: value, at: node, in: layout, after: min(pause * 3 / 2, Self.maxPause), exchange)
        }
    }

    private func read(at node: NodeSettings, in layout: Layout) -> NodeAnswer {
        let file = "\(node.name)/transactions.json"
        let text: [UInt8]
        do {
            text = TextDecoder.decode(try File.read(layout.path(of: file), limitInBytes: WorkloadLimits.poolBytes))
        } catch {
            var answer = NodeAnswer(.unknown, "\(error.about(file))")
            answer.isTooLarge = error.code == EFBIG
            return answer
        }
        do {
            let limits = JSONLimits(bytes: WorkloadLimits.poolBytes, entries: WorkloadLimits.poolBytes / 2)
            guard let pool = try JSONValue(parsing: text, limits: limits).array else {
                return NodeAnswer(.unknown, "\(file) is not a JSON array")
            }
            let summary = "\(file) has \(ReadableText.count(pool.count, "transaction"))"
            return NodeAnswer(.acknowledged, summary, values: pool.compactMap(Self.value))
        } catch {
            return NodeAnswer(.unknown, text.isEmpty ? "\(file) is empty" : "\(file) is not JSON: \(error)")
        }
    }

    /// Returns the value in a transaction, or in a whole message, which some programs store.
    private static func value(in entry: JSONValue) -> String? {
        guard let receiver = (entry["data"] ?? entry)["toAddress"]?.string, receiver.hasPrefix(mark) else { return nil }
        return String(receiver.dropFirst(mark.count))
    }
}
