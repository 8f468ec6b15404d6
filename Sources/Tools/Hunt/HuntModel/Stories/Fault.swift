import ClusterConfig
import ControlAPI

/// Something that goes wrong for a while.
package struct Fault: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case kill, pause
        /// Separates nodes from the rest. Their dials are refused, or hang in silence.
        case cut, silence
        /// Nothing passes from one node to another, while the way back works.
        case oneway
        /// Cuts a link when half of a message has arrived.
        case tear
        /// Keeps a message back, so that those on other links overtake it.
        case hold
        case delay
        /// Loses packets. TCP sends them again, and UDP does not.
        case loss
        /// Loses whole messages.
        case drop
        case disk, clock
        /// Delivers datagrams twice, or after the next one.
        case duplicate, reorder
        /// Kills nodes at once, and takes from their files what was not synchronised.
        case power

        /// A program may rely on TCP, which never drops a message from the middle of a connection. And most small programs
        /// have never promised to survive a power cut.
        package static let usual = allCases.filter { $0 != .drop && $0 != .power }

        /// The words for kinds in `--faults` and hunt.yaml.
        package static let words = allCases.map(\.rawValue) + ["usual"]

        /// Returns the kinds that some of the ``words`` name.
        package static func named(_ words: [String]) -> [Kind] {
            words.flatMap { word in Kind(rawValue: word).map { [$0] } ?? usual.filter { !words.contains($0.rawValue) } }
        }

        package var needsWire: Bool { ![.kill, .pause, .clock].contains(self) }
        package var needsDatagrams: Bool { self == .duplicate || self == .reorder }
        package var needsTrigger: Bool { self == .tear || self == .hold }
        /// Whether the fault concerns the processes of nodes, and not the links.
        package var isOfNode: Bool { [.kill, .pause, .disk, .clock, .power].contains(self) }
        package var kills: Bool { self == .kill || self == .power }
        /// Whether the others lose sight of a node, so that their timeouts run.
        var isOutage: Bool { [.kill, .pause, .cut, .silence, .power].contains(self) }

        /// Returns the allowed numbers of named nodes. A fault that names no node affects all links or all nodes.
        func roleCounts(among nodes: Int) -> [Int] {
            switch self {
            case .kill, .pause, .disk, .clock: [1]
            case .cut, .silence: Array(1...nodes)
            case .power: Array(0...nodes)
            case .oneway: [2]
            case .tear, .hold: [0]
            case .delay, .loss, .drop, .duplicate, .reorder: [0, 2]
            }
        }

        /// The unit and the range of ``Fault/amount``; nil if the fault has none.
        var measure: (unit: String, range: ClosedRange<Int>)? {
            switch self {
            case .kill, .pause, .cut, .silence, .oneway, .tear, .hold: nil
            case .delay, .disk: ("ms", 1...10_000)
            case .loss, .drop, .duplicate, .reorder: ("%", 1...100)
            // The share of an unsynchronised append that stays. A story leaves it out if it is 0.
            case .power: ("%", 1...99)
            case .clock: ("s", -86_400...86_400)
            }
        }
    }

    /// The message at which a fault begins. A time hits the same moment of a protocol only by luck.
    package struct Trigger: Hashable, Sendable {
        /// Nil for any message.
        package var type: String?
        /// Counted from ``Fault/at``.
        package var nth = 1
        package var from: Role?
    }

    /// A length that does not matter to the story.
    static let moment: Milliseconds = 20

    package var kind: Kind
    package var at: Milliseconds
    package var length: Milliseconds
    package var roles: [Role] = []
    package var amount = 0
    package var trigger: Trigger?
}

/// A fault that has begun, with nodes in place of roles.
package struct ActiveFault: Equatable, Sendable {
    /// Shows whether links can have faults, without doing harm.
    package static let slightDelay = ActiveFault(Fault(kind: .delay, at: 0, length: 1, amount: 1), leader: 1)

    package let fault: Fault
    package var nodes: [Int]
    package let message: HeldMessage?
    /// Whether the nodes send datagrams, to which some faults do something else than to a connection.
    package var meetsDatagrams = false
    /// How much longer than planned the fault has lasted, because the story has waited for answers.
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
            case .kill, .pause, .disk, .clock, .power, .hold: nil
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

    private func concerns(from: Int, to: Int) -> Bool {
        switch fault.kind {
        case .kill, .pause, .disk, .clock, .power, .hold: false
        case .cut, .silence: nodes.contains(from) != nodes.contains(to)
        case .tear: nodes.contains(from) && nodes.contains(to)
        case .oneway, .delay, .loss, .drop, .duplicate, .reorder: nodes.isEmpty || nodes == [from, to]
        }
    }

    /// Returns the state of all links under these faults together.
    package static func network(under active: [ActiveFault], nodes: Int) -> Faults {
        var network = Faults()
        network.revision = nil
        // The first cut becomes the partition, so that the page draws it. `divide` refuses a cut of all nodes.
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
