import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// A mistake in the text of a story.
package struct StoryError: Error, Equatable, Sendable {
    /// Counted from 1.
    package let line: Int
    package let message: String
}

/// The text of a story, as docs/reference/stories.md describes it. Users commit such files, so the form is a promise.
extension Story {
    package static let nodeCounts = 1...50
    /// Further joins of a life are left out.
    package static let maxJoins = 10
    /// How many writes the bursts of a story may have together.
    package static let maxVolume = 200_000
    package static let maxRounds = 20
    private static let maxSteps = 1_000
    /// Each fault that waits for a message takes one of the 256 connections that a daemon allows a client.
    private static let maxTriggers = 250
    package static let times = 0...600_000

    /// - Parameter comments: lines for people, which come first.
    package func text(comments: [String]) -> String {
        let steps = (faults.map { ($0.at, $0.words) } + requests.map { ($0.at, $0.words) }).sorted {
            $0.0 < $1.0
        }
        let lines = steps.map { "\($0)ms \($1.joined(separator: " "))" }
        let head =
            comments.map { "# " + ReadableText.onOneLine($0) } + ["nodes \(nodes)"]
            + (rounds > 1 ? ["rounds \(rounds)"] : [])
        let version = oldCommand.map { ["version old" + ($0.isEmpty ? "" : ": \($0)")] } ?? []
        return (head + version + lines).map { $0 + "\n" }.joined()
    }

    /// - Parameters:
    ///   - roles: the roles in cluster.yaml that a step may name.
    ///   - jobs: the role of each node that is a job.
    package init(parsing text: String, roles: [String] = [], jobs: [NodeName: String] = [:]) throws(StoryError) {
        var lines = StoryLine.all(in: text, roles: roles, jobs: jobs).filter {
            !$0.words.isEmpty && !StoryMemory.isOwn($0)
        }[...]
        var head = lines.popFirst() ?? StoryLine(number: 1, "")
        guard head.skip("nodes") else { throw head.expected("the number of nodes, such as \"nodes 3\"") }
        self.init(nodes: try head.number(in: Self.nodeCounts))
        try head.end()
        var second = lines.first ?? head
        if second.skip("rounds") {
            rounds = try second.number(in: 1...Self.maxRounds)
            try second.end()
            lines.removeFirst()
        }
        if var line = lines.first, line.skip("version") {
            try readVersion(&line)
            lines.removeFirst()
        }
        try readSteps(lines, members: max(1, nodes - jobs.count))
        if !startsOld, faults.first(where: \.kind.changesVersion)?.kind == .upgrade { oldCommand = "" }
    }

    private mutating func readSteps(_ lines: ArraySlice<StoryLine>, members: Int) throws(StoryError) {
        var (requests, faults) = (requests, faults)
        var (joins, triggers, maxTriggers) = (0, 0, Self.maxTriggers)
        for var line in lines {
            guard requests.count + faults.count < Self.maxSteps / rounds else {
                throw line.mistake("a story has at most \(Self.maxSteps) steps" + inAllRounds)
            }
            (line.nodes, line.joins) = (members, joins)
            let at = try line.milliseconds(in: Self.times)
            guard let kind = line.words.first.flatMap({ Fault.Kind(named: String($0)) }) else {
                requests.append(try line.isBurst ? readBurst(at: at, &line) : readRequest(at: at, &line))
                guard requests.reduce(0, { $0 + $1.count }) * rounds <= Self.maxVolume + Self.maxSteps else {
                    throw line.mistake("a story has at most \(Self.maxVolume) writes" + inAllRounds)
                }
                continue
            }
            line.words.removeFirst()
            let fault = try Fault(kind, at: at, &line)
            try line.end()
            if rounds > 1, kind.changesMembers {
                throw line.mistake("a \(kind.noun) cannot be repeated; delete the line \"rounds \(rounds)\"")
            }
            if kind == .join { joins += 1 }
            if fault.trigger != nil { triggers += rounds }
            if fault.race != nil { maxTriggers = Self.maxTriggers - Race.reservedTraps }
            guard triggers <= maxTriggers else {
                throw line.mistake(
                    "a story can have at most \(maxTriggers) faults that use `on` to wait for a message" + inAllRounds
                )
            }
            faults.append(fault)
        }
        (self.requests, self.faults) = (requests, faults)
    }

