import Basics
import Gossip

/// Determines a run: the network, the orders with their times, and how the run ends.
///
/// A run first forms the mesh and carries out the orders. Then it ends the faults and waits until all connected nodes
/// have the same pool.
package struct SimulationPlan: Sendable {
    /// One event of a run. Nodes are named by number.
    package enum Order: Sendable {
        /// Submits transactions to this node, or to the next one that accepts them.
        case submit(count: Int, node: Int)
        case start(Int)
        case crash(Int, Simulator.Crash)
        case partition([Int], isOneWay: Bool)
        case heal
        case pause(Int, for: Duration)
        case advanceClock(Int, by: Duration)
        case breakLink(Int, Int)
        case congest(Int, to: Int, for: Duration)
    }

    /// How the run begins.
    package enum Formation: Sendable {
        /// All nodes start within `spread`, and the orders begin once all are linked.
        case awaited(spread: Duration)
        /// Every node starts with links to all others.
        case given
        /// The orders begin at once, and start the nodes themselves.
        case none
    }

    /// Which faults end after the last order.
    package enum Ending: Sendable {
        /// Partitions and pauses end. Links keep losing messages, and crashed nodes stay down.
        case episodes
        /// All faults end, and every node that is down starts again.
        case allFaults
    }

    package var settings: SimulationSettings
    /// Determines every random choice.
    package var seed: UInt64
    package var formation: Formation
    /// The quality of links once the orders begin.
    package var quality = LinkQuality.perfect
    /// Pause between the forming of the mesh and the first order, in which a partial mesh finds more neighbours.
    package var rest = Duration.zero
    /// The orders, sorted by time. Times count from the moment when the orders begin.
    package var orders: [(after: Duration, order: Order)] = []
    package var ending: Ending
    /// How long the mesh may take to form, and how long the pools may take to become equal at the end.
    package var limit = Duration.seconds(120)

    /// Number of transactions that the orders submit.
    package var transactionCount: Int {
        orders.reduce(0) { sum, entry in
            if case .submit(let count, _) = entry.order { sum + count } else { sum }
        }
    }

    package init(_ settings: SimulationSettings, seed: UInt64, formation: Formation, ending: Ending) {
        self.settings = settings
        self.seed = seed
        self.formation = formation
        self.ending = ending
    }
}

/// A steady load of transactions with faults that the user chooses, as in `supervisor simulate`.
package struct SimulationLoad: Sendable {
    /// Which nodes submit the transactions.
    package enum Origins: String, CaseIterable, Sendable {
        /// node-1 submits every transaction.
        case one
        /// A random node submits each transaction.
        case random
    }

    package var settings: SimulationSettings
    package var transactions = 100
    package var origins = Origins.random
    /// Time between two transactions. A long partition increases it.
    package var pause: Duration = .milliseconds(10)
    /// The quality of links once the mesh has formed.
    package var quality = LinkQuality.perfect
    /// How long half of the nodes are cut off from the other half.
    package var partition = Duration.zero
    /// Share of the nodes, from 0 to 1, that crash together halfway through the load and stay down.
    package var crash = 0.0
    /// Creates a load of a hundred transactions without faults.
    package init(_ settings: SimulationSettings) {
        self.settings = settings
    }

    private static let rest = Duration.seconds(10)

    /// Time in which all nodes start: a thousand nodes per second.
    private var startSpread: Duration { .milliseconds(settings.natives + settings.naives) }

    /// Returns the plan for a seed.
    package func plan(seed: UInt64) -> SimulationPlan {
        var plan = SimulationPlan(settings, seed: seed, formation: formation, ending: .episodes)
        plan.quality = quality
        if case .partial = settings.topology { plan.rest = Self.rest }
        var random = SeededGenerator(seed: ~seed)
        addTransactions(to: &plan, using: &random)
        addFaults(to: &plan, using: &random)
        plan.sortOrders()
        return plan
    }

    /// Number of nodes up to which a full mesh forms on its own. Larger meshes start already formed.
    package static let maxNodesToForm = 300

    private var formation: SimulationPlan.Formation {
        let isGiven = settings.topology == .full && nodes > Self.maxNodesToForm && settings.naives == 0
        return isGiven ? .given : .awaited(spread: startSpread)
    }

    private var nodes: Int { settings.natives + settings.naives }

    private var length: Duration { max(pause * transactions, partition * 2) }

    private func addTransactions(to plan: inout SimulationPlan, using random: inout SeededGenerator) {
        for number in 0..<transactions {
            let origin = origins == .one ? 1 : Int.random(in: 1...nodes, using: &random)
            plan.orders.append((length * number / transactions, .submit(count: 1, node: origin)))
        }
    }

    private func addFaults(to plan: inout SimulationPlan, using random: inout SeededGenerator) {
        if partition > .zero {
            let far = (1...nodes).shuffled(using: &random).prefix(nodes / 2)
            plan.orders.append((length / 4, .partition(far.sorted(), isOneWay: false)))
            plan.orders.append((length / 4 + partition, .heal))
        }
        // Never crash node-1 if it submits every transaction.
        let first = origins == .one ? 2 : 1
        let victims = (first..<nodes + 1).shuffled(using: &random).prefix(Int(Double(nodes) * crash))
        plan.orders += victims.sorted().map { (length / 2, .crash($0, .process)) }
    }
}

extension SimulationPlan {
    /// Sorts the orders by time. Simultaneous orders keep the sequence in which they were added.
    mutating func sortOrders() {
        let sorted = orders.enumerated().sorted(on: { ($0.element.after, $0.offset) }, by: <)
        orders = sorted.map(\.element)
    }
}
