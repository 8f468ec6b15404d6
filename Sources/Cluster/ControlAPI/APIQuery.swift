import Basics
import JSON

/// The query parameters of a request to the control API.
///
/// `declareFields` lists the parameters of each operation. ``APICall`` writes a query from that list, the daemon reads
/// it, and the OpenAPI description explains it. The default of a parameter is the initial value of its property.
package struct APIQuery: Equatable, Sendable {
    package let operation: Route.Operation

    // MARK: Nodes

    package var updates = false
    package var timeToReady: Duration?
    package var downtime: Duration?
    package var signal: Signal?
    package var keepsFolders = false
    package var isForced = false
    package var erasesVolumes = false
    package var binEntry: Int?
    package var thread: Int32?

    // MARK: Status and comparison

    package var syncTimeout: Duration?
    package var measures: Bool?
    package var isExact = false
    package var comparesNodes = true
    package var findsPeerLists = false

    // MARK: Reset

    package var timeToForm: Duration?
    package var size: Int?
    package var allowsSlowDisks = true
    package var allowsPowerCuts: Bool?
    package var allowsFileTraps = false
    package var allowsDiskErrors = false

    // MARK: Faults and traps

    package var clockOffsetSeconds = 0
    package var delay: Duration?
    package var failsDisk: Bool?
    package var nodeList: String?
    package var tornShare = 0.0
    package var isAtSectors = false
    package var sectorPattern: SectorPattern?
    package var messageType: String?
    package var sender: String?
    package var receiver: String?
    package var nth = 1
    package var deliversHalf = false
    package var holdsAll = false
    package var fileOperation: FileCall.Operation?
    package var file: String?
    package var newFile: String?
    package var isAfterCall = false

    // MARK: Transactions and streams

    package var node: String?
    package var feedCursor: String?
    package var last: Int?
    package var match: String?
    package var limit: Int?
    package var wantsCaughtUp = false
    package var followsFeed: Bool?
    package var lines = 100
    package var followsLogs = false
    package var cursor: Int?
    package var followsEvents = true
    package var messageCursor: Int?

    package init(_ operation: Route.Operation) {
        self.operation = operation
    }

    private mutating func declareFields(_ fields: inout FieldCoder) {
        if [.submit, .submitBatch, .transaction, .feed, .logs].contains(operation) {
            fields.parameter("node", &node, .text) { "A node by its name or number, or a role." }
        }
        switch operation {
        case .addNodes, .start, .restart:
            fields.parameter("update", &updates, .flag) {
                "Whether the nodes are brought up to date with cluster.yaml and the template."
            }
            if operation == .addNodes { break }
            fields.parameter("ready", &timeToReady, .seconds) { "For how many seconds to wait until it is ready." }
        case .kill:
            fields.parameter("for", &downtime, .seconds) {
                "For how many seconds the node has no process; then it is restarted."
            }
            fields.parameter("signal", &signal, .signal) {
                "A signal for the node's main process, such as HUP or 1. It is sent instead of SIGKILL, and is not a fault."
            }
        case .removeNode:
            fields.parameter("keep", &keepsFolders, .flag) { "Whether the folder stays." }
            fields.parameter("force", &isForced, .flag) {
                "Whether `keep_data` and a failing hook `removed` are ignored."
            }
        case .down:
            fields.parameter("keep", &keepsFolders, .flag) { "Whether the folders stay." }
            fields.parameter("volumes", &erasesVolumes, .flag) {
                "Whether all folders and the bin are erased, despite `keep_data`."
            }
        case .undelete:
            fields.parameter("entry", &binEntry, .integer("a number")) { "The default is the newest." }
        case .releaseGuard:
            fields.parameter("thread", &thread, .thread) { "The id of a process or thread." }
        case .status:
            fields.parameter("sync", &syncTimeout, .seconds) {
                "For how many seconds to wait until every node has reported its present pool."
            }
            fields.parameter("measure", &measures, .flag) {
                "Whether to ask for the counts of bytes, and to look for detached processes."
            }
        case .compare:
            fields.parameter("exact", &isExact, .flag) {
                "Whether to compare as an update does, where the PATH in the body replaces the saved PATH."
            }
            fields.parameter("nodes", &comparesNodes, .flag) { "Whether to compare the nodes, or only the settings." }
            fields.parameter("lists", &findsPeerLists, .flag) { "Whether to find the files that list earlier members." }
        case .reset:
            fields.parameter("formed", &timeToForm, .seconds) { "For how many seconds to wait for the mesh." }
            fields.parameter("nodes", &size, .countOrAll("integer")) { "In a copy: go back to the nodes 1 to N." }
            fields.parameter("disks", &allowsSlowDisks, .flag) {
                "Whether disks can be slowed down until the next reset. If not, syncs are not intercepted."
            }
            fields.parameter("power", &allowsPowerCuts, .flag) { "Overrides power_cuts until the next reset." }
            fields.parameter("files", &allowsFileTraps, .flag) {
                "Whether calls on files are counted, and can be held."
            }
            fields.parameter("errors", &allowsDiskErrors, .flag) {
                "Whether disks can fail. All writes are intercepted then."
            }
        case .clock:
            fields.parameter("seconds", &clockOffsetSeconds, .clockOffset) {
                "The offset from the machine's clock; 0 restores it."
            }
        case .disk:
            fields.parameter("delay", &delay, .seconds) { "For how many seconds each call waits." }
            fields.parameter("fail", &failsDisk, .flag) { "Whether writes and syncs fail." }
        case .cutPower:
            fields.parameter("nodes", &nodeList, .text) { "Names or numbers with commas, or all." }
            fields.parameter("for", &downtime, .seconds) { "For how many seconds the nodes have no process." }
            fields.parameter("torn", &tornShare, .share) { "The share of unsynchronised appends that stays." }
            fields.parameter("sectors", &isAtSectors, .flag) { "Whether files are torn only at sector boundaries." }
            fields.parameter("pattern", &sectorPattern, .sectorPattern) {
                "Which of the sectors that were changed in place stay (1) or are lost (0), in turn."
            }
        case .writeBack:
            fields.parameter("file", &file, .text) { "The only file to write back." }
        case .setTrap:
            fields.parameter("type", &messageType, .text) { "The type of the message." }
            fields.parameter("from", &sender, .text) { "The sender's name or number." }
            fields.parameter("to", &receiver, .text) { "The receiver's name or number." }
            fields.parameter("nth", &nth, .ordinal) { "Which of the matching messages is held." }
            fields.parameter("half", &deliversHalf, .flag) { "Whether its first half is delivered." }
            fields.parameter("all", &holdsAll, .flag) { "Whether every later match is held too." }
            fields.parameter("call", &fileOperation, .fileOperation) { "A call on a file, in place of a message." }
            fields.parameter("file", &file, .text) { "A pattern for the file of that call." }
            fields.parameter("after", &isAfterCall, .flag) { "Whether the call is carried out first." }
            fields.parameter("new_file", &newFile, .text) { "A pattern for the new name of a rename." }
            fields.parameter("sectors", &isAtSectors, .flag) { "Whether the file needs an append across sectors." }
            fields.parameter("delay", &delay, .seconds(schema: JSONSchema.seconds)) {
                "How many seconds the call waits first, together with later ones that match."
            }
        case .feed:
            // A node's port takes these too, so the daemon leaves their meaning to Gossip's `FeedRequest`.
            fields.parameter("since", &feedCursor, .text) { "The cursor after which to start, or `now`." }
            fields.parameter("last", &last, .transactions) { "Without a cursor, how many of the newest to start with." }
            fields.parameter("match", &match, .text) { "A JSON object whose fields a transaction must have." }
            fields.parameter("limit", &limit, .transactions) { "The most transactions to send." }
            fields.parameter("caught_up", &wantsCaughtUp, .flag) { "Whether to say when the reader has caught up." }
            fields.parameter("follow", &followsFeed, .flag) {
                "Whether to wait for new transactions. The default is true only for server-sent events."
            }
        case .logs:
            fields.parameter("lines", &lines, .countOrAll(["integer", "string"])) {
                "So many lines of each node, or all."
            }
            fields.parameter("follow", &followsLogs, .flag) { "Whether to keep sending new lines." }
        case .events, .messages:
            fields.parameter("since", &cursor, .cursor) { "The cursor after which to start." }
            fields.parameter("follow", &followsEvents, .flag) { "Whether to keep sending new events." }
            if operation == .messages { break }
            fields.parameter("messages", &messageCursor, .cursor) {
                "Adds the messages after this cursor to the stream. Excludes Last-Event-ID."
            }
        default:
            break
        }
    }
}

