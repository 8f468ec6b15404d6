import ClusterFiles
import Posix

/// Opens the node's log for its processes, and keeps its lines from being lost.
extension Node {
    /// For how long a program counts as starting even if it is ready, as it is at once without health checks.
    private static let timeToOpenLogs: Duration = .seconds(2)

    /// Returns the output for the next process. The built-in node does its log no harm, so it gets the file itself.
    func openOutput() throws(SpawnError) -> FileDescriptor {
        guard settings.program.isBuiltIn, cluster.copy?.otherCommand == nil else {
            output.flush()
            logBackup = LogBackup(of: logPath)
            return try output.open(asTerminal: driver.usesTerminal)
        }
        do {
            return try File.open(logPath, .appending)
        } catch {
            throw .system(error)
        }
    }

    /// - Parameter notingGrowth: whether to note when lines are written, for a program that does not date them.
    func watchLog(notingGrowth: Bool) {
        guard cluster.shutdown == nil, let spawn = process?.spawn else { return }
        let path = logPath
        let rescue = LogRescue(
            path,
            writer: { [weak self] in self?.output.writer ?? self?.process.flatMap { $0.isReaped ? nil : $0.pid } },
            isFolderOurs: { [weak self] in self?.isFolderOurs == true },
            report: { [events = cluster.events, name] in events.record(.warning, node: name, message: "\(name): \($0)")
            }
        )
        cluster.logRotator.startWatching(path, notingGrowth: notingGrowth, rescue: rescue)
        guard logBackup != nil else { return }
        loop.schedule(after: Self.timeToOpenLogs) { [weak self] in
            if self?.process?.spawn == spawn { self?.checkLog() }
        }
    }

    /// Completes the log after an exit, before anybody looks there for its reason.
    func finishLog() {
        output.flush()
        cluster.logRotator.writerExited(of: logPath)
        checkLog()
        logBackup = nil
    }

    /// Puts back the earlier lines if the log has lost them since the start of the process.
    func checkLog() {
        guard let backup = logBackup else { return }
        if lifecycle.state != .starting, lifecycle.uptime(at: loop.now) ?? .zero >= Self.timeToOpenLogs {
            logBackup = nil
        }
        DaemonLog.noting {
            guard !backup.isIntact, isFolderOurs, try backup.restoreIfErased(keep: cluster.setup.plan.logs.keep) else {
                return
            }
            logBackup = nil
            warn(
                "node.log was emptied or deleted while the program started; its last lines are in node.log.1",
                advice: "A program should write to standard output, and give its own logs other names"
            )
        }
    }

    private var isFolderOurs: Bool { (try? cluster.folders.isOurs(name, folder)) == true }
}
