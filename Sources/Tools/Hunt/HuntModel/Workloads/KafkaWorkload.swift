import Basics
import ControlAPI
import JSON
import MaelstromModel

/// `kafka`: each key is a log, in which every message has its offset.
struct KafkaWorkload: MaelstromWorkload {
    /// One poll in so many is replaced by the choice of new keys.
    private static let pollsPerAssignment = 8
    private static let maxAssignedKeys = 4

    let checker: any Checker = LogChecker()
    let replies: [String: KeyValuePairs<String, ReplyShape>] = [
        "send": ["offset": .integer], "poll": ["msgs": .object(.list(.tuple([.integer, .anything])))],
        "commit_offsets": [:], "list_committed_offsets": ["offsets": .object(.integer)],
    ]
    private let notation: Notation
    private var keys: KeyPool
    /// The keys that each client follows, with the offset from which it polls next.
    private var positions: [Int: [String: Int]] = [:]

    init(_ notation: Notation, _ options: WorkloadOptions) {
        (self.notation, keys) = (notation, KeyPool(options))
    }

    mutating func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        if Bool.random(using: &random) {
            let (key, value) = keys.drawWrite(using: &random)
            return request(for: .write(String(value)), key: String(key))
        }
        if let offsets = positions[client], Int.random(in: 0..<Self.pollsPerAssignment, using: &random) > 0 {
            let gist = "poll " + offsets.sorted(by: <).map { "key \($0) from \($1)" }.joined(separator: ", ")
            return Request(operation: .read, key: Self.severalKeys, body: Self.body("poll", offsets), gist: gist)
        }
        let chosen = Set(
            (0..<Int.random(in: 1...Self.maxAssignedKeys, using: &random)).map { _ in
                String(keys.drawKey(using: &random))
            }
        ).sorted()
        positions[client] = Dictionary(uniqueKeysWithValues: chosen.map { ($0, positions[client]?[$0] ?? 0) })
        let body: JSONObject = ["type": "list_committed_offsets", "keys": .strings(chosen)]
        return Request(
            operation: .read,
            key: Self.severalKeys,
            body: body,
            gist: "list the committed offsets of \(chosen.joined(separator: ", "))"
        )
    }

    mutating func saw(_ call: Call) {
        guard let client = call.client, let reply = call.answer.roundTrips.first?.success else { return }
        for (key, last) in Self.lastOffsets(in: reply)
        where positions[client]?[key].map({ $0 <= last }) == true && last < .max {
            positions[client]?[key] = last + 1
        }
    }

    /// Reads the whole log of each key that has a message which no poll has returned yet.
    func finalReads(after calls: [Call]) -> [Request] {
        Set(KafkaLog(calls).unseenSends.map(\.key)).sorted().map { request(for: .read, key: $0) }
    }

    func request(for operation: ClientOperation, key: String) -> Request {
        let name = String(Notation.number(in: key))
        guard let value = operation.value else {
            return Request(operation: .read, key: key, body: Self.body("poll", [name: 0]))
        }
        let body: JSONObject = ["type": "send", "key": .string(name), "msg": .integer(Notation.number(in: value))]
        return Request(operation: operation, key: key, body: body, gist: "send \(value) to key \(name)")
    }

    /// A client commits what it has polled. One that reads a whole log polls again, until nothing new comes.
    func followUp(to request: Request, after trip: RoundTrip) -> JSONObject? {
        let offsets = Self.lastOffsets(in: trip.reply ?? .null)
        if request.key == Self.severalKeys { return offsets.isEmpty ? nil : Self.body("commit_offsets", offsets) }
        let name = String(Notation.number(in: request.key))
        guard let last = offsets[name], last < .max, last >= trip.request["offsets"]?[name]?.integer ?? 0 else {
            return nil
        }
        return Self.body("poll", [name: last + 1])
    }

    func values(in reply: JSONValue) -> [String] {
        KafkaLog.entries(in: reply).flatMap(\.entries).map { notation.text(of: $0.message) }
    }

    func gist(of reply: JSONValue) -> String {
        reply["offset"].map { "offset \($0.text())" } ?? (reply["msgs"] ?? reply["offsets"])?.text() ?? ""
    }

    private static let severalKeys = "several"

    private static func body(_ type: String, _ offsets: [String: Int]) -> JSONObject {
        let members = offsets.sorted(by: <).map { JSONObject.Member(key: $0, value: .integer($1)) }
        return ["type": .string(type), "offsets": .object(JSONObject(uniqueMembers: members))]
    }

    private static func lastOffsets(in reply: JSONValue) -> [String: Int] {
        Dictionary(
            KafkaLog.entries(in: reply).flatMap { key, entries in entries.map { (key, $0.offset) } },
            uniquingKeysWith: max
        )
    }
}

