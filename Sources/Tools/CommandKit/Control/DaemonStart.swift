import Basics
import ClusterFiles
import ControlAPI
import Posix

/// Finds the daemon of a cluster, or starts one.
package struct DaemonStart {
    package static let verb = Layout.daemonVerb
    package static let replacing = CommandOption("replacing", value: "PID", "end this daemon, and take over its nodes")
    package static let stopping = CommandOption("stopping", "only stop the nodes that an earlier daemon has left")
    package static let readiness = CommandOption(
        "readiness",
        value: "DESCRIPTOR",
        "where to report that the daemon is ready, or why it failed"
    )

    /// The pauses between attempts while another daemon holds the lock but does not answer yet.
    private static let pauses: (first: Duration, longest: Duration) = (.milliseconds(10), .milliseconds(500))

    private let layout: Layout
    private let console: Console
    private let waiter: DaemonWaiter
    private let environment: [String: String]?

    /// - Parameter waiter: limits the search as well as the requests of the resulting client.
    /// - Parameter environment: the variables of a daemon that has no predecessor; nil for those of this process.
    package init(_ layout: Layout, _ console: Console, _ waiter: DaemonWaiter, environment: [String: String]? = nil) {
        self.environment = environment
        self.layout = layout
        self.console = console
        self.waiter = waiter
    }

    /// Connects to the running daemon, or starts one. A compatible daemon of another version is replaced.
    ///
    /// - Parameter prepare: runs before a daemon is started where none was running.
    package func findOrStart(after prepare: () throws(Failure) -> Void = { () throws(Failure) in }) throws(Failure)
        -> RunningDaemon
    {
        guard let daemon = try answeringDaemon() else {
            // The new daemon would refuse too, but only after `prepare` has changed files. It also reports a damaged file.
            if (try? StateFile.load(layout))?.hasIncompatibleNodes(in: layout) == true { throw .incompatibleCluster }
            try prepare()
            return (try start(), nil)
        }
        guard let old = daemon.found?.supervisor, old.version != Version.current else { return daemon }
        // A daemon in another container names an id that means some other process here.
        guard let process = try daemon.client.daemon(), process.pid == old.pid else { return daemon }
        let client = try start(replacing: try reporting(Predecessor(process.pid)))
        console.note(
            "replaced the daemon of version \(old.version) with version \(Version.current); the nodes keep running"
        )
        if let found = daemon.found, let file = found.unappliedConfiguration {
            console.note(
                sentence:
                    "\(file) was edited while the old daemon was running, so the nodes may still have the old settings\n"
                    + Advice.restartServers(among: found.nodes, updating: true).offered(
                        "To be sure that they have the new settings"
                    )
            )
        }
        return (client, try client.status())
    }

    /// Returns the running daemon, which has refused this command's requests.
    package func incompatibleDaemon() throws(Failure) -> Predecessor? {
        guard let pid = layout.runningDaemon else {
            throw Failure(
                .failed,
                "another version of the supervisor runs this cluster, and its daemon is not visible from here",
                advice: "If the daemon runs in another container, stop the cluster in that container"
            )
        }
        return try reporting(Predecessor(pid))
    }

    /// How a running daemon was started. Its successor starts in the same way, because cluster.yaml and the nodes may
    /// need variables that the user's present shell lacks.
    package struct Predecessor {
        let pid: Int32
        let environment: [String: String]
        let file: String?

        /// Returns nil if the process has exited: another `up` has been faster.
        init?(_ pid: Int32) throws(SystemCallError) {
            guard let start = try ProcessStart(of: pid) else { return nil }
            self.pid = pid
            environment = CurrentProcess.environment().merging(start.environment) { _, old in old }
            file = start.arguments.drop { $0 != "--file" }.dropFirst().first
        }
    }

    /// A daemon that answers, and the status in which it was found; nil if this command has started it.
    package typealias RunningDaemon = (client: ControlClient, found: ClusterStatus?)

    /// Starts a daemon and waits until it answers.
    ///
    /// If several commands start one at the same time, only the daemon that gets the lock stays, and all use it. The holder of
    /// the lock may also be about to exit, so this retries until a daemon answers.
    ///
    /// - Parameter isForStopping: whether the daemon should only stop the nodes that an earlier one has left.
    package func start(isForStopping: Bool = false, replacing old: Predecessor? = nil) throws(Failure) -> ControlClient
    {
        try Self.checkKernel()
        do {
            try StateFolder.make(layout)
        } catch {
            throw Failure(error)
        }
        let start = MonotonicClock.now()
        var pause = Self.pauses.first
        var hasExplained = false
        while try !launch(isForStopping: isForStopping, replacing: old) {
            if let daemon = try answeringDaemon() {
                console.note("another command has just started the daemon of \(layout.directory); using that one")
                return daemon.client
            }
            if !hasExplained, MonotonicClock.now() - start >= ControlConnection.socketTimeout, !layout.hasSocket,
                let daemon = layout.runningDaemon
            {
                console.note(sentence: Failure.daemonWithoutSocket(layout, daemon).text)
                hasExplained = true
            }
            try waiter.checkDeadline(waitingFor: layout.lockHolder, since: start)
            // No event tells that a lock was released or that a socket is listening, so look again soon.
            _ = try waiter.which(of: [], until: MonotonicClock.now() + pause)
            pause = min(pause * 2, Self.pauses.longest)
        }
        return try ControlClient(layout, waiter)
    }

    /// Refuses a machine on which nodes could be started, but not stopped.
    private static func checkKernel() throws(Failure) {
        do {
            try ProcessHandle.checkSupport()
        } catch {
            if error.isOutOfDescriptors { throw Failure(error) }
            throw Failure(
                .failed,
                "this system cannot supervise processes: \(error)",
                advice:
                    "The supervisor needs Linux 5.4 or later, and does not run under gVisor or WSL 1. "
                    + "If this is a container, update the container engine"
            )
        }
    }

    /// Starts a daemon; returns false if it has exited because another one holds the lock.
    private func launch(isForStopping: Bool, replacing old: Predecessor?) throws(Failure) -> Bool {
        let ends = try reporting(StreamSocket.pair())
        let process = try spawn(readiness: ends.second.rawValue, isForStopping: isForStopping, replacing: old)
        let answer = try readAnswer(
            from: ends.first,
            process,
            lacking: isForStopping ? "some nodes have not exited" : nil
        )
        if answer.hasPrefix("ready") { return true }
        // The daemon exits right after any other answer. Wait for that, so that the command leaves no process behind.
        _ = try waiter.which(of: [process.descriptor.rawValue], until: MonotonicClock.now() + .seconds(1))
        let parts = answer.split(separator: " ", maxSplits: 2)
        guard parts.count == 3, parts[0] == "error" else { throw unexpectedEnd() }
        let error = APIError(APIError.Code(rawValue: String(parts[1])) ?? .internalError, Sentence(String(parts[2])))
        guard error.code == .conflict else { throw Failure(error) }
        return false
    }

    /// Returns the running daemon, if there is one. It must answer a request: a daemon that is being killed still accepts
    /// connections for a moment.
    package func answeringDaemon() throws(Failure) -> RunningDaemon? {
        // The failure to connect would read cluster.yaml for its advice, which would slow down each first `up`.
        guard try reporting(FileInfo.ifExists(at: layout.stateFolder)) != nil else { return nil }
        do {
            let client = try ControlClient(layout, waiter)
            return (client, try client.status())
        } catch {
            guard error.exitCode == .noCluster else { throw error }
            return nil
        }
    }

    private func spawn(readiness: Int32, isForStopping: Bool, replacing old: Predecessor?) throws(Failure)
        -> ProcessHandle
    {
        let executable = try reporting(CurrentProcess.executablePath())
        let file = (layout.file ?? old?.file).map { ["--file", $0] } ?? []
        let stopping = isForStopping ? ["--\(Self.stopping.name)"] : []
        let replacing = old.map { ["--\(Self.replacing.name)", String($0.pid)] } ?? []
        let verb = [Self.verb, "--\(Self.readiness.name)", "3"] + stopping + replacing
        let arguments = ["-C", layout.directory] + file + verb
        let request = SpawnRequest(
            command: executable,
            arguments: arguments,
            // Without this a daemon started by a node of another cluster would be killed with that node.
            environment: (old?.environment ?? environment ?? CurrentProcess.environment()).filter {
                $0.key != ProcessMarker.variable
            },
            workingDirectory: layout.directory,
            output: .append(toFile: layout.daemonLogPath),
            standing: .sessionLeader,
            inherited: [readiness]
        )
        do {
            return try request.spawn()
        } catch {
            throw Failure(.failed, "cannot start the daemon: \(error)")
        }
    }

    /// Returns `ready`, or the reason why the daemon has exited; empty if it gave none.
    private func readAnswer(
        from socket: borrowing FileDescriptor,
        _ process: borrowing ProcessHandle,
        lacking lack: Sentence?
    ) throws(Failure) -> String {
        var answer: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 4 << 10)
        while !answer.starts(with: "ready\n".utf8) {
            try waiter.wait(for: [socket.rawValue, process.descriptor.rawValue], of: process.pid, lacking: lack)
            // After an exit the socket still holds the reason.
            let transfer = try? buffer.withUnsafeMutableBytes { try socket.read(into: $0) }
            guard case .bytes(let count) = transfer else { break }
            answer += buffer[..<count]
        }
        if answer.last == UInt8(ascii: "\n") { answer.removeLast() }
        return String(decoding: answer, as: UTF8.self)
    }

    private func unexpectedEnd() -> Failure {
        let log = LogFile.lastLines(5, at: layout.daemonLogPath).map { "\n    \($0)" }.joined()
        let end = log.isEmpty ? "is empty" : "ends with:\(log)"
        return Failure(.failed, "the daemon exited before it was ready; its log, \(layout.daemonLogPath), \(end)")
    }
}
