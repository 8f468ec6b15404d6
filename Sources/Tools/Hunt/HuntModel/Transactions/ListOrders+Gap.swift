import Basics
import ControlAPI
import HuntStories

/// A history without anomalies proves nothing if the transactions that could show one have all failed, for example
/// because of a bug in the client.
extension ListOrders {
    /// The kinds of transaction that dirty writes, lost updates and read skew need.
    private static let neededKinds: [(steps: String, includes: @Sendable (Call) -> Bool)] = [
        ("an append and at least one more step", { $0.steps.count > 1 && !$0.isRead }),
        ("both a read and an append", { !$0.isRead && $0.steps.contains(where: \.isRead) }),
        ("two reads", { $0.steps.count(where: \.isRead) > 1 }),
    ]
    /// Fewer failures of one kind may be chance, or the very point of a small, handwritten history.
    private static let minFailures = 10

    /// Why these transactions could not have shown an anomaly; nil if they could.
    var gap: Sentence? {
        if let reason = failedStep ?? failedKind { return reason }
        let hasRead = calls.contains { $0.isAcknowledged && $0.steps.contains(where: \.isRead) }
        guard hasRead else { return "no committed transaction includes a read" }
        let hasAppend = calls.indices.contains { isCommitted[$0] && !calls[$0].isRead }
        return hasAppend ? nil : "no append is known to have committed"
    }

    /// Describes a repeated `txn` step of the story that has always failed. A single failure may be the story's aim.
    private var failedStep: Sentence? {
        for shape in calls.compactMap(\.step?.transactions).distinct where !shape.isRandom {
            let failed = failures { $0.step?.transactions == shape }
            guard failed.count > 1, let first = failed.first else { continue }
            let reason = Self.note(onFirstAttempt: first)
            return "your program did not acknowledge any of the transactions of the form \"\(shape.text)\"\(reason)"
        }
        return nil
    }

    private var failedKind: Sentence? {
        for kind in Self.neededKinds {
            let failed = failures(where: kind.includes)
            guard let first = failed.first, first.isOfBurst || failed.count >= Self.minFailures else { continue }
            let reason = Self.note(onFirstAttempt: first)
            return "your program did not acknowledge any of the transactions that contain \(kind.steps)\(reason)"
        }
        return nil
    }

    private static func note(onFirstAttempt call: Call) -> Sentence {
        let answer = call.answer.sentence
        return answer.isEmpty ? "" : ". The first of them failed with the error `\(answer)`"
    }

    /// Returns the matching calls if all have failed, and otherwise nothing. A transaction without an answer has
    /// succeeded if it only appends and others have read its values.
    private func failures(where matches: (Call) -> Bool) -> [Call] {
        let hasSuccess = zip(calls, isCommitted).contains { call, isCommitted in
            matches(call) && (call.isAcknowledged || isCommitted && !call.steps.contains(where: \.isRead))
        }
        return hasSuccess ? [] : calls.filter(matches)
    }
}
