import Basics
import ControlAPI
import HuntModel
import HuntStories

/// Learns a program's habits from a cluster without faults, so that the hunt does not mistake them for bugs.
///
/// If an answer is ambiguous, this type assumes that the program is correct, and suggests a line for hunt.yaml.
package struct SurveyFindings: Sendable {
    /// No story has enough writes to make a faster program fall behind.
    private static let minSlowWrite: Duration = .milliseconds(50)

    package var profile: Profile
    package private(set) var notes: [Sentence] = []
    private let needs: CheckerNeeds
    private let traits: DialectTraits
    /// The values of the survey that may have been stored.
    private var written: Set<String> = []

    package init(_ profile: Profile, _ needs: CheckerNeeds, _ traits: DialectTraits) {
        (self.profile, self.needs, self.traits) = (profile, needs, traits)
    }

    package var wantsValues: Bool {
        needs.finalReads && needs.writes.storesValues && (!traits.hasExactReads || traits.isDescribed)
    }

    package var wantsPace: Bool { profile.writeTime >= Self.minSlowWrite }

    /// Learns the program's pace from writes that were sent together. If one has timed out, they have waited for each other.
    package mutating func sawWritesAtOnce(_ writes: [Call]) {
        let ends = writes.filter(\.isAcknowledged).map(\.ended).sorted()
        if writes.contains(where: { $0.outcome == .unknown && !$0.answer.isFromNode }) {
            profile.writePace = profile.writeTime
        } else if ends.count > 1 {
            profile.writePace = min(profile.writeTime, (ends[ends.count - 1] - ends[0]) / (ends.count - 1))
        }
    }

    package func showsNew(_ read: Call) -> Bool { !written.isDisjoint(with: read.answer.values) }

    package mutating func sawMissingKey(_ read: Call, besides successes: [Call] = []) throws(Flaw) {
        if traits.usesClientProgram {
            let advice = #"For a missing key, the client must answer {"outcome":"acknowledged","values":[]}"#
            throw Flaw(problem: "your client fails when it reads a key that does not exist", call: read, advice: advice)
        }
        profile.missingKeyAnswer = read.answer
        note(
            "a read of a missing key fails (\(read.answer.sentence))",
            "if this error always has that meaning",
            "missing",
            read,
            successes
        )
    }

    /// Returns how each node usually answers, so that one timeout or one busy moment does not decide.
    ///
    /// - Parameter rounds: each has one read at each node. If all nodes have answered in the last one, it alone counts.
    package static func usualReads(in rounds: [[Call]]) -> [Call] {
        guard let last = rounds.last, !last.allSatisfy(\.isAcknowledged) else { return rounds.last ?? [] }
        return last.indices.map { place in
            let reads = rounds.map { $0[place] }
            let isServed = 2 * reads.count(where: \.isAcknowledged) > reads.count
            return reads.last { $0.isAcknowledged == isServed && $0.answer.isFromNode } ?? last[place]
        }
    }

    /// Learns which nodes serve reads. Call this after ``sawMissingKey(_:besides:)``.
    ///
    /// Some programs give the same error for a missing key and at a follower. Unless the user has said that followers
    /// refuse reads, a node with that error counts as one that lacks the data.
    package mutating func sawReads(_ reads: [Call], mayFollowersRefuse: Bool = false) {
        let failed = reads.filter { !$0.isAcknowledged }
        let isHabit = failed.allSatisfy {
            $0.answer.isFromNode && (mayFollowersRefuse || profile.missingKeyAnswer?.resembles($0.answer) != true)
        }
        guard let refusal = failed.first, isHabit else { return }
        profile.habits.insert(.readsAtLeaderOnly)
        let verb = failed.count == 1 ? "serves" : "serve"
        notes.append(
            "\(Sentence.few(failed.map { .node($0.node) })) \(verb) no reads (\(refusal.answer.sentence)), "
                + "so the hunt checks only the nodes that do"
        )
    }

    /// Checks that a compare-and-set succeeds with the right value only.
    package mutating func sawComparisons(wrong: Call, right: Call) throws(Flaw) {
        if wrong.isAcknowledged {
            let advice =
                "The hunt may have mistaken a rejection for a success. In hunt.yaml, add `mismatch:` to `cas`, with a "
                + "pattern for the answer that a node gives when the key does not have the expected value"
            throw Flaw(
                problem: "a compare-and-set (`cas`) succeeds although the key does not have the expected value",
                call: wrong,
                advice: advice
            )
        }
        if wrong.outcome != .mismatch {
            note(
                "a compare-and-set (`cas`) that expects the wrong value fails (\(wrong.answer.sentence))",
                "if this error always has that meaning",
                "mismatch",
                wrong,
                [right]
            )
        }
        guard right.isAcknowledged else {
            throw Flaw(problem: "a compare-and-set (`cas`) fails although the key has the expected value", call: right)
        }
    }

    /// Learns whether one node leads, and how the others answer.
    package mutating func sawWrites(_ survey: SurveyWrites) {
        let writes = Array(survey.rounds.joined())
        profile.hasLeader = survey.hasLeader
        if traits.isAdjustable, let id = writes.lazy.flatMap(\.answer.values).first { sawID(id) }
        if profile.hasLeader,
            let write = survey.rounds.last?.first(where: { $0.outcome == .unknown && $0.answer.isFromNode })
        {
            let finding: Sentence =
                "a write at a follower fails (\(write.answer.sentence)), and the hunt assumes that it may still take effect"
            note(finding, "if such a write never takes effect", "no", write, writes)
        }
        for write in writes { sawWrite(write) }
    }

    package mutating func sawWrite(_ write: Call) {
        if write.isAcknowledged { profile.writeTime = min(profile.writeTime, write.ended - write.began) }
        if write.outcome != .refused, let value = write.operation.value { written.insert(value) }
    }

    /// Notes an id with several numbers. If one of them is a time, no id ever repeats.
    private mutating func sawID(_ id: String) {
        guard NodeAnswer.words(of: id).count(where: { $0.contains(where: \.isNumber) }) > 1 else { return }
        let quote = ReadableText.onOneLine(String(id.prefix(NodeAnswer.maxTextLength)))
        notes.append(
            "the hunt uses the whole answer \"\(quote)\" as the id. "
                + "If the id is only a part of it, add `each` to `write` in hunt.yaml"
        )
    }

    /// Learns how a read shows the values of several writes.
    package mutating func sawValues(_ reads: [Call], earlier: Set<String>) throws(Flaw) {
        if needs.writes == .replace, let read = reads.first(where: { $0.answer.values.count > 1 }) {
            let remedy =
                traits.hasExactReads
                ? "Make the client return only" : "In hunt.yaml, add `each` to `read`, with a pattern that matches only"
            let advice =
                "\(remedy) the current value. If each write adds a value instead of replacing it, set "
                + "`keep: acknowledged`"
            throw Flaw(problem: "a read of one key shows several values", call: read, advice: advice)
        }
        if !traits.hasExactReads,
            let read = reads.first(where: { Set($0.answer.values).count < $0.answer.values.count })
        {
            profile.habits.insert(.repeatsValues)
            let reason: Sentence =
                "a read shows a value several times (\(read.answer.sentence)), so the hunt cannot check for duplicates"
            if needs.writes == .add { cannotCheck(.duplicates, because: reason) }
        }
        if !traits.hasExactReads, let word = reads.flatMap(\.answer.values).first(where: { !ClientRequest.isValue($0) })
        {
            profile.habits.insert(.showsOtherWords)
            let reason: Sentence =
                "the pattern `each` also matches \(ReadableText.onOneLine(word)), "
                + "so the hunt may miss values that nobody wrote"
            if needs.lastingWrites { cannotCheck(.otherValues, because: reason) }
        }
        let current = reads.filter(showsNew).map(\.answer.values)
        guard traits.isDescribed, let read = reads.last(where: showsNew), current.allSatisfy(earlier.isDisjoint) else {
            return
        }
        if needs.transactions {
            let advice = "Make the client add the value to the end of the list, and read the whole list"
            throw Flaw(problem: "an append replaces the value before it", call: read, advice: advice)
        }
        guard needs.lastingWrites else { return }
        profile.habits.insert(.replacesValues)
        let effect =
            traits.writesKeys ? "each write gets a key of its own" : "the nodes have to keep only the latest value"
        notes.append(
            "a write replaces the value before it, so \(effect)"
                + "; to check that reads return the latest write, set `keep: register` in hunt.yaml"
        )
    }

    private mutating func cannotCheck(_ part: PassRule.Part, because reason: Sentence) {
        profile.uncheckedParts[part] = reason
        notes.append(reason)
    }

    private mutating func note(_ finding: Sentence, _ condition: String, _ key: String, _ call: Call, _ others: [Call])
    {
        let successes = others.filter(\.isAcknowledged).map(\.answer)
        let line = traits.isAdjustable ? call.answer.matchingLine(key, unlike: successes) : nil
        let remedy = line.map { "; \(condition), add `\($0)` to `\(call.operation.name)` in hunt.yaml" }
        notes.append(finding + Sentence(remedy ?? ""))
    }
}
