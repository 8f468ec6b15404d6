import Basics
import JSON

/// A service that every node can send requests to.
package enum Service: String, CaseIterable, Sendable {
    case linearizable = "lin-kv"
    case sequential = "seq-kv"
    case lastWriteWins = "lww-kv"
    case timestamps = "lin-tso"
}

/// The state of all services. Each key-value store is only as consistent as its name promises.
package struct Services {
    private var random: SeededGenerator
    private var linearizable: [String: JSONValue] = [:]
    private var sequential = SequentialStore()
    private var replicated = ReplicatedStore()
    private var nextTimestamp = 0

    /// How often seq-kv has given an answer that its newest state would not have given.
    package var staleAnswers: Int { sequential.staleAnswers }
    /// How many requests have changed the state of seq-kv.
    package var changes: Int { sequential.newest }

    package init(seed: UInt64) {
        random = SeededGenerator(seed: seed)
    }

    /// Carries out a request, and returns the body of the reply.
    package mutating func answer(_ body: JSONValue, to service: Service, from sender: Party) -> JSONValue {
        var reply: JSONObject
        switch (service, KeyRequest(body)) {
        case (.timestamps, _) where body["type"] == "ts":
            reply = ["type": "ts_ok", "ts": .number(JSONNumber(nextTimestamp))]
            nextTimestamp += 1
        case (.timestamps, _), (_, nil):
            let known = service == .timestamps ? "ts" : "read, write and cas"
            reply = ["type": "error", "code": 10, "text": "\(service.rawValue) takes only \(known)"]
        case (.linearizable, let request?):
            let result = request.result(on: linearizable[request.key])
            (linearizable[request.key], reply) = (result.value, result.reply)
        case (.sequential, let request?): reply = sequential.answer(request, from: sender, using: &random)
        case (.lastWriteWins, let request?): reply = replicated.answer(request, using: &random)
        }
        reply["in_reply_to"] = body["msg_id"] ?? .null
        return .object(reply)
    }
}

/// A read, a write or a compare-and-set of one key. Keys and values may be any JSON.
private struct KeyRequest {
    private enum Action {
        case read
        case write(JSONValue)
        case swap(from: JSONValue, to: JSONValue, creates: Bool)
    }

    let key: String
    private let action: Action

    init?(_ body: JSONValue) {
        let member = { (name: String) in (body[name] ?? .null).normalised }
        key = member("key").text()
        switch body["type"]?.string {
        case "read": action = .read
        case "write": action = .write(member("value"))
        case "cas":
            action = .swap(from: member("from"), to: member("to"), creates: body["create_if_not_exists"] == true)
        default: return nil
        }
    }

    /// Returns the reply, and what the key holds afterwards.
    func result(on value: JSONValue?) -> (reply: JSONObject, value: JSONValue?) {
        switch (action, value) {
        case (.read, let value?): (["type": "read_ok", "value": value], value)
        case (.write(let new), _): (["type": "write_ok"], new)
        case (.swap(_, let new, true), nil): (["type": "cas_ok"], new)
        case (_, nil): (["type": "error", "code": 20, "text": "key does not exist"], nil)
        case (.swap(let expected, let new, _), let value?):
            value == expected
                ? (["type": "cas_ok"], new)
                : (
                    ["type": "error", "code": 22, "text": "the key holds \(value.text()), not \(expected.text())"],
                    value
                )
        }
    }
}

/// The store of seq-kv. It may answer from an old state, but never from one older than the sender has already seen.
private struct SequentialStore {
    /// How many changes a read can lag behind.
    private static let maxLag = 1_000

    /// Each key's values, oldest first, with the number of the state in which each was written.
    private var versions: [String: [(state: Int, value: JSONValue?)]] = [:]
    private(set) var newest = 0
    private var seen: [Party: Int] = [:]
    private(set) var staleAnswers = 0

    mutating func answer(_ request: KeyRequest, from sender: Party, using random: inout SeededGenerator) -> JSONObject {
        let oldest = max(0, newest - Self.maxLag)
        let state = Int.random(in: max(oldest, seen[sender] ?? 0)...newest, using: &random)
        let old = versions[request.key]?.last { $0.state <= state }?.value
        let (tried, current) = (request.result(on: old), request.result(on: versions[request.key]?.last?.value))
        if tried.value == old {
            seen[sender] = state
            if tried.reply != current.reply { staleAnswers += 1 }
            return tried.reply
        }
        // A change cannot be put into the past, so it happens in the newest state.
        newest += 1
        seen[sender] = newest
        versions[request.key, default: []].append((newest, current.value))
        while let second = versions[request.key]?.dropFirst().first, second.state <= oldest {
            versions[request.key]?.removeFirst()
        }
        return current.reply
    }
}

/// Two replicas, of which a random one answers. Now and then one takes over the later writes of the other.
private struct ReplicatedStore {
    private typealias Replica = [String: (time: Int, value: JSONValue)]

    private var replicas: [Replica] = [[:], [:]]
    /// The keys that each replica has changed since the other has last taken over its writes.
    private var changed: [Set<String>] = [[], []]
    private var clock = 0

    mutating func answer(_ request: KeyRequest, using random: inout SeededGenerator) -> JSONObject {
        if Bool.random(using: &random) { merge(from: Int.random(in: 0...1, using: &random)) }
        let place = Int.random(in: 0...1, using: &random)
        let result = request.result(on: replicas[place][request.key]?.value)
        if let value = result.value, result.reply["type"] == "write_ok" || result.reply["type"] == "cas_ok" {
            clock += 1
            replicas[place][request.key] = (clock, value)
            changed[place].insert(request.key)
        }
        return result.reply
    }

    private mutating func merge(from source: Int) {
        for key in exchange(&changed[source], with: [])
        where replicas[source][key]?.time ?? 0 > replicas[1 - source][key]?.time ?? 0 {
            replicas[1 - source][key] = replicas[source][key]
        }
    }
}
