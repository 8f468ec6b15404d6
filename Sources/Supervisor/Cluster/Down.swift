import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

extension Verb {
    static let down = Verb(
        name: "down",
        summary: "stop the cluster and delete the nodes' folders",
        options: [Down.keep, Down.volumes],
        details: """
            Stops all nodes and the daemon. Then it deletes the folders that the supervisor created. It does not delete a
            folder that you created, and tells you what it has left.

            If the folders hold any data, they go into a bin, from which `supervisor undelete` can bring them back.

            Nodes with `keep_data` in cluster.yaml keep their folders, and the cluster's jobs then keep theirs too.

            The command also stops nodes whose daemon was killed, and nodes that another version has started.
            """,
        examples: [
            ("down", "stop everything and clean up"),
            ("down --keep", "stop, but keep the data for the next `up`"),
            ("down --volumes", "erase everything for good, and give the space back"),
        ],
        run: Down.run
    )
}

enum Down {
    static let keep = CommandOption("keep", "keep the nodes' folders and data for the next `up`")
    static let volumes = CommandOption("volumes", "erase all folders and the bin for good, despite `keep_data`")

    /// With less free space, the disk counts as full.
    private static let minFreeBytes: Int64 = 1 << 20

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let layout = try invocation.announcedLayout()
        let keeps = invocation.arguments.has(keep)
        let withVolumes = invocation.arguments.has(volumes)
        if keeps, withVolumes { throw .usage("--keep contradicts --volumes; nothing was changed", of: invocation.verb) }
        let client = try connect(layout, invocation)
        let nodeCount = invocation.console.recordedLabels?.nodeCount
        let result = try client.shutDown(keep: keeps, withVolumes: withVolumes)
        try report(result, keep: keeps, nodeCount: nodeCount, invocation)
        let isFull = (try? FreeSpace(at: layout.directory).bytes) ?? .max < minFreeBytes
        if result.lacksRoom || isFull && result.binEntry != nil {
            let problem = result.lacksRoom ? "the disk is full" : "the disk is full, and the bin frees no space"
            invocation.console.note(
                sentence: Advice.down(withMarkedData: true).offered("\(problem). To get the space back")
            )
        }
    }

    /// - Parameter nodeCount: how many nodes the cluster had, running or not; nil if that is unknown.
    static func report(_ result: DownResult, keep: Bool, nodeCount: Int? = nil, _ invocation: Invocation)
        throws(Failure)
    {
        if invocation.wantsJSON { try invocation.console.print(result.json) }
        for path in result.left { invocation.console.note("did not delete \(path)") }
        let labels = invocation.console.labels
        let hasData = { (node: NodeName) in keep || result.kept.contains(node) }
        if result.killed.contains(where: hasData) {
            invocation.console.note(
                "warning: \(labels.few(result.killed)) did not exit in time and had to be killed, "
                    + "so data may not be saved. If the program needs longer, raise stop.timeout in cluster.yaml"
            )
        }
        if let first = result.crashed.first(where: hasData) {
            invocation.console.note(
                "warning: \(labels.few(result.crashed)) crashed while stopping, "
                    + "so data may not be saved. Find out why with: supervisor logs \(labels.label(of: first))"
            )
        }
        guard result.failed.isEmpty else {
            let paths = result.failed.joined(separator: "\n")
            throw Failure(
                .failed,
                "stopped all nodes, but could not delete these folders:\n\(paths)",
                advice: Advice.down(withMarkedData: invocation.arguments.has(volumes)).offered(
                    "Remove the cause, then try again"
                )
            )
        }
        if !invocation.wantsJSON {
            let count = result.stopped.count
            let stopped = count == 0 ? "no node was running" : "stopped \(ReadableText.count(count, "node"))"
            let isErased = invocation.arguments.has(volumes) && result.kept.isEmpty && result.left.isEmpty
            let fate =
                isErased
                ? "deleted the nodes' folders and the bin for good"
                : fate(of: result, keep: keep, nodeCount: nodeCount, labels)
            let undo = result.binEntry == nil ? "" : ". \(Undelete.advice)"
            invocation.console.note("\(stopped); \(fate)\(undo)")
        }
    }

    /// What became of the nodes' folders.
    private static func fate(of result: DownResult, keep: Bool, nodeCount: Int?, _ labels: NodeLabels) -> String {
        if keep { return "kept the nodes' data for the next `supervisor up`" }
        if result.lacksRoom { return "kept the nodes' data, because there is no room to move it into the bin" }
        if !result.kept.isEmpty {
            if result.kept.count == nodeCount { return "kept all folders, because of `keep_data`" }
            let folders = result.kept.count == 1 ? "folder" : "folders"
            let kept = "kept the \(folders) of \(labels.text(of: result.kept)) because of `keep_data`"
            return result.left.isEmpty
                ? "\(kept), and deleted the others"
                : "\(kept), and also kept what is named above; deleted the other folders"
        }
        return result.left.isEmpty
            ? "deleted the nodes' folders" : "deleted the nodes' folders, except those named above"
    }

    /// Connects to the daemon. If that was killed, or cannot work with this command, starts a new daemon that takes the
    /// nodes over only to stop them.
    private static func connect(_ layout: Layout, _ invocation: Invocation) throws(Failure) -> ControlClient {
        let daemon = DaemonStart(layout, invocation.console, DaemonWaiter(invocation, layout))
        do {
            if let running = try daemon.answeringDaemon() { return running.client }
        } catch let error where error.kind == .incompatibleCluster {
            return try daemon.start(isForStopping: true, replacing: try daemon.incompatibleDaemon())
        }
        let hasRemains = CreationMark(layout).exists || (try? FileInfo(at: Bin(layout).path)) != nil
        guard layout.hasState || hasRemains && invocation.arguments.has(volumes) else {
            throw .noCluster(in: layout.directory)
        }
        return try daemon.start(isForStopping: true)
    }
}
