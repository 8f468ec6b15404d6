import Basics
import CommandKit
import ControlAPI
import Gossip
import JSON
import Posix
import Supervision

// `transactions` prints what the built-in nodes have stored.
//
//     Transactions   reads the command line, and prints
//     MeshReader     reads a node's feed through the daemon, and goes on with another node if that one goes away
//     FeedEntry      takes one line of a feed apart

extension Verb {
    package static let transactions = Verb(
        name: "transactions",
        summary: "show the transactions that the nodes have stored",
        operands: "[ID]",
        operandCount: 0...1,
        options: [Transactions.node, Transactions.lines, Transactions.match, Transactions.follow],
        details: """
            Prints the transactions of one node, one per line, in the order in which that node stored them. You can pipe
            this output into `send -`. With --json, each line also has the transaction's id and its position, called
            `cursor`.

            To see just one transaction, give its ID. You get the ID from `supervisor send`. The command fails if no
            ready node has that transaction.

            With -f, it keeps printing new transactions until the cluster is taken down or --timeout has passed. If the
            node stops or falls behind, the command continues with another node, and prints no transaction twice. If
            a node may have transactions that were not printed when the cluster is taken down, the command exits with an
            error.

            With both -f and --node, the command stays with the node that you chose. If that node stops, the command
            waits for it to start again. It switches only if you remove that node.
            """,
        examples: [
            ("transactions", "print all transactions"),
            ("transactions -n 5 -f", "print the last five, and then each new one"),
            (#"transactions --match '{"to":"bob"}'"#, "print the transactions whose field `to` is \"bob\""),
            ("transactions --node node-2", "print the transactions of node-2"),
        ],
        run: Transactions.run
    )
}

enum Transactions {
    static let node = CommandOption(
        "node",
        value: "NODE",
        "the node to read from (default: the one with the most transactions)"
    )
    static let lines = CommandOption(
        "lines",
        letter: "n",
        value: "COUNT",
        "print only this many of the newest transactions (default: all)"
    )
    static let match = CommandOption(
        "match",
        value: "JSON",
        "print only the transactions that have all fields of this object, with the same values"
    )
    static let follow = CommandOption("follow", letter: "f", "show new transactions as they are stored")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let arguments = invocation.arguments
        let name = try arguments[node].map(invocation.node(named:))
        let count = try arguments.numberOrAll(lines, of: invocation.verb) ?? .max
        if let filter = arguments[match], FeedFilter(filter) == nil {
            throw .usage("--match needs \(FeedFilter.expectation), in single quotes", of: invocation.verb)
        }
        guard let id = arguments.operands.first else {
            return try list(last: count, of: name, follows: arguments.has(follow), invocation)
        }
        if arguments.has(follow) || arguments.has(lines) || arguments.has(match) {
            throw .usage(
                "an id names a single transaction, so it cannot be combined with -f, -n or --match",
                of: invocation.verb
            )
        }
        try show(id, of: name, invocation)
    }

    private static func show(_ id: String, of node: NodeName?, _ invocation: Invocation) throws(Failure) {
        guard id.utf8.count == 64, id.allSatisfy(\.isHexDigit) else {
            throw .usage(
                "\"\(id)\" is not the id of a transaction; an id has 64 hexadecimal digits",
                of: invocation.verb
            )
        }
        let call = APICall(.transaction, on: id) { $0.node = node?.text }
        let text = try ControlClient(invocation).request(call, lacking: "not all nodes have answered").dropLast()
        var output: [UInt8] = []
        if invocation.wantsJSON { output += text } else { text.withUnsafeBytes { appendForSend($0, to: &output) } }
        try print(output + [UInt8(ascii: "\n")], invocation.console)
    }

    private static func list(last count: Int, of node: NodeName?, follows: Bool, _ invocation: Invocation)
        throws(Failure)
    {
        let filter = invocation.arguments[match]
        let printAll = { (entries: [FeedEntry]) throws(Failure) in try print(entries, invocation) }
        guard follows else {
            var reader = try MeshReader(from: node, last: count < .max ? count : nil, match: filter, invocation)
            try reader.readStored(printAll)
            return reader.noteOtherPools()
        }
        Readable.endWaitsWithReaderOfOutput()
        // A follower may have to go on with another node, and has to know then which transactions are old. So it reads all.
        var reader = try MeshReader(from: node, last: nil, match: filter, invocation)
        if count < .max {
            var last: [FeedEntry] = []
            try reader.readStored { entries in
                last += entries
                if last.count / 2 > count { last.removeFirst(last.count - count) }
            }
            try printAll(last.suffix(count))
        }
        try reader.follow(printAll)
    }

    // MARK: Printing

    private static func print(_ entries: [FeedEntry], _ invocation: Invocation) throws(Failure) {
        let wantsJSON = invocation.wantsJSON
        var output: [UInt8] = []
        for entry in entries {
            if wantsJSON { output += entry.line } else { entry.data.withUnsafeBytes { appendForSend($0, to: &output) } }
            output.append(UInt8(ascii: "\n"))
        }
        if !output.isEmpty { try print(output, invocation.console) }
    }

    private static func print(_ lines: [UInt8], _ console: Console) throws(Failure) {
        guard console.isScreen else { return try console.write(lines) }
        try console.write(ReadableText.harmless(String(decoding: lines, as: UTF8.self)).utf8)
    }

    /// Appends a transaction so that `send -` stores the same one. `send` takes a line that looks like a TRANSACTION
    /// message for such a message, and stores only its `data`. So a transaction of that form gets a message around it.
    private static func appendForSend(_ text: UnsafeRawBufferPointer, to output: inout [UInt8]) {
        guard looksLikeMessage(text) else { return output.append(contentsOf: text) }
        output.append(literal: #"{"type":"TRANSACTION","data":"#)
        output.append(contentsOf: text)
        output.append(literal: "}")
    }

    private static func looksLikeMessage(_ text: UnsafeRawBufferPointer) -> Bool {
        guard mayHaveTypeOfMessage(text), let value = try? JSONValue(parsing: Array(text)) else { return false }
        return value["type"] == "TRANSACTION" && value["data"] != nil
    }

    /// Rules out most transactions with a quick look, because parsing all would be slow. An escape may hide the type.
    private static func mayHaveTypeOfMessage(_ text: UnsafeRawBufferPointer) -> Bool {
        var members = JSONPeek.Members(of: text)
        while let name = members.next() {
            if name.contains(UInt8(ascii: "\\")) { return true }
            if name.elementsEqual("type".utf8) { return members.string?.elementsEqual("TRANSACTION".utf8) ?? true }
        }
        return false
    }
}
