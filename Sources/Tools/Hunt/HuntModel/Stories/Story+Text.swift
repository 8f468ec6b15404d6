import Basics
import ClusterConfig

/// A mistake in the text of a story.
package struct StoryError: Error, Equatable, Sendable {
    /// Counted from 1.
    package let line: Int
    package let message: String
}

/// The text of a story, as docs/reference/hunt.md describes it. Users commit such files, so the form is a promise.
extension Story {
    package static let nodeCounts = 1...50
    private static let maxSteps = 1_000
    /// Each fault that waits for a message takes one of the 256 connections that a daemon allows a client.
    private static let maxTriggers = 250
    fileprivate static let times = 0...600_000

    /// - Parameter comments: lines for people, which come first.
    package func text(comments: [String]) -> String {
        let steps = (faults.map { ($0.at, $0.words + $0.remark) } + requests.map { ($0.at, $0.words) }).sorted {
            $0.0 < $1.0
        }
        let lines = steps.map { "\($0)ms \($1.joined(separator: " "))" }
        let head = comments.map { "# " + ReadableText.onOneLine($0) } + ["nodes \(nodes)"]
        return (head + lines).map { $0 + "\n" }.joined()
    }

    package init(parsing text: String) throws(StoryError) {
        var lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated()
            .map { StoryLine(number: $0 + 1, $1) }.filter { !$0.words.isEmpty }[...]
        var head = lines.popFirst() ?? StoryLine(number: 1, "")
        guard head.skip("nodes") else { throw head.expected("the number of nodes, such as \"nodes 3\"") }
        self.init(nodes: try head.number(in: Self.nodeCounts))
        try head.end()
        for var line in lines {
            guard requests.count + faults.count < Self.maxSteps else {
                throw line.mistake("a story has at most \(Self.maxSteps) steps")
            }
            line.nodes = nodes
            try read(&line)
            try line.end()
            guard faults.count(where: { $0.trigger != nil }) <= Self.maxTriggers else {
                throw line.mistake("at most \(Self.maxTriggers) faults of a story can wait for a message with \"on\"")
            }
        }
    }

    private mutating func read(_ line: inout StoryLine) throws(StoryError) {
        let at = try line.milliseconds(in: Self.times)
        if let kind = Fault.Kind.allCases.first(where: { line.skip($0.rawValue) }) {
            return faults.append(try Fault(kind, at: at, &line))
        }
        let isCAS = line.skip("cas")
        let value = isCAS || line.skip("write") ? "v\(try line.number(in: 1...Self.maxValue, prefix: "v"))" : nil
        guard value != nil || line.skip("read") else {
            throw line.expected(
                "write, read or a fault (\(Fault.Kind.allCases.map(\.rawValue).joined(separator: ", "))), or cas"
            )
        }
        let from = isCAS && line.skip("from") ? "v\(try line.number(in: 0...Self.maxValue, prefix: "v"))" : nil
        guard line.skip("at"), let node = line.role(ofMessage: false) else { throw line.expected("\"at\" and a node") }
        let key = line.skip("key") ? try line.number(in: 1...Self.maxValue, prefix: "k") : 1
        var request = ClientRequest(at: at, value: value, key: ClientRequest.key(key), node: node)
        if isCAS { request.expectation = from.map { .value($0) } ?? .latest }
        request.isAwaited = line.skip("and")
        guard !request.isAwaited || line.skip("wait") else { throw line.expected("\"wait\"") }
        requests.append(request)
    }

    /// Higher values are left to the writes with which a life finds out whether the cluster works.
    package static let maxValue = 9_999
}

extension ClientRequest {
    fileprivate var words: [String] {
        var words = value.map { [expectation == nil ? "write" : "cas", $0] } ?? ["read"]
        if case .value(let from) = expectation { words += ["from", from] }
        return words + ["at", node.word] + (key == Self.key(1) ? [] : ["key", key])
            + (isAwaited ? ["and", "wait"] : [])
    }
}

extension Fault {
    fileprivate var words: [String] {
        var words = [kind.rawValue] + roles.map(\.word)
        if let unit = kind.measure?.unit, kind != .power || amount > 0 {
            words += [kind.preposition, "\(amount)\(unit)"]
        }
        words += ["for", "\(length)ms"]
        guard let trigger else { return words }
        return words + ["on", "\(trigger.nth)", trigger.type ?? "*"] + (trigger.from.map { ["from", $0.word] } ?? [])
    }

    /// A comment for the two kinds whose names would lead to the wrong option of `supervisor link`.
    fileprivate var remark: [String] {
        guard kind == .loss || kind == .drop else { return [] }
        return [
            " # by hand: link --loss \(amount)%" + (kind == .loss ? " --resend" : "")
                + (roles.isEmpty ? "" : " --one-way")
        ]
    }

