import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import Posix
import Supervision

/// Prepares a user's program for its start, and explains why it exited. All node drivers use this class.
final class OwnProgram {
    /// How long a program may take to listen on its port before the supervisor looks for a reason.
    static let timeToListen: Duration = .seconds(2)
    /// How far back to search a log for the reason of a crash. Java prints up to 1,024 stack frames after it.
    private static let searchedLogBytes: Int64 = 128 << 10
    /// How many last lines are searched for signs of an ``Interference``.
    private static let searchedLineCount = 50
    /// Linux keeps a closed connection for up to a minute in FIN_WAIT2, and for another in TIME_WAIT.
    private static let portTimeout: Duration = .seconds(130)
    private static let portCheckInterval: Duration = .milliseconds(250)

    private unowned let node: Node
    private let network: Network
    /// The port for which the next process has to wait.
    private var blockedPort: UInt16?
    /// Whether such a wait has timed out since a ready process has last exited.
    private var hasAwaitedPortInVain = false

    init(_ node: Node, _ network: Network) {
        self.node = node
        self.network = network
    }

    // MARK: Start

    /// With the wire, a program need not wait for its known peers: the wire holds a dial that comes too early.
    var startCondition: StartCondition? {
        if blockedPort != nil { return .freePort }
        return network.hasWire || node.settings.mesh.start == .independent ? nil : .knownPeer
    }

    /// Keeps the log lines of the last process out of the explanation for the next one.
    func forgetLastProcess() { node.markLogStart() }

    // MARK: End

    private var explanation: LastExit.Explanation? {
        get { node.history.explanation }
        set { node.explainExit(newValue) }
    }

    /// - Parameter suspect: what the driver has done to the process that may have made it hang.
    func hung(_ reason: KillReason, listener: WrongListener? = nil, suspect: Interference? = nil) {
        let before = explanation?.advice
        explanation = .init(
            reason,
            activity: node.driver.complaint ?? node.spawner.hangInspector?.activity,
            listener: listener
        )
        if listener == nil {
            let isEarly = if case .startupTimedOut = reason { true } else { false }
            blame(suspect, log: lines(from: node.logStart), isEarly: isEarly)
        }
        // Warns only when the advice has changed. A wrong listener was reported when it was found.
        guard let found = explanation, let advice = found.advice, advice != before, listener == nil else {
            return
        }
        node.warn(found.summary, advice: Sentence(advice))
    }

    /// Finds out why the program has ended, before its successor writes to the log.
    ///
    /// - Parameters:
    ///   - suspect: what the driver has done to the process that may have ended it.
    ///   - hasOwnPort: false if the wire process serves the node's port.
    func exited(_ status: ExitStatus, suspect: Interference? = nil, hasOwnPort: Bool = true) {
        let state = node.state
        if state == .ready { hasAwaitedPortInVain = false }
        guard node.history.missedDeadline == nil else { return }
        let before = exchange(&explanation, with: nil)?.advice
        // The log cannot explain an exit that a stop or a signal from outside has caused.
        guard state != .stopping, ![.unknown, .signal(.kill), .signal(.terminate)].contains(status) else { return }
        if status.isSuccess, node.settings.isJob || node.history.wasSignalledToExit { return }
        // Without health checks a program is ready from its start.
        let isEarly = state == .starting || node.lifecycle.uptime(at: node.loop.now) ?? .zero < Self.timeToListen
        if status.isSuccess, isEarly, endBackgroundProcesses() {
            explanation = .wentIntoBackground
            return
        }
        if isEarly, hasOwnPort { awaitPortIfBlocked() }
        // A blocked port explains the exit, unless the probe is a suspect: its own connection may be the one that blocks.
        guard blockedPort == nil || suspect != nil else { return node.blameExit(on: .nothing) }
        let log = lines(from: node.logStart)
        if !status.isSuccess {
            let reason = CrashReason(log: log)
            explanation = reason.map(LastExit.Explanation.init)
            if reason?.isPanic == true, ExitBlame(status) == .error { node.blameExit(on: .bug) }
        } else {
            // In `server | tee log`, the shell returns the exit code of `tee`, so 0 may hide a crash of the server.
            if isPipeline { node.blameExit(on: .error) }
            explanation =
                state == .starting && hasOwnPort
                ? .finished(beforeServing: node.settings.port) : .finished(under: node.settings.lifecycle.restart)
            if let role = node.settings.role { explanation = explanation?.suggestingJob(for: role.name) }
        }
        // An exit after an injected disk error, or during the node's removal, is often deliberate and is not a crash.
        if node.isDeparting || network.disk(of: node.name)?.hasFailedCalls == true { node.blameExit(on: .nothing) }
        if hasOwnPort, !node.settings.worker.takesInput {
            explanation = .allowingForEmptyInput(explanation, log: log, status: status)
        }
        if !status.isSuccess, let group = node.process?.pid, GuardThread.hadFatalTrap(inGroup: group) {
            return blame(.trapUnderGuard, log: log, isEarly: isEarly)
        }
        guard isEarly, let refusal else { return blame(suspect, log: log, isEarly: isEarly) }
        let logged = status.isSuccess ? nil : explanation?.summary
        explanation = .init(
            [logged, refusal.summary].compactMap(\.self).joined(separator: "; "),
            advice: refusal.advice
        )
        // The node that has won the port does not fail, so `up` would wait for it before it reports the others.
        if let advice = refusal.advice, advice != before { node.warn(refusal.summary, advice: Sentence(advice)) }
    }

