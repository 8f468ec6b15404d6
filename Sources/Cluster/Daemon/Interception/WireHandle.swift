import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import WireModel

/// The process that carries the connections between nodes, as the daemon sees it; its code is `WireProcess`.
final class WireHandle {
    /// How long the process may take to start, and to exit.
    private static let timeout: Duration = .seconds(2)

    private let layout: Layout
    private let loop: EventLoop
    private let deliver: (WireReport, inout ReceivedDescriptors) -> Void
    private let exited: () -> Void
    private var channel: PacketChannel?
    private var exit: ChildExitSource?
    /// Whether the process speaks another ``WireReport/version``. Only the reports that return the nodes' calls
    /// have to keep their form across versions. The daemon restarts nodes whose calls do not arrive.
    private(set) var isOfOtherVersion = false
    /// Whether an upgrade has kept a process with a lower ``WireReport/revision``.
    private(set) var isOutdated = false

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

    func send(_ order: WireOrder, owning descriptors: [Int32] = []) {
        channel?.send(order.bytes, owning: descriptors)
        if channel == nil { for descriptor in descriptors { _ = FileDescriptor(owning: descriptor) } }
    }

    /// Connects to the process that an earlier daemon has started; false if there is none.
    func takeOver() -> Bool {
        do throws(SystemCallError) {
            try connect()
            return true
        } catch {
            return false
        }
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
            if case .hello(let version, let pid, let revision) = report {
                isOutdated = revision < WireReport.revision
                isOfOtherVersion = version != WireReport.version
                watchAdopted(Int32(pid))
            }
            deliver(report, &descriptors)
        } catch {
            DaemonLog.write("cannot understand the wire process: \(error)")
        }
    }

    /// Watches the process of an earlier daemon, which is not a child of this one.
    private func watchAdopted(_ pid: Int32) {
        guard exit == nil else { return }
        DaemonLog.noting { () throws(SystemCallError) in
            guard let identity = try ProcessIdentity.of(pid: pid), let handle = try ProcessHandle.adopt(identity) else {
                return
            }
            exit = try ChildExitSource(handle, loop: loop) { [unowned self] _ in ended() }
        }
    }

    // MARK: Start

    /// Starts the process with the same filter as a node. Its first call tests whether the system permits interception.
    func start() throws(WireObstacle) {
        do throws(SystemCallError) {
            try File.remove(socketPath)
            let listener = try StreamSocket.listenPrivately(at: socketPath, forPackets: true)
            let request = SpawnRequest(
                command: try CurrentProcess.executablePath(),
                arguments: [Layout.wireVerb],
                output: .append(toFile: layout.daemonLogPath),
                standing: .sessionLeader,
                inherited: [listener.rawValue]
            )
            var problem: SystemCallError?
            let process = try Self.spawn(request) { problem = Self.tryOut($0) }
            exit = try ChildExitSource(process, loop: loop) { [unowned self] _ in ended() }
            if let problem { throw problem }
            try connect()
        } catch {
            end()
            throw WireObstacle(error)
        }
    }

    private static func spawn(
        _ request: SpawnRequest,
        _ take: (consuming InterceptedCalls) -> Void
    ) throws(SystemCallError) -> ProcessHandle {
        do {
            return try request.spawnIntercepted { _, calls in take(calls) }
        } catch {
            if case .system(let error) = error { throw error }
            throw SystemCallError("start", "\(error)", code: 0)
        }
    }

    /// Reads the address and the socket of the first call, as for a node's call, and returns the error if that fails.
    private static func tryOut(_ calls: borrowing InterceptedCalls) -> SystemCallError? {
        do throws(SystemCallError) {
            let deadline = MonotonicClock.now() + timeout
            guard try Readable.wait(for: [calls.descriptor.rawValue], until: deadline), let call = try calls.next()
            else {
                return SystemCallError("connect", "wire process", code: 0)
            }
            defer { calls.proceed(call.id) }
            _ = try calls.address(of: call)
            _ = try calls.socket(of: call)
            return nil
        } catch {
            return error
        }
    }

    // MARK: End

    private func channelEnded() {
        channel = nil
        // An earlier daemon's wire process was killed before it reported its pid, so no pidfd reports its exit.
        if exit == nil { exited() }
    }

    private func ended() {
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
        DaemonLog.noting { () throws(SystemCallError) in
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
