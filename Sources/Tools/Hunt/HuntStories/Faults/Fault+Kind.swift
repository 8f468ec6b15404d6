import ControlAPI

// The faults of the hunt:
//
//     Fault.Kind     defines a kind of fault; each has a file in Kinds/ and a place in `allCases`
//     Fault.Effect   the ways in which a kind can act on nodes and links
//     Fault          a step of a story: a kind with its time, titles and amount
//     ActiveFault    a fault that has begun, with nodes in place of titles
//     PastFault      a fault with its real times and effects
//     FaultLedger    decides what to ask of the daemon when faults begin, overlap and end
//     Roster         knows the members and their versions, and refuses faults that no program could survive

extension Fault {
    /// The definition of a kind of fault. No member has a default, so the compiler names those that a new kind lacks.
    package struct Kind: CaseIterable, Sendable {
        package static let allCases: [Kind] = [
            .kill, .pause, .cut, .silence, .oneway, .tear, .hold, .delay, .packetLoss, .messageLoss, .disk, .clock,
            .duplicate, .reorder, .power, .race, .restart, .join, .leave, .wipe, .upgrade, .downgrade, .rebind,
            .diskError, .command,
        ]

        /// The word in stories, `--faults` and hunt.yaml.
        package let name: String
        /// The word in a count, as in "3 power cuts".
        package let noun: String
        /// Whether a hunt tries the fault without being asked to. Every correct program has to survive such a fault.
        package let isUsual: Bool
        package let needs: [Need]
        package let targets: Targets
        package let amount: Amount?
        /// Returns how often the fault is drawn, relative to the others. Most have the weight 1.
        package let weight: @Sendable (any FaultProfile) -> Int
        let effect: Effect
        /// The two sentences that tell the fault in a story. A fault that is over at once has no ending.
        let beginning: @Sendable (ActiveFault) -> Sentence
        let ending: (@Sendable (ActiveFault) -> Sentence)?
    }

    /// Something that a cluster or its machine has to offer before a fault is possible.
    package enum Need: Equatable, Sendable {
        /// Links that pass through the wire.
        case links
        /// Messages that travel one by one; see ``Traffic/hasSingleMessages``.
        case datagrams
        case nodes(ClosedRange<Int>)
        case clocks
        /// A NAT in front of the node.
        case nat
        case interceptedSyncs
        /// A record of the writes to files that are not yet synchronised.
        case trackedWrites
        case interceptedWrites
        /// The `commands` of hunt.yaml.
        case commands
        /// Nodes that can come, go and lose their data.
        case changingMembers
        /// The command of `--from`.
        case oldVersion
    }

    /// The nodes that a story names after the fault.
    package enum Targets: Sendable {
        case nobody
        case node
        /// One side of a partition.
        case group
        /// Any number of nodes; none stands for all.
        case nodesOrAll
        /// A sender and a receiver.
        case direction
        /// A sender and a receiver; none stands for all links.
        case directionOrAll
        /// None: the fault takes the two ends of the message at which it begins.
        case message
        /// At most one node, after `without`, and then the moves of a ``Race``.
        case race

        /// Returns the allowed numbers of named nodes.
        package func counts(among nodes: Int) -> [Int] {
            switch self {
            case .node: [1]
            case .group: Array(1...nodes)
            case .nodesOrAll: Array(0...nodes)
            case .direction: [2]
            case .directionOrAll: [0, 2]
            case .message, .nobody: [0]
            case .race: [0, 1]
            }
        }
    }

    /// How a story writes the strength of a fault, and how the hunt draws it.
    package struct Amount: Sendable {
        enum Unit: String {
            case milliseconds = "ms"
            case seconds = "s"
            case percent = "%"
        }

        static let share = Amount(unit: .percent, range: 1...100, option: nil) { _, _ in [10, 30, 50] }
        static let latency = Amount(unit: .milliseconds, range: 1...10_000, option: nil) { span, _ in
            [2, 5, 20].map { min(5 + span / $0, 1_000) }
        }

        let unit: Unit
        let range: ClosedRange<Int>
        /// The word before an amount that a story may leave out, which is then 0. Nil for one that must follow `by`.
        package let option: String?
        /// Returns equally likely amounts for an episode of this length.
        package let choices: @Sendable (Milliseconds, any FaultProfile) -> [Int]

        package var isShare: Bool { unit == .percent }
    }
}

