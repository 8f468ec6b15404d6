import Basics
import Supervision

/// The faults between nodes: the document of `PUT /v1/faults`, and `mesh.faults` of the status.
///
/// Commands and the daemon change this value. The daemon sends each worker its part (``faults(of:among:)``), and the
/// workers apply it to their links.
package struct Faults: Equatable, Sendable {
    /// The groups that a partition separates: none, or at least two. A node in no group reaches all groups, and so
    /// forwards transactions between them.
    package private(set) var partition: [[NodeName]] = [] {
        didSet { indexGroups() }
    }
    /// Whether connections across the partition hang instead of being refused.
    package internal(set) var isPartitionSilent = false
    /// Pairs of nodes whose link is down.
    package internal(set) var down: Set<NodePair> = []
    /// The part of ``down`` whose connections hang instead of being refused.
    var silentlyDown: Set<NodePair> = []
    /// Delays, losses and the like, by sender and receiver.
    var impairments: [NodeName: [NodeName: LinkImpairment]] = [:]
    /// The seed of the random choice of lost messages.
    package var seed: UInt64 = 0
    /// The number of changes so far. In a request, the revision that it replaces, or nil for any.
    package var revision: Int? = 0
    private var groups: [NodeName: Int] = [:]

    package init() {}

    package var isEmpty: Bool { partition.isEmpty && down.isEmpty && impairments.isEmpty }

    /// The number of faults: the partition, each link that is down, and each impaired direction.
    package var count: Int {
        (partition.isEmpty ? 0 : 1) + down.count + impairments.values.reduce(0) { $0 + $1.count }
    }

    /// All impaired directions, ordered by node.
    package var impaired: [(from: NodeName, to: NodeName, impairment: LinkImpairment)] {
        impairments.keys.sorted().flatMap { from in
            let receivers = impairments[from] ?? [:]
            return receivers.sorted(on: \.key).map { (from, $0.key, $0.value) }
        }
    }

    /// All pairs whose link is down or impaired, ordered by node.
    package var faultyLinks: [NodePair] {
        let impaired = impairments.flatMap { from, receivers in receivers.keys.map { NodePair(from, $0) } }
        return down.union(impaired).sorted()
    }

    /// The nodes that send over at least one delayed or rate-limited link.
    package var slowedSenders: Set<NodeName> { Set(impairments.filter { $1.values.contains(where: \.takesTime) }.keys) }

    /// All nodes that a fault names.
    package var nodes: Set<NodeName> {
        var nodes = Set(partition.joined()).union(impairments.keys)
        for receivers in impairments.values { nodes.formUnion(receivers.keys) }
        for pair in down { nodes.formUnion([pair.first, pair.second]) }
        return nodes
    }

    /// Returns how the link between two nodes is cut; nil if neither the partition nor ``down`` concerns it.
    package func cut(_ one: NodeName, _ other: NodeName) -> LinkCut? {
        if let group = groups[one], let another = groups[other], group != another {
            return isPartitionSilent ? .silent : .refused
        }
        let pair = NodePair(one, other)
        return down.contains(pair) ? silentlyDown.contains(pair) ? .silent : .refused : nil
    }

    package func isCut(_ one: NodeName, _ other: NodeName) -> Bool { cut(one, other) != nil }

    /// Returns what happens to messages from one node to another.
    package func impairment(from sender: NodeName, to receiver: NodeName) -> LinkImpairment {
        impairments[sender]?[receiver] ?? .none
    }

    private mutating func indexGroups() {
        groups = [:]
        for (index, group) in partition.enumerated() {
            for node in group { groups[node] = index }
        }
    }
}

extension Faults {
    /// Replaces the partition. No groups end it.
    ///
    /// - Parameter silently: whether connections between the groups hang instead of being refused.
    package mutating func divide(into groups: [[NodeName]], silently: Bool = false) throws(FaultError) {
        if groups.count == 1 { throw .tooFewGroups }
        var seen: Set<NodeName> = []
        for group in groups {
            if group.isEmpty { throw .emptyGroup }
            for node in group where !seen.insert(node).inserted { throw .inTwoGroups(node) }
        }
        partition = groups.map { $0.sorted() }
        isPartitionSilent = silently && !groups.isEmpty
    }

    /// Puts a new node into the group of the partition that has the most nodes of its role, or else the most nodes. Of
    /// equal groups it joins the last one, which holds the other nodes if the user has cut off a single group.
    ///
    /// Does nothing without a partition, or if the node is in a group already.
    package mutating func assignGroup(to node: NodeName, sharesRole: (NodeName) -> Bool) {
        func rank(_ index: Int) -> (Int, Int, Int) {
            (partition[index].count(where: sharesRole), partition[index].count, index)
        }
        guard groups[node] == nil, let index = partition.indices.max(by: { rank($0) < rank($1) }) else { return }
        partition[index] = (partition[index] + [node]).sorted()
    }

    /// Takes the link between two nodes down, and clears its impairments.
    ///
    /// - Parameter silently: whether connections hang instead of being refused.
    package mutating func takeDown(_ one: NodeName, _ other: NodeName, silently: Bool = false) throws(FaultError) {
        if one == other { throw .linkToItself(one) }
        try impair(from: one, to: other, .none)
        try impair(from: other, to: one, .none)
        down.insert(NodePair(one, other))
        if silently { silentlyDown.insert(NodePair(one, other)) }
    }

