import ClusterConfig
import ControlAPI
import JSON

/// A breach of isolation, with its names and its proof.
package struct Anomaly: Error, Equatable, Sendable {
    struct Name: Equatable {
        static let abortedRead = Name(common: "dirty read", formal: "G1a")
        static let intermediateRead = Name(common: "intermediate read", formal: "G1b")
        static let internalRead = Name(common: "inconsistent transaction", formal: "internal")
        static let contradiction = Name(common: "contradictory reads", formal: "incompatible-order")
        static let doubledValue = Name(common: "doubled append", formal: "duplicate-elements")
        static let inventedValue = Name(common: "invented value", formal: nil)
        static let brokenTransaction = Name(common: "lost or reordered append", formal: nil)

        /// The page explains each of these names, in findinganomaly.js.
        let common: String
        /// Adya's name, or else Elle's.
        let formal: String?
    }

    let name: Name
    /// Such as "write skew".
    package var commonName: String { name.common }
    private let summary: String
    /// They are called A, B and so on.
    let transactions: [Call]
    /// Why each transaction came before the next, and the last before the first. Empty if one read is the proof.
    private(set) var cycle: [Dependency] = []
    /// The strongest level that the history keeps; nil if it does not even keep read committed.
    package private(set) var keptLevel: IsolationLevel?
    private var mayKeepMore = false
    /// Whether the cycle would be a mere write skew if two of its transactions had not appended to the same list.
    private var restsOnConflict = false

    init(_ name: Name, _ summary: String, among transactions: [Call]) {
        self.name = name
        self.summary = summary
        self.transactions = transactions
    }

    /// - Parameter level: the weakest level that the history breaks.
    init(_ cycle: [Dependency], breaking level: IsolationLevel, among calls: [Call]) {
        let first = cycle.indices.min { calls[cycle[$0].from].began < calls[cycle[$1].from].began } ?? 0
        self.cycle = Array(cycle[first...] + cycle[..<first])
        transactions = self.cycle.map { calls[$0.from] }
        keptLevel = IsolationLevel.allCases.last { $0 >= .readCommitted && $0 < level }
        restsOnConflict = level == .snapshotIsolation && cycle.count { $0.kind >= .conflict } > 1
        let (common, summary) = Self.description(of: cycle, breaking: level)
        name = Name(common: common, formal: Self.formalName(of: cycle, breaking: level))
        self.summary = summary
    }

    private static func description(of cycle: [Dependency], breaking level: IsolationLevel) -> (String, String) {
        let kinds = cycle.map(\.kind)
        let list = cycle.count == 2 && cycle[0].key == cycle[1].key ? cycle[0].steps.first?.listName : nil
        let all = "\(cycle.count) transactions"
        switch (level, list) {
        case (.strictSerializable, _) where kinds.contains { $0 >= .conflict }:
            return ("stale read", "a transaction did not see a change that came before it in real time")
        case (.strictSerializable, _):
            return ("reversed order", "a transaction took effect before one that had ended earlier")
        case (.serializable, _):
            return ("write skew", "\(all) committed, but no order of them explains what they read")
        case (.snapshotIsolation, let list?) where kinds.contains(.conflict):
            return ("lost update", "a transaction read \(list) and changed it, while another changed it in between")
        case (.snapshotIsolation, let list?):
            return ("non-repeatable read", "a transaction read \(list) twice, and saw another's change only once")
        case (.snapshotIsolation, nil)
        where kinds.count { $0 == .readWrite } > 1 && kinds.count { $0 == .writeRead } > 1:
            return ("long fork", "transactions saw the same changes in different orders")
        case (.snapshotIsolation, nil):
            return ("read skew", "a transaction missed a change that its snapshot had to include")
        case _ where kinds.contains(.writeRead):
            return ("circular information flow", "\(all) each saw or extended what the one before had appended")
        default: return ("dirty write", "the appends of \(all) are interleaved")
        }
    }

    private static func formalName(of cycle: [Dependency], breaking level: IsolationLevel) -> String {
        let kinds = cycle.map(\.kind)
        if level == .snapshotIsolation { return kinds.count { $0 == .readWrite } > 1 ? "G-nonadjacent" : "G-single" }
        let name =
            switch kinds.count(where: { $0 >= .conflict }) {
            case 0: kinds.contains(.writeRead) ? "G1c" : "G0"
            case 1: "G-single"
            default: "G2-item"
            }
        return name + (level == .strictSerializable ? "-realtime" : "")
    }

    /// The anomaly of a history of which the checker could not decide whether it keeps snapshot isolation.
    var leavingSnapshotIsolationOpen: Anomaly {
        var anomaly = self
        anomaly.keptLevel = .readCommitted
        anomaly.mayKeepMore = true
        return anomaly
    }

    func breach(of level: IsolationLevel) -> Breach {
        let kept =
            keptLevel.map {
                "The history satisfies \(mayKeepMore ? "at least" : "only") "
                    + "the weaker isolation level `\($0.rawValue)`"
            }
            ?? "The history does not even satisfy the weakest isolation level, `read-committed`"
        let text = name.common + (name.formal.map { " (\($0))" } ?? "") + ": \(summary)"
        var breach = Breach(
            of: level.rawValue,
            .safety,
            Sentence(level > .readCommitted ? "\(text). \(kept)" : text),
            witnesses: transactions
        )
        breach.anomaly = self
        return breach
    }

    /// Whether the cycle does not rest on the order of time, so that requests in turn are unlikely to repeat it.
    package var needsOverlap: Bool { !cycle.contains { $0.kind == .realTime } }

    /// For each transaction, the steps that the cycle rests on; all steps if there are none such.
    package var decisiveSteps: [[TransactionStep]] {
        transactions.enumerated().map { place, call in
            guard !cycle.isEmpty else { return call.steps }
            let (arrival, departure) = (cycle[(place + cycle.count - 1) % cycle.count], cycle[place])
            let places = Set(arrival.places.suffix(1) + departure.places.prefix(1))
            return places.isEmpty ? call.steps : places.sorted().map { call.steps[$0] }
        }
    }

    // MARK: The proof

    /// A sentence for each transaction, and then for each step of the cycle.
    package var sentences: [Sentence] {
        let introductions = transactions.enumerated().map { place, call -> Sentence in
            let node: Sentence = call.node == Call.unnamedNode ? "" : " at \(node: call.node)"
            let outcome =
                switch call.outcome {
                case .acknowledged: "commits"
                case .unknown: "has an unknown outcome"
                case .refused, .mismatch: "is refused"
                }
            // The client's own words may show that it has taken a timeout for a refusal.
            let isTelling = !call.isAcknowledged && !call.answer.text.isEmpty
            let reason: Sentence = isTelling ? " (\(call.answer.sentence))" : ""
            return "transaction \(label(place))\(node) \(outcome)\(reason): \(lines(of: call).joined(separator: ", "))"
        }
        return (introductions + cycle.indices.map { Sentence(sentence($0)) }).map(\.onOneLine)
    }

    /// Without a cycle, a list itself is the proof, so more of it is shown.
    private func lines(of call: Call) -> [String] {
        cycle.isEmpty ? call.stepList.texts(maxValues: 32) : call.stepList.texts()
    }

    private func sentence(_ place: Int) -> String {
        let order = cycle[place].sentence(label(place), label(place + 1))
        guard restsOnConflict, cycle[place].kind == .conflict else { return order }
        return "\(order); both appended to that key, so they must not overlap"
    }

    private func label(_ place: Int) -> String {
        let (letters, place) = (Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ"), place % transactions.count)
        return transactions.count <= letters.count ? String(letters[place]) : "T\(place + 1)"
    }

    package var json: JSONValue {
        let members = transactions.enumerated().map { place, call in
            call.json().adding("label", .string(label(place))).adding("lines", .strings(lines(of: call)))
        }
        let edges = cycle.enumerated().map { place, dependency -> JSONValue in
            [
                "from": .string(label(place)), "to": .string(label(place + 1)),
                "kind": .string(dependency.kind.abbreviation), "key": .optional(dependency.key, JSONValue.string),
                "places": .array(dependency.places.map { .integer($0) }), "text": .string(sentence(place)),
            ]
        }
        return [
            "name": .string(name.common), "formal": .optional(name.formal, JSONValue.string),
            "keeps": .optional(keptLevel?.rawValue, JSONValue.string), "transactions": .array(members),
            "cycle": .array(edges),
        ]
    }
}