    /// Reads `old`, or `old:` and a command, in which `#` begins no comment.
    private mutating func readVersion(_ line: inout StoryLine) throws(StoryError) {
        if line.skip("old:") {
            oldCommand = String(line.text.drop { $0 != ":" }.dropFirst().drop(while: \.isWhitespace))
            return
        }
        guard line.skip("old") else { throw line.expected("\"old\", or \"old:\" and a command") }
        oldCommand = ""
        try line.end()
    }

    private var inAllRounds: String { rounds > 1 ? " in all its rounds" : "" }

    private func readBurst(at: Milliseconds, _ line: inout StoryLine) throws(StoryError) -> ClientRequest {
        line.words.removeFirst()
        let count = try line.number(in: 2...Self.maxVolume)
        guard line.skip("values") else { throw line.expected("\"values\"") }
        let node = try line.nodeOfRequest()
        let isAtOnce = line.skip("at")
        guard !isAtOnce || line.skip("once") else { throw line.expected("\"once\"") }
        if isAtOnce, count > ClientRequest.maxAtOnce {
            throw line.mistake("at most \(ClientRequest.maxAtOnce) values can be written at once")
        }
        let spread = isAtOnce ? 0 : try line.spread()
        var burst = ClientRequest(at: at, burstOf: count, node: node, isAwaited: try line.skipWait())
        burst.spread = spread
        burst.isAtOnce = isAtOnce
        try line.end()
        return burst
    }

    private func readTransactions(at: Milliseconds, _ line: inout StoryLine) throws(StoryError) -> ClientRequest {
        let shape = try TransactionShape(&line)
        var request = ClientRequest(at: at, running: 1, shape, node: try line.nodeOfRequest())
        if line.words.first?.first?.isNumber == true {
            request.count = try line.number(in: 1...Self.maxVolume)
            guard line.skip("times") else { throw line.expected("\"times\"") }
        }
        request.spread = try line.spread()
        request.isAwaited = try line.skipWait()
        try line.end()
        return request
    }

    private func readRequest(at: Milliseconds, _ line: inout StoryLine) throws(StoryError) -> ClientRequest {
        if line.skip("txn") { return try readTransactions(at: at, &line) }
        let isCAS = line.skip("cas")
        let value = isCAS || line.skip("write") ? "v\(try line.number(in: 1...Self.maxValue, prefix: "v"))" : nil
        guard value != nil || line.skip("read") else {
            let faults = Fault.Kind.allCases.map(\.name)
            let error = line.expected("`write`, `read`, `cas` or a fault (\(faults.joined(separator: ", ")))")
            let nearest = line.words.first.flatMap { NearestName.find(String($0), in: ["write", "read"] + faults) }
            throw nearest.map { line.mistake("\(error.message); did you mean \($0)?") } ?? error
        }
        let from = isCAS && line.skip("from") ? "v\(try line.number(in: 0...Self.maxValue, prefix: "v"))" : nil
        let node = try line.nodeOfRequest()
        let key = line.skip("key") ? try line.number(in: 1...Self.maxValue, prefix: "k") : 1
        var request = ClientRequest(at: at, value: value, key: ClientRequest.key(key), node: node)
        if value == nil, line.skip("for") { request.spread = try line.milliseconds(in: 1...Story.times.upperBound) }
        if isCAS { request.expectation = from.map { .value($0) } ?? .latest }
        request.isAwaited = try line.skipWait()
        if request.isAwaited, value != nil, line.words.first?.first?.isNumber == true {
            request.leaderSearch = try ClientRequest.LeaderSearch(&line)
        }
        try line.end()
        // Each round, and the write before it, takes new values.
        guard rounds * ((request.number ?? 0) + 1) - 1 <= Self.maxValue else {
            throw line.mistake("with \(rounds) rounds, the highest value is v\((Self.maxValue + 1) / rounds - 1)")
        }
        return request
    }

    /// Higher values belong to an ``OwnWrite``.
    package static let maxValue = 9_999
}

