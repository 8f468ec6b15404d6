import ControlAPI

/// All that a life has seen, and so all that a checker may judge by.
package struct Observation: Sendable {
    /// The requests and the faults of the story.
    package var history = History()
    /// Whether every node answered reads before the story. Some programs serve reads only at the leader.
    package var areAllReadable = true
    /// The latest reads after healing; empty if the checker has a command.
    package var finalReads = FinalReads()
    /// The latest result of the checker's command.
    package var commandResult: NodeAnswer?
    /// The messages between the nodes; empty until the life ends, and unless a checker needs them.
    package var messages: [NodeMessage] = []

    package init() {}
}

/// A read of each key at each node, after all faults have ended.
package struct FinalReads: Sendable {
    /// By node, then by key.
    private(set) var calls: [[History.Call]] = []
    /// The sorted values of each node; nil for a node that has not answered every read.
    private(set) var holdings: [[String]?] = []

    init() {}

    /// - Parameters:
    ///   - answers: by node, then by key.
    ///   - time: from the first request to the last answer, counted from the beginning of the story.
    package init(of keys: [String], _ answers: [[NodeAnswer]], after story: Story, time: ClosedRange<Duration>) {
        let end = story.end
        calls = answers.enumerated().map { index, answers in
            zip(keys, answers).map { key, answer in
                let request = ClientRequest(at: end, value: nil, key: key, node: .node(index + 1))
                return History.Call(request, node: index + 1, time: time, answer)
            }
        }
        holdings = calls.map { $0.allSatisfy(\.answer.isAcknowledged) ? $0.flatMap(\.answer.values).sorted() : nil }
    }

    /// The breach of the first node that has not answered; nil if all have.
    var silence: Breach? {
        guard let call = calls.joined().first(where: { !$0.answer.isAcknowledged }) else { return nil }
        let text = "\(nodeName(call.node)) does not answer a read (\(call.answer.text))"
        return Breach(of: "answers", .availability(node: call.node), text)
    }
}
