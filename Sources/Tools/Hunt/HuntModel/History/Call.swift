import HuntStories

/// What a client asks a node to do with a key.
package enum ClientOperation: Hashable, Sendable {
    case read
    case write(String)
    /// Compare-and-set: writes `to` only if the key holds `from`.
    case cas(from: String, to: String)
    /// A transaction on lists, whose steps name their own keys.
    case transaction([TransactionStep])

    /// The word for the operation in hunt.yaml, in stories and in histories.
    package var name: String {
        switch self {
        case .read: "read"
        case .write: "write"
        case .cas: "cas"
        case .transaction: "txn"
        }
    }

    /// The value to be written; nil for a read or a transaction.
    package var value: String? {
        switch self {
        case .read, .transaction: nil
        case .write(let value), .cas(_, let value): value
        }
    }

    /// Whether the operation changes nothing.
    package var isRead: Bool {
        if case .transaction(let steps) = self { steps.allSatisfy(\.isRead) } else { self == .read }
    }

    package var expected: String? { if case .cas(let from, _) = self { from } else { nil } }
}

/// A request and its answer, as the client saw them.
package struct Call: Equatable, Sendable {
    /// Stands in for the node if a history names none.
    static let unnamedNode = "a node"

    package let operation: ClientOperation
    package let key: String
    /// The node that was asked last.
    package let node: String
    package let time: ClosedRange<Duration>
    package let answer: NodeAnswer
    /// The step of the story; nil for a request before or after the story.
    package var step: ClientRequest?
    /// The number of the test client that made this call. Each client makes one call at a time.
    package var client: Int?
    /// How many bytes the node had logged when this call of a test ended; nil if that is not known.
    package var logEnd: Int64?

    package init(
        _ operation: ClientOperation,
        key: String,
        node: String,
        time: ClosedRange<Duration>,
        _ answer: NodeAnswer
    ) {
        self.operation = operation
        self.key = key
        self.time = time
        self.answer = answer
        self.node = answer.redirectedTo?.text ?? node
    }

    package var outcome: Outcome { answer.outcome }
    package var isAcknowledged: Bool { answer.isAcknowledged }
    package var isRead: Bool { operation.isRead }
    package var isOfBurst: Bool { step?.isBurst == true }
    package var began: Duration { time.lowerBound }
    package var ended: Duration { time.upperBound }
    var value: String? { operation.value }

    /// Whether the call is a write that has had an effect, or may have had one.
    var mayHaveWritten: Bool { !isRead && (outcome == .acknowledged || outcome == .unknown) }

    /// Whether a read has shown what its key holds, even if that is nothing.
    var hasAnswer: Bool { isAcknowledged || answer.isMissingKey }

    /// What a read has returned, as one text; nil if that is nothing.
    package var found: String? { !isRead || answer.values.isEmpty ? nil : answer.values.joined(separator: " ") }
}

extension ClientRequest {
    /// Returns whether a word has the form of the hunt's values, such as `v12`.
    package static func isValue(_ word: String) -> Bool {
        word.utf8.count > 1 && word.first == "v" && word.dropFirst().allSatisfy { $0.isASCII && $0.isNumber }
    }

    /// - Parameter latest: the latest value of the key that a client has seen. Without one, there is nothing to compare.
    package func operation(latest: String?) -> ClientOperation {
        guard let value else { return .read }
        switch expectation {
        case .value(let from): return .cas(from: from, to: value)
        case .latest: return latest.map { .cas(from: $0, to: value) } ?? .write(value)
        case nil: return .write(value)
        }
    }
}

extension [Call] {
    /// The first call for each kind of answer. The leader may give the reason that the followers' refusals lack.
    package var withDistinctAnswers: [Call] {
        reduce(into: []) { kept, call in
            if !kept.contains(where: { $0.answer.resembles(call.answer) }) { kept.append(call) }
        }
    }
}
