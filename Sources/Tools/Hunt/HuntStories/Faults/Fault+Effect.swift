import ControlAPI
import Supervision

extension Fault {
    /// How a kind of fault acts on the cluster.
    enum Effect {
        case nodes(NodeEffect)
        /// Separates the nodes from the rest. Their dials are refused, or hang in silence.
        case partition(silently: Bool)
        /// Cuts a link when half of a message has arrived.
        case tear
        /// Stalls one direction of a link, whatever other faults it has.
        case block
        /// Adds the fault to the others of a link. The wire reports the given contact if traffic was affected.
        case impair(FaultContact.Effect, @Sendable (inout LinkImpairment, Fault) -> Void)
        /// Keeps the message at which the fault begins in its trap.
        case hold
        /// Leaves the links to a ``RaceDirector``.
        case race
        /// Adds or removes a node. A ``MemberChange`` tracks the hooks and decides when the fault ends.
        case members(MemberChange.Direction)
        /// Leaves the node to a client, which runs an operator's command.
        case command

        /// The word in a history, by which the page of a finding draws the fault.
        var name: String {
            switch self {
            case .nodes(let effect): effect.process == .killed ? "kill" : "node"
            case .command: "node"
            case .partition: "partition"
            case .tear: "tear"
            case .block: "block"
            case .impair: "impair"
            case .hold: "hold"
            case .race: "race"
            case .members(let direction): direction.rawValue
            }
        }

        /// The contact that the wire reports for affected traffic; nil unless the fault is a state of links.
        var contact: FaultContact.Effect? {
            switch self {
            case .nodes, .hold, .race, .members, .command: nil
            case .partition, .tear: .cut
            case .block: .loss
            case .impair(let contact, _): contact
            }
        }
    }

    /// The calls to the daemon that begin and end a fault of nodes.
    struct NodeEffect {
        typealias Calls = @Sendable (ActiveFault, Overlap) -> [APICall]

        enum Process {
            case untouched
            /// The fault is a setting of the process. It waits while the node is dead, and begins again after a restart.
            case altered
            /// A kill ends the fault.
            case paused
            /// The node starts again after the last fault that keeps it dead, and after the calls that end this fault.
            case killed
        }

        /// How the hunt learns that the fault had an effect.
        enum Evidence {
            /// It had one, unless the daemon refuses it because the node is dead.
            case acceptance
            /// This member of each answer counts the effects since the previous call.
            case counter(String)
            /// The answer is a `PowerCutResult`. A refusal ends the life.
            case lostData
        }

        /// The state in which a node starts again.
        enum Comeback: Equatable {
            case unchanged, empty
            case version(ProgramVersion)
        }

        /// The other active faults.
        struct Overlap {
            /// The nodes that they keep without a process.
            let dead: Set<NodeName>
            /// The latest of them that has the same kind and nodes.
            let twin: Fault?
        }

        let process: Process
        let evidence: Evidence
        /// If set, the story waits until the node is ready again, as an operator would.
        var comeback: Comeback?
        /// Whether the hunt restarts the node when the fault ends. Until that restart, an exit does not count as a
        /// crash.
        var endsInRestart = false
        let begin: Calls
        let end: Calls

        /// Returns the effect of an orderly stop.
        static func stop(comeback: Comeback) -> Self {
            Self(
                process: .killed,
                evidence: .acceptance,
                comeback: comeback,
                begin: { fault, _ in [APICall(.stop, on: fault.node)] },
                end: { _, _ in [] }
            )
        }
    }
}
