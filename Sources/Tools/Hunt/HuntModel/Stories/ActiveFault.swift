import ClusterConfig
import ControlAPI

/// A fault that has begun, with nodes in place of roles.
package struct ActiveFault: Equatable, Sendable {
    /// Shows whether links can have faults, without doing harm.
    package static let slightDelay = ActiveFault(Fault(kind: .delay, at: 0, length: 1, amount: 1), leader: 1)

    package let fault: Fault
    package var nodes: [Int]
    package let message: HeldMessage?
    package var traffic = Traffic.connections
    /// How much longer than planned the fault has lasted, because the story has waited or was late.
    package var overtime = Duration.zero

    package init(_ fault: Fault, leader: Int, message: HeldMessage? = nil) {
        self.fault = fault
        self.message = message
        let roles = fault.kind.needsTrigger ? [.sender, .receiver] : fault.roles
        nodes = roles.map { $0.number(leader: leader, message: message) }
    }

    /// Returns whether this fault has done what the wire reports.
    package func explains(_ contact: FaultContact) -> Bool {
        let effect: FaultContact.Effect? =
            switch fault.kind {
            case .kill, .pause, .disk, .clock, .power, .hold, .race: nil
            case .cut, .silence, .tear: .cut
            case .oneway, .loss, .drop: .loss
            case .delay: .delay
            case .duplicate: .duplicate
            case .reorder: .reorder
            }
        guard let from = NodeName.number(in: contact.from), let to = NodeName.number(in: contact.to) else {
            return false
        }
        return effect == contact.effect && concerns(from: from, to: to)
    }

    func concerns(from: Int, to: Int) -> Bool {
        switch fault.kind {
        case .kill, .pause, .disk, .clock, .power, .hold, .race: false
        case .cut, .silence: nodes.contains(from) != nodes.contains(to)
        case .tear: nodes.contains(from) && nodes.contains(to)
        case .oneway, .delay, .loss, .drop, .duplicate, .reorder: nodes.isEmpty || nodes == [from, to]
        }
    }

    /// Returns the state of all links under these faults together.
    package static func network(under active: [ActiveFault], nodes: Int) -> Faults {
        var network = Faults()
        network.revision = nil
        // The page draws partitions, so the first cut is set as one. `divide` fails if the cut names all nodes, and
        // such a cut separates nothing.
        if let cut = active.first(where: { [.cut, .silence].contains($0.fault.kind) }) {
            let groups = [true, false].map { side in (1...nodes).filter { cut.nodes.contains($0) == side }.map(nodeName)
            }
            try? network.divide(into: groups, silently: cut.fault.kind == .silence)
        }
        for from in 1...nodes {
            for to in 1...nodes where from != to && !network.isCut(nodeName(from), nodeName(to)) {
                let faults = active.filter { $0.concerns(from: from, to: to) }.map(\.fault)
                // Only a link from a node to itself would be refused.
                if let cut = faults.first(where: { [.cut, .silence, .tear].contains($0.kind) }) {
                    try? network.takeDown(nodeName(from), nodeName(to), silently: cut.kind == .silence)
                } else if !faults.isEmpty {
                    try? network.impair(from: nodeName(from), to: nodeName(to), impairment(under: faults))
                }
            }
        }
        return network
    }

    private static func impairment(under faults: [Fault]) -> LinkImpairment {
        let amount = { (kind: Fault.Kind) in faults.filter { $0.kind == kind }.map(\.amount).max() ?? 0 }
        let isBlocked = faults.contains { $0.kind == .oneway }
        let percent = isBlocked ? 100 : max(amount(.loss), amount(.drop))
        var impairment = LinkImpairment(delayMilliseconds: amount(.delay), loss: Double(percent) / 100)
        impairment.retransmits = percent > 0 && (isBlocked || amount(.drop) == 0)
        (impairment.duplication, impairment.reordering) = (
            Double(amount(.duplicate)) / 100, Double(amount(.reorder)) / 100
        )
        return impairment
    }
}

func nodeName(_ node: Int) -> String { "node-\(node)" }
