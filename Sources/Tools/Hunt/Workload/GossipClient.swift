import Basics
import ClusterConfig
import ClusterFiles
import Hashing
import HuntModel
import JSON
import Posix
import Transport
import WireCalls

/// Writes values as TRANSACTION messages, and reads them from transactions.json.
final class GossipClient {
    /// Tells the values from the transactions that a template contains.
    private static let mark = "hunt-"
    private static let firstPause: Duration = .milliseconds(4)
    private static let maxPause: Duration = .milliseconds(100)

    /// How long a program gets to send SUCCESS, before its file counts for the first time.
    private static let firstAnswerTime: Duration = .milliseconds(500)

    private let layout: Layout
    private let transport: Transport
    private let loopback: Loopback
    private let timeStamp = Timestamp.now().milliseconds
    /// The programs that have answered SUCCESS. Their files are no acknowledgement.
    private var answering: Set<[String]> = [[NodeProgram.builtInName]]
    /// The programs that have stored a transaction without answering.
    private var silent: Set<[String]> = []

    init(_ layout: Layout, _ transport: Transport, _ loopback: Loopback) {
        self.loopback = loopback
        self.layout = layout
        self.transport = transport
    }

    func write(_ value: String, at node: NodeSettings, for exchange: Exchange) {
        guard node.isPublic else { return exchange.fail("\(node.name) is private and takes no connections") }
        exchange.limit(to: WorkloadLimits.requestTime)
        let port = NodePort(node.port, of: node, loopback)
        if node.usesWebSocket {
            WebSocketCall(message(value), port: port, path: "/", over: transport, for: exchange) {
                self.received($0.plain, from: node, for: exchange)
            }
        } else {
            exchange.send(HTTPCall(method: "POST", target: "/broadcast", body: message(value), port: port)) {
                response in
                let answer = AnswerRules().answer(toStatus: response.status, body: response.body)
                guard answer.outcome == .acknowledged else { return exchange.finish(answer) }
                self.received(response.body.plain, from: node, for: exchange)
            }
        }
        look(
            for: value,
            at: node,
            after: silent.contains(node.program.command) ? Self.firstPause : Self.firstAnswerTime,
            exchange
        )
    }

    /// Returns a transaction with the five members of the teaching network.
    private func message(_ value: String) -> String {
        let receiver = Self.mark + value
        let hash = SHA256.hash(Array("null\(receiver)1\(timeStamp)".utf8))
        let data =
            #""amount":1,"fromAddress":null,"hash":"\#(hash)","timeStamp":\#(timeStamp),"toAddress":"\#(receiver)""#
        return #"{"type":"TRANSACTION","data":{\#(data)}}"#
    }

    private func received(_ text: String, from node: NodeSettings, for exchange: Exchange) {
        switch (try? JSONValue(parsing: text))?["type"]?.string {
        case "SUCCESS":
            answering.insert(node.program.command)
            exchange.finish(NodeAnswer(.acknowledged, text))
        // The node may have forwarded a transaction that it could not store.
        case "ERROR": exchange.finish(NodeAnswer(.unknown, text))
        default: break
        }
    }

    private func look(for value: String, at node: NodeSettings, after pause: Duration, _ exchange: Exchange) {
        exchange.after(pause) { [self] in
            if answering.contains(node.program.command) { return }
            if exchange.isSent {
                let pool = read(at: node)
                if pool.values.contains(value) {
                    silent.insert(node.program.command)
                    return exchange.finish(NodeAnswer(.acknowledged, "stored in transactions.json"))
                }
                exchange.remark = pool.outcome == .acknowledged ? "transactions.json lacks the transaction" : pool.text
            }
            look(for: value, at: node, after: min(pause * 3 / 2, Self.maxPause), exchange)
        }
    }

    func read(at node: NodeSettings) -> NodeAnswer {
        let file = "\(node.name)/transactions.json"
        let text: [UInt8]
        do {
            text = TextDecoder.decode(try File.read(layout.path(of: file), limitInBytes: WorkloadLimits.poolBytes))
        } catch {
            return NodeAnswer(.unknown, "\(error.about(file))")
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
