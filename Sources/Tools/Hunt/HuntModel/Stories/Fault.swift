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
        /// Holds all messages of a type, and lets them through in the order of a ``Race``.
        case race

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
            case .race: [0, 1]
            case .tear, .hold: [0]
            case .delay, .loss, .drop, .duplicate, .reorder: [0, 2]
            }
        }

        /// The unit and the range of ``Fault/amount``; nil if the fault has none.
        var measure: (unit: String, range: ClosedRange<Int>)? {
            switch self {
            case .kill, .pause, .cut, .silence, .oneway, .tear, .hold, .race: nil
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
        /// If set, the story's time stands still until the message comes, for at most so long. The following steps then
        /// happen during the fault, however late that begins.
        package var timeout: Milliseconds?
    }

    /// A length that does not matter to the story.
    static let moment: Milliseconds = 20

    package var kind: Kind
    package var at: Milliseconds
    package var length: Milliseconds
    package var roles: [Role] = []
    package var amount = 0
    package var trigger: Trigger?
    /// Nil unless the kind is `race`.
    package var race: Race?

    /// No fault of a story has the length 0.
    var isRestartInRace: Bool { length == 0 }

    /// Returns the kill with which this race restarts a node.
    package func restart(of node: Int) -> Fault { Fault(kind: .kill, at: at, length: 0, roles: [.node(node)]) }
}