extension ClientRequest {
    fileprivate var words: [String] {
        var words = value.map { [expectation == nil ? "write" : "cas", $0] } ?? ["read"]
        if isBurst { words = ["write", "\(count)", "values"] }
        if let transactions { words = ["txn"] + transactions.words }
        if case .value(let from) = expectation { words += ["from", from] }
        words += ["at", node.word]
        if transactions != nil, count > 1 { words += ["\(count)", "times"] }
        if key != Self.key(1) { words += ["key", key] }
        if spread > 0 { words += [isRepeatedRead ? "for" : "over", "\(spread)ms"] }
        return words + (isAtOnce ? ["at", "once"] : [])
            + (isAwaited ? ["and", "wait"] : []) + (leaderSearch?.words ?? [])
    }
}

extension ClientRequest.LeaderSearch {
    fileprivate var words: [String] { ["\(timeout)ms", "for", "a"] + (wantsNew ? ["new"] : []) + ["leader"] }

    fileprivate init(_ line: inout StoryLine) throws(StoryError) {
        let wanted = "\"for a leader\" or \"for a new leader\""
        timeout = try line.milliseconds(in: 1...Story.times.upperBound)
        guard line.skip("for"), line.skip("a") else { throw line.expected(wanted) }
        wantsNew = line.skip("new")
        guard line.skip("leader") else { throw line.expected(wanted) }
        if wantsNew, line.nodes == 1 { throw line.mistake("a new leader needs more than one node") }
    }
}

extension Fault {
    fileprivate var words: [String] {
        var words =
            [kind.name] + [command].compactMap(\.self) + (race == nil || titles.isEmpty ? [] : ["without"])
            + titles.map(\.word)
        if let form = kind.amount, form.option == nil || amount != 0 {
            words += [form.option ?? "by", "\(amount)\(form.unit.rawValue)"]
        }
        if tearsAtSectors { words += ["at", "sectors"] }
        if let sectorPattern { words += ["keeping", "sectors", sectorPattern.text] }
        if !kind.isInstant || length > 1 { words += [kind.changesMembers ? "over" : "for", "\(length)ms"] }
        guard let trigger else { return words + (race?.words ?? []) }
        return words + trigger.words
    }

    fileprivate init(_ kind: Kind, at: Milliseconds, _ line: inout StoryLine) throws(StoryError) {
        self.init(kind: kind, at: at, length: 0)
        if let obstacle = kind.obstacle(among: line.nodes) { throw line.mistake(obstacle) }
        if kind.targets == .race {
            if line.skip("without") {
                guard let title = try line.title(ofMessage: false) else { throw line.expected("a node") }
                titles = [title]
            }
            guard line.skip("for") else { throw line.expected("\"without\" and a node, or \"for\"") }
            length = try line.milliseconds(in: 1...Story.times.upperBound)
            race = try Race(&line, without: titles.first)
            return
        }
        if kind == .command {
            guard let name = line.words.popFirst() else { throw line.expected("the name of a command in hunt.yaml") }
            command = String(name)
            _ = line.skip("at")
        }
        while let title = try line.title(ofMessage: true) { titles.append(title) }
        amount = try kind.amount?.read(from: &line) ?? 0
        if kind.losesWrites, amount > 0 { tearsInsideSectors = try !line.skipSectors(after: "at") }
        if kind.losesWrites, try line.skipSectors(after: "keeping") {
            sectorPattern = line.words.first.flatMap { SectorPattern(String($0)) }
            if sectorPattern == nil { throw line.expected(SectorPattern.expectation) }
            line.words.removeFirst()
        }
        let word = kind.changesMembers ? "over" : "for"
        if line.skip(word) {
            length = try line.milliseconds(in: 1...Story.times.upperBound)
        } else if kind.isLasting || kind.isInstant || kind == .restart, line.words.isEmpty || line.words.first == "on" {
            length = 1
        } else if kind.changesMembers, kind.targets.counts(among: line.nodes).contains(titles.count) {
            throw line.expected("\"over\" and a duration, or the end of the line")
        } else if kind == .command, !titles.isEmpty {
            throw line.expected("the end of the line (a story cannot wait for a command)")
        } else if line.words.first == "all", kind.targets == .nodesOrAll {
            throw line.mistake("leave out \"all\": \(kind.name) without nodes affects all of them")
        } else {
            throw line.expected("\(line.anyNode), or \"\(word)\"")
        }
        let namesRoleToJoin = kind == .join && titles.count == 1 && titles[0].role != nil
        guard namesRoleToJoin || kind.targets.counts(among: line.nodes).contains(titles.count) else {
            if titles.isEmpty { throw line.mistake("\(kind.name) needs a node, such as node-1 or leader") }
            throw line.mistake("\(kind.name) cannot name \(ReadableText.count(titles.count, "node"))")
        }
        let needsMessage = kind.needsTrigger || titles.contains(.sender) || titles.contains(.receiver)
        if !titles.contains(.caller), line.skip("on") {
            trigger = try Trigger(atMessage: &line)
        } else if needsMessage {
            throw line.expected("the message, such as \"on 1 VOTE\"")
        } else if line.words.first == "before" || line.words.first == "after" {
            guard kind.beginsAtFileCalls else {
                let kinds = Kind.allCases.filter(\.beginsAtFileCalls).map(\.name)
                throw line.mistake("only \(ReadableText.list(kinds)) can begin at a call on a file")
            }
            trigger = try Trigger(atFileCall: &line, of: kind)
        } else if titles.contains(.caller) {
            throw line.expected("the call, such as \"before 1 rename snapshot.new\"")
        }
    }
}

