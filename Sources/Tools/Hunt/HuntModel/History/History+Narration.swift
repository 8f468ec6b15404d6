import Basics
import ControlAPI
import HuntStories

/// Tells a life in words.
extension History {
    /// Returns a sentence for each fault and each new kind of crash, and for the requests between them.
    ///
    /// - Parameters:
    ///   - witnesses: these are told even if they were refused.
    ///   - writes: decides the verb for a write.
    ///   - singlesOut: whether each witness gets a sentence of its own.
    package func sentences(witnesses: [Call] = [], writes: CheckerNeeds.Writes = .add, singlesOut: Bool = false)
        -> [ToldStep]
    {
        let all = condensed(writes: writes).calls
        let calls = all.filter { !$0.isOfBurst && ($0.outcome != .refused || witnesses.contains($0)) }.sorted(
            on: \.began
        )
        let starts = (calls + all.filter(\.isOfBurst)).map(\.began) + faults.map(\.time.lowerBound)
        let lastStart = max(starts.max() ?? .zero, forbidden?.at ?? .zero)
        var sentences: [ToldStep] = version.map { [ToldStep(at: .zero, "all nodes run the \($0) version")] } ?? []
        sentences += faults.sentences(lastStart: lastStart) { occasion(of: $0, among: all, writes) }
        sentences += otherSteps
        for burst in all where burst.isOfBurst {
            guard let gist = burst.answer.gist else { continue }
            if let shape = burst.step?.transactions, !shape.isRandom {
                let verb = burst.step?.count == 1 ? "sends" : "repeats"
                let text: Sentence = "a client \(verb) a transaction at \(node: burst.node): \(shape.text)"
                sentences.append(ToldStep(at: burst.began, text, .burst))
                continue
            }
            let length = ReadableText.span(burst.ended - burst.began)
            let text: Sentence = "clients \(gist.asked) at \(burst.answer.sentence) in \(length), \(gist.told)"
            sentences.append(ToldStep(at: burst.began, text, .burst))
        }
        // Skip a forbidden crash here, because the last sentence of the finding tells it.
        var told = Set([forbidden].compactMap { $0?.kind == .crash ? $0 : nil }.map { [$0.node, $0.text.plain] })
        sentences += crashes.filter { told.insert([$0.node, $0.reason.plain]).inserted }.map {
            ToldStep(at: $0.at, "\(node: $0.node) crashes: \($0.reason)", .crash)
        }
        let namesKeys = !habits.contains(.replacesValues) || writes == .replace
        let hasKeys = namesKeys && Set(calls.map(\.key)).count > 1
        let singles = singlesOut ? calls.filter(witnesses.contains) : []
        let borders = sentences.map(\.at) + [healed].compactMap(\.self)
        for group in Self.groups(of: calls, between: borders, except: singles) {
            let first = calls[group.lowerBound]
            let open = calls[..<group.lowerBound].last { $0.overlaps(first) && (!hasKeys || $0.key == first.key) }
            let client: Sentence =
                open.map { "while \(subject(of: $0, writes)) is still in progress, another client" } ?? "a client"
            let occasion = healed.map { first.began > $0 } == true ? "after the story, " : ""
            let key = hasKeys && first.answer.gist == nil && !first.operation.isTransaction ? " (key \(first.key))" : ""
            let text: Sentence = "\(occasion)\(client) \(deed(of: calls[group], writes))\(key)"
            let reads = calls[group].count(where: \.isRead)
            let topic: ToldStep.Topic =
                singles.contains(first) ? .witness : .requests(writes: group.count - reads, reads: reads)
            sentences.append(ToldStep(at: first.began, text, topic))
        }
        return sentences.sorted(on: \.at)
    }

    /// Names the writes that a fault has interrupted. Their sentence comes first, and already tells how they ended.
    private func occasion(of fault: PastFault, among calls: [Call], _ writes: CheckerNeeds.Writes) -> Sentence {
        let start = fault.time.lowerBound
        let open = calls.filter { !$0.isRead && $0.outcome != .refused && $0.began < start && start < $0.ended }
        if open.contains(where: \.isOfBurst) { return "during the burst, " }
        guard fault.active.fault.fileCall != nil, let write = open.first else { return "" }
        return "while \(subject(of: write, writes)) is still in progress, "
    }

    /// Adds a node's role where a sentence first names it, as in "node-1 (tracker) is killed", if there are several roles.
    /// A label tells the role by itself.
    package func namingRoles(in sentence: Sentence) -> Sentence {
        guard Set(roles.values).count > 1 else { return sentence }
        var unnamed = roles
        return sentence.replacingNodes { .node($0, role: unnamed.removeValue(forKey: $0.text)) }
    }

