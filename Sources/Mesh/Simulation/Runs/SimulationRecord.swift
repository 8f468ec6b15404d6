import Basics

/// What happened in a simulated network, for people who want to look at it. Recording changes nothing about the run.
package struct SimulationRecord: Sendable {
    /// How many messages to keep; up to twice as many are held. The oldest are dropped.
    package static let keptMessages = 50_000

    /// A message that a node has sent.
    package struct Message: Sendable {
        package let sentAt: Instant
        /// The numbers of the nodes.
        package let sender: Int
        package let receiver: Int
        package let bytes: [UInt8]
        /// How long the message takes; nil if it gets lost.
        package let latency: Duration?
    }

    package enum Change: Equatable, Sendable {
        case started(node: Int)
        case crashed(node: Int)
        case frozen(node: Int)
        case resumed(node: Int)
        /// The partitions that there are now. Each lists the nodes on its far side.
        case partitioned([Partition])
        case mesh(isFormed: Bool, isConverged: Bool)
        /// A fault that is over in a moment, such as a clock that jumps.
        case trouble(String)
    }

    package struct Partition: Equatable, Sendable {
        package let far: [Int]
        /// Whether messages from the far side still arrive.
        package let isOneWay: Bool
    }

    package private(set) var messages: [Message] = []
    /// How many messages were dropped.
    package private(set) var dropped = 0
    /// In order of time, except that nodes resume when their pause ends, not when anybody notices.
    package private(set) var changes: [(at: Instant, change: Change)] = []
    /// The nodes that are frozen, and until when.
    private var pauses: [Int: Instant] = [:]
    private var mesh: Change?

    package init() {}

    mutating func sent(_ bytes: [UInt8], from sender: Int, to receiver: Int, latency: Duration?, at now: Instant) {
        messages.append(Message(sentAt: now, sender: sender, receiver: receiver, bytes: bytes, latency: latency))
        guard messages.count > 2 * Self.keptMessages else { return }
        messages.removeFirst(Self.keptMessages)
        dropped += Self.keptMessages
    }

    mutating func note(_ change: Change, at now: Instant) {
        switch change {
        case .crashed(let node): resume(node, at: now)
        case .mesh:
            if change == mesh { return }
            mesh = change
        case .started, .frozen, .resumed, .partitioned, .trouble: break
        }
        changes.append((now, change))
    }

    /// Notes that a node is frozen until an instant, unless it resumes or crashes earlier.
    mutating func froze(_ node: Int, until end: Instant, at now: Instant) {
        resumeNodes(at: now)
        if pauses[node] == nil { changes.append((now, .frozen(node: node))) }
        pauses[node] = max(end, pauses[node] ?? end)
    }

    /// Notes that nodes whose pause is over have resumed; with `all`, also the others.
    mutating func resumeNodes(all: Bool = false, at now: Instant) {
        for (node, end) in pauses.sorted(on: \.key) where all || end <= now { resume(node, at: now) }
    }

    private mutating func resume(_ node: Int, at now: Instant) {
        guard let end = pauses.removeValue(forKey: node) else { return }
        changes.append((min(end, now), .resumed(node: node)))
    }
}

/// Takes notes for a ``SimulationRecord``, if there is one.
extension Simulator {
    /// Notes whether the mesh is formed and converged. Looks at every link.
    mutating func recordMesh() {
        // Without nodes there is no mesh.
        guard record != nil, liveNatives > 0 else { return }
        record?.resumeNodes(at: now)
        let change = SimulationRecord.Change.mesh(isFormed: isFormed, isConverged: isConverged)
        record?.note(change, at: now)
    }

    mutating func recordPartitions() {
        guard record != nil else { return }
        let all = partitions.sorted(on: \.key).map { _, partition in
            let far = partition.isFar.indices.filter { partition.isFar[$0] }
            return SimulationRecord.Partition(far: far.map { $0 + 1 }, isOneWay: partition.isOneWay)
        }
        record?.note(.partitioned(all), at: now)
    }

    /// Returns the numbers of the nodes that a node has a link to.
    package func peers(of number: Int) -> [Int] {
        let host = hosts[number - 1]
        return Set(host.endPoints.map { connections[$0.connection].host(at: $0.end.other) + 1 }).sorted()
    }
}
