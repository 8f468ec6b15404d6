import Basics

/// Tells a life in words.
extension History {
    package typealias Sentence = (at: Duration, text: String)

    /// Returns a sentence for each fault, and for the requests between two faults.
    package func sentences(namingKeys: Bool) -> [Sentence] {
        let calls = calls.filter { $0.outcome != .refused }.sorted { $0.time.lowerBound < $1.time.lowerBound }
        let lastStart = (calls.map(\.time.lowerBound) + faults.map(\.time.lowerBound)).max() ?? .zero
        var sentences: [Sentence] = faults.map { ($0.time.lowerBound, $0.active.beginning) }
        // An end is worth a sentence only if something follows it.
        sentences += faults.filter { $0.time.upperBound < lastStart }.map { ($0.time.upperBound, $0.active.ending) }
        let borders = sentences.map(\.at)
        var rest = calls[...]
        while let first = rest.first {
            let border = borders.filter { $0 > first.time.lowerBound }.min()
            let group = rest.prefix { call in
                call == first || call.isLike(first) && border.map { call.time.lowerBound < $0 } != false
            }
            rest = rest.dropFirst(group.count)
            let key = namingKeys ? " (key \(first.request.key))" : ""
            sentences.append((first.time.lowerBound, sentence(first, group.compactMap(\.request.value)) + key))
        }
        return sentences.sorted { $0.at < $1.at }
    }

    private func sentence(_ call: Call, _ values: [String]) -> String {
        let (node, isAnswered) = (nodeName(call.node), call.outcome == .acknowledged)
        if values.isEmpty {
            return "a client reads \(isAnswered ? call.finding(earlier: earlier) : "in vain") at \(node)"
        }
        let answer = isAnswered ? "acknowledges" : "does not acknowledge"
        return
            "a client writes \(ReadableText.few(values)) to \(node), which \(answer) \(values.count == 1 ? "it" : "them")"
    }
}

extension History.Call {
    /// Returns what a read has found, in words.
    func finding(earlier: Set<String>) -> String {
        found.map { earlier.contains($0) ? "the initial value" : $0 } ?? "an empty value"
    }

    fileprivate func isLike(_ other: Self) -> Bool {
        request.value != nil && other.request.value != nil
            && (node, outcome, request.key) == (other.node, other.outcome, other.request.key)
    }
}

extension ActiveFault {
    private var who: String {
        ReadableText.list(zip(nodes, fault.roles).map { $1 == .leader ? "the leader \(nodeName($0))" : nodeName($0) })
    }

    private var way: String {
        nodes.isEmpty ? "between all nodes" : "from \(nodeName(nodes[0])) to \(nodeName(nodes[1]))"
    }
    private var are: String { nodes.count == 1 ? "is" : "are" }

    private var subject: String? {
        message.map { "\(nodeName($0.from))'s \($0.type ?? "message") to \(nodeName($0.to))" }
    }

    fileprivate var beginning: String {
        let length = fault.length <= Fault.moment ? "a moment" : ReadableText.span(.milliseconds(fault.length))
        let amount = fault.amount
        let deed =
            switch fault.kind {
            case .kill: "\(who) is killed, and starts again after \(length)"
            case .pause: "\(who) stands still for \(length)"
            case .cut: "\(who) \(are) cut off from the others for \(length)"
            case .silence: "\(who) \(are) cut off from the others for \(length), and dials hang"
            case .oneway: "nothing passes \(way) for \(length)"
            case .tear where meetsDatagrams: "the link breaks for \(length), and \(subject ?? "") does not get through"
            case .tear: "the link breaks for \(length), in the middle of \(subject ?? "")"
            case .hold: "\(subject ?? "") is \(length) late"
            case .delay: "messages \(way) take \(amount) ms"
            case .loss where meetsDatagrams: "\(amount) % of the packets \(way) are lost; only TCP sends them again"
            case .loss: "\(amount) % of the packets \(way) have to be sent again"
            case .drop: "\(amount) % of the messages \(way) are lost"
            case .duplicate: "\(amount) % of the datagrams \(way) arrive twice"
            case .reorder: "\(amount) % of the datagrams \(way) arrive after the next one"
            case .disk: "the disk of \(who) takes \(amount) ms for each sync"
            case .clock: "the clock of \(who) jumps \(abs(amount)) s \(amount < 0 ? "back" : "ahead")"
            }
        guard let subject, !fault.kind.needsTrigger else { return deed }
        return "while \(subject) is on its way, \(deed)"
    }

    fileprivate var ending: String {
        let who = ReadableText.list(nodes.map(nodeName))
        return switch fault.kind {
        case .kill: "\(who) starts again"
        case .pause: "\(who) goes on"
        case .cut, .silence: "\(who) can be reached again"
        case .tear: "\(who) can reach each other again"
        case .hold: "\(subject ?? "") arrives"
        case .oneway, .delay, .loss, .drop, .duplicate, .reorder: "messages \(way) pass as usual again"
        case .disk: "the disk of \(who) is fast again"
        case .clock: "the clock of \(who) is right again"
        }
    }
}