/// What the sends, polls and commits of a history say about the logs.
private struct KafkaLog {
    /// A message at an offset. It is a class because the checker sorts and groups entries, and a call is costly to copy.
    final class Entry {
        let key: String
        let offset: Int
        let message: JSONValue
        let call: Call
        let name: [String]

        init(key: String, offset: Int, message: JSONValue, call: Call) {
            (self.key, self.offset, self.message, self.call) = (key, offset, message, call)
            name = [key, Notation.plain.text(of: message)]
        }

        var place: String { "offset \(offset) of key \(key)" }
    }

    struct Poll {
        let key: String
        let start: Int
        let entries: [Entry]
    }

    /// Every send, by its key and its message.
    private(set) var attempts: [[String]: Entry] = [:]
    /// A send with the same key and message as an earlier one, as a story can ask for.
    private(set) var repeatedSend: Entry?
    private(set) var sends: [Entry] = []
    private(set) var polls: [Poll] = []
    private(set) var commits: [String: [(offset: Int, began: Duration)]] = [:]
    private(set) var listings: [(key: String, offset: Int, call: Call)] = []
    /// The first acknowledged commit of an offset above 0, by its node and its key.
    private var firstCommits: [[String]: Call] = [:]
    /// The answered requests for a committed offset that have followed such a commit at the same node.
    private(set) var dueListings: [(key: String, commit: Call, listing: Call)] = []

    init(_ calls: [Call]) {
        for call in calls {
            for trip in call.answer.roundTrips { add(trip, of: call) }
        }
    }

    private mutating func add(_ trip: RoundTrip, of call: Call) {
        let offsets = { (body: JSONValue?) in
            body?["offsets"]?.object?.members.map { ($0.key, $0.value.integer ?? 0) } ?? []
        }
        switch trip.request["type"]?.string {
        case "send":
            let offset = trip.success?["offset"]?.integer
            let entry = Entry(
                key: trip.request["key"]?.string ?? "",
                offset: offset ?? 0,
                message: trip.request["msg"] ?? .null,
                call: call
            )
            if attempts[entry.name] != nil { repeatedSend = entry }
            attempts[entry.name] = entry
            if offset != nil { sends.append(entry) }
        case "poll":
            for (key, entries) in Self.entries(in: trip.success ?? .null) {
                let start = trip.request["offsets"]?[key]?.integer ?? 0
                polls.append(
                    Poll(
                        key: key,
                        start: start,
                        entries: entries.map { Entry(key: key, offset: $0.offset, message: $0.message, call: call) }
                    )
                )
            }
        case "commit_offsets":
            for (key, offset) in offsets(trip.request) {
                commits[key, default: []].append((offset, call.began))
                if offset > 0, trip.success != nil, firstCommits[[call.node, key]] == nil {
                    firstCommits[[call.node, key]] = call
                }
            }
        default:
            listings += offsets(trip.success).map { ($0, $1, call) }
            for key in trip.request["keys"]?.array?.compactMap(\.string) ?? [] where trip.success != nil {
                guard let commit = firstCommits[[call.node, key]], commit.ended < call.began else { continue }
                dueListings.append((key, commit, call))
            }
        }
    }

    static func entries(in reply: JSONValue) -> [(key: String, entries: [(offset: Int, message: JSONValue)])] {
        (reply["msgs"]?.object?.members ?? []).map { log in
            (log.key, (log.value.array ?? []).map { ($0.array?.first?.integer ?? 0, $0.array?.last ?? .null) })
        }
    }

    var unseenSends: [Entry] {
        let seen = Set(polls.flatMap(\.entries).map(\.name))
        return sends.filter { !seen.contains($0.name) }
    }
}