    /// Sets what happens to messages from one node to another. If the link was down, it is up again.
    package mutating func impair(
        from sender: NodeName,
        to receiver: NodeName,
        _ impairment: LinkImpairment
    ) throws(FaultError) {
        if sender == receiver { throw .linkToItself(sender) }
        down.remove(NodePair(sender, receiver))
        silentlyDown.remove(NodePair(sender, receiver))
        impairments[sender, default: [:]][receiver] = impairment == .none ? nil : impairment
        if impairments[sender]?.isEmpty == true { impairments[sender] = nil }
    }

    /// Clears all faults of one link.
    package mutating func heal(_ one: NodeName, _ other: NodeName) throws(FaultError) {
        try impair(from: one, to: other, .none)
        try impair(from: other, to: one, .none)
        if isCut(one, other) { throw .keptApart(one, other, partition: partitionText) }
    }

    /// Removes all faults that name a node. A partition with one group left ends.
    package mutating func forget(_ node: NodeName) {
        let groups = partition.map { $0.filter { $0 != node } }.filter { !$0.isEmpty }
        partition = groups.count > 1 ? groups : []
        isPartitionSilent = isPartitionSilent && !partition.isEmpty
        down = down.filter { $0.first != node && $0.second != node }
        silentlyDown.formIntersection(down)
        impairments[node] = nil
        for sender in impairments.keys {
            impairments[sender]?[node] = nil
            if impairments[sender]?.isEmpty == true { impairments[sender] = nil }
        }
    }
}

/// How a link is cut. Open connections are closed in both cases.
package enum LinkCut: Hashable, Sendable {
    /// New connections are refused.
    case refused
    /// New connections hang until the program gives up, as behind a cut cable.
    case silent
}

/// What happens to messages in one direction of a link.
package struct LinkImpairment: Hashable, Sendable {
    package static let maxDelayMilliseconds = 60_000
    /// The valid values of ``bytesPerSecond``.
    package static let rates = 100...1_000_000_000_000

    package var delayMilliseconds: Int
    /// The probability that a message is lost, 0 to 1.
    package var loss: Double
    /// Whether ``loss`` stalls WebSocket as TCP would, instead of dropping its messages. Only the wire can do that.
    package var retransmits = false
    /// The probability that a datagram arrives twice, and that it arrives after the next one. TCP does neither.
    package var duplication = 0.0
    package var reordering = 0.0
    /// The most bytes that pass in a second; nil for no limit.
    package var bytesPerSecond: Int?
    /// The types of messages that are dropped, ordered by name, each of them once.
    package internal(set) var drops: [MessageDrop]

    package init(
        delayMilliseconds: Int = 0,
        loss: Double = 0,
        bytesPerSecond: Int? = nil,
        drops: [MessageDrop] = []
    ) {
        self.delayMilliseconds = delayMilliseconds
        self.loss = loss
        self.bytesPerSecond = bytesPerSecond
        self.drops = drops.sorted(on: \.type)
    }

    package static let none = LinkImpairment()

    package var takesTime: Bool { delayMilliseconds > 0 || bytesPerSecond != nil }

    /// Whether any of the faults affects only datagrams.
    package var needsDatagrams: Bool { duplication > 0 || reordering > 0 }

    /// Whether messages can be lost, for whatever reason.
    package var losesMessages: Bool { loss > 0 && !retransmits || !drops.isEmpty }
}

/// Drops messages of one type.
package struct MessageDrop: Hashable, Sendable {
    /// The longest type in bytes.
    package static let maxTypeLength = 255
    /// The valid values of ``limit``.
    package static let counts = 1...1_000_000

    /// The member `type` of the message.
    package var type: String
    /// How many messages are dropped in each direction, counted from when the fault is set; nil for all.
    package var limit: Int?

    package init(type: String, limit: Int? = nil) {
        self.type = type
        self.limit = limit
    }
}

/// An unordered pair of nodes.
package struct NodePair: Hashable, Comparable, Sendable {
    /// The lower one: node-2 comes before node-10.
    package let first: NodeName
    package let second: NodeName

    package init(_ one: NodeName, _ other: NodeName) {
        first = min(one, other)
        second = max(one, other)
    }

    package static func < (left: NodePair, right: NodePair) -> Bool {
        (left.first, left.second) < (right.first, right.second)
    }
}

/// An invalid change of faults.
package enum FaultError: Error, Equatable, Sendable, CustomStringConvertible {
    case tooFewGroups
    case emptyGroup
    case inTwoGroups(NodeName)
    case linkToItself(NodeName)
    /// One link cannot be healed, because the partition separates its nodes.
    case keptApart(NodeName, NodeName, partition: String)

    package var description: String { message.plain }

    package var message: Sentence {
        switch self {
        case .tooFewGroups: "a partition needs at least two groups"
        case .emptyGroup: "a group of the partition is empty"
        case .inTwoGroups(let node): "\(node: node) is in two groups of the partition"
        case .linkToItself(let node): "\(node: node) has no link to itself"
        case .keptApart(let one, let other, let partition):
            "\(node: one) and \(node: other) are separated by the partition \(partition), which can only be healed as a whole"
        }
    }
}
