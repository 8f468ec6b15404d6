import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Posix

/// Rotates logs that have reached their maximum size, and rescues those that were deleted or moved (``LogRescue``).
///
/// A log is watched for one write, then checked after ``pause``. An idle log costs nothing, a busy one a check per
/// second. A user's program may log without timestamps, so the rotator checks such logs more often and records when
/// they grow. A separate process performs the rotation (``LogRotation/verb``), because it waits for the disk.
package final class LogRotator: EventSource {
    /// The time between two checks of a log.
    private static let pause: Duration = .seconds(1)
    /// The least time between two checks of a log whose growth is noted.
    private static let minPause: Duration = .milliseconds(10)
    /// The time between two checks for each log whose growth is noted, so that many busy logs cost no more than a few.
    private static let pausePerLog: Duration = .milliseconds(2)
    /// The pause after a failed rotation, since the next one would probably fail, too.
    private static let pauseAfterFailure: Duration = .seconds(60)

    var policy: LogPolicy
    private let loop: EventLoop
    private let watch: FileNotifications
    private let program: String
    private let daemonLog: String
    /// Called when the last of the ``finishing`` rotations has ended.
    var rotationsEnded: () -> Void = {}
    /// The watched logs.
    private var logs: [String: Condition] = [:]
    /// The logs whose growth is noted.
    private var growing: [String: LogGrowthNotes] = [:]
    /// The logs that a node's process writes to.
    private var rescues: [String: LogRescue] = [:]
    /// Logs that are no longer watched, but whose rotation is still running.
    private var finishing: Set<String> = []

    private enum Condition {
        /// Nothing was written since the last check.
        case quiet
        case waitingForCheck(TimerID)
        case rotating(ChildExitSource)
    }

    /// - Parameters:
    ///   - program: the path of this executable, which performs the rotations.
    ///   - daemonLog: where rotations write their errors.
    init(_ policy: LogPolicy, program: String, daemonLog: String, loop: EventLoop) throws(SystemCallError) {
        self.policy = policy
        self.program = program
        self.loop = loop
        self.daemonLog = daemonLog
        watch = try FileNotifications()
        super.init()
        try loop.register(watch.rawValue, source: self, interest: .readable)
    }

    /// Starts watching a log. Call again if the log was deleted and recreated.
    ///
    /// - Parameter notesGrowth: whether to note when the log grows, for lines without a time.
    package func startWatching(_ path: String, notingGrowth notesGrowth: Bool = false, rescue: LogRescue? = nil) {
        rescues[path] = rescue
        growing[path] = notesGrowth ? growing[path] ?? LogGrowthNotes(ofLog: path) : nil
        switch logs[path] {
        case .waitingForCheck, .rotating: runRescue(of: path)
        case .quiet, nil:
            logs[path] = .quiet
            check(path)
        }
    }

    /// Copies the last lines of a deleted or moved log, because its process has exited.
    func writerExited(of path: String) {
        guard let rescue = rescues.removeValue(forKey: path) else { return }
        DaemonLog.noting { try rescue.finish(now: loop.now) }
    }

    /// Stops watching a log. Kills its rotation if the log will be deleted; otherwise lets it finish, because readers
    /// of a half-rotated log would have to wait.
    func forget(_ path: String, isToBeDeleted: Bool) {
        growing[path] = nil
        // A node that is being stopped may still write.
        if isToBeDeleted { rescues[path] = nil }
        switch logs.removeValue(forKey: path) {
        case .waitingForCheck(let timer): loop.cancel(timer)
        case .rotating(let rotation) where isToBeDeleted: DaemonLog.noting { try rotation.process.send(.kill) }
        case .rotating: finishing.insert(path)
        case .quiet, nil: break
        }
    }

    func forgetAll(areToBeDeleted: Bool) {
        for path in logs.keys { forget(path, isToBeDeleted: areToBeDeleted) }
    }

    /// Whether a rotation of a log that is no longer watched is still running.
    var isFinishing: Bool { !finishing.isEmpty }

    package override func ready(_ readiness: Readiness) {
        DaemonLog.noting {
            for changed in try watch.changes() {
                let path = logs[changed] == nil ? rescues.first { $1.strayPath == changed }?.key ?? changed : changed
                guard case .quiet = logs[path] else { continue }
                runRescue(of: path)
                noteGrowth(of: path, isSudden: true)
                scheduleCheck(path)
            }
        }
    }

    /// Copies the new lines of a log that has left its path. Returns whether to look again soon.
    @discardableResult
    private func runRescue(of path: String) -> Bool {
        guard let rescue = rescues[path] else { return false }
        do throws(SystemCallError) {
            if try rescue.look(now: loop.now) { return true }
            guard let stray = rescue.strayPath else { return false }
            try watch.addFileOnce(stray)
            return try rescue.look(now: loop.now)
        } catch {
            DaemonLog.write("cannot copy the lines of a deleted or moved log to \(path): \(error)")
            rescue.pause(until: loop.now + Self.pauseAfterFailure)
            return true
        }
    }

    /// Schedules the next check of a log that is growing. All such logs are checked in the same turn of the loop.
    private func scheduleCheck(_ path: String) {
        let usual = min(max(Self.minPause, Self.pausePerLog * growing.count), Self.pause)
        let pause = growing[path] == nil ? Self.pause : usual
        check(path, after: (loop.now + pause).roundedUp(to: pause) - loop.now)
    }

    /// Returns the live file if the log has grown since the last call; nil if its growth is not noted.
    ///
    /// - Parameter isSudden: whether the log was quiet until this moment.
    @discardableResult
    private func noteGrowth(of path: String, isSudden: Bool) -> LogSegment? {
        do throws(SystemCallError) {
            let now = Timestamp.now().milliseconds
            return try growing[path]?.look(atLog: path, isSudden: isSudden, now: now)
        } catch {
            DaemonLog.write(
                "cannot note when \(path) grows; lines without a time may be shown in the wrong place: \(error)"
            )
            growing[path] = nil
            return nil
        }
    }

    private func check(_ path: String, after delay: Duration) {
        let timer = loop.schedule(after: delay) { [weak self] in self?.check(path) }
        logs[path] = .waitingForCheck(timer)
    }

    /// Watches before checking the size, so that no write is missed in between.
    private func check(_ path: String) {
        guard logs[path] != nil else { return }
        logs[path] = .quiet
        // While a log keeps growing, checking it costs less than being told of each write.
        let grown = noteGrowth(of: path, isSudden: false)
        if let grown, grown.range.count < policy.maxSizeBytes, rescues[path]?.confirm(grown) ?? true {
            return scheduleCheck(path)
        }
        do throws(SystemCallError) {
            var isGrowing = grown != nil
            if !isGrowing {
                try watch.addFileAndNameOnce(path)
                isGrowing = noteGrowth(of: path, isSudden: false) != nil
            }
            if runRescue(of: path) { isGrowing = true }
            let size = try LogRotation.liveBytes(of: path) ?? 0
            if size >= Int64(policy.maxSizeBytes) {
                try rotate(path)
            } else if isGrowing {
                scheduleCheck(path)
            }
        } catch {
            DaemonLog.write("cannot rotate a log: \(error)")
            // Usually descriptors have run out, which may change.
            check(path, after: Self.pauseAfterFailure)
        }
    }

    private func rotate(_ path: String) throws(SystemCallError) {
        let request = SpawnRequest(
            command: program,
            arguments: [
                LogRotation.verb, path, "--max-size", String(policy.maxSizeBytes), "--keep", String(policy.keep),
            ],
            output: .append(toFile: daemonLog)
        )
        let process: ProcessHandle
        do {
            process = try request.spawn()
        } catch {
            DaemonLog.write("cannot rotate \(path): \(error)")
            return check(path, after: Self.pauseAfterFailure)
        }
        let rotation = try ChildExitSource(process, loop: loop) { [weak self] status in self?.ended(path, status) }
        logs[path] = .rotating(rotation)
    }

    private func ended(_ path: String, _ status: ExitStatus?) {
        if finishing.remove(path) != nil, finishing.isEmpty { rotationsEnded() }
        guard case .rotating = logs[path] else { return }
        check(path, after: status == .code(0) ? Self.pause : Self.pauseAfterFailure)
    }
}
