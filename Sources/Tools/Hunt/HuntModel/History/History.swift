import Basics
import ControlAPI
import HuntStories
import Supervision

/// What has really happened in a life. Times count from the beginning of its story.
package struct History: Sendable {
    /// An exit of a node that the story has not asked for.
    package struct Crash: Equatable, Sendable {
        package let node: String
        package let at: Duration
        package let reason: Sentence
        package var blame: ExitBlame

        package init(of node: String, at: Duration, reason: Sentence, blame: ExitBlame = .error) {
            self.blame = blame
            self.node = node
            self.at = at
            self.reason = reason
        }
    }

    package var habits: Set<Habit> = []
    /// Whether the keys hold lists, to which writes and transactions append.
    package var holdsLists = false
    /// Why the times of the calls cannot be trusted, such as `lacks the invoke events`; nil if they can.
    var flawOfTimes: String?
    /// The values that were written to the first key before the story, to see whether the cluster works.
    package var earlier: Set<String> = []
    /// The last of them, which every node had when the story began. The others may arrive at any time, or never. Where
    /// writes ask for ids, this is the id that the last one has got.
    package var initial: String?
    /// The node that has acknowledged ``initial``.
    package var firstLeader: String?

    /// The requests of the story, and the writes after healing if the nodes were read again for them.
    package var calls: [Call] = []
    package var faults: [PastFault] = []
    /// The faults that have not happened, as when their message has not come.
    package var omittedFaults: [Fault.Kind] = []
    /// The first call on a file that one of them has waited for.
    package private(set) var missingCall: (call: FileCall, nth: Int)?
    /// What has happened besides the calls and the faults, in words: the repeated reads, and the calls on files that a
    /// trap has delayed although its fault never began.
    package var otherSteps: [ToldStep] = []
    /// A sentence for each changed file from which a power cut could not take the unsynchronised data.
    package var sparedFiles: Set<Sentence> = []
    /// When the hunt began to watch an operation, and which node had each title then.
    package var watch: (since: Duration, nodes: [(title: Title, name: NodeName)])?
    /// The nodes that a fault has started without data, each with the first such fault: a join or a wipe.
    var startedEmpty: [String: Fault.Kind] = [:]
    /// The role of each node, by its name.
    package var roles: [String: String] = [:]
    package var crashes: [Crash] = []
    /// The last lines that the processes of a `client` have written to standard error.
    package var clientErrors: [(node: String, text: String)] = []
    package var forbidden: ForbiddenEvent?
    /// How often the story has started a node again.
    package var restarts = 0
    /// The version of all nodes when the story began; nil in a hunt with one version.
    package var version: ProgramVersion?
    /// The values of the writes that may have been lost in a ``Removal``.
    package var excused: Set<String> = []
    /// From the beginning of the first removal with such writes to the end of the last.
    var removals: ClosedRange<Duration>?
    /// Why a join or a leave has failed even after healing. Nobody knows the members then, so only safety is checked.
    package var hookFailure: Sentence?

    /// When all faults were over, and all requests of the story were answered.
    package var healed: Duration?
    /// The requests after healing: the latest read of each key at each node, then the latest write at each node that
    /// was asked for one.
    package var after: [Call] = []

    package init() {}

    /// Enters the faults once all have ended. Their places in `planned` are their numbers in the ledger.
    package mutating func enter(_ planned: [Fault], from ledger: FaultLedger) {
        restarts = ledger.restarts
        sparedFiles = ledger.sparedFiles
        for (node, role) in ledger.roster.cast.ofNode { roles[node.text] = role.name }
        hookFailure = ledger.hookFailure
        faults = planned.indices.compactMap { ledger.records[$0] }.sorted(on: \.time.upperBound)
        for fault in faults where [.join, .wipe].contains(fault.kind) {
            startedEmpty.merge(fault.active.nodes.map { ($0.text, fault.kind) }) { first, _ in first }
        }
        let omitted = planned.indices.filter { ledger.records[$0] == nil }.map { planned[$0] }
        omittedFaults = omitted.map(\.kind)
        missingCall =
            omitted.compactMap(\.trigger).compactMap { trigger in trigger.fileCall.map { ($0, trigger.nth) } }.first
    }

    /// Why the final reads have not shown what each node holds; nil if they have, or if there were none.
    package var unreadNodes: Sentence? {
        let reads = FinalReads(self)
        guard after.contains(where: \.isRead), !reads.isComplete, reads.obstacle == nil else { return nil }
        return
            "the hunt could read only \(Sentence.few(reads.holders.map { .node($0.node) })), because the other nodes "
            + "refuse or redirect reads"
    }

    /// The number of writes that have had no answer, and that the program may still be working on.
    package var openWrites: Int { calls.count { !$0.isRead && $0.outcome == .unknown && !$0.answer.isFromNode } }

    /// The time of the fastest acknowledged request; zero without any.
    package var shortestRequest: Duration {
        (calls + after).filter(\.isAcknowledged).map { $0.ended - $0.began }.min() ?? .zero
    }

    /// When the writes went from one node to another, if one node at a time acknowledges them.
    package var leaderChanges: [Duration] {
        let writes = (calls + after).filter { !$0.isRead && $0.isAcknowledged }.sorted(on: \.ended)
        let before = [firstLeader] + writes.map(\.node)
        return zip(before, writes).filter { $0 != nil && $0 != $1.node }.map(\.1.ended)
    }

    /// Returns a test of whether the values of a read account for a write, given its value and its beginning. They do if
    /// they include its value, or one that may have taken its place.
    ///
    /// - Parameter calls: those of the key.
    func accounting(by values: Set<String>, forKey key: String, among calls: [Call]) -> (String, Duration) -> Bool {
        guard habits.contains(.replacesValues) else { return { value, _ in values.contains(value) } }
        let shown = calls.filter { $0.mayHaveWritten && $0.value.map(values.contains) == true }
        // An unconfirmed write may have taken effect at any time.
        let isTimeless =
            shown.contains { !$0.isAcknowledged }
            || key == ClientRequest.key(1) && earlier.contains { $0 != initial && values.contains($0) }
        let latest = shown.map(\.ended).max()
        return { value, began in isTimeless || values.contains(value) || latest.map { $0 >= began } == true }
    }

    /// Returns a value of a register in words.
    func name(of value: String?, at key: String) -> String {
        guard let value, !value.isEmpty else { return "an empty value" }
        return value == initial && key == ClientRequest.key(1) ? "the initial value" : value
    }
}

/// All that a life has seen, and so all that a checker may use.
package struct Observation: Sendable {
    package var history: History
    /// The latest result of the checker's command.
    package var commandResult: NodeAnswer?
    /// The messages between the nodes; empty until the life ends, and unless a checker needs them.
    package var messages: [NodeMessage] = []
    /// A node whose log was not searched in full for forbidden lines.
    package var unreadLog: String?

    package init(_ history: History = History()) {
        self.history = history
    }
}