extension Fault.Amount {
    fileprivate func read(from line: inout StoryLine) throws(StoryError) -> Int {
        guard line.skip(option ?? "by") else {
            if option != nil { return 0 }
            throw line.expected("\(line.anyNode), or \"by\"")
        }
        return switch unit {
        case .milliseconds: try line.milliseconds(in: range)
        case .seconds: try line.seconds(in: range)
        case .percent: try line.number(in: range, unit: unit.rawValue)
        }
    }
}

extension FileCall {
    /// The call as a story names it, such as `sync log` or `rename tmp* to data`.
    package var text: String { "\(operation.rawValue) \(file)" + (newFile.map { " to \($0)" } ?? "") }
}

extension Fault.Trigger {
    fileprivate var words: [String] {
        var event =
            fileCall.map { [isAfterCall ? "after" : "before", "\(nth)", $0.text] }
            ?? ["on", "\(nth)", TypeWord.word(for: type)] + (from.map { ["from", $0.word] } ?? [])
        if isAcrossSectors { event += ["across", "sectors"] }
        return event + (delay.map { ["taking", "\($0)ms"] } ?? []) + (timeout.map { ["and", "wait", "\($0)ms"] } ?? [])
    }

    fileprivate init(atMessage line: inout StoryLine) throws(StoryError) {
        let nth = try line.number(in: Self.places)
        self.init(type: try line.type(), nth: nth)
        if line.skip("from") {
            guard let title = try line.title(ofMessage: false) else { throw line.expected("a node") }
            from = title
        }
        if try line.skipWait() { timeout = try line.milliseconds(in: 1...Story.times.upperBound) }
    }

    fileprivate init(atFileCall line: inout StoryLine, of kind: Fault.Kind) throws(StoryError) {
        let isAfter = line.words.popFirst() == "after"
        let operations = FileCall.Operation.allCases
        if let word = line.words.first, operations.contains(where: { $0.rawValue == word }) {
            throw line.expected("a count first, as in \"1 \(word)\"")
        }
        let nth = try line.number(in: Self.places)
        guard let operation = operations.first(where: { line.skip($0.rawValue) }) else {
            throw line.expected("one of " + operations.map(\.rawValue).joined(separator: ", "))
        }
        guard let file = line.words.popFirst() else { throw line.expected("a file, or a pattern such as *.wal") }
        var newFile: String?
        if operation == .rename, line.skip("to") {
            guard let name = line.words.popFirst() else { throw line.expected("the file's new name, or a pattern") }
            newFile = String(name)
        }
        self.init(FileCall(operation, of: String(file), to: newFile), nth: nth, isAfter: isAfter)
        isAcrossSectors = try line.skipSectors(after: "across")
        if isAcrossSectors, !kind.losesWrites {
            throw line.mistake("only the fault `power` can wait for a call across sectors")
        }
        if line.skip("taking") { delay = try line.milliseconds(in: 1...Story.times.upperBound) }
        if try line.skipWait() { timeout = try line.milliseconds(in: 1...Story.times.upperBound) }
    }
}
