import Basics
import ControlAPI
import JSON
import Posix
import Simulation
import Supervision

/// A simulated run as the documents that a real mesh would have given, so that the same page shows both.
package struct SimulatedRun {
    /// When every simulation begins, in microseconds since 1970, so that equal runs give equal files: the year 2000.
    private static let start: Int64 = 946_684_800_000_000

    private let run: SimulationRun
    private let record: SimulationRecord
    private var saved = SavedRun(isSimulated: true)
    private var cursor = 0
    private var states: [Int: NodeState] = [:]
    private var faults = Faults()

    /// - Parameter failure: why the run has failed; nil if it has not.
    package init(_ run: SimulationRun, failure: String? = nil) {
        self.run = run
        record = run.simulator.record ?? SimulationRecord()
        saved.note("Seed \(run.plan.seed)")
        if let failure { saved.note("Failed: \(failure)") }
        if let quality = Self.text(of: run.plan.quality) { saved.note(quality) }
        saved.omit(messages: record.dropped)
        for (instant, change) in record.changes.sorted(on: \.at) { add(change, at: instant) }
        for message in record.messages { add(message) }
    }

    /// - Parameter command: repeats the run; takes the place of cluster.yaml.
    package func document(command: String) -> [UInt8] {
        saved.document(status, configuration: command + "\n", savedAt: Self.timestamp(run.simulator.now))
    }

    private static func microseconds(_ instant: Instant) -> Int64 { start + (instant - .origin).nanoseconds / 1_000 }

    private static func timestamp(_ instant: Instant) -> Timestamp {
        Timestamp(milliseconds: microseconds(instant) / 1_000)
    }

    private static func text(of quality: LinkQuality) -> String? {
        let shares = [("lose", quality.loss), ("repeat", quality.duplication), ("reorder", quality.reordering)]
        let parts = shares.filter { $0.1 > 0 }.map { "\($0.0) \(ReadableText.trimmed($0.1 * 100)) %" }
        return parts.isEmpty ? nil : "Links \(ReadableText.list(parts)) of the messages"
    }

    // MARK: Messages

    private mutating func add(_ message: SimulationRecord.Message) {
        cursor += 1
        let isWhole = message.bytes.count <= MessageBatch.maxTextBytes
        // A cut between the bytes of a character leaves no half character behind.
        let text = String(decoding: message.bytes.prefix(MessageBatch.maxTextBytes), as: UTF8.self)
        let type = message.bytes.withUnsafeBytes { bytes in
            JSONPeek.string("type", in: bytes).map { String(decoding: $0, as: UTF8.self) }
        }
        var document = NodeMessage(
            cursor: cursor,
            time: Timestamp.text(microseconds: Self.microseconds(message.sentAt)),
            from: NodeName(message.sender).text,
            to: NodeName(message.receiver).text,
            type: type,
            bytes: message.bytes.count,
            text: isWhole ? text : String(text.prefix { $0 != "\u{FFFD}" }),
            isLost: message.latency == nil
        )
        document.latencySeconds = message.latency.map(\.seconds)
        saved.add(.message(document))
    }

    // MARK: Events

    private mutating func add(_ change: SimulationRecord.Change, at instant: Instant) {
        cursor += 1
        var event = ClusterEvent(
            cursor: cursor,
            time: "\(Self.timestamp(instant))",
            kind: .nodeState,
            message: ""
        )
        switch change {
        case .started(let node): describe(&event, node, .ready, "started")
        case .crashed(let node): describe(&event, node, .stopped, "crashed")
        case .frozen(let node): describe(&event, node, .paused, "frozen")
        case .resumed(let node): describe(&event, node, .ready, "resumed")
        case .partitioned(let partitions):
            faults = Self.faults(partitions, among: Array(run.simulator.nodeNumbers))
            event.kind = .faults
            event.partition = faults.partition
            event.message =
                faults.isEmpty ? "healed: all links" : "set: \(Array(faults.lines.prefix(3)).joined(separator: "; "))"
        case .mesh(let isFormed, let isConverged):
            event.kind = .mesh
            event.message = "\(isFormed ? "formed" : "not formed"), \(isConverged ? "converged" : "not converged")"
            let ready = states.values.count { $0 == .ready }
            // The record has no count of links, but it takes at least so many to connect the nodes.
            let least = max(0, ready - 1)
            let mesh = MeshStatus(isFormed: isFormed, isConverged: isConverged, links: 0, linksExpected: least)
            event.mesh = MeshProgress(ready: ready, nodes: states.count, mesh: mesh)
        case .trouble(let text):
            event.kind = .supervisor
            event.message = Sentence(text)
        }
        saved.add(event)
    }

    private mutating func describe(_ event: inout ClusterEvent, _ node: Int, _ state: NodeState, _ deed: String) {
        let name = NodeName(node)
        states[node] = state
        event.node = name
        event.state = state
        event.message = "\(node: name): \(deed)"
    }

    /// Returns the faults that cut the same links as the partitions, which may overlap.
    static func faults(_ partitions: [SimulationRecord.Partition], among nodes: [Int]) -> Faults {
        var faults = Faults()
        // Nodes can reach each other if every partition has them on the same side.
        let sides = partitions.filter { !$0.isOneWay }.map { Set($0.far) }
        let groups = Dictionary(grouping: nodes) { node in sides.map { $0.contains(node) } }.values
        let names = groups.map { $0.sorted().map({ NodeName($0) }) }.sorted(on: { $0[0] })
        do {
            if names.count > 1 { try faults.divide(into: names, silently: true) }
            for partition in partitions where partition.isOneWay {
                let far = Set(partition.far)
                for sender in nodes where !far.contains(sender) {
                    for receiver in partition.far {
                        let ends = (from: NodeName(sender), to: NodeName(receiver))
                        try faults.impair(from: ends.from, to: ends.to, LinkImpairment(loss: 1))
                    }
                }
            }
        } catch {
            preconditionFailure("no node is in two groups, or linked to itself: \(error)")
        }
        return faults
    }

    // MARK: The end

    private var status: ClusterStatus {
        let simulator = run.simulator
        let nodes = simulator.nodeNumbers.map { number in
            var node = NodeStatus(
                name: NodeName(number),
                state: states[number] ?? .created,
                port: 0,
                isPublic: true,
                directory: ""
            )
            node.peers = simulator.isUp(number) ? simulator.peers(of: number).map { NodeName($0).text } : nil
            node.transactions = simulator.storedCount(number)
            return node
        }
        let mesh = MeshStatus(
            isFormed: simulator.isFormed,
            isConverged: simulator.isConverged,
            links: simulator.nativeLinkCount,
            linksExpected: simulator.nativeLinkCount,
            faults: faults
        )
        return ClusterStatus(name: "simulation", directory: "", supervisor: nil, mesh: mesh, nodes: nodes)
    }
}
