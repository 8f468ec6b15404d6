import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

// TopSession runs the loop of `top`: it applies news and keys to the state, and draws the state.
//
//     TopFeed, ChosenLog   bring the status, the messages and the chosen node's log
//     KeyReader            turns the terminal's bytes into keys
//     TopState             holds what is shown, and decides what a key does; Activity and LinkRates compute the rates
//     TopScreen            turns the state into lines
//     FullScreen           draws the lines, and restores the terminal; TerminalGuard does that if `top` is killed

extension Verb {
    package static let top = Verb(
        name: "top",
        summary: "watch and control the nodes in a full-screen view",
        details: """
            Shows each node's state, peers, messages per second, bytes, processor time, memory and restarts. The lower
            part of the window shows the newest messages, the traffic on each link, or the log of one node.

            Press r to restart the selected node, x to kill it, ? to list all keys, and q to quit. The command also
            exits when the cluster is taken down.
            """,
        examples: [("top", "watch the cluster in this directory")],
        run: Top.run
    )
}

enum Top {
    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let console = invocation.console
        if invocation.wantsJSON { throw .usage("top has no JSON; use supervisor status --json", of: invocation.verb) }
        guard console.isScreen, Terminal.isTerminal(0) else {
            let isDumb = Terminal.isTerminal(StandardStream.standardOutput.rawValue) && !console.isScreen
            throw Failure(
                .usage,
                "top needs a terminal that can redraw its window"
                    + (isDumb ? "; TERM=dumb says that this one cannot" : ""),
                advice: "Print the nodes once with: supervisor status"
            )
        }
        let layout = try invocation.layout()
        // Following a log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        let session = try TopSession(layout, invocation)
        if try session.run() == .clusterDown { console.note("the cluster was taken down") }
    }
}

/// Reads keys, news and signals, and draws, until the user quits or the cluster is taken down.
private final class TopSession {
    enum End {
        case quit, clusterDown
    }

    /// The least time between two drawings, except after a key.
    private static let pause: Duration = .milliseconds(200)
    /// The size to assume for a terminal that does not report its own.
    private static let usualSize = Terminal.Size(columns: 80, rows: 24)

    private let console: Console
    private let deadline: Instant
    private let feed: TopFeed
    private let log: ChosenLog
    private let signals: SignalReceiver
    private let screen: FullScreen
    private var reader = KeyReader()
    private var state: TopState
    private var now = MonotonicClock.now()
    /// When an incomplete escape sequence counts as a key of its own.
    private var keyDeadline = Instant.distantFuture
    private var drawnAt = Instant.origin
    private var isChanged = true

    init(_ layout: Layout, _ invocation: Invocation) throws(Failure) {
        console = invocation.console
        deadline = invocation.deadline ?? .distantFuture
        let status = try ControlClient(layout, DaemonWaiter(invocation, layout)).status(measuring: true)
        state = TopState(status, at: now)
        feed = try TopFeed(layout, console)
        log = ChosenLog(layout)
        // SIGQUIT keeps its default effect, for a `top` that hangs; the guard restores the terminal then.
        signals = try reporting(SignalReceiver([.resize, .resume, .terminalStop, .interrupt, .terminate, .hangUp]))
        screen = try FullScreen()
    }

    func run() throws(Failure) -> End {
        try screen.enter()
        defer { screen.leave() }
        var nextSecond = now + Activity.period
        while now < deadline {
            try draw()
            let waits = [nextSecond, deadline, nextDrawing, keyDeadline, feed.nextRequest]
            let sources = [signals.rawValue, screen.rawValue] + feed.descriptors + log.descriptors
            let isBusy = feed.hasMore || log.hasMore
            let readable = try reporting(
                Readable.which(of: sources, until: isBusy ? now + LogFollower.rotationPause : waits.min() ?? deadline)
            )
            now = MonotonicClock.now()
            if readable.contains(signals.rawValue) { try obeySignals() }
            if readable.contains(screen.rawValue) {
                guard let bytes = screen.read() else { return .quit }
                if press(reader.take(bytes)) == .quit { return .quit }
            } else if now >= keyDeadline, let key = reader.timeUp() {
                if press([key]) == .quit { return .quit }
            }
            keyDeadline = reader.isWaiting ? min(keyDeadline, now + KeyReader.timeout) : .distantFuture
            if now >= nextSecond {
                nextSecond = now + Activity.period
                state.endPeriod(at: now)
                if try !feed.refresh(&state, at: now) { return .clusterDown }
                isChanged = true
            }
            if isBusy || readable.contains(where: { ![signals.rawValue, screen.rawValue].contains($0) }) {
                isChanged = true
            }
            try feed.read(into: &state, at: now)
            log.read(into: &state)
        }
        return .quit
    }

    private var nextDrawing: Instant { isChanged ? drawnAt + Self.pause : .distantFuture }

    private func draw() throws(Failure) {
        guard isChanged, now >= nextDrawing else { return }
        let size = console.window ?? Self.usualSize
        try screen.draw(TopScreen(state, size: size, style: console.style).lines, in: size)
        drawnAt = now
        isChanged = false
    }

    /// Returns how the session ends, if one of the keys ends it.
    private func press(_ keys: [Key]) -> End? {
        for key in keys {
            switch state.press(key) {
            case .quit: return .quit
            case .perform(let operation, let node): feed.perform(operation, on: node, &state)
            case nil: break
            }
        }
        drawAtOnce()
        return nil
    }

    private func drawAtOnce() {
        isChanged = true
        drawnAt = .origin
    }

    private func obeySignals() throws(Failure) {
        for signal in try reporting(signals.take()) {
            switch signal {
            case .resize: break
            case .resume: try screen.resume()
            default: try screen.obey(signal)
            }
        }
        drawAtOnce()
    }
}

/// Follows the log of the node that is chosen in `top`.
private final class ChosenLog {
    private let layout: Layout
    private var node: NodeName?
    private var follower: LogFollower?

    init(_ layout: Layout) {
        self.layout = layout
    }

    /// Readable when there are new lines.
    var descriptors: [Int32] { follower?.descriptor.map { [$0] } ?? [] }

    var hasMore: Bool { follower?.hasMore ?? false }

    /// Adds new lines, and all lines of a node that was chosen since the last call.
    func read(into state: inout TopState) {
        let wanted = state.pane == .log ? state.chosen?.name : nil
        do throws(SystemCallError) {
            if wanted != node {
                node = wanted
                follower = nil
                state.clearLog()
                guard let wanted else { return }
                follower = try begin(wanted, &state)
            }
            if let follower { state.append(try follower.readNewLines()) }
        } catch {
            follower = nil
            state.notice = TopState.Notice(text: "cannot read the log: \(error)", isFailure: true)
        }
    }

    private func begin(_ node: NodeName, _ state: inout TopState) throws(SystemCallError) -> LogFollower {
        let follower = try LogFollower(layout, nodes: [node])
        try follower.follow()
        var history = follower.history(last: TopState.maxLines, since: .min)
        while let lines = history.next() {
            state.append(lines)
            if history.isUnsettled {
                _ = try Readable.wait(for: [], until: MonotonicClock.now() + LogFollower.rotationPause)
            }
        }
        return follower
    }
}
