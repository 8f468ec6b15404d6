import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import WireCalls
import WireModel

/// The process that carries the connections between nodes, as the daemon sees it; its code is `WireProcess`.
final class WireHandle {
    /// How long the process may take to hand over what it has kept, and to exit.
    private static let timeout: Duration = .seconds(2)

    private let layout: Layout
    private let loop: EventLoop
    private let deliver: (WireReport, inout ReceivedDescriptors) -> Void
    private let exited: () -> Void
    private var channel: PacketChannel?
    private var exit: ChildExitSource?
    /// Whether the process has the ``Version/compatibility`` of this build.
    private(set) var isCompatible = true
    /// Nil without a process, and until that of an earlier daemon has reported.
    var pid: Int32? { exit?.process.pid }

    /// - Parameter exited: called when the process has exited, except through ``end()``.
    init(
        _ layout: Layout,
        _ loop: EventLoop,
        received: @escaping (WireReport, inout ReceivedDescriptors) -> Void,
        exited: @escaping () -> Void
    ) {
        self.layout = layout
        self.loop = loop
        deliver = received
        self.exited = exited
    }

    private lazy var socketPath = SocketPlace(layout).wirePath

    /// Sends an order, unless there is no process.
    func send(_ order: WireOrder, owning descriptors: [Int32] = []) {
        if let channel { return channel.send(order.bytes, owning: descriptors) }
        for descriptor in descriptors { _ = FileDescriptor(owning: descriptor) }
    }

    /// Connects to the process that an earlier daemon has started; false if there is none.
    func takeOver() -> Bool { (try? connect()) != nil }

    /// Reads reports outside the loop, until a condition holds. A process that does not answer is read later.
    func readReports(until isDone: () -> Bool) {
        DaemonLog.noting { try channel?.read(until: isDone, deadline: MonotonicClock.now() + Self.timeout) }
    }

    private func connect() throws(SystemCallError) {
        channel = try PacketChannel(
            StreamSocket.connectForPackets(toPath: socketPath),
            loop: loop,
            received: { [unowned self] in received($0, &$1) },
            ended: { [unowned self] in channelEnded() }
        )
    }

    private func received(_ message: [UInt8], _ descriptors: inout ReceivedDescriptors) {
        do {
            let report = try WireReport(parsing: message)
            if case .hello(let compatibility, let pid) = report {
                isCompatible = compatibility == Version.compatibility
                watchAdopted(Int32(pid))
            }
            if isCompatible || report == .complete { deliver(report, &descriptors) }
        } catch {
            DaemonLog.write("cannot understand the wire process: \(error)")
        }
    }

    /// Watches the process of an earlier daemon, which is not a child of this one.
    private func watchAdopted(_ pid: Int32) {
        guard exit == nil else { return }
        DaemonLog.noting {
            guard let identity = try ProcessIdentity.of(pid: pid), let handle = try ProcessHandle.adopt(identity) else {
                return
            }
            exit = try ChildExitSource(handle, loop: loop) { [unowned self] _ in ended() }
        }
    }

    // MARK: Start

    /// Starts the process.
    ///
    /// - Parameter testingInterception: whether to fail unless the system permits interception.
    func start(testingInterception: Bool) throws(WireObstacle) {
        let test = testingInterception ? try InterceptionTest() : nil
        let started = Result { try spawn() }
        do {
            try test?.finish()
            try started.get()
            try connect()
        } catch {
            end()
            throw error as? WireObstacle ?? WireObstacle(error)
        }
    }

    private func spawn() throws {
        try File.remove(socketPath)
        let listener = try StreamSocket.listenPrivately(at: socketPath, forPackets: true)
        let request = SpawnRequest(
            command: try CurrentProcess.pathOfThisBuild(),
            arguments: [Layout.wireVerb],
            output: .append(toFile: layout.daemonLogPath),
            standing: .sessionLeader,
            inherited: [listener.rawValue]
        )
        // The request has only the listener's number, so the optimiser would close it before the spawn.
        defer { withExtendedLifetime(listener) {} }
        exit = try ChildExitSource(try request.spawn(), loop: loop) { [unowned self] _ in ended() }
    }

    // MARK: End

    private func channelEnded() {
        channel = nil
        // An earlier daemon's wire process was killed before it reported its pid, so no pidfd reports its exit.
        if exit == nil { exited() }
    }

    private func ended() {
        // The last reports tell which calls the process had received.
        channel?.readRest()
        exit = nil
        channel?.cancel()
        channel = nil
        exited()
    }

    /// Ends the process and waits until it has exited.
    func end() {
        send(.end)
        channel?.cancel()
        channel = nil
        DaemonLog.noting {
            try endProcess()
            try File.remove(socketPath)
        }
    }

    private func endProcess() throws(SystemCallError) {
        guard let exit else { return }
        self.exit = nil
        exit.cancel()
        let descriptor = exit.process.descriptor.rawValue
        if try !Readable.wait(for: [descriptor], until: MonotonicClock.now() + Self.timeout) {
            try exit.process.send(.kill)
        }
        _ = try exit.process.waitForEnd()
    }
}
