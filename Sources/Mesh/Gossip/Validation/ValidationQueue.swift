import Basics
import JSON

// With `mesh.validate`, a program of the user's decides which transactions get in.
//
//     ValidationQueue         holds transactions until their verdicts arrive
//     TransactionVerdict      reads one line of the validator's output
//     GossipNode+Validation   decides which transactions need a verdict, and applies the verdicts
//
// The worker runs the program; see BuiltInNode/Validator.

/// The transactions that wait for the validator, in the order of their arrival.
///
/// The validator answers in order, so a verdict always belongs to the first entry. A duplicate or an invalid
/// transaction needs no verdict. It waits here all the same, because a client gets its answers in order.
package struct ValidationQueue: Sendable {
    enum Content: Sendable {
        case unchecked(TransactionID, text: [UInt8])
        case duplicate(TransactionID, text: [UInt8])
        case rejected(Rejection)

        fileprivate var sizeInBytes: Int {
            switch self {
            case .unchecked(_, let text), .duplicate(_, let text): text.count
            case .rejected: 0
            }
        }
    }

    struct Entry: Sendable {
        let content: Content
        let source: TransactionBatch.Source
        let arrivedAt: Instant
    }

    private let limits: GossipLimits
    private var entries = FIFOQueue<Entry>()
    private var count = 0
    private var sizeInBytes = 0
    /// The lines for the validator that the shell has not taken yet.
    private var requests: [UInt8] = []
    /// The links to the native peers that validate transactions for the same mesh.
    var trustedLinks: Set<LinkID> = []

    init(limits: GossipLimits) {
        self.limits = limits
    }

    package var isEmpty: Bool { entries.isEmpty }

    /// Whether the shell should stop reading from those who send unchecked transactions.
    package var isLong: Bool { count >= limits.awaitedVerdicts || sizeInBytes >= limits.maxUncheckedBytes / 8 }

    /// Whether the shell should read from them again.
    package var isShort: Bool { count <= limits.awaitedVerdicts / 2 && sizeInBytes <= limits.maxUncheckedBytes / 16 }

    /// When the oldest transaction arrived; nil if none waits.
    package var waitingSince: Instant? { entries.first?.arrivedAt }

    /// Whether further transactions have to be refused. Not every sender can be made to wait.
    var isFull: Bool { sizeInBytes >= limits.maxUncheckedBytes || count >= limits.maxUnchecked }

    var first: Entry? { entries.first }

    mutating func append(_ entry: Entry) {
        entries.append(entry)
        count += 1
        sizeInBytes += entry.content.sizeInBytes
        guard case .unchecked(let id, let text) = entry.content else { return }
        requests.append(literal: #"{"id":""#)
        id.appendHexadecimal(to: &requests)
        requests.append(literal: #"","data":"#)
        text.withUnsafeBytes { requests += LineBreaks.escaped(in: $0) ?? text }
        requests.append(literal: "}\n")
    }

    mutating func popFirst() -> Entry? {
        guard let entry = entries.popFirst() else { return nil }
        count -= 1
        sizeInBytes -= entry.content.sizeInBytes
        return entry
    }

    mutating func takeRequests() -> [UInt8] { exchange(&requests, with: []) }
}
