import Basics
import ClusterFiles
import CommandKit
import ControlAPI

extension Verb {
    static let down = Verb(
        name: "down",
        summary: "stop all nodes and the daemon",
        options: [Down.keep],
        details: """
            Deletes the folders that the supervisor created, with everything in them; lists other files and leaves them alone.
            Also works after the daemon was killed, while its nodes are still running.
            """,
        examples: [
            ("down", "stop everything and clean up"),
            ("down --keep", "keep the nodes and their data for the next `up`"),
        ],
        run: Down.run
    )
}

enum Down {
    static let keep = CommandOption("keep", "keep folders and data for the next `up`")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let layout = try invocation.announcedLayout()
        let keeps = invocation.arguments.has(keep)
        try report(try connect(layout, invocation).shutDown(keep: keeps), keep: keeps, invocation)
    }

    static func report(_ result: DownResult, keep: Bool, _ invocation: Invocation) throws(Failure) {
        if invocation.wantsJSON { try invocation.console.print(result.json) }
        for path in result.left { invocation.console.note("left: \(path)") }
        if keep, !result.killed.isEmpty {
            invocation.console.note(
                "warning: \(ReadableText.few(result.killed)) did not exit in time and had to be killed, so data may not be "
                    + "saved. If the program needs longer, raise stop.timeout"
            )
        }
        if keep, let first = result.crashed.first {
            invocation.console.note(
                "warning: \(ReadableText.few(result.crashed)) crashed while stopping, so data may not be saved. "
                    + "Find out why with: supervisor logs \(first)"
            )
        }
        guard result.failed.isEmpty else {
            let paths = result.failed.joined(separator: "\n")
            throw Failure(
                .failed,
                "stopped all nodes, but could not delete these folders:\n\(paths)",
                advice: "Remove the cause, then try again with: supervisor down"
            )
        }
        if !invocation.wantsJSON {
            let count = result.stopped.count
            let stopped = count == 0 ? "no node was running" : "stopped \(ReadableText.count(count, "node"))"
            invocation.console.note("\(stopped); \(fate(of: result, keep: keep))")
        }
    }

    /// What became of the nodes' folders.
    private static func fate(of result: DownResult, keep: Bool) -> String {
        if keep { return "kept the nodes' data for the next `supervisor up`" }
        return result.left.isEmpty ? "deleted the nodes' folders" : "deleted only what the supervisor had made"
    }

    /// Connects to the daemon. If it was killed, starts a new one that takes its nodes over only to stop them.
    private static func connect(_ layout: Layout, _ invocation: Invocation) throws(Failure) -> ControlClient {
        let daemon = DaemonStart(layout, invocation.console, DaemonWaiter(invocation, layout))
        if let running = try daemon.answeringDaemon() { return running.client }
        guard layout.hasState else { throw .noCluster(in: layout.directory) }
        return try daemon.start(isForStopping: true)
    }
}
