import ClusterConfig
import Supervision

/// The unread words of a line in the text of a story.
struct StoryLine {
    let number: Int
    var words: ArraySlice<Substring>
    /// The number of members, which leaves out the jobs.
    var nodes = 1
    /// The number of joins in earlier lines.
    var joins = 0
    /// The whole line, with any comment.
    let text: Substring
    private let roles: [String]
    private let jobs: [NodeName: String]

    init(number: Int, _ text: Substring, roles: [String] = [], jobs: [NodeName: String] = [:]) {
        self.jobs = jobs
        self.roles = roles
        self.number = number
        self.text = text
        words = text.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)[...]
    }

    /// Returns all lines of a story, including the empty ones.
    static func all(in text: String, roles: [String] = [], jobs: [NodeName: String] = [:]) -> [StoryLine] {
        text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated()
            .map { StoryLine(number: $0 + 1, $1, roles: roles, jobs: jobs) }
    }

    mutating func skip(_ word: String) -> Bool { words.first == word[...] && words.popFirst() != nil }

    mutating func require(_ word: String) throws(StoryError) {
        if !skip(word) { throw expected("\"\(word)\"") }
    }

    mutating func title(ofMessage: Bool) throws(StoryError) -> Title? {
        if let word = words.first.map(String.init),
            let job = jobs.first(where: { [$0.key.text, $0.value].contains(word) })
        {
            let subject = word == job.value ? word : "\(word) (\(job.value))"
            throw mistake("\(subject) is a job, which gets no faults and no requests; name another node")
        }
        let titles =
            Title.all(nodes: nodes + jobs.count + joins, hasLeader: false) + Title.all(nodes: nodes, hasLeader: true)
            + [.newcomer]
            + roles.map(Title.role) + [.busiest, .quietest]
        return (titles + (ofMessage ? [.sender, .receiver, .caller] : [])).first { skip($0.word) }
    }

    /// The words with which an error asks for a node.
    var anyNode: String {
        nodes + joins == 1 ? (jobs.isEmpty ? "node-1" : "a node") : "one of the \(nodes + joins) nodes"
    }

    /// Whether the words begin like `write 6000 values`.
    var isBurst: Bool {
        words.first == "write" && words.dropFirst().first?.first?.isNumber == true && words.dropFirst(2).first != "at"
    }

    /// Reads `at` and a node.
    mutating func nodeOfRequest() throws(StoryError) -> Title {
        guard skip("at"), let node = try skip(Title.formerLeader.word) ? .formerLeader : title(ofMessage: false) else {
            throw expected("\"at\" and a node")
        }
        return node
    }

    /// Reads `over` and the duration of a burst; returns 0 if they are not there.
    mutating func spread() throws(StoryError) -> Milliseconds {
        skip("over") ? try milliseconds(in: 1...Story.times.upperBound) : 0
    }

    /// Reads `and wait`, and returns whether it was there.
    mutating func skipWait() throws(StoryError) -> Bool {
        guard skip("and") else { return false }
        guard skip("wait") else { throw expected("\"wait\"") }
        return true
    }

    /// Reads a preposition and `sectors`, and returns whether they were there.
    mutating func skipSectors(after preposition: String) throws(StoryError) -> Bool {
        guard skip(preposition) else { return false }
        guard skip("sectors") else { throw expected("\"sectors\"") }
        return true
    }

    /// Reads a type of message; nil stands for any.
    mutating func type() throws(StoryError) -> String? {
        guard let type = words.popFirst() else { throw expected("a type of message, or *") }
        return TypeWord.type(in: type)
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
