import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import LiveValues
import Posix
import Submitting
import Supervision
import Workload

// `send` submits transactions through the daemon, or writes values as hunt.yaml says.
//
//     SendValue           writes a value, and reports its wave to the page
//     TransactionSender   submits one transaction, or the lines of InputLines in batches
//     Trace               submits one for `--trace`, and watches the messages until every node in Reach has it
//     TransactionSpread   finds the transaction's way in these messages
//     SpreadReport        prints that way as a tree

extension Verb {
    package static let send = Verb(
        name: "send",
        summary: "send transactions or values to the nodes",
        operands: "[JSON]",
        operandCount: 0...1,
        options: [Send.node, Send.trace],
        details: """
            Sends JSON to a node as a transaction, and prints the transaction's id once the node has stored it.

            If the node runs your own program, the command sends the JSON in a message of the type TRANSACTION. It
            prints the id as soon as your program has received that message, and does not wait until your program has
            stored it.

            Without an argument, the command sends a sample. If a built-in node exits before it answers, the command
            tries another node, or the same node after its restart.

            With `-` in place of JSON, it reads transactions from standard input: one per line, or an array as in
            transactions.json. It reports any that are refused, and sends the others.

            --trace shows when each node received the transaction, and from which node. Each time is measured from the
            moment when the transaction was first sent in a message. The command waits until every reachable node has
            it, or until --timeout has passed (default: 30s).

            Maelstrom is a test tool for distributed systems. If your program is written for it, the command sends your
            argument as the body of a Maelstrom request, and prints the body of the reply.

            In the file hunt.yaml, the keys `write` and `read` can describe the requests that store and fetch a value in
            your program. If both keys are set, the command sends the `write` request instead of a transaction. Your
            argument replaces the placeholder {value} in that request. Without an argument, the command makes up a value
            such as v1234567. With --trace, the command repeats the `read` request on each node until that node returns
            the value.

            There is one exception. Your program may accept transactions as well as the `write` request, because it
            speaks WebSocket and has a file transactions.json. In that case, the command looks at your argument to
            choose between the two. It sends transactions if you give a JSON object, if you give `-` to read standard
            input, or if you give no argument. If you give anything else, such as `hello`, it sends the `write` request.
            """,
        examples: [
            ("send", "send a sample transaction"),
            ("send '{\"toAddress\":\"04ab\",\"amount\":5}' --node node-2", "send your own transaction to node-2"),
            ("send - < transactions.jsonl", "send each line of a file"),
            ("send --trace", "send a sample, and show how it spreads"),
        ],
        run: Send.run
    )
}

enum Send {
    static let node = CommandOption("node", value: "NODE", "the node to send to (default: any node)")
    static let trace = CommandOption("trace", "show when each node receives the transaction, and from which node")
    static let duplicateNote =
        "already stored: a transaction with the same content was sent before. To send a new one, change the content"

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let text = invocation.arguments.operands.first
        let isTraced = invocation.arguments.has(trace)
        guard let (plan, status) = try description(for: text, isTraced: isTraced, invocation) else {
            return try sendTransactions(invocation)
        }
        let cluster = try LiveCluster(plan, status, in: invocation.layout(), invocation)
        let send = try SendValue(cluster, status, invocation)
        if text == "-" { return try send.sendLines() }
        let value = text ?? "v\(Int.random(in: ValuePoller.numbers))"
        try isTraced ? send.trace(value) : send.send(value)
    }

    /// Returns the plan from hunt.yaml and the status, if the argument is to be written as a value. Returns nil if it
    /// is a transaction or a Maelstrom request, which the daemon submits.
    private static func description(for text: String?, isTraced: Bool, _ invocation: Invocation) throws(Failure) -> (
        HuntPlan, ClusterStatus
    )? {
        let layout = try invocation.layout()
        let tracesSample = isTraced && text == nil
        guard try HuntPlan.exists(in: layout) || tracesSample, !(isTraced && text == "-") else { return nil }
        let client = try ControlClient(invocation)
        let status = try client.status()
        guard status.takesTransactions || tracesSample, let plan = try HuntPlan.describing(status, in: layout) else {
            return nil
        }
        let mayBeTransaction = text == nil || text == "-" || text?.first { !$0.isWhitespace } == "{"
        guard mayBeTransaction, try status.prefersTransactions(client) else { return (plan, status) }
        if text == nil, !status.holdsTransactions {
            invocation.console.note(
                "sending a TRANSACTION, because the nodes have a transactions.json; to use hunt.yaml, give a value such as v1"
            )
        }
        return nil
    }

    private static func sendTransactions(_ invocation: Invocation) throws(Failure) {
        do {
            try submit(invocation)
        } catch {
            // The status only chooses the advice. Without a daemon, the first error says more.
            guard [.failed, .usage].contains(error.exitCode), (try? HuntPlan.exists(in: invocation.layout())) == false,
                (try? ControlClient(invocation).status())?.takesSubmissions == false
            else { throw error }
            // Replace a WebSocket error such as "expected 101", which would confuse a user whose program speaks
            // another protocol.
            guard error.kind == .refused(.programUnreachable) else { throw error.advisingToDescribe }
            throw Failure(
                error.exitCode,
                "cannot submit a transaction, because the program does not speak the protocol of the built-in node",
                advice: "If your program accepts transactions over HTTP (POST /broadcast) instead of WebSocket, "
                    + "set `websocket: false` for its nodes in cluster.yaml"
            ).advisingToDescribe
        }
    }

    static func namedNode(_ invocation: Invocation) throws(Failure) -> NodeName? {
        try invocation.arguments[node].map { text throws(Failure) in
            guard let nodes = try invocation.roles(in: [text])[text] else { return try invocation.node(named: text) }
            let ready = try ControlClient(invocation).status().nodes.first { $0.role == text && $0.state == .ready }
            return ready?.name ?? nodes[0]
        }
    }

    private static func submit(_ invocation: Invocation) throws(Failure) {
        let node = try namedNode(invocation)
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
                    "--trace cannot follow this request, because your nodes speak Maelstrom's protocol",
                    advice: "Watch the messages between the nodes with: supervisor messages --follow\n"
                        + "To write a new value and see when each node has it, leave out the JSON: "
                        + "supervisor send --trace"
                )
            }
            let transaction = if let text { Array(text.utf8) } else { try sample(client, node) }
            return try Trace.run(transaction, to: node, client, invocation)
        }
        var sender = TransactionSender(client, node: node, invocation)
        switch text {
        case nil: try sender.send(sample(client, node))
        case "-": try sender.sendAll(of: InputLines(of: try reporting(.standardInput())))
        case let text?: try sender.send(Array(text.utf8))
        }
        try sender.finish()
    }

    private static func sample(_ client: ControlClient, _ node: NodeName?) throws(Failure) -> [UInt8] {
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
    private static func sampleRecipient(among nodes: [NodeStatus], _ name: NodeName?) throws(Failure) -> String {
        guard let node = nodes.first(where: { name == nil ? $0.state == .ready && !$0.isClient : $0.name == name })
        else {
            if let name { throw .noNodes([name]) }
            throw Failure(.failed, "no node is ready", advice: "Check the nodes with: supervisor status")
        }
        return try reporting(DotEnv.load(from: node.directory))["MY_PUBLIC_KEY"] ?? node.name.text
    }
}
