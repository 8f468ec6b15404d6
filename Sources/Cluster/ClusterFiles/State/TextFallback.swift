import Basics
import ClusterConfig
import ControlAPI

/// Reads facts out of the supervisor's own sentences, where no code or value has them.
///
/// Any release may reword a message, so this is the only file that may search one. It serves two purposes:
///
/// - Daemons before 0.27.0 send no codes, and neither have the events that they recorded. The wording here is theirs,
///   and does not follow later changes of the messages.
/// - Some text is already finished when a command prints it, and calls each node `node-N`: the daemon's messages, notes
///   and reasons, recorded events, and sentences that also go into JSON or a file. The command replaces these names
///   with the user's labels by an explicit call, usually `Console.noteFinishedText` or `Failure(_:finishedText:)`.
///
/// Every other sentence takes its names from ``NodeLabels`` as values, and is printed as it is.
package enum TextFallback {}

// MARK: Codes that older daemons do not send

extension TextFallback {
    package static func reason(of error: APIError) -> APIError.Reason? {
        error.message.hasPrefix("cannot submit to ") ? .programUnreachable : nil
    }

    package static func code(of event: ClusterEvent) -> ClusterEvent.Code? {
        if event.kind == .supervisor, event.message == "the cluster is going down" { return .goingDown }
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
        return ClusterEvent.Exit(code: code, isExplained: crash != status)
    }
}

// MARK: Names of nodes in finished sentences

extension TextFallback {
    /// Returns whether an event's message begins with the name of its node, as most do.
    package static func beginsWithNode(_ event: ClusterEvent) -> Bool {
        event.node.map(event.message.hasPrefix) ?? false
    }

    /// Puts the name of a node before a message about it, unless the message has the name already.
    package static func naming(_ node: String, in message: String) -> String {
        message.contains(node) ? message : "\(node): \(message)"
    }

    /// Returns an event's message without the `node-2: ` at its start.
    package static func messageWithoutNode(of event: ClusterEvent) -> Substring {
        guard let node = event.node else { return event.message[...] }
        return event.message.trimmingPrefix("\(node): ")
    }

    /// Returns an event's message with the labels that its nodes had at the time.
    package static func message(of event: ClusterEvent, with labels: NodeLabels) -> String {
        if labels.isEmpty { return event.message }
        let search = NodeNameSearch(labels: labels, time: event.time)
        if event.kind == .faults, event.node == nil, let (verb, fault) = event.message[...].cut(at: ": ") {
            return "\(verb): \(search.replacingNumbers(inFault: fault))"
        }
        return search.replacingNames(in: event.message)
    }

    /// Replaces each `node-N` that is a word of its own with the node's label. Paths, addresses and keys of
    /// cluster.yaml stay as they are, and so do the indented lines that quote a program's log.
    ///
    /// - Parameter labels: evaluated only if the text may name a node.
    package static func labelling(_ text: String, with labels: @autoclosure () -> NodeLabels) -> String {
        guard text[...].has("node-") else { return text }
        let labels = labels()
        return labels.isEmpty ? text : NodeNameSearch(labels: labels, time: nil).replacingNames(in: text)
    }
}

/// Finds the nodes in a sentence, and puts their labels in their place.
private struct NodeNameSearch {
    /// One node or a range of nodes in a sentence, and the text after it.
    private typealias Mention = (numbers: ClosedRange<Int>, rest: Substring)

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
        guard let (first, rest) = Self.node(beginning: text), let role = labels.role(of: NodeName.name(of: first))
        else { return nil }
        if mayBeRange, let (last, end) = rest.behind(" to ").flatMap(Self.node), last > first + 1 {
            return (first...last, end)
        }
        return (first...first, rest.trimmingPrefix(" (\(role))"))
    }

    /// Reads `node-2`, unless it is the start of a path, of an address or of a key in cluster.yaml.
    private static func node(beginning text: Substring) -> (number: Int, rest: Substring)? {
        guard let digits = text.behind("node-")?.prefix(while: \.isNumber),
            let number = NodeName.number(in: String(digits))
        else { return nil }
        let rest = text[digits.endIndex...]
        let next = rest.dropFirst(":.".contains(rest.first ?? " ") ? 1 : 0)
        let endsWord = " ,;)'".contains(next.first ?? " ")
        return endsWord && !rest.hasPrefix(": {") ? (number, rest) : nil
    }

    private func labelList(_ numbers: [Int], unnamed: Int = 0) -> String {
        ReadableText.few(numbers.map(label), unnamed: unnamed)
    }

    private func label(of number: Int) -> String { labels.label(of: NodeName.name(of: number), at: time) }
}