    /// Returns this life with only one fault of its story, and what that has caused.
    package func only(_ fault: Fault) -> History {
        var excerpt = self
        excerpt.calls = []
        excerpt.faults = faults.filter { $0.active.fault.at == fault.at }
        excerpt.crashes = crashes.filter { crash in excerpt.faults.contains { $0.time.contains(crash.at) } }
        return excerpt
    }

    /// Returns this life with only the steps that its story has planned for a period.
    package func only(stepsIn period: ClosedRange<Milliseconds>) -> History {
        var excerpt = self
        excerpt.calls = calls.filter { $0.step.map { period.contains($0.at) } == true }
        excerpt.faults = faults.filter { period.contains($0.active.fault.at) }
        return excerpt
    }

    /// Returns this life without the requests, faults and crashes that began after a time.
    package func until(_ time: Duration) -> History {
        var start = self
        start.calls.removeAll { $0.began > time }
        start.after.removeAll { $0.began > time }
        start.faults.removeAll { $0.time.lowerBound > time }
        start.crashes.removeAll { $0.at > time }
        if healed ?? .zero > time { start.healed = nil }
        return start
    }

    /// Joins writes that follow each other at one node with the same result, unless a border lies between them.
    private static func groups(of calls: [Call], between borders: [Duration], except singles: [Call]) -> [Range<Int>] {
        var groups: [Range<Int>] = []
        for (index, call) in calls.enumerated() {
            guard let last = groups.last, case let before = calls[index - 1], call.isLike(before),
                !singles.contains(call), !singles.contains(before),
                !calls[..<index].contains(where: { $0.overlaps(call) }),
                !calls[..<last.lowerBound].contains(where: { $0.overlaps(calls[last.lowerBound]) }),
                !borders.contains(where: { before.began < $0 && $0 <= call.began })
            else {
                groups.append(index..<index + 1)
                continue
            }
            groups[groups.count - 1] = last.lowerBound..<index + 1
        }
        return groups
    }

    private func subject(of call: Call, _ writes: CheckerNeeds.Writes) -> Sentence {
        guard let value = call.value, writes.storesValues, call.answer.gist == nil else {
            return "the \(call.isRead ? "read" : "request") at \(node: call.node)"
        }
        return "the write of \(value)"
    }

    private func deed(of calls: ArraySlice<Call>, _ writes: CheckerNeeds.Writes) -> Sentence {
        let call = calls[calls.startIndex]
        if let gist = call.answer.gist { return "asks \(node: call.node): \(gist.asked). The answer is: \(gist.told)" }
        let object = calls.count == 1 ? "it" : "them"
        let answer =
            switch call.outcome {
            case .acknowledged: "acknowledges \(object)"
            case .refused: "refuses \(object)"
            case .mismatch: "finds another value"
            case .unknown: "does not acknowledge \(object)"
            }
        switch (call.operation, writes) {
        case (.read, _):
            return "reads \(call.isAcknowledged ? name(of: call.found, at: call.key) : "in vain") at \(node: call.node)"
        case (.cas(let from, let to), _):
            return
                "\(call.isAcknowledged ? "changes" : "tries to change") \(name(of: from, at: call.key)) to \(to) at \(node: call.node), which \(answer)"
        case (.transaction, _):
            return "sends a transaction to \(node: call.node), which \(answer): \(call.stepList.text)"
        case (.write, .count):
            return "sends \(ReadableText.count(calls.count, "increment")) to \(node: call.node), which \(answer)"
        case (.write, .identify):
            let ids = calls.flatMap(\.answer.values)
            let result = ids.isEmpty ? "none" : ReadableText.few(ids)
            return
                "asks \(node: call.node) for \(calls.count == 1 ? "an id" : "\(calls.count) ids"), and gets \(result)"
        case (.write, _):
            return "writes \(ReadableText.few(calls.compactMap(\.value))) to \(node: call.node), which \(answer)"
        }
    }
}

extension Call {
    fileprivate func isLike(_ other: Call) -> Bool {
        guard case .write = operation, case .write = other.operation, answer.gist == nil else { return false }
        return (node, outcome, key) == (other.node, other.outcome, other.key)
    }

    /// Returns whether a later call has begun before this one was answered. A failed read has no part in the story.
    fileprivate func overlaps(_ later: Call) -> Bool { later.began < ended && (!isRead || isAcknowledged) }
}
