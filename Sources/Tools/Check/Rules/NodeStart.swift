import Basics
import Posix

/// How a node's program starts.
enum NodeStart: Equatable {
    /// It runs, although its known peers are down.
    case alone
    /// It runs only while its known peers are up.
    case withPeers(Failure)
    case never(Failure)

    struct Failure: Equatable {
        /// How the process ended: `code 1`; nil if it runs, but accepts no connection.
        let exit: String?
        /// Whether a WebSocket connection was open for a moment.
        var hasOpened = false
        /// Whether the program accepts connections, in whatever protocol.
        var isListening = false
        /// Why it accepts none; nil if unknown.
        var reason: String?
        /// What the daemon advises about the exit.
        var advice: String?
        let log: NodeControl.Log
    }
}

extension NodeCheck {
    /// How long a connection has to stay open: a program that crashes when it dials its known peers does so soon.
    private static let steadyTime: Duration = .milliseconds(250)
    /// How often a program may crash in a row before it counts as broken.
    static let maxCrashes = 3

    /// Finds out whether the node runs while its known peers are down. Afterwards the check plays these peers.
    ///
    /// - Parameter others: the other nodes, none of which is running.
    package func watchStart(playing others: [CheckedNode]) throws(CheckError) {
        guard let control else { preconditionFailure("only a node of the supervisor's own has a start to watch") }
        let loneFailure = try firstFailure(control)
        for other in others { standIns.append(try listen(as: other)) }
        guard let loneFailure else {
            start = .alone
            return
        }
        // A program that runs, but does not listen, does not depend on its peers.
        let failure = try loneFailure.exit == nil ? loneFailure : firstFailure(control)
        start = failure.map(NodeStart.never) ?? .withPeers(loneFailure)
    }

    /// Waits until the node runs and keeps a connection open; returns what happened instead.
    func firstFailure(_ control: NodeControl) throws(CheckError) -> NodeStart.Failure? {
        let before = try control.condition().crashCount
        let deadline = MonotonicClock.now() + Self.startTimeout
        var condition = try control.condition()
        var hasOpened = false
        while MonotonicClock.now() < deadline, condition.crashCount - before < Self.maxCrashes {
            let client = dial(node)
            _ = try wait { client.isOpen || client.hasEnded }
            if client.isOpen {
                hasOpened = true
                try waitQuietly(Self.steadyTime)
                if client.isOpen {
                    client.connection.close(.normal)
                    return nil
                }
            }
            try waitQuietly(Self.pause)
            condition = try control.condition()
        }
        return NodeStart.Failure(
            exit: condition.crashCount > before ? condition.lastExit : nil,
            hasOpened: hasOpened,
            isListening: condition.isReady,
            reason: condition.reason,
            advice: condition.exitAdvice,
            log: control.newLog()
        )
    }
}

extension NodeStart.Failure {
    func finding(expected: String) -> Finding {
        var finding = Finding(expected: expected, received: [text], log: log.lines)
        if exit != nil { finding.crash = log.crash }
        return finding
    }

    /// What happened instead of a connection.
    private var text: String {
        if let exit { return "the program exits (\(exit))" }
        if hasOpened { return "the program closes each connection at once" }
        if isListening { return "the program accepts the connection, but does not speak WebSocket" }
        return "no connection; the program is running" + (reason.map { ", but \($0)" } ?? "")
    }

    /// What to do about it; nil for the rule's own hint, which is about the port.
    var hint: String? {
        if exit == "code 0" {
            return "The program ends without an error. "
                + "\(advice ?? "A node has to start a server and keep running in the foreground")."
        }
        if exit != nil {
            if log.lines.contains(where: { $0.contains("EADDRINUSE") || $0.contains("ddress already in use") }) {
                return nil
            }
            // The daemon reads the same log, and also knows what the wire and the health probe have done.
            if let advice = advice ?? log.crash?.advice { return "The program exits. \(advice)." }
            if log.crash != nil { return "The program exits. The error above says why." }
            return log.lines.isEmpty
                ? "The program exits without a message. Make it listen on its port: a server keeps running."
                : "The program exits. The last lines of its log, above, may say why."
        }
        if hasOpened { return "Keep the connections that you accept until the other side closes them." }
        guard isListening else { return nil }
        return "The program has to run a WebSocket server. In JavaScript, use a WebSocketServer. "
            + "A plain node:net or node:http server is not enough."
    }
}
