import Basics

/// Reads facts out of the sentences of older versions, which had no codes or values for them.
///
/// Older versions leave out fields that the commands now rely on, both in their answers and in their stored events:
/// - Before 0.27.0, errors and events have no codes that tell their cases apart.
/// - Before 0.28.0, a sentence has no second text with the labels of its nodes.
/// - Before 0.29.0, a node's refusal and the reason for a dropped message are not sent as a list of parts.
///
/// This file must keep the wording of those versions, even when the messages change. No other file may search a
/// sentence for our own words.
package enum TextFallback {}

// MARK: Codes that older daemons do not send

extension TextFallback {
    package static func reason(of error: APIError) -> APIError.Reason? {
        error.message.plain.hasPrefix("cannot submit to ") ? .programUnreachable : nil
    }

    package static func code(of event: ClusterEvent) -> ClusterEvent.Code? {
        if event.kind == .supervisor, event.message.plain == "the cluster is going down" { return .goingDown }
        guard event.kind == .nodeState else { return nil }
        let text = messageWithoutNode(of: event)
        if event.state == .failed, text.hasPrefix("failed: ") { return .gaveUp }
        if text.hasPrefix("its folder was deleted") { return .folderDeleted }
        return nil
    }

    /// Reads the exit from a message such as `node-1: exit code 1; restarting now`. Returns nil unless the event is
    /// about a crash.
    package static func exit(in event: ClusterEvent) -> ClusterEvent.Exit? {
        guard event.kind == .nodeState, let crash = event.crash,
            let status = messageWithoutNode(of: event).cut(at: "; ")?.before
        else { return nil }
        let code = status.behind("exit code ").flatMap { Int($0) }
        return ClusterEvent.Exit(code: code, isExplained: crash.plain != status)
    }

    /// Returns an event's message without the `node-2: ` at its start.
    private static func messageWithoutNode(of event: ClusterEvent) -> Substring {
        guard let node = event.node else { return event.message.plain[...] }
        return event.message.plain.trimmingPrefix("\(node): ")
    }
}

// MARK: Sentences that arrive without a labelled text

extension TextFallback {
    /// Returns a sentence that finds its nodes by a search: each `node-N` that is a word of its own. Paths, addresses
    /// and keys of cluster.yaml stay as they are, and so do the indented lines that quote a program's log.
    package static func sentence(_ text: String) -> Sentence {
        guard mayNameNodes(text) else { return Sentence(text) }
        return Sentence(plain: text) { labels in
            labels.isEmpty ? text : NodeNameSearch(labels: labels, time: nil).replacingNames(in: text)
        }
    }

    /// Returns an event's message as a sentence that takes the labels which its nodes had at the time.
    static func message(of event: ClusterEvent) -> Sentence {
        let text = event.message.plain
        let time = event.time
        let isAboutLinks = event.kind == .faults && event.node == nil
        guard isAboutLinks || mayNameNodes(text) else { return Sentence(text) }
        return Sentence(plain: text) { labels in
            if labels.isEmpty { return text }
            let search = NodeNameSearch(labels: labels, time: time)
            if isAboutLinks, let (verb, fault) = text[...].cut(at: ": ") {
                return "\(verb): \(search.replacingNumbers(inFault: fault))"
            }
            return search.replacingNames(in: text)
        }
    }

    static func mayNameNodes(_ text: String) -> Bool { text[...].has("node-") }
}

/// Finds the nodes in a sentence, and puts their labels in their place.
private struct NodeNameSearch {
    /// One node or a range of nodes in a sentence, and the text after it.
    private typealias Mention = (numbers: ClosedRange<Int>, rest: Substring)

    /// The highest number that those versions gave to a node.
    private static let maxNodeNumber = 1_000

    let labels: NodeLabels
    /// When the sentence was written, as RFC 3339; nil for now.
    let time: String?

    /// Replaces the node numbers in a line such as `partitioned 1 | 2,3` or `1 – 2: delayed by 3 ms`.
    func replacingNumbers(inFault line: Substring) -> String {
        let ends = line.prefix { $0 != ":" }
        guard ends.contains(where: "|–→".contains) else { return String(line) }
        let words = ends.split(separator: " ").map { list in
            list.split(separator: ",").map { Int($0).map(label) ?? String($0) }.joined(separator: ",")
        }
        return words.joined(separator: " ") + line[ends.endIndex...]
    }

    func replacingNames(in text: String) -> String {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            let quotesLog = line.hasPrefix("    ")
            return quotesLog ? String(line) : replacingNames(inLine: line)
        }
        return lines.joined(separator: "\n")
    }

    private func replacingNames(inLine line: Substring) -> String {
        var result = ""
        var rest = line
        while let character = rest.first {
            let beginsWord = " (,".contains(result.last ?? " ")
            // "from node-1 to node-3" is a direction, not a range.
            if beginsWord, let first = mention(beginning: rest, mayBeRange: !result.hasSuffix("from ")) {
                let replacement = list(beginningWith: first) ?? (labelList(Array(first.numbers)), first.rest)
                result += replacement.text
                rest = replacement.rest
            } else {
                result.append(character)
                rest.removeFirst()
            }
        }
        return result
    }

    /// Reads a list with a range in it, such as `node-1, node-3 to node-5 and node-7`, and returns one list of labels
    /// for it. Returns nil if `first` does not begin such a list.
    private func list(beginningWith first: Mention) -> (text: String, rest: Substring)? {
        var mentions = [first]
        var rest = first.rest
        while let next = rest.behind(", ").flatMap({ mention(beginning: $0) }) {
            mentions.append(next)
            rest = next.rest
        }
        guard let end = rest.behind(" and ") else { return nil }
        // A long list ends with "and 2 more".
        var unnamed = 0
        if let last = mention(beginning: end) {
            mentions.append(last)
            rest = last.rest
        } else if let (digits, after) = end.cut(at: " more"), let count = Int(digits) {
            unnamed = count
            rest = after
        } else {
            return nil
        }
        guard mentions.contains(where: { $0.numbers.count > 1 }) else { return nil }
        return (labelList(mentions.flatMap(\.numbers), unnamed: unnamed), rest)
    }

    /// Reads `node-2`, `node-2 (web)` or `node-2 to node-5`. Returns nil if the first node has no label.
    private func mention(beginning text: Substring, mayBeRange: Bool = true) -> Mention? {
        guard let (first, rest) = Self.node(beginning: text), let role = labels.role(of: "node-\(first)")
        else { return nil }
        if mayBeRange, let (last, end) = rest.behind(" to ").flatMap(Self.node), last > first + 1 {
            return (first...last, end)
        }
        return (first...first, rest.trimmingPrefix(" (\(role))"))
    }

    /// Reads `node-2`, unless it is the start of a path, of an address or of a key in cluster.yaml.
    private static func node(beginning text: Substring) -> (number: Int, rest: Substring)? {
        guard let digits = text.behind("node-")?.prefix(while: \.isNumber),
            digits.first != "0", let number = Int(digits), number <= maxNodeNumber
        else { return nil }
        let rest = text[digits.endIndex...]
        let next = rest.dropFirst(":.".contains(rest.first ?? " ") ? 1 : 0)
        let endsWord = " ,;)'".contains(next.first ?? " ")
        return endsWord && !rest.hasPrefix(": {") ? (number, rest) : nil
    }

    private func labelList(_ numbers: [Int], unnamed: Int = 0) -> String {
        ReadableText.few(numbers.map(label), unnamed: unnamed)
    }

    private func label(of number: Int) -> String { labels.label(of: "node-\(number)", at: time) }
}