// MARK: Reading, writing and describing

extension APIQuery {
    package typealias Item = (name: String, value: String)

    /// Reads the parameters that the operation takes. If a name occurs twice, its first value is used.
    package init(_ operation: Route.Operation, items: [Item]) throws(DocumentError) {
        self.init(operation)
        if !items.isEmpty { try read(items) }
    }

    /// The parameters that the operation takes.
    package var parameters: [DeclaredField] { run(.describe).described }

    /// The parameters that differ from their defaults.
    var changedItems: [Item] {
        let defaults = APIQuery(operation)
        if self == defaults { return [] }
        let defaultItems = defaults.items
        // Reading the defaults resets each declared parameter, so only an undeclared one can still differ.
        var rest = self
        try? rest.read(defaultItems)
        precondition(rest == defaults, "a parameter is set that \(operation) does not take")
        return items.filter { item in !defaultItems.contains { $0 == item } }
    }

    private var items: [Item] { run(.write).written.map { ($0.key, $0.value.string ?? $0.value.text(.compact)) } }

    private mutating func read(_ items: [Item]) throws(DocumentError) {
        var texts = JSONObject()
        for (name, value) in items.reversed() { texts[name] = .string(value) }
        var coder = FieldCoder(.read(try FieldReader(.object(texts))))
        declareFields(&coder)
        if let error = coder.firstError { throw error }
    }

    private func run(_ job: FieldCoder.Job) -> FieldCoder {
        var copy = self
        var coder = FieldCoder(job)
        copy.declareFields(&coder)
        return coder
    }
}