/// Checks that all clients see the same logs: no message is lost, doubled, skipped or out of order. Offsets may have gaps.
struct LogChecker: Checker {
    /// A list of committed offsets may be stale, so only this many misses without one hit show that commits are dropped.
    private static let minMissedCommits = 10

    let name = "kafka"
    let promise =
        "clients append messages to a Kafka-style log, and no message is lost, duplicated, skipped or reordered"
    let needs = CheckerNeeds(distinctValues: true, readsDuringFaults: true)

    func verdict(on observation: Observation) -> Verdict {
        let history = observation.history
        let log = KafkaLog(history.calls + history.after.filter(\.isRead))
        if let send = log.repeatedSend { return .ambiguous(value: send.message.text(), key: send.key) }
        let entries = (log.sends + log.polls.flatMap(\.entries)).sorted(on: \.call.ended)
        var byOffset: [String: [Int: Entry]] = [:]
        for entry in entries.reversed() { byOffset[entry.key, default: [:]][entry.offset] = entry }
        let known = byOffset.mapValues { $0.values.sorted(on: \.offset) }
        let breach =
            stray(in: log, history) ?? conflict(among: entries, byOffset) ?? disorder(in: log) ?? skip(in: log, known)
            ?? overtaking(in: log)
            ?? earlyCommit(in: log, known) ?? forgottenCommit(in: log)
        return breach.map(Verdict.broken)
            ?? (log.sends.isEmpty ? .unknown("no send was acknowledged") : loss(in: log, history))
    }

    private typealias Entry = KafkaLog.Entry

    private func breach(_ text: Sentence, _ calls: [Call], leniency: String? = nil) -> Breach {
        var breach = Breach(
            of: name,
            .safety,
            text,
            witnesses: calls.first == calls.last ? Array(calls.prefix(1)) : calls
        )
        breach.leniency = leniency
        return breach
    }

    /// Finds a polled message that no client has sent, or whose send was refused.
    private func stray(in log: KafkaLog, _ history: History) -> Breach? {
        for entry in log.polls.flatMap(\.entries)
        where !history.earlier.contains(Notation.story.text(of: entry.message)) {
            var found: Sentence {
                "\(node: entry.call.node) returns the message \(entry.message.text()) at \(entry.place)"
            }
            guard let send = log.attempts[entry.name]?.call else {
                return breach(
                    "\(found), but no client has sent that message to that key",
                    [entry.call],
                    leniency: "Maelstrom may overlook a message that no client has sent"
                )
            }
            if send.outcome == .refused {
                return breach("\(found), although \(node: send.node) had refused that message", [send, entry.call])
            }
        }
        return nil
    }

    /// Finds two messages at one offset, or one message at two.
    private func conflict(among entries: [Entry], _ byOffset: [String: [Int: Entry]]) -> Breach? {
        var byMessage: [[String]: Entry] = [:]
        for entry in entries {
            var claim: Sentence { "\(node: entry.call.node) has the value \(entry.message.text()) at \(entry.place)" }
            if let first = byOffset[entry.key]?[entry.offset], first.name != entry.name {
                return breach(
                    "two different messages have the same offset: \(claim), but \(node: first.call.node) had reported "
                        + "the value \(first.message.text()) at that offset",
                    [first.call, entry.call]
                )
            }
            if let first = byMessage.updateValue(entry, forKey: entry.name), first.offset != entry.offset {
                return breach(
                    "the same value appears at two offsets: \(claim), "
                        + "and \(node: first.call.node) has reported it at offset \(first.offset) as well",
                    [first.call, entry.call]
                )
            }
        }
        return nil
    }

    /// Finds a poll whose offsets do not rise from the one that the client has asked for.
    private func disorder(in log: KafkaLog) -> Breach? {
        for poll in log.polls {
            if let first = poll.entries.first, first.offset < poll.start {
                return breach(
                    "\(node: first.call.node) returns \(first.place), "
                        + "although the poll asked only for messages from offset \(poll.start) on",
                    [first.call]
                )
            }
            if let (one, next) = zip(poll.entries, poll.entries.dropFirst()).first(where: { $0.offset >= $1.offset }) {
                return breach(
                    "\(node: next.call.node) returns \(next.place) after offset \(one.offset) "
                        + "in its answer to a single poll. The offsets in such an answer must increase",
                    [next.call]
                )
            }
        }
        return nil
    }

