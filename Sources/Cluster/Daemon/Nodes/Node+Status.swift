import Basics
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// The node's status, and its record in the state file.
extension Node {
    /// Memory is measured at most this often: the kernel has to walk through the process's pages.
    private static let memoryLifetime: Duration = .seconds(1)

    var isMeantToRun: Bool { lifecycle.state.isMeantToRun }

    func status(now: Instant) -> NodeStatus {
        var status = NodeStatus(
            name: name,
            number: number,
            state: lifecycle.state,
            port: settings.port,
            isPublic: settings.isPublic,
            directory: folderPath
        )
        status.host = settings.host
        status.nat = settings.place.nat
        if status.nat != nil { status.gateway = cluster.loopback.gateways?.host(of: number) }
        status.region = settings.place.region
        status.uplinkBytesPerSecond = settings.place.uplinkBytesPerSecond
        if case .known(let id) = settings.id { status.id = id }
        status.pid = livePID.map(Int.init)
        status.address = settings.isPublic ? settings.address : nil
        for port in settings.namedPorts { status.ports[port.name] = port.port }
        driver.describe(in: &status)
        if cluster.copy?.root.isForRun == true { useActualAddresses(in: &status) }
        if settings.awaitsID, lifecycle.state == .starting, process == nil {
            status.reason = "waits for the hook `init`"
        }
        status.restarts = lifecycle.restarts
        status.lastExit = lastExit
        status.updated = updated
        status.outdated = outdated
        if let remark = hangWatch?.remark(after: status.reason) {
            status.isSlowToStart = lifecycle.state == .starting && status.reason == nil
            status.reason = remark
        }
        status.reason = failure ?? (isMeantToRun ? status.reason : nil)
        status.nextRestartSeconds = lifecycle.nextRestart.map { max(0, ($0 - now).seconds) }
        status.uptimeSeconds = lifecycle.uptime(at: now)?.seconds
        status.cpuSeconds = livePID.flatMap { cluster.census.processorTime(of: name, $0) }?.seconds
        status.memoryBytes = livePID == nil ? nil : memory?.bytes
        return status
    }

    /// Replaces host and ports by those that a client dials whose calls are not intercepted.
    private func useActualAddresses(in status: inout NodeStatus) {
        func addresses(_ port: Int) -> [SocketAddress] {
            cluster.loopback.actualAddresses(of: number, port: UInt16(clamping: port))
        }
        func actual(_ port: Int) -> Int { addresses(port).first?.port.map(Int.init) ?? port }
        // Some clients try only one address of `localhost`, and a program may listen only on the other.
        let candidates = addresses(settings.port)
        let served = candidates.first { (try? TCPSocket.inode(serving: $0, .tcp)) != nil }
        status.host = (served ?? candidates.first)?.host ?? status.host
        status.port = actual(settings.port)
        status.ports = status.ports.mapValues(actual)
        if settings.isPublic, status.port != settings.port {
            status.address = "\(settings.usesWebSocket ? "ws" : "http")://\(status.host):\(status.port)"
        }
    }

    /// Why the node has failed; nil if it has not.
    var failure: String? { lifecycle.failureReason?.text(after: missedDeadline) }

    private var livePID: Int32? {
        lifecycle.process == nil ? nil : process?.pid
    }

    /// Measures ``memory`` again if the figure is old.
    func measureMemory(now: Instant) {
        guard let pid = livePID, memory == nil || memoryAge(now: now) > Self.memoryLifetime else { return }
        memory = (cluster.census.memoryBytes(of: name, pid), now)
    }

    func memoryAge(now: Instant) -> Duration {
        memory.map { now - $0.at } ?? .zero
    }

    private var lastExit: LastExit? {
        var exit = recordedExit.map { LastExit($0, hung: lastHung) }
        exit?.explanation = explanation
        return exit
    }

    private var recordedExit: RecordedExit? {
        guard let exit = lifecycle.lastExit, let exitedAt else { return nil }
        return RecordedExit(status: exit.status, at: exitedAt)
    }

    var record: NodeRecord {
        let lifecycle = lifecycle.record
        var record = NodeRecord(
            number: number,
            name: name,
            port: settings.port,
            isPrivateByRequest: isPrivateByRequest,
            folder: folder,
            process: recordedProcess,
            intent: lifecycle.intent,
            lastSpawn: lifecycle.lastSpawn,
            restarts: lifecycle.restarts,
            lastExit: recordedExit,
            keepsFolder: keepsFolder
        )
        // Membership matters only to hooks. Without them, a constant saves a write when the nodes get ready.
        record.membership = cluster.setup.plan.hooks.commands.isEmpty ? .member : membership
        return record
    }

    private var recordedProcess: NodeRecord.Process? {
        guard let process, let identity = process.identity else { return lost }
        return NodeRecord.Process(pid: identity.pid, startTicks: identity.startTicks, startedAt: process.startedAt)
    }
}

extension LastExit {
    fileprivate init(_ exit: RecordedExit, hung: String?) {
        let cause: Cause =
            switch exit.status {
            case .code(let code): .code(Int(code))
            case .signal(let signal): .signal(signal.name)
            case .unknown: .unknown
            }
        self.init(cause, at: "\(exit.at)", hung: hung)
    }
}

extension Instant {
    /// Converts a calendar time to an instant of this boot; earlier times become the time of the boot.
    init(of timestamp: Timestamp, now: Instant) {
        let elapsed = max(0, Timestamp.now().milliseconds - timestamp.milliseconds)
        self.init(nanoseconds: max(0, now.nanoseconds - elapsed * 1_000_000))
    }
}
