import Basics
import ClusterFiles
import ControlAPI
import JSON
import PageFiles
import Posix
import Supervision

/// What happened in a mesh, as the page reads it from a saved file: documents of the control API.
///
/// Of each kind only the newest are kept, so that the file has a limited size. ``document(_:configuration:savedAt:)``
/// says what was left out.
package struct SavedRun {
    /// The most bytes for each kind of document. With the page itself a file has at most 20 MB.
    enum Limits {
        static let messages = 11_400_000
        static let events = 3_000_000
        static let logs = 3_000_000
        /// The most bytes of the status. A larger one is saved without the nodes' peers, which in a full mesh are as
        /// many as the links.
        static let status = 1_000_000
        static let configuration = 500_000
        static let steps = 100_000
        static let formerNodes = 100_000
        static let failedDials = 600_000
    }

    static let unwatched =
        "The recording has no messages: built-in nodes report them only while somebody watches, and nobody watched. "
        + "To record messages, use `supervisor record --follow`"

    /// When the recording begins, as RFC 3339; nil to begin with the oldest event.
    private let start: String?
    /// Whether no real mesh did this, so that its dates mean nothing.
    private let isSimulated: Bool
    private(set) var messages = NewestDocuments(limitInBytes: Limits.messages)
    private(set) var events = NewestDocuments(limitInBytes: Limits.events)
    private(set) var logLines = NewestDocuments(limitInBytes: Limits.logs)
    private var steps = NewestDocuments(limitInBytes: Limits.steps)
    private var formerNodes = NewestDocuments(limitInBytes: Limits.formerNodes)
    private var failedDials = NewestDocuments(limitInBytes: Limits.failedDials)
    private var finding: JSONValue?
    /// The last event before the start for each node, for the mesh and for the faults: they say how things were then.
    private var earlier: [String: ClusterEvent] = [:]
    /// Messages that were only counted, or gone before they could be read.
    private var missed = 0
    private(set) var notes: [Sentence] = []
    /// Returns a node's name in the saved status and logs. A Maelstrom test uses ids such as `n1`.
    package var naming: (NodeName) -> String = { $0.text }

    package init(since start: Timestamp? = nil, isSimulated: Bool = false) {
        self.start = start.map { "\($0)" }
        self.isSimulated = isSimulated
    }

    /// Adds a sentence, without a full stop, that tells the reader of the page what is missing, or what is special.
    package mutating func note(_ text: String) { note(sentence: Sentence(text)) }

    mutating func note(sentence: Sentence) { notes.append(sentence) }

    /// Counts messages that were dropped before they got here.
    mutating func omit(messages count: Int) { messages.dropped += count }

    package mutating func add(_ event: MessageEvent) {
        switch event {
        case .message(let message):
            if isEarlier(message.time) { return }
            if message.count > 1 { missed += message.count }
        case .unwatched(_, let until, _): if isEarlier(until) { return }
        case .skipped(let count, _): missed += count
        }
        var document: [UInt8] = []
        event.write(into: &document)
        messages.append(document)
    }

    mutating func add(_ event: ClusterEvent) {
        guard isEarlier(event.time) else { return events.append(event.json.bytes()) }
        switch event.kind {
        case .nodeAdded, .nodeState, .mesh, .faults: earlier[event.node?.text ?? event.kind.rawValue] = event
        case .nodeRemoved: earlier[event.node?.text ?? ""] = nil
        case .supervisor, .warning, .hook, .hookFailed, .value: break
        }
    }

    package mutating func add(_ line: LogLine) {
        logLines.append(line.json.adding("node", .string(naming(line.node))).bytes())
    }

    package mutating func add(_ dials: [FailedDial]) {
        for dial in dials where !isEarlier(dial.time) { failedDials.append(dial.json.bytes()) }
    }

    /// Keeps a removed node's role and its place in the network, which the status at the end no longer says.
    mutating func add(former node: NodeStatus) {
        var place: JSONObject = ["name": .node(node.name), "public": .bool(node.isPublic)]
        place["label"] = node.label.map(JSONValue.string)
        place["role"] = node.role.map(JSONValue.string)
        if node.isJob { place["job"] = .bool(true) }
        place["region"] = node.region.map { .string($0.rawValue) }
        place["nat"] = node.nat.map { .string($0.rawValue) }
        formerNodes.append(JSONValue.object(place).bytes())
    }

    /// Adds a sentence to the story that the page tells. A step lasts until the next one, in the order of these calls.
    ///
    /// - Parameter time: when the step begins, before any of its effects.
    package mutating func add(step text: String, atMicroseconds time: Int64) {
        add(sentence: Sentence(text), atMicroseconds: time)
    }

    /// Adds a step that names nodes. The page prefers the sentence's ``Sentence/labelledText``, if it has one.
    package mutating func add(sentence: Sentence, atMicroseconds time: Int64) {
        let time = Timestamp.text(microseconds: time)
        var step: JSONObject = ["time": .string(time), "text": .string(sentence.plain)]
        step["labelled_text"] = sentence.labelledText.map(JSONValue.string)
        steps.append(JSONValue.object(step).bytes())
    }

    /// Makes the run that of a hunt's finding. Its life has begun without faults, and nobody could have watched it.
    package mutating func tell(finding: JSONValue) {
        self.finding = finding
        earlier[ClusterEvent.Kind.faults.rawValue] = nil
        notes.removeAll { $0.plain == Self.unwatched }
    }

    /// Returns whether something happened before the recording begins. Times in RFC 3339 compare as texts, whether they
    /// have milliseconds or microseconds.
    private func isEarlier(_ time: String) -> Bool { start.map { time < $0.dropLast() } ?? false }

    /// Returns the document for the page.
    ///
    /// - Parameters:
    ///   - status: the mesh at the end of the run.
    ///   - configuration: the text of cluster.yaml; nil if there is none.
    package func document(_ status: ClusterStatus, configuration: String?, savedAt end: Timestamp) -> [UInt8] {
        var notes = notes + omissions
        var status = status
        if status.json.bytes().count > Limits.status {
            for index in status.nodes.indices { status.nodes[index].peers = nil }
            notes.append("Links without messages are left out, because they are too many")
        }
        var configuration = configuration
        if let text = configuration, text.utf8.count > Limits.configuration {
            configuration = nil
            notes.append("cluster.yaml is left out, because it is too large")
        }
        var head: JSONObject = [
            "version": 1, "name": .string(status.name), "saved": .string("\(end)"),
            "notes": .array(notes.map { .string($0.plain) }), "config": .optional(configuration, JSONValue.string),
            "status": status.json.adding(
                "nodes",
                .array(status.nodes.map { $0.json.adding("name", .string(naming($0.name))) })
            ),
        ]
        head["finding"] = finding
        if isSimulated { head["simulated"] = true }
        if let start, !earlier.isEmpty { head["since"] = .string(start) }
        var output = SavedPage.markupFree(JSONValue.object(head).bytes())
        output.removeLast()
        let earlier = earlier.values.sorted(on: \.cursor).map {
            SavedPage.markupFree($0.json.bytes())
        }
        for (name, documents) in [
            ("events", earlier + events.documents), ("messages", Array(messages.documents)),
            ("logs", Array(logLines.documents)), ("steps", Array(steps.documents)),
            ("former_nodes", Array(formerNodes.documents)), ("failed_dials", Array(failedDials.documents)),
        ] {
            output += Array(",\"\(name)\":[".utf8)
            output += documents.joined(separator: [UInt8(ascii: ",")])
            output.append(UInt8(ascii: "]"))
        }
        output.append(UInt8(ascii: "}"))
        return output
    }

    /// What is missing because there was too much of it; a sentence each.
    var omissions: [Sentence] {
        let kinds = [
            (messages, "message"), (events, "event"), (logLines, "log line"), (steps, "step"),
            (failedDials, "failed dial"),
        ]
        let busy: [Sentence] =
            missed > 0 ? ["\(ReadableText.count(missed, "message")) missing, because they were too many at once"] : []
        return busy
            + kinds.filter { $0.0.dropped > 0 }.map {
                "\(ReadableText.count($0.0.dropped, "older \($0.1)")) left out, to keep the file small"
            }
    }
}

/// JSON documents in the order in which they were added. If they get too large together, the oldest are dropped.
struct NewestDocuments {
    private let limitInBytes: Int
    private(set) var documents: ArraySlice<[UInt8]> = []
    private var bytes = 0
    /// How many were dropped.
    var dropped = 0

    init(limitInBytes: Int) {
        self.limitInBytes = limitInBytes
    }

    mutating func append(_ document: [UInt8]) {
        let document = SavedPage.markupFree(document)
        documents.append(document)
        // Count one more byte for the comma.
        bytes += document.count + 1
        while bytes > limitInBytes, let oldest = documents.popFirst() {
            bytes -= oldest.count + 1
            dropped += 1
        }
    }
}
