import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Hashing
import JSON
import Posix

// `send` submits transactions through the daemon.
//
//     TransactionSender   submits one transaction, or the lines of InputLines in batches
//     Trace               submits one for `--trace`, and watches the messages until every node in Reach has it
//     TransactionSpread   finds the transaction's way in these messages
//     SpreadReport        prints that way as a tree

package enum Send {
    package static let node = CommandOption("node", value: "NODE", "the node to submit to (any)")
    package static let trace = CommandOption("trace", "show how the transaction spreads")
    static let duplicateNote = "already stored: the same content is the same transaction; change it to send a new one"

    package static func run(_ invocation: Invocation) throws(Failure) {
        let node = try invocation.arguments[node].map { text throws(Failure) in
            try NodeSelection.name(text, of: invocation.verb)
        }
        let text = invocation.arguments.operands.first
        if let text, text != "-" { try check(text, of: invocation.verb) }
        let isTraced = invocation.arguments.has(trace)
        if isTraced, text == "-" {
            throw .usage("--trace follows a single transaction, not those of standard input", of: invocation.verb)
        }
        let client = try ControlClient(invocation)
        if isTraced {
            if try !client.status().takesTransactions {
                throw Failure(
                    .failed,
                    "--trace follows TRANSACTION messages, and these nodes send none",
                    advice: "Watch what they send with: supervisor messages --follow\n"
                        + "Or follow a new value by reading the nodes, with: supervisor send --trace"
                )
            }
            let transaction = if let text { Array(text.utf8) } else { try sample(client, node) }
            return try Trace.run(transaction, to: node, client, invocation)
        }
        var sender = TransactionSender(client, node: node, invocation)
        switch text {
        case nil: try sender.send(sample(client, node))
        case "-": try sender.sendLines(of: InputLines(of: try reporting(.standardInput())))
        case let text?: try sender.send(Array(text.utf8))
        }
        try sender.finish()
    }

    private static func sample(_ client: ControlClient, _ node: String?) throws(Failure) -> [UInt8] {
        let status = try client.status()
        if let request = status.sample { return request.bytes() }
        let recipient = try sampleRecipient(among: status.nodes, node)
        return SampleTransaction(recipient: recipient, amount: .random(in: 1...100), time: .now()).json.bytes()
    }

    private static func check(_ text: String, of verb: Verb) throws(Failure) {
        let bytes = Array(text.utf8)
        let value: JSONValue
        do {
            value = try JSONValue(parsing: bytes)
        } catch {
            throw .usage("the transaction is not JSON: \(error.description(in: bytes))", of: verb)
        }
        if value.object == nil { throw .usage("the transaction is not a JSON object", of: verb) }
    }

    /// Returns the public key of the given node, or of the first ready one; the node's name if its `.env` has no key.
    private static func sampleRecipient(among nodes: [NodeStatus], _ name: String?) throws(Failure) -> String {
        guard let node = nodes.first(where: { name == nil ? $0.state == .ready : $0.name == name }) else {
            if let name { throw .noNodes([name]) }
            throw Failure(.failed, "no node is ready", advice: "Check the nodes with: supervisor status")
        }
        return try reporting(DotEnv.load(from: node.directory))["MY_PUBLIC_KEY"] ?? node.name
    }
}

/// A transaction in the format of the teaching network, which creates money for a recipient.
struct SampleTransaction: Equatable, Sendable {
    let recipient: String
    let amount: Int
    let time: Timestamp

    /// The document; its `hash` is the SHA-256 of the other members' values in a row.
    var json: JSONValue {
        let hash = SHA256.hash(Array("null\(recipient)\(amount)\(time.milliseconds)".utf8))
        return [
            "fromAddress": nil, "toAddress": .string(recipient), "amount": .number(JSONNumber(amount)),
            "timeStamp": .number(JSONNumber(time.milliseconds)), "hash": .string("\(hash)"),
        ]
    }
}
