import ControlAPI
import Supervision

/// Something that goes wrong for a while.
package struct Fault: Hashable, Sendable {
    /// The message or the call on a file at which a fault begins. A time hits the same moment only by luck.
    package struct Trigger: Hashable, Sendable {
        /// The range of ``nth``.
        package static let places = 1...1_000

        /// Nil for a message. The call has to come from the first node that the fault names, if it names any.
        package var fileCall: FileCall?
        package var isAfterCall = false
        /// Whether a call counts only while its file has an unsynchronised append that crosses a sector boundary.
        package var isAcrossSectors = false
        /// How long the daemon delays the call, as a slow disk would. Other nodes can reach the same call meanwhile, and
        /// then crash at it too.
        package var delay: Milliseconds?
        /// Nil for any message.
        package var type: String?
        /// Counted from ``Fault/at``.
        package var nth = 1
        package var from: Title?
        /// If set, the story's time stands still until the message comes, for at most so long. The following steps then
        /// happen during the fault, however late that begins.
        package var timeout: Milliseconds?

        package init(type: String? = nil, nth: Int = 1, from: Title? = nil, timeout: Milliseconds? = nil) {
            self.type = type
            self.nth = nth
            self.from = from
            self.timeout = timeout
        }

        package init(_ call: FileCall, nth: Int, isAfter: Bool) {
            fileCall = call
            self.nth = nth
            isAfterCall = isAfter
        }
    }

    /// A length that does not matter to the story.
    package static let moment: Milliseconds = 20
    /// How long a trap may take to be set.
    package static let timeToArm: Milliseconds = 10
    /// Longer than any fault, so that the hunt starts a killed node again, and not the restart policy.
    package static let secondsDead = 3_600

    package var kind: Kind
    package var at: Milliseconds
    package var length: Milliseconds
    package var titles: [Title] = []
    package var amount = 0
    /// Whether a power cut tears files at any byte, as `torn` without `at sectors` does. The search never sets this.
    package var tearsInsideSectors = false
    /// Which sectors a power cut keeps of a change in place; nil for none.
    package var sectorPattern: SectorPattern?
    package var trigger: Trigger?
    /// Nil unless the kind is `race`.
    package var race: Race?
    /// The name of an operator's command in hunt.yaml; nil unless the kind is `command`.
    package var command: String?

    package init(
        kind: Kind,
        at: Milliseconds,
        length: Milliseconds,
        titles: [Title] = [],
        amount: Int = 0,
        trigger: Trigger? = nil,
        race: Race? = nil
    ) {
        self.kind = kind
        self.at = at
        self.length = length
        self.titles = titles
        self.amount = amount
        self.trigger = trigger
        self.race = race
    }

    package var fileCall: FileCall? { trigger?.fileCall }

    /// An amount in percent, as a number from 0 to 1.
    var share: Double { Double(amount) / 100 }

    var tearsAtSectors: Bool { kind.losesWrites && amount > 0 && !tearsInsideSectors }

    /// No fault of a story has the length 0.
    var isRestartInRace: Bool { length == 0 }

    /// Returns the kill with which this race restarts a node.
    package func restart(of node: NodeName) -> Fault { Fault(kind: .kill, at: at, length: 0, titles: [.node(node)]) }
}