/// The names of kinds.
extension Fault.Kind: Hashable, CustomStringConvertible {
    package static let usual = allCases.filter(\.isUsual)
    /// The words that `--faults` and hunt.yaml offer.
    package static let words = allCases.map(\.name) + ["usual"]
    /// The names before 0.10.0, which still work.
    package static let formerNames: [Self: String] = [.packetLoss: "loss", .messageLoss: "drop"]

    package init?(named word: String) {
        guard let kind = Self.allCases.first(where: { word == $0.name || word == $0.jsonName }) else { return nil }
        self = kind
    }

    package static func isWord(_ word: String) -> Bool { words.contains(word) || Self(named: word) != nil }

    /// Returns the kind and the role in a word such as `join:peer` or `leave peer`; nil for any other word.
    package static func withRole(_ word: String) -> (kind: Self, role: String)? {
        let parts = word.split { $0 == ":" || $0 == " " }.map(String.init)
        guard parts.count == 2, let kind = Self(named: parts[0]), kind.changesMembers else { return nil }
        return (kind, parts[1])
    }

    /// Returns the roles to which some of the ``words`` limit their kinds.
    package static func roles(in words: [String]) -> [Self: [String]] {
        Dictionary(grouping: words.compactMap(withRole), by: \.kind).mapValues { $0.map(\.role) }
    }

    /// Returns the kinds that some of the ``words`` name.
    package static func named(_ written: [String]) -> [Self] {
        let words = written.map { withRole($0)?.kind.name ?? $0 }
        let explicit = words.compactMap(Self.init(named:))
        return words.flatMap { Self(named: $0).map { [$0] } ?? usual.filter { !explicit.contains($0) } }
    }

    /// The name in `--json` and in histories, which scripts rely on.
    package var jsonName: String { Self.formerNames[self] ?? name }
    package var description: String { name }

    package static func == (one: Self, other: Self) -> Bool { one.name == other.name }
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}

/// Properties that follow from a definition.
extension Fault.Kind {
    package var needsDatagrams: Bool { needs.contains(.datagrams) }
    package var losesWrites: Bool { needs.contains(.trackedWrites) }
    package var isInstant: Bool { ending == nil }
    package var needsTrigger: Bool { targets == .message }

    var nodeEffect: Fault.NodeEffect? { if case .nodes(let effect) = effect { effect } else { nil } }
    package var isOfNode: Bool { nodeEffect != nil || changesMembers || self == .command }
    package var beginsAtFileCalls: Bool { [.kill, .power, .diskError].contains(self) }
    var direction: MemberChange.Direction? { if case .members(let direction) = effect { direction } else { nil } }
    package var changesMembers: Bool { direction != nil }
    package var changesVersion: Bool { needs.contains(.oldVersion) }
    /// Whether the cluster stays changed when the fault has ended.
    package var isLasting: Bool { changesVersion || needs.contains(.changingMembers) }
    package var kills: Bool { nodeEffect?.process == .killed }
    package var tearsMessage: Bool { if case .tear = effect { true } else { false } }
    package var holdsMessage: Bool { if case .hold = effect { true } else { false } }
    package var blocksDirection: Bool { if case .block = effect { true } else { false } }

    package var onlyStopsProcesses: Bool { !isLasting && (kills || nodeEffect?.process == .paused) }

    /// Whether the fault has an effect as soon as it begins, whatever the running nodes do.
    package var hasCertainEffect: Bool {
        switch nodeEffect?.evidence {
        case .acceptance, .lostData: true
        case .counter: false
        case nil: needsTrigger
        }
    }

    /// Whether the fault can keep a write from a node that is known in advance.
    package var canDelayWrites: Bool {
        nodeEffect?.process != .altered && targets != .race && !changesMembers && self != .command
    }

    /// Whether the others lose sight of a node, so that their timeouts run.
    package var isOutage: Bool { if case .partition = effect { true } else { kills || nodeEffect?.process == .paused } }

    /// Returns why the fault is impossible with so many nodes; nil if it is possible.
    package func obstacle(among nodes: Int) -> String? {
        for case .nodes(let counts) in needs where !counts.contains(nodes) {
            return "a \(noun) takes \(counts.lowerBound) to \(counts.upperBound) nodes"
        }
        return nil
    }
}
