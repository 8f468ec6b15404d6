import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Posix
import WireCalls
import WireModel

/// Keeps a wire process running while the nodes need one, and knows why there is none otherwise.
final class WireSupervisor {
    enum Event {
        case started, failedToStart, exited
        /// The process has exited unasked, and is about to be replaced.
        case crashed
    }

    /// How often the wire process may exit within ``exitWindow``. After that it is not restarted.
    private static let maxExits = 20
    private static let exitWindow: Duration = .seconds(1)

    private let plan: ClusterPlan
    private let layout: Layout
    private let loop: EventLoop
    private let book: SocketBook
    var received: (WireReport, inout ReceivedDescriptors) -> Void = { _, _ in }
    var report: (Event) -> Void = { _ in }
    private(set) lazy var process = WireHandle(
        layout,
        loop,
        received: { [unowned self] in received($0, &$1) },
        exited: { [unowned self] in processExited() }
    )
    /// Whether the process of an earlier daemon has yet to return everything that it has kept.
    var isTakingOver = false
    /// Whether this daemon only stops the nodes of an incompatible build. Their own wire process goes on answering
    /// their calls until they have exited.
    private(set) var isLeftAlone = false
    /// Whether a process that exits is replaced.
    var restarts = true
    private var recentExits: [Instant] = []
    /// Whether a wire process carries what new processes send each other.
    private(set) var isActive = false
    /// Whether a wire process has the address book, and so can carry datagrams.
    private(set) var sharesBook = false
    /// Why connections are not intercepted, although nodes run programs of the user's own.
    private(set) var obstacle: String?

    init(_ plan: ClusterPlan, _ layout: Layout, _ loop: EventLoop, _ book: SocketBook) {
        self.plan = plan
        self.layout = layout
        self.loop = loop
        self.book = book
    }

    /// Whether faults depend on the wire. Otherwise the nodes apply them.
    var isNeeded: Bool { plan.observesLinks || plan.observesConnections }

    /// Keeps the address book of the wire process equal to the daemon's.
    func share(_ change: BookChange) {
        if sharesBook { process.send(.book(change.encoded)) }
    }

    func shareBook() {
        if sharesBook { return }
        sharesBook = true
        for change in book.contents { share(change) }
    }

    // MARK: Start

    /// Connects to the wire process that an earlier daemon has left. If there is none, starts one if the nodes need it.
    func takeOverOrStart(after record: ClusterRecord?, mayStart: Bool) {
        let isWanted = plan.needsWireProcess
        if !mayStart, record?.isCompatible == false {
            isLeftAlone = true
        } else if process.takeOver() {
            isActive = isWanted
            isTakingOver = true
        } else if plan.observesConnections, let record, WireRecovery.hasUnfilteredNodes(in: record, layout) {
            obstacle =
                "the nodes were started with settings that do not let the supervisor intercept their traffic\n"
                + "Start the nodes again with: supervisor down --keep && supervisor up"
        } else if isWanted, mayStart {
            startProcess()
        }
        if isNeeded, !isWanted, plan.wire == .off { obstacle = "cluster.yaml has `wire: off`" }
    }

    /// Replaces a process that has outlived the nodes of an incompatible build.
    func replaceIfIncompatible() {
        if process.isCompatible { return }
        process.end()
        processExited()
    }

    private func startProcess() {
        do throws(WireObstacle) {
            try process.start(testingInterception: plan.observesConnections)
            isActive = true
            obstacle = nil
            shareBook()
            report(.started)
        } catch {
            isActive = false
            obstacle = "\(error)"
            DaemonLog.write("cannot observe connections: \(error)")
            report(.failedToStart)
        }
    }

    // MARK: Exit

    /// Starts another wire process, unless it keeps exiting. All relayed connections have ended, and the programs dial
    /// again.
    private func processExited() {
        sharesBook = false
        report(.exited)
        guard restarts, isActive else { return }
        report(.crashed)
        recentExits = recentExits.filter { loop.now - $0 < Self.exitWindow } + [loop.now]
        if recentExits.count <= Self.maxExits { return startProcess() }
        isActive = false
        obstacle = "the wire process keeps exiting; \(layout.daemonLogPath) may say why"
        DaemonLog.write("the wire process has exited \(recentExits.count) times within \(Self.exitWindow); giving up")
    }

    /// Ends the wire process, because all nodes have stopped.
    func stop() {
        isActive = false
        sharesBook = false
        if isLeftAlone {
            // Only the process itself can tell its id.
            isTakingOver = process.takeOver()
            process.readReports { !isTakingOver }
        }
        process.end()
    }
}
