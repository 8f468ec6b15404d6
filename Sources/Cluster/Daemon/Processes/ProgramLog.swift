import ClusterFiles
import ControlAPI
import NodeDisk
import Posix

/// Opens a node's log for its processes, and keeps its lines from being lost.
final class ProgramLog {
    /// For how long a program counts as starting even if it is ready, as it is at once without health checks.
    private static let timeToOpenLogs: Duration = .seconds(2)
    /// How many nodes get a large pipe. More would use up the allowance that all pipes of the user share.
    private static let maxLargePipes = 10

    private unowned let node: Node
    private let rotator: LogRotator
    let output: NodeOutput
    /// The end of the log before the latest process, while that is starting.
    private var backup: LogBackup?

    init(_ node: Node, _ rotator: LogRotator) {
        self.node = node
        self.rotator = rotator
        output = NodeOutput(
            { [layout = node.services.layout, name = node.name] in layout.logPath(of: name) },
            loop: node.loop
        )
    }

    /// Returns the output for the next process: the file itself, or a pipe or terminal that leads there.
    func open(directly: Bool) throws(SpawnError) -> FileDescriptor {
        guard directly else {
            output.flush()
            backup = LogBackup(of: node.logPath)
            return try output.open(
                asTerminal: node.driver.usesTerminal,
                isLarge: node.name.number <= Self.maxLargePipes
            )
        }
        do {
            return try File.open(node.logPath, .appending, mode: LogFile.mode)
        } catch {
            throw .system(error)
        }
    }

    /// Has the log of a new process rotated, and rescued if it is deleted.
    func watch() {
        let rescue = LogRescue(
            node.logPath,
            writer: { [weak node, output] in output.writer ?? node?.process.flatMap { $0.isReaped ? nil : $0.pid } },
            isFolderOurs: { [weak node] in node?.hasOwnFolder == true },
            report: { [events = node.services.events, name = node.name] in
                events.record(.warning, node: name, message: "\(node: name): \($0)")
            }
        )
        rotator.startWatching(node.logPath, notingGrowth: !node.settings.traits.keepsOwnLog, rescue: rescue)
        guard backup != nil else { return }
        node.loop.schedule(after: Self.timeToOpenLogs) { [weak self, weak node, spawn = node.process?.spawn] in
            if let node, node.process?.spawn == spawn { self?.check() }
        }
    }

    /// Completes the log after an exit, before anybody looks there for its reason.
    func finish() {
        output.flush()
        output.endLine()
        rotator.writerExited(of: node.logPath)
        check()
        backup = nil
    }

    /// Puts back the earlier lines if the log has lost them since the start of the process.
    func check() {
        guard let kept = backup else { return }
        if node.state != .starting, node.lifecycle.uptime(at: node.loop.now) ?? .zero >= Self.timeToOpenLogs {
            backup = nil
        }
        DaemonLog.noting {
            guard !kept.isIntact, node.hasOwnFolder, try kept.restoreIfErased(keep: rotator.policy.keep) else { return }
            backup = nil
            node.warn(
                "node.log was emptied or deleted while the program started; its last lines are in node.log.1",
                advice: "A program should write to standard output, and give its own logs other names"
            )
        }
    }
}

extension Node {
    fileprivate var hasOwnFolder: Bool { (try? NodeFolders(layout: services.layout).isOurs(name, folder)) == true }
}
