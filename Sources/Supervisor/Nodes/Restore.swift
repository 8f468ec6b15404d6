import ClusterFiles
import CommandKit
import ControlAPI

extension Verb {
    static let restore = Verb(
        name: "restore",
        summary: "restore transactions.json after an endless loop of messages",
        details: """
            A faulty program can make the nodes send each other the same TRANSACTION message forever. Such a loop can
            fill each node's transactions.json with duplicates. When the supervisor detects a loop, it saves a copy of
            each file as it was before the loop began.

            This command stops the nodes, puts the saved files back, and starts the nodes again. It also works while the
            cluster is down. `supervisor undelete` brings back the files that it has replaced.
            """,
        examples: [("restore", "restore the files, once you have fixed the program")],
        run: Restore.run
    )
}

enum Restore {
    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let layout = try invocation.announcedLayout()
        let pools = SavedPools(layout)
        let names = try reporting(pools.nodes()).sorted()
        guard !names.isEmpty else {
            throw Failure(
                .failed,
                "nothing to restore: there is no saved copy of any node's transactions.json. "
                    + "The supervisor saves such copies only when it sees the nodes forward a TRANSACTION message "
                    + "in an endless loop"
            )
        }
        let client = layout.hasSocket ? try ControlClient(invocation) : nil
        let nodes = try client?.status().nodes ?? []
        let running = nodes.filter { names.contains($0.name) && $0.state != .stopped }.map(\.name)

        func perform(_ action: NodeAction) throws(Failure) {
            guard let client else { return }
            let deadline = invocation.deadlineForNodes()
            let report = try action.perform(on: running, client, invocation.console, until: deadline)
            if let failure = report.failures.first?.failure { throw failure }
        }

        // A running program would overwrite the file with the pool in its memory.
        try perform(.stop)
        let bin = Bin(layout)
        let entry = try reporting(bin.makeEntry(for: .restore))
        for name in names { try reporting(pools.restore(name, keepingPresentIn: entry)) }
        try reporting(bin.trim())
        try NodeReport(names, "restored transactions.json of").show(invocation)
        invocation.console.note(
            "the replaced files are in \(entry.path). They include any transactions that the nodes stored after the "
                + "loop began. To undo: supervisor undelete"
        )
        try perform(.start)
    }
}