    fileprivate init(_ kind: Kind, at: Milliseconds, _ line: inout StoryLine) throws(StoryError) {
        self.init(kind: kind, at: at, length: 0)
        while let role = line.role(ofMessage: true) { roles.append(role) }
        if let (unit, range) = kind.measure, kind != .power || line.words.first == kind.preposition[...] {
            guard line.skip(kind.preposition) else { throw line.expected("one of the \(line.nodes) nodes, or \"by\"") }
            amount =
                switch unit {
                case "ms": try line.milliseconds(in: range)
                case "s": try line.seconds(in: range)
                default: try line.number(in: range, unit: unit)
                }
        }
        guard line.skip("for") else { throw line.expected("one of the \(line.nodes) nodes, or \"for\"") }
        length = try line.milliseconds(in: 1...Story.times.upperBound)
        guard kind.roleCounts(among: line.nodes).contains(roles.count) else {
            throw line.mistake("\(kind.rawValue) cannot name \(ReadableText.count(roles.count, "node"))")
        }
        if line.skip("on") {
            trigger = try Trigger(&line)
        } else if kind.needsTrigger || roles.contains(.sender) || roles.contains(.receiver) {
            throw line.expected("the message, such as \"on 1 VOTE\"")
        }
    }
}

extension Fault.Kind {
    /// The word before the amount.
    fileprivate var preposition: String { self == .power ? "torn" : "by" }
}

extension Fault.Trigger {
    /// Whether a story can name this type of message: as one word.
    static func canName(_ type: String) -> Bool {
        type != "*" && type.utf8.allSatisfy { (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") }
    }

    fileprivate init(_ line: inout StoryLine) throws(StoryError) {
        let nth = try line.number(in: 1...1_000)
        guard let type = line.words.popFirst() else { throw line.expected("a type of message, or *") }
        self.init(type: type == "*" ? nil : String(type), nth: nth)
        guard line.skip("from") else { return }
        guard let role = line.role(ofMessage: false) else { throw line.expected("a node") }
        from = role
    }
}

extension Role {
    fileprivate var word: String {
        switch self {
        case .node(let number): nodeName(number)
        case .leader: "leader"
        case .follower(let place): "follower-\(place)"
        case .sender: "sender"
        case .receiver: "receiver"
        }
    }

    /// Returns a role for each node.
    static func all(nodes: Int, hasLeader: Bool) -> [Role] {
        hasLeader ? [.leader] + (1..<nodes).map(Role.follower) : (1...nodes).map(Role.node)
    }
}

/// The words of a line that are not read yet.
private struct StoryLine {
    let number: Int
    var words: ArraySlice<Substring>
    var nodes = 1

    init(number: Int, _ text: Substring) {
        self.number = number
        words = text.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)[...]
    }

    mutating func skip(_ word: String) -> Bool { words.first == word[...] && words.popFirst() != nil }

    mutating func role(ofMessage: Bool) -> Role? {
        let roles = Role.all(nodes: nodes, hasLeader: false) + Role.all(nodes: nodes, hasLeader: true)
        return (roles + (ofMessage ? [.sender, .receiver] : [])).first { skip($0.word) }
    }

    mutating func number(in range: ClosedRange<Int>, prefix: String = "", unit: String = "") throws(StoryError) -> Int {
        guard let word = words.first, word.hasPrefix(prefix), word.hasSuffix(unit),
            let number = Int(word.dropFirst(prefix.count).dropLast(unit.count)), range.contains(number)
        else { throw expected("\(prefix)\(range.lowerBound)\(unit) to \(prefix)\(range.upperBound)\(unit)") }
        words.removeFirst()
        return number
    }

    /// Reads a duration, and rounds it up to whole milliseconds.
    mutating func milliseconds(in range: ClosedRange<Int>) throws(StoryError) -> Milliseconds {
        let millisecond = Duration.milliseconds(1).attoseconds
        guard let exact = duration?.attoseconds, exact >= 0,
            case let whole = Int((exact + millisecond - 1) / millisecond),
            range.contains(whole)
        else {
            let bounds = [range.lowerBound, range.upperBound].map { DurationFormat.text(.milliseconds($0)) }
            throw expected("a duration such as 100ms or 1.5s, from \(bounds[0]) to \(bounds[1])")
        }
        words.removeFirst()
        return whole
    }

    /// Reads a duration of whole seconds, which may be negative.
    mutating func seconds(in range: ClosedRange<Int>) throws(StoryError) -> Int {
        guard let (seconds, fraction) = duration?.components, fraction == 0, range.contains(Int(seconds)) else {
            throw expected("whole seconds such as 30s or -2m, from \(range.lowerBound)s to \(range.upperBound)s")
        }
        words.removeFirst()
        return Int(seconds)
    }

    /// The next word as a duration of cluster.yaml, perhaps with a sign.
    private var duration: Duration? {
        guard let word = words.first else { return nil }
        let length = DurationFormat.parse(String(word.dropFirst(word.first == "-" || word.first == "+" ? 1 : 0)))
        return word.first == "-" ? length.map { .zero - $0 } : length
    }

    func end() throws(StoryError) {
        if !words.isEmpty { throw expected("the end of the line") }
    }

    func expected(_ wanted: String) -> StoryError {
        mistake("expected \(wanted), found " + (words.first.map { "\"\($0.prefix(40))\"" } ?? "nothing"))
    }

    func mistake(_ message: String) -> StoryError { StoryError(line: number, message: message) }
}
