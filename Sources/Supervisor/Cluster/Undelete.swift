import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix

extension Verb {
    static let undelete = Verb(
        name: "undelete",
        summary: "bring back what `down` or `remove` has deleted",
        operands: "[N]",
        operandCount: 0...1,
        options: [Undelete.list],
        details: """
            `down`, `remove` and `restore` move the data that they delete into a bin in .supervisor. This command brings
            back what the last of them has deleted, or entry N of the bin, and starts the nodes.

            Any nodes in their place go into the bin, so a second `undelete` reverses the first.

            Entries expire after \(Bin.maxAgeInDays) days. If the bin exceeds \(Bin.maxBytes >> 30) GiB, its oldest entries are erased, but
            never the newest. `down --volumes` erases the whole bin.
            """,
        examples: [
            ("undelete", "undo the last deletion"),
            ("undelete --list", "show what is in the bin"),
            ("undelete 2", "bring back entry 2"),
        ],
        run: Undelete.run
    )
}

enum Undelete {
    static let list = CommandOption("list", "show the entries of the bin, and change nothing")
    /// What a command says after it has made an entry.
    static let advice = "To undo: supervisor undelete"

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let number = try invocation.arguments.count(in: 1...BinEntry.maxNumber, of: invocation.verb)
        guard invocation.arguments.has(list) else { return try bringBack(number, invocation) }
        guard number == nil else { throw .usage("--list takes no number; nothing was changed", of: invocation.verb) }
        try showEntries(invocation)
    }

    private static func bringBack(_ number: Int?, _ invocation: Invocation) throws(Failure) {
        let up = try Up(invocation, count: nil)
        // An empty bin is no reason to build the program and start a daemon.
        let entry = try converting(Bin(up.layout).entry(number))
        // A cluster that `down` has deleted as a whole comes back with the variables that it had.
        let variables = try converting(entry.record())?.variables(under: up.layout.clusterVariables())
        // The daemon reports an error in cluster.yaml.
        let plan = try? ClusterPlan.load(up.layout, variables: variables ?? up.layout.clusterVariables())
        let daemon = try up.findOrStartDaemon(for: plan, environment: variables)
        try up.reportingInterruption { () throws(Failure) in
            let formation = try Formation(daemon.client, up.console)
            let answer = try daemon.client.undelete(number, shell: daemon.isNew ? nil : CurrentProcess.environment())
            answer.notes.forEach(up.console.note(sentence:))
            // An entry may hold nothing but files of transactions.
            guard try !daemon.client.status().nodes.isEmpty else { return }
            let starting = Up.StartingNodes(amount: .present, answer: answer, formation: formation)
            try up.waitForMesh(of: starting, daemon).show(invocation)
        }
    }

    private static func showEntries(_ invocation: Invocation) throws(Failure) {
        let console = invocation.console
        let layout = try invocation.announcedLayout()
        let entries = try reporting(Bin(layout).entries())
        var table = Table([("N", .right), ("AGE", .right), ("COMMAND", .left), ("SIZE", .right), ("CONTENTS", .left)])
        var documents: [JSONValue] = []
        for entry in entries {
            let items = try reporting(entry.items())
            let nodes = items.compactMap { if case .folder(let node) = $0 { node } else { nil } }.sorted()
            // Without its record, an entry is still listed. Its nodes then have their plain names.
            let labels = NodeLabels((try? entry.record())?.aliases ?? [:])
            let age = Double(Timestamp.now().milliseconds - entry.time.milliseconds) / 1_000
            let size = entry.sizeInBytes()
            let cells = [
                "\(entry.number)", ReadableText.duration(seconds: age), entry.command.rawValue,
                ReadableText.byteCount(size), items.text(naming: nodes).text(with: labels),
            ]
            table.append(cells.map { Table.Cell($0) })
            documents.append([
                "number": .integer(entry.number), "command": .string(entry.command.rawValue),
                "time": .string("\(entry.time)"), "bytes": .integer(size), "nodes": .nodes(nodes),
                "path": .string(entry.path),
            ])
        }
        if invocation.wantsJSON { return try console.print(["entries": .array(documents)] as JSONValue) }
        if entries.isEmpty { return console.note("the bin is empty") }
        try console.print(table.lines(console.style, width: console.width).joined(separator: "\n"))
    }
}