    /// Finds a poll that returns a later message of a log without an earlier one.
    private func skip(in log: KafkaLog, _ known: [String: [Entry]]) -> Breach? {
        for poll in log.polls where !poll.entries.isEmpty {
            let due = known[poll.key, default: []].drop { $0.offset < poll.start }
            guard let (skipped, next) = zip(due, poll.entries).first(where: { $0.offset != $1.offset }) else {
                continue
            }
            let text: Sentence =
                "\(node: next.call.node) skips a message. A client polls from offset \(poll.start), "
                + "and the answer jumps ahead to offset \(next.offset). It leaves out \(skipped.place), "
                + "which has the value \(skipped.message.text())"
            let isAtBeginning = poll.start == 0 && next.offset == poll.entries[0].offset
            return breach(
                text,
                [skipped.call, next.call],
                leniency: isAtBeginning ? "Maelstrom does not check where a client's first poll begins" : nil
            )
        }
        return nil
    }

    /// Finds a client whose later message has got the lower offset.
    private func overtaking(in log: KafkaLog) -> Breach? {
        var latest: [Int: [String: Entry]] = [:]
        for send in log.sends.sorted(on: \.call.began) {
            guard let client = send.call.client,
                let before = latest[client, default: [:]].updateValue(send, forKey: send.key),
                before.offset > send.offset
            else { continue }
            let text: Sentence =
                "\(node: send.call.node) puts the message \(send.message.text()) at \(send.place), "
                + "before the same client's earlier message at offset \(before.offset)"
            return breach(text, [before.call, send.call])
        }
        return nil
    }

    /// Finds a committed offset from which a new client would miss a message that nobody has processed.
    private func earlyCommit(in log: KafkaLog, _ known: [String: [Entry]]) -> Breach? {
        for (key, offset, call) in log.listings {
            let committed = log.commits[key]?.filter { $0.began <= call.ended }.map(\.offset).max()
            guard let missed = known[key]?.first(where: { committed ?? .min < $0.offset && $0.offset < offset }) else {
                continue
            }
            let limit = committed.map { "an offset above \($0)" } ?? "any offset"
            let text: Sentence =
                "\(node: call.node) lists offset \(offset) of key \(key) as committed, "
                + "although no client has committed \(limit) for that key"
            return breach(text, [missed.call, call], leniency: "Maelstrom never checks committed offsets")
        }
        return nil
    }

    /// Finds nodes that acknowledge commits and never list one. Offset 0 does not count, because it is a common default.
    private func forgottenCommit(in log: KafkaLog) -> Breach? {
        guard log.dueListings.count >= Self.minMissedCommits, log.listings.allSatisfy({ $0.offset <= 0 }),
            let (key, commit, listing) = log.dueListings.last
        else { return nil }
        let text: Sentence =
            "`list_committed_offsets` never returned an offset above 0, "
            + "although \(node: commit.node) had acknowledged a `commit_offsets` request for key \(key)"
        return breach(text, [commit, listing], leniency: "Maelstrom never checks committed offsets")
    }

    /// Finds an acknowledged message that no node returns, although each was asked for the whole log.
    private func loss(in log: KafkaLog, _ history: History) -> Verdict {
        let lost = log.unseenSends
        guard let first = lost.first else { return .kept }
        let reads = history.after.filter { $0.isRead && $0.key == first.call.key }
        if !reads.contains(where: \.isAcknowledged) {
            return FinalReads(history).silence.map(Verdict.broken)
                ?? .unknown("no poll follows the send of the message \(first.message.text()) to key \(first.key)")
        }
        let rest = lost.count > 1 ? "; \(lost.count) of \(log.sends.count) acknowledged messages are missing" : ""
        let text: Sentence =
            "no node returns the message \(first.message.text()), "
            + "which \(node: first.call.node) had acknowledged at \(first.place)\(rest)"
        return .broken(Breach(of: name, .convergence, text, witnesses: [first.call] + reads))
    }
}
