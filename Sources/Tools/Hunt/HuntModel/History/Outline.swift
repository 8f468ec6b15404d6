import Basics
import ControlAPI
import HuntStories

/// Tells a life in a limited number of lines, by leaving out the steps that are least likely to have caused its breach.
///
/// One line stands for each run of omitted steps, so that the reader still sees where something else has happened.
package struct Outline {
    /// How much a sentence matters, the most important first.
    private enum Rank: Int {
        /// The fault that has most likely taken the data.
        case culprit
        case witness
        /// What the culprit has taken from the files.
        case loss
        /// Another fault that destroys data, a step whose effect can show much later, or a crash.
        case farReaching
        case fault
        case detail
    }

    /// Of more witnesses, the first and the latest ones are told.
    private static let maxWitnesses = 5

    private let history: History
    private let breach: Breach
    private let all: [ToldStep]

    private init(_ history: History, _ breach: Breach, _ all: [ToldStep]) {
        self.history = history
        self.breach = breach
        self.all = all
    }

    /// Returns the steps that led to a breach, in at most `lines` sentences. If there are more steps than that, each run
    /// of less important ones is replaced by a count, such as "… 4 writes".
    package static func sentences(
        of history: History,
        upTo breach: Breach,
        writes: CheckerNeeds.Writes,
        within lines: Int
    ) -> [ToldStep] {
        func steps(singlesOut: Bool) -> [ToldStep] {
            history.sentences(witnesses: breach.witnesses, writes: writes, singlesOut: singlesOut)
                .filter { $0.at <= breach.time ?? $0.at }
        }
        let whole = steps(singlesOut: false)
        return whole.count <= lines ? whole : Outline(history, breach, steps(singlesOut: true)).sentences(within: lines)
    }

    private func sentences(within lines: Int) -> [ToldStep] {
        var chosen: Set<Int> = []
        for place in candidates {
            // An effect would be read as that of another fault.
            if let fault = all[place].topic.explainedFault, !chosen.contains(where: { all[$0].topic == .fault(fault) })
            {
                continue
            }
            if told(chosen.union([place])).count <= lines { chosen.insert(place) }
        }
        return told(chosen)
    }

    /// Returns the chosen sentences, with a line for each run of the others.
    private func told(_ chosen: Set<Int>) -> [ToldStep] {
        var result: [ToldStep] = []
        var start = 0
        for place in chosen.sorted() + [all.count] {
            if let text = summary(of: all[start..<place]) { result.append(ToldStep(at: all[start].at, Sentence(text))) }
            if place < all.count { result.append(all[place]) }
            start = place + 1
        }
        return result
    }

    /// Returns nil if the sentences tell no step, but only the effects and ends of faults.
    private func summary(of run: ArraySlice<ToldStep>) -> String? {
        var nouns: [String] = []
        for sentence in run {
            switch sentence.topic {
            case .fault(let place): nouns.append(history.faults[place].kind.noun)
            case .requests(let writes, let reads):
                nouns += repeatElement("write", count: writes) + Array(repeatElement("read", count: reads))
            case .witness: nouns.append("request")
            case .burst: nouns.append("burst")
            case .crash: nouns.append("crash report")
            case .effect, .ending, .remark: break
            }
        }
        let counts = nouns.counted
        return nouns.isEmpty
            ? nil : "… " + ReadableText.list(nouns.distinct.map { ReadableText.count(counts[$0] ?? 0, $0) })
    }

    // MARK: What matters

    /// The places of the sentences that may be told, the most important first.
    private var candidates: [Int] {
        let witnesses = all.indices.filter { all[$0].topic == .witness }
        let told = Set(witnesses.prefix(1) + witnesses.suffix(Self.maxWitnesses - 1))
        let (culprit, moment) = (culprit, moment)
        let ranked = all.indices.compactMap { place -> (place: Int, rank: Rank, distance: Duration)? in
            let sentence = all[place]
            let rank: Rank?
            switch sentence.topic {
            case .witness: rank = told.contains(place) ? .witness : nil
            case .fault(let fault): rank = fault == culprit ? .culprit : self.rank(of: history.faults[fault])
            case .effect(let fault): rank = fault == culprit ? .loss : .detail
            case .burst, .crash, .remark: rank = .farReaching
            case .ending, .requests: rank = nil
            }
            var time = sentence.at...sentence.at
            if case .fault(let fault) = sentence.topic { time = history.faults[fault].time }
            let distance = max(.zero, time.lowerBound - moment.upperBound, moment.lowerBound - time.upperBound)
            return rank.map { (place, $0, distance) }
        }
        return ranked.sorted(on: { ($0.rank.rawValue, $0.distance, $0.place) }, by: <).map(\.place)
    }

    /// When the requests that the verdict names were made, or else the fault before the breach.
    private var moment: ClosedRange<Duration> {
        let during = breach.witnesses.filter { $0.step != nil }
        let preceding = history.faults.first { $0.active.fault == breach.precedingFault }
        let end = history.healed ?? breach.time ?? .zero
        return during.last?.time ?? preceding?.time ?? end...end
    }

    /// The first fault after the named write that has destroyed data. Without one, it is the last such fault before the
    /// write, because a node that has lost its state may drop later writes too. Kills count if no fault has destroyed any.
    private var culprit: Int? {
        let faults = history.faults
        let effective = faults.indices.filter { faults[$0].hadEffect }.sorted(on: { faults[$0].time.lowerBound })
        let destructive = effective.filter { faults[$0].hasDestroyedData }
        let suspects = destructive.isEmpty ? effective.filter { faults[$0].kind.kills } : destructive
        let quoting = suspects.first { place in
            faults[place].losses.contains { loss in
                NodeAnswer.words(of: loss.text ?? "").contains { breach.values.first == String($0) }
            }
        }
        let written = breach.witnesses.first { !$0.isRead }?.began
        return quoting ?? suspects.first { faults[$0].time.upperBound >= written ?? .seconds(Int.max) } ?? suspects.last
    }

    /// Returns nil for a fault that the program cannot have noticed. A failed command may have done part of its work.
    private func rank(of fault: PastFault) -> Rank? {
        guard fault.hadEffect || fault.kind == .command else { return nil }
        let reachesFar =
            fault.hasDestroyedData || fault.kind.isLasting || fault.kind == .command
            || fault.active.fault.fileCall != nil || fault.kind.kills && fault.active.nodes.count > 1
        return reachesFar ? .farReaching : .fault
    }
}

extension PastFault {
    fileprivate var hasDestroyedData: Bool { !losses.isEmpty || kind == .wipe || kind == .leave }
}

extension ToldStep.Topic {
    fileprivate var explainedFault: Int? { if case .effect(let fault) = self { fault } else { nil } }
}
