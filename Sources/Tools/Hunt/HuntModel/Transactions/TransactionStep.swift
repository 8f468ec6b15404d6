import JSON

/// One operation in a transaction: it appends a value to a list, or reads a whole list. It does not hold the result.
package struct TransactionStep: Hashable, Sendable {
    package let key: String
    /// The value to append; nil for a read.
    package let value: String?

    package var isRead: Bool { value == nil }
    /// The key as a sentence names it.
    var listName: String { Self.listName(of: key) }

    /// Returns `key 5` for the key 5, which a reader could otherwise take for a value.
    static func listName(of key: String) -> String { Int(key) == nil ? key : "key \(key)" }
}

/// The steps of a transaction in JSON, such as `[["append", "k1", "v4"], ["r", "k2", ["v2"]]]`.
package struct StepList: Equatable {
    package static let expectation = #"a list of steps such as ["append", KEY, VALUE] and ["r", KEY, [VALUE, …]]"#

    package private(set) var steps: [TransactionStep] = []
    /// The values that each step has read; none for an append. Empty before the answer.
    package private(set) var lists: [[String]] = []

    package init(_ steps: [TransactionStep], lists: [[String]] = []) {
        self.steps = steps
        self.lists = lists
    }

    /// Parses a JSON array of steps, and returns nil if it is malformed. A read whose result is null counts as an empty
    /// list.
    package init?(_ json: JSONValue?) {
        var tape = JSONTape(limits: HistoryText.limits)
        guard let json, let entry = try? tape.parse(json.bytes()) else { return nil }
        self.init(entry, in: tape)
    }

    /// Reads the steps without building a tree, which would take a third of the time for judging a long history.
    init?(_ entry: JSONEntry?, in tape: JSONTape) {
        guard let elements = entry.flatMap(tape.elements) else { return nil }
        let count = elements.count { _ in true }
        steps.reserveCapacity(count)
        lists.reserveCapacity(count)
        for element in elements {
            guard var parts = tape.elements(of: element), let kind = parts.next(),
                let key = parts.next().flatMap(tape.scalarText), let last = parts.next(), parts.next() == nil
            else { return nil }
            if tape.isString(kind, "append"), let value = tape.scalarText(of: last) {
                steps.append(TransactionStep(key: key, value: value))
                lists.append([])
            } else if tape.isString(kind, "r"), let values = tape.scalarTexts(of: last) {
                steps.append(TransactionStep(key: key, value: nil))
                lists.append(values)
            } else {
                return nil
            }
        }
    }

    /// - Parameter scalar: returns the JSON for a key or a value.
    package func json(_ scalar: (String) -> JSONValue = JSONValue.string) -> JSONValue {
        .array(
            steps.enumerated().map { place, step in
                if let value = step.value { return ["append", scalar(step.key), scalar(value)] }
                return ["r", scalar(step.key), lists.isEmpty ? .null : .array(lists[place].map(scalar))]
            }
        )
    }

    /// Returns each step in words, such as `read k2 = [… v5 v6 v9]`.
    func texts(maxValues: Int = 4) -> [String] {
        steps.enumerated().map { place, step in
            if let value = step.value { return "append \(value) to \(step.listName)" }
            if lists.isEmpty { return "read \(step.listName)" }
            let end = lists[place].suffix(maxValues).joined(separator: " ")
            return "read \(step.listName) = [\(lists[place].count > maxValues ? "… " : "")\(end)]"
        }
    }

    package var text: String { texts().joined(separator: ", ") }
}

extension ClientOperation {
    /// Returns the operation as a transaction. A plain write is one append.
    package func steps(at key: String) -> [TransactionStep] {
        if case .transaction(let steps) = self { steps } else { [TransactionStep(key: key, value: value)] }
    }

    package var isTransaction: Bool { if case .transaction = self { true } else { false } }
}

extension NodeAnswer {
    /// Enters what the steps of an operation have read.
    package mutating func enter(_ read: [[String]], of operation: ClientOperation) {
        if operation.isTransaction { lists = read } else { values = read[0] }
    }
}

extension Call {
    package var steps: [TransactionStep] { operation.steps(at: key) }
    /// The values that each of the ``steps`` has read, if the call is acknowledged.
    var lists: [[String]] { operation.isTransaction ? answer.lists : [answer.values] }
    package var stepList: StepList { StepList(steps, lists: isAcknowledged ? lists : []) }

    /// The call itself, or a plain write for each append of a transaction.
    var asPlainCalls: [Call] {
        guard operation.isTransaction else { return [self] }
        return steps.compactMap { step in
            step.value.map { Call(.write($0), key: step.key, node: node, time: time, answer) }
        }
    }
}
