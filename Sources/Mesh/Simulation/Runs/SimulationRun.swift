import Basics
import WebSocket

/// Carries out a plan in steps of a few simulated milliseconds, so that the caller can show the progress.
package struct SimulationRun: Sendable {
    package enum Phase: Equatable, Sendable {
        case forming
        /// The run carries out its orders.
        case loading
        /// The run has ended the faults and waits until all pools are equal.
        case settling
        case over
    }

    package let plan: SimulationPlan
    package private(set) var simulator: Simulator
    package private(set) var phase = Phase.forming
    private var nextOrder = 0
    private var nextTransaction = 0
    /// When the current phase began.
    private var phaseBegan = Instant.origin
    /// The results, complete once the run is over.
    package private(set) var report: SimulationReport

    /// - Parameter isRecorded: whether to keep a record of messages and changes.
    package init(_ plan: SimulationPlan, isRecorded: Bool = false) throws(SimulationFailure) {
        self.plan = plan
        do {
            simulator = try Simulator(plan.settings, seed: plan.seed)
        } catch {
            throw .address(error)
        }
        if isRecorded { simulator.record = SimulationRecord() }
        report = SimulationReport(seed: plan.seed)
        var random = SeededGenerator(seed: plan.seed &+ 1)
        switch plan.formation {
        case .awaited(let spread):
            for node in simulator.nodeNumbers {
                simulator.start(node, after: .nanoseconds(Int64.random(in: 0...spread.nanoseconds, using: &random)))
            }
        case .given, .none:
            break
        }
    }

    /// Runs the plan to its end and returns the results.
    package mutating func finish() throws(SimulationFailure) -> SimulationReport {
        while phase != .over { try advance() }
        return report
    }

    /// The completed share of the current phase, from 0 to 1, if known.
    package var progress: Double {
        switch phase {
        case .forming: Double(simulator.liveNatives) / Double(max(plan.settings.natives, 1))
        case .settling: 0
        case .loading: Double(nextOrder) / Double(max(plan.orders.count, 1))
        case .over: 1
        }
    }

    /// Runs the next step.
    package mutating func advance() throws(SimulationFailure) {
        defer { simulator.recordMesh() }
        switch phase {
        case .forming: try form()
        case .loading: try load()
        case .settling: try settle()
        case .over: break
        }
    }

    // MARK: Phases

    private mutating func begin(_ phase: Phase) {
        self.phase = phase
        phaseBegan = simulator.now
        switch phase {
        case .forming: break
        case .loading:
            simulator.quality = plan.quality
            report.begins(simulator)
        case .settling: endFaults()
        case .over: report.ended(simulator)
        }
    }

    private mutating func form() throws(SimulationFailure) {
        switch plan.formation {
        case .awaited: try awaitFormation()
        case .none: begin(.loading)
        case .given:
            do throws(SafetyViolation) {
                try simulator.startFormed()
            } catch {
                throw .safety(error, at: simulator.now)
            }
            begin(.loading)
        }
    }

    private mutating func awaitFormation() throws(SimulationFailure) {
        if simulator.isFormed {
            report.formed(after: simulator.now - phaseBegan)
            try run(for: plan.rest)
            return begin(.loading)
        }
        guard simulator.now - phaseBegan < plan.limit else { throw .notFormed(within: plan.limit) }
        try run(for: .milliseconds(5))
    }

    private mutating func load() throws(SimulationFailure) {
        guard nextOrder < plan.orders.count else { return begin(.settling) }
        let (after, order) = plan.orders[nextOrder]
        try run(for: max(phaseBegan + after - simulator.now, .zero))
        try carryOut(order)
        nextOrder += 1
    }

    private mutating func settle() throws(SimulationFailure) {
        if isSettled {
            report.settled(after: simulator.now - phaseBegan)
            return begin(.over)
        }
        guard simulator.now - phaseBegan < plan.limit else { throw notSettled() }
        try run(for: .milliseconds(10))
    }

    /// Whether the run can end. While links lose messages, two nodes may be unlinked for a while, so the mesh has to be
    /// complete only after all faults have ended.
    private var isSettled: Bool {
        guard simulator.isConverged else { return false }
        switch plan.ending {
        case .episodes: return true
        case .allFaults: return simulator.isFormed
        }
    }

    private func notSettled() -> SimulationFailure {
        guard !simulator.isConverged else { return .notFormed(within: plan.limit) }
        let worst = simulator.shortfalls.sorted(on: \.lacks, by: >)
        let names = worst.prefix(3).map { "\($0.node) lacks \($0.lacks)" }.joined(separator: ", ")
        let others = worst.count > 3 ? " and \(worst.count - 3) more nodes lack some" : ""
        return .notConverged(within: plan.limit, shortfall: names + others)
    }

    private mutating func endFaults() {
        simulator.healAll()
        simulator.resumeAll()
        switch plan.ending {
        case .episodes: break
        case .allFaults:
            simulator.quality = .perfect
            simulator.cancelWriteCrashes()
            for node in simulator.nodeNumbers where !simulator.isUp(node) { simulator.start(node) }
        }
    }

    // MARK: Orders

    private mutating func run(for duration: Duration) throws(SimulationFailure) {
        do {
            try simulator.run(for: duration)
        } catch {
            throw .safety(error, at: simulator.now)
        }
    }

    private mutating func carryOut(_ order: SimulationPlan.Order) throws(SimulationFailure) {
        do throws(SafetyViolation) {
            switch order {
            case .submit(let count, let node): try submit(count, to: node)
            case .start(let node): simulator.start(node)
            case .crash(let node, let crash): try simulator.crash(node, crash)
            case .partition(let nodes, let isOneWay): simulator.partition(nodes, isOneWay: isOneWay)
            case .heal: simulator.healAll()
            case .pause(let node, let duration): simulator.pause(node, for: duration)
            case .advanceClock(let node, let jump): simulator.advanceClock(of: node, by: jump)
            case .breakLink(let first, let second): simulator.breakLink(between: first, and: second)
            case .congest(let first, let second, let duration):
                simulator.congest(first, to: second, for: duration)
            }
        } catch {
            throw .safety(error, at: simulator.now)
        }
    }

    private mutating func submit(_ count: Int, to node: Int) throws(SafetyViolation) {
        let numbers = Array(simulator.nodeNumbers)
        let inTurn = numbers[(node - 1)...] + numbers[..<(node - 1)]
        guard let taker = inTurn.first(where: simulator.takesTransactions) else { return }
        try simulator.submit(nextTransaction..<nextTransaction + count, to: taker)
        nextTransaction += count
    }
}

/// Why a run has failed.
package enum SimulationFailure: Error, Equatable, Sendable, CustomStringConvertible {
    /// A safety property was broken.
    case safety(SafetyViolation, at: Instant)
    /// The nodes that are up were not all linked in time.
    case notFormed(within: Duration)
    /// The pools were not equal in time. `shortfall` names the nodes that lack most.
    case notConverged(within: Duration, shortfall: String)
    /// A node's address is invalid.
    case address(WebSocketURLError)

    package var description: String {
        switch self {
        case .safety(let violation, let instant):
            "safety: \(violation), \((instant - .origin).seconds) s into the run"
        case .notFormed(let limit): "liveness: the mesh was not formed within \(limit.seconds) simulated s"
        case .notConverged(let limit, let shortfall):
            "liveness: the pools were not equal within \(limit.seconds) simulated s: \(shortfall)"
        case .address(let error): "invalid node address: \(error)"
        }
    }
}