    private var isPipeline: Bool {
        let command = node.settings.worker.command
        return ShellScript.index(in: command).map { command[$0].replacing("||", with: "").contains("|") } ?? false
    }

    /// Why the process has not got the port that it has last asked for; nil if it has, or if nobody knows.
    var refusal: LastExit.Explanation? { network.refusalOfPort(to: node.settings) }

    /// Adds to the explanation what the driver or the wire has done to the process.
    private func blame(_ suspect: Interference?, log: [String], isEarly: Bool) {
        let last = Array(log.suffix(Self.searchedLineCount))
        let ofWire = Interference(ofWireIn: last, wasRefusedRing: network.wasRefusedRing(node.name), isEarly: isEarly)
        guard let interference = suspect ?? (network.intercepts ? ofWire : nil) else { return }
        explanation = .blaming(interference, besides: explanation, log: last)
        node.blameExit(on: .error)
    }

    /// Returns whether the exited process has left others outside its group. Kills them if the node will be restarted:
    /// they would hold its port, and each restart would add more.
    private func endBackgroundProcesses() -> Bool {
        do throws(SystemCallError) {
            let layout = node.services.layout
            let marked = try ProcessMarker.processes(of: layout)[layout.marker(of: node.name)] ?? []
            let escaped = marked.filter { $0.group != node.process?.pid }
            for process in escaped where node.lifecycle.policy.restart == .always { try process.send(.kill) }
            return !escaped.isEmpty
        } catch {
            DaemonLog.write("cannot tell whether \(node.name) has gone into the background: \(error)")
            return false
        }
    }

    // MARK: The log

    /// The position behind the last byte of the log.
    var logEnd: Int64 { log.end }

    /// Returns the lines behind an earlier ``logEnd``, or the last of them.
    func lines(from position: Int64) -> [String] {
        log.lines(from: position, atMostBytes: Self.searchedLogBytes).map(\.text)
    }

    /// The node's log, without a timeout: the daemon must not wait for a rotation.
    private var log: LogFile { LogFile(of: node.name, at: node.logPath, timeout: .zero) }

    // MARK: Old connections

    var portProblem: Sentence? {
        blockedPort.map {
            "waits for port \($0), which stays blocked for about a minute by connections of an earlier process"
        }
    }

    /// Holds back the next start while closed connections block a port, as they do after a server without SO_REUSEADDR.
    /// Otherwise the node would use up its restarts within seconds.
    private func awaitPortIfBlocked() {
        guard blockedPort == nil, !hasAwaitedPortInVain else { return }
        blockedPort = firstBlockedPort()
        guard let portProblem else { return }
        node.warn(portProblem, advice: "To avoid this wait, make the program set SO_REUSEADDR before it binds")
        checkPortLater(until: node.loop.now + Self.portTimeout)
    }

    private func checkPortLater(until end: Instant) {
        node.loop.schedule(after: Self.portCheckInterval) { [weak self] in
            guard let self else { return }
            hasAwaitedPortInVain = node.loop.now >= end
            blockedPort = hasAwaitedPortInVain ? nil : firstBlockedPort()
            if blockedPort == nil { node.report(.changed) } else { checkPortLater(until: end) }
        }
    }

    private func firstBlockedPort() -> UInt16? {
        let blocked = node.settings.listeningPorts.first { port in
            node.addresses(of: port).contains(where: StreamSocket.isBlockedWithoutListener)
        }
        return blocked.map(UInt16.init(clamping:))
    }
}
