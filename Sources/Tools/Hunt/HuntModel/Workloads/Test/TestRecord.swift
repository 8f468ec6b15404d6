import Basics
import ControlAPI
import HuntStories
import JSON

/// What the clients of `maelstrom test` have asked and heard, and the verdict on it.
package struct TestRecord: Sendable {
    /// The requests of one type.
    package struct Tally: Sendable {
        package var requests = 0
        /// Those whose reply was no error.
        package var successes = 0
        /// Those whose reply the checker can use, such as a compare-and-set that has found another value.
        package var useful = 0
        package var unanswered = 0
        /// The first that has failed.
        var failure: Call?
        /// Those that may or may not have had an effect.
        package var indefinite = 0
        /// The messages between clients and nodes, in both directions.
        package var messages = 0

        fileprivate mutating func add(_ call: Call) {
            let isSuccess = call.isAcknowledged && call.answer.roundTrips.last?.success != nil
            requests += 1
            if isSuccess { successes += 1 } else { failure = failure ?? call }
            if call.isAcknowledged || call.outcome == .mismatch { useful += 1 }
            if !call.answer.isFromNode { unanswered += 1 }
            if call.outcome == .unknown, !call.isRead { indefinite += 1 }
            messages += call.answer.roundTrips.reduce(0) { $0 + ($1.reply == nil ? 1 : 2) }
        }
    }

    package private(set) var workload: any MaelstromWorkload
    package var history = History()
    package private(set) var tallies: [String: Tally] = [:]
    /// Nil unless the nodes hold a set.
    package private(set) var latencies: StableLatencies?
    /// The breach of the first reply that has a whole number in the form of a floating-point one.
    private(set) var misspeltNumber: Breach?
    private var random: SeededGenerator

    package init(_ workload: any MaelstromWorkload, seed: UInt64) {
        (self.workload, random) = (workload, SeededGenerator(seed: seed))
        if workload.checker.needs.lastingWrites { latencies = StableLatencies() }
        history.holdsLists = workload.checker.needs.transactions
    }

    package var requestCount: Int { tallies.values.reduce(0) { $0 + $1.requests } }
    package var successCount: Int { tallies.values.reduce(0) { $0 + $1.successes } }

    /// The tallies with one final read for each node, as Maelstrom counts.
    package var talliesWithFinalReads: [String: Tally] {
        guard workload.countsFinalReads else { return tallies }
        let type = workload.request(for: .read, key: ClientRequest.key(1)).type
        return Dictionary(grouping: history.after, by: \.node).values.reduce(into: tallies) {
            $0[type, default: Tally()].add($1[0])
        }
    }

    package mutating func draw(for client: Int) -> Request {
        let request = workload.draw(for: client, using: &random)
        latencies?.asked(request.operation)
        return request
    }

    /// Takes a call from before the final reads.
    package mutating func add(_ call: Call, for request: Request) {
        tallies[request.type, default: Tally()].add(call)
        workload.saw(call)
        latencies?.saw(call)
        // The reads of a set would take memory in the square of the test's length, and only the final ones are checked.
        let isWitness = noteMisspeltNumber(in: call)
        if latencies == nil || !call.isRead || !call.isAcknowledged || isWitness { history.calls.append(call) }
    }

    /// Replaces the final reads.
    package mutating func looked(_ reads: [Call]) {
        history.after = reads
        for read in reads {
            latencies?.saw(read)
            _ = noteMisspeltNumber(in: read)
        }
    }

    /// Returns whether the call is the first with a number such as 5.0. The checkers take that for 5, but Maelstrom does not.
    private mutating func noteMisspeltNumber(in call: Call) -> Bool {
        guard misspeltNumber == nil else { return false }
        for trip in call.answer.roundTrips {
            // An id may be any JSON, and of an error Maelstrom needs only the reference.
            for member in trip.reply?.object?.members ?? []
            where member.key == "in_reply_to" || trip.success != nil && member.key != "id" {
                guard let (text, integer) = member.value.misspeltInteger else { continue }
                let sentence: Sentence =
                    "\(node: call.node) has answered the request `\(trip.request["type"]?.string ?? "")` "
                    + "with a reply that has the number \(text) in the field `\(member.key)`. "
                    + "Maelstrom treats \(text) and \(integer) as different values, "
                    + "so write whole numbers without a decimal point or an exponent"
                misspeltNumber = Breach(of: Self.numbers, .safety, sentence, witnesses: [call])
                return true
            }
        }
        return false
    }

    /// Returns the verdict of the workload's checker, with Maelstrom's leniency if it is a breach.
    package func verdictOfChecker() -> Verdict {
        let verdict = workload.checker.verdict(on: Observation(history))
        return verdict.breach.map { .broken(workload.comparedWithMaelstrom($0, in: history)) } ?? verdict
    }

    /// Returns the breach if a type of request has never succeeded, or if too few requests have.
    ///
    /// - Parameter availability: the share of the requests that have to succeed.
    package func unavailability(below availability: Double) -> Breach? {
        let types = tallies.sorted(on: \.key)
        if let (type, tally) = types.first(where: { $0.value.useful == 0 }), let call = tally.failure {
            let text: Sentence =
                "no `\(type)` request has succeeded in \(ReadableText.count(tally.requests, "attempt")) "
                + "(\(node: call.node): \(call.answer.sentence))"
            return Breach(of: Self.availability, .safety, text, witnesses: [call])
        }
        if let breach = failingFollowUp { return breach }
        guard Double(successCount) < availability * Double(requestCount),
            let call = types.compactMap(\.value.failure).min(by: { $0.began < $1.began })
        else { return nil }
        let due = availability == 1 ? "all" : "\(ReadableText.trimmed(100 * availability)) %"
        let text: Sentence =
            "\(requestCount - successCount) of \(ReadableText.count(requestCount, "request")) failed, although \(due) had to succeed (\(node: call.node): \(call.answer.sentence))"
        return Breach(of: Self.availability, .safety, text, witnesses: [call])
    }

    /// The breach if a type of message that only follows others, such as the commit after a poll, has never succeeded.
    private var failingFollowUp: Breach? {
        let followed = history.calls.filter { $0.answer.roundTrips.count > 1 }
        guard let call = followed.first, let type = call.answer.roundTrips[1].request["type"]?.string,
            followed.allSatisfy({ $0.answer.roundTrips[1].success == nil })
        else { return nil }
        let text: Sentence =
            "no `\(type)` request has succeeded in \(ReadableText.count(followed.count, "attempt")) "
            + "(\(node: call.node): \(call.answer.sentence))"
        var breach = Breach(of: Self.availability, .safety, text, witnesses: [call])
        breach.leniency =
            "Maelstrom treats `\(type)` as part of the request before it, "
            + "and so has no separate check that `\(type)` ever succeeds"
        return breach
    }

    /// The name of the promise that ``unavailability(below:)`` checks.
    package static let availability = "availability"
    /// The name of the promise that a ``misspeltNumber`` breaks.
    package static let numbers = "numbers"
}

extension JSONValue {
    /// The first whole number in this value that has a fraction or an exponent.
    fileprivate var misspeltInteger: (text: String, integer: Int64)? {
        switch self {
        case .number(let number): Int64(number.text) == nil ? number.integer.map { (number.text, $0) } : nil
        case .array(let elements): elements.lazy.compactMap(\.misspeltInteger).first
        case .object(let object): object.members.lazy.compactMap(\.value.misspeltInteger).first
        case .null, .bool, .string: nil
        }
    }
}
