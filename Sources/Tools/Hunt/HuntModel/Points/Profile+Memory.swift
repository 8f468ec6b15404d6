import Basics
import ControlAPI
import HuntStories
import JSON

/// The part of a profile that the next hunt takes over. What the survey finds out in a moment is not among it.
extension Profile {
    private static let maxDelay = 300_000

    package var memory: JSONValue {
        let recordings = points.recordings.sorted(on: \.key).flatMap { key, all in
            // The next hunt watches an operation again if it has failed even without writers.
            all.filter { $0.hasSucceeded || !$0.wasQuiet }.map { $0.json.adding("operation", .string(key)) }
        }
        let trials = points.lastingCounts.sorted(on: \.key).flatMap { point, counts in
            counts.sorted(on: \.key).map { way, count -> JSONValue in
                [
                    "point": .string(point), "way": .string(way), "survived": .integer(count.survived),
                    "missed": .integer(count.missed),
                ]
            }
        }
        let known = points.broken.filter { !points.failing.contains($0.key) }.sorted(on: \.key).flatMap { point, ways in
            ways.sorted().map { way -> JSONValue in ["point": .string(point), "way": .string(way)] }
        }
        return [
            "volume": volume.json, "leader_changes": .bool(hasLeaderChanged),
            "failover": .integer(Int((slowFailover ?? .zero) / .milliseconds(1))),
            "recordings": .array(recordings), "trials": .array(trials), "known": .array(known),
        ]
    }

    /// Returns the profile with the ``memory`` of an earlier hunt.
    package func remembering(_ memory: FieldReader) throws(DocumentError) -> Profile {
        var profile = self
        try profile.volume.restore(from: try memory.object("volume"))
        if hasLeader, try memory.bool("leader_changes") {
            let failover = try memory.integer("failover", in: 0...Self.maxDelay)
            profile.hasLeaderChanged = true
            profile.slowFailover = failover == 0 ? nil : .milliseconds(failover)
        }
        var ledger = PointLedger()
        ledger.isResumed = true
        for fields in try memory.objects("recordings") {
            ledger.recordings[try fields.string("operation"), default: []].append(try recording(from: fields))
        }
        for fields in try memory.objects("trials") {
            ledger.counts[try fields.string("point"), default: [:]][try fields.string("way")] = PointLedger.Count(
                survived: try fields.integer("survived"),
                missed: try fields.integer("missed")
            )
        }
        for fields in try memory.optional("known", memory.objects) ?? [] {
            let (point, way) = (try fields.string("point"), try fields.string("way"))
            ledger.broken[point, default: []].insert(way)
        }
        ledger.setAsideEarlier = Set(ledger.broken.keys)
        // The isolation is possible only once this hunt has seen messages.
        ledger.listPoints(of: RareOperation.all(in: profile) + [RareOperation(.isolation, at: .busiest)], profile)
        profile.points = ledger
        return profile
    }

    private func recording(from fields: FieldReader) throws(DocumentError) -> Recording {
        let titles = Title.all(nodes: nodes, hasLeader: true) + founders.map(Title.node) + [.newcomer, .busiest]
        let events = try fields.objects("events").map { event throws(DocumentError) in
            let (word, verb, name) = (try event.string("node"), try event.string("does"), try event.string("name"))
            guard let node = titles.first(where: { $0.word == word }) else { throw event.bad("node", "a node") }
            let newName = try event.optional("to", event.string)
            return Recording.Event(
                node: node,
                deed: FileCall.Operation(rawValue: verb).map { .call(FileCall($0, of: name, to: newName)) }
                    ?? .message(name),
                delay: min(try event.integer("delay"), Self.maxDelay),
                writes: try event.integer("writes")
            )
        }
        return Recording(
            events: events,
            writes: try fields.integer("writes"),
            hasSucceeded: try fields.bool("succeeded"),
            wasQuiet: try fields.optional("quiet", fields.bool) ?? false,
            isCutShort: try fields.bool("cut_short")
        )
    }
}

extension Recording {
    fileprivate var json: JSONValue {
        let events = events.map { event -> JSONValue in
            let (verb, name) =
                switch event.deed {
                case .call(let call): (call.operation.rawValue, call.file)
                case .message(let type): ("send", type)
                }
            return [
                "node": .string(event.node.word), "does": .string(verb), "name": .string(name),
                "delay": .integer(event.delay), "writes": .integer(event.writes),
                "to": .optional(event.deed.call?.newFile, JSONValue.string),
            ]
        }
        return [
            "writes": .integer(writes), "succeeded": .bool(hasSucceeded), "cut_short": .bool(isCutShort),
            "quiet": .bool(wasQuiet), "events": .array(events),
        ]
    }
}
