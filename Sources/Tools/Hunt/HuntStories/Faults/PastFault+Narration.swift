import Basics
import ControlAPI
import Supervision

/// One line in the account of a life.
package struct ToldStep: Sendable {
    /// What the sentence tells. A fault is given by its place among the life's faults.
    package enum Topic: Equatable, Sendable {
        case fault(Int)
        /// What a power cut has taken, or what a race has let through.
        case effect(ofFault: Int)
        case ending(ofFault: Int)
        case requests(writes: Int, reads: Int)
        /// A request that the verdict names.
        case witness
        case burst, crash, remark
    }

    package let at: Duration
    package var text: Sentence
    package let topic: Topic

    package init(at: Duration, _ text: Sentence, _ topic: Topic = .remark) {
        self.at = at
        self.text = text
        self.topic = topic
    }
}

/// Describes the faults of a life.
extension [PastFault] {
    /// - Parameters:
    ///   - lastStart: when the last step of the life began.
    ///   - occasion: returns the words that open a fault's sentence.
    package func sentences(lastStart: Duration, occasion: (PastFault) -> Sentence) -> [ToldStep] {
        let beginnings = enumerated().flatMap { place, fault in
            let start = fault.time.lowerBound
            let losses = (fault.sentencesOnLosses + fault.sentencesOnSectors).map { (at: start, text: Sentence($0)) }
            return [ToldStep(at: start, occasion(fault) + fault.beginning, .fault(place))]
                + (losses + moves(of: fault)).map { ToldStep(at: $0.at, $0.text, .effect(ofFault: place)) }
        }
        // An end is worth a sentence only if something follows it, and no fault like it goes on.
        let ends = enumerated().filter { _, fault in
            let end = fault.time.upperBound
            if fault.kind.changesMembers { return true }
            // The sentence about a restart has already said that the node starts again.
            return end < lastStart && !fault.active.fault.isRestartInRace
                && !contains {
                    ($0.kind, $0.active.nodes) == (fault.kind, fault.active.nodes) && !$0.kind.holdsMessage
                        && $0.time.contains(end) && $0.time.upperBound > end
                }
        }
        return beginnings
            + ends.compactMap { place, fault in
                fault.ending.map { ToldStep(at: fault.time.upperBound, $0, .ending(ofFault: place)) }
            }
    }

    /// Returns a sentence for each run of moves in which a race has let one sender's messages through.
    private func moves(of fault: PastFault) -> [(at: Duration, text: Sentence)] {
        var runs: [(first: RaceRecord.Pass, receivers: [NodeName])] = []
        for pass in fault.race?.passes ?? [] where !mayBeLost(pass, in: fault) {
            guard let (first, receivers) = runs.last,
                (first.message.from, first.message.name) == (pass.message.from, pass.message.name),
                !contains(where: { (first.at...pass.at).contains($0.time.lowerBound) })
            else {
                runs.append((pass, [pass.message.to]))
                continue
            }
            if !receivers.contains(pass.message.to) { runs[runs.count - 1].receivers.append(pass.message.to) }
        }
        return runs.map { first, receivers in
            let subject: Sentence = "\(Sentence.possessive(of: first.message.from)) \(first.message.name)"
            let deed: Sentence = "\(subject) is let through to \(Sentence.list(receivers.map(Sentence.node)))"
            return (first.at, deed + (first.areSeveral ? ", together with what followed it" : ""))
        }
    }

    /// Returns whether another fault may have discarded the message before the race let it through.
    private func mayBeLost(_ pass: RaceRecord.Pass, in race: PastFault) -> Bool {
        contains { other in
            let from = pass.message.from
            let to = pass.message.to
            let isCut = other.kind.effect.contact == .cut && other.active.concerns(from: from, to: to)
            let isKill = other.kind.kills && other.active.nodes.contains(to) && !other.active.fault.isRestartInRace
            return (isCut || isKill) && other.time.overlaps(race.time.lowerBound...pass.at)
        }
    }
}

extension PastFault {
    private static let maxToldLosses = 4

    var beginning: Sentence { active.occasion + shortBeginning }

    /// The ``beginning`` without the clause about the message at which the fault has begun.
    var shortBeginning: Sentence {
        kind.beginning(active) + (kind == .command && !hadEffect ? ", without success" : "")
    }

    fileprivate var ending: Sentence? {
        kind.changesMembers && (isStuck || !hadEffect)
            ? "\(active.firstNode) does not finish its \(kind.name)" : active.ending
    }

    fileprivate var sentencesOnSectors: [String] {
        let files = losses.filter(\.isTornInsideSector).map(\.file)
        if files.isEmpty { return [] }
        return [
            "note: the simulated power cut stopped the write to \(ReadableText.few(files)) in the middle of a "
                + "sector. Real disks write whole sectors, so this failure may be impossible on real hardware. "
                + "To find out, change `torn \(active.amount)%` in the story to `torn \(active.amount)% at sectors`, "
                + "and see whether the story still fails"
        ]
    }

    fileprivate var sentencesOnLosses: [String] {
        if kind.losesWrites, losses.isEmpty { return ["no file loses anything"] }
        guard losses.count > Self.maxToldLosses else { return losses.map(\.sentence) }
        let rest = losses[(Self.maxToldLosses - 1)...].map(\.file)
        return losses.dropLast(rest.count).map(\.sentence) + ["\(ReadableText.few(rest)) lose data too"]
    }
}
