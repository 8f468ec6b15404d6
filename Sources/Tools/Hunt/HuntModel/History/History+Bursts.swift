import Basics
import ControlAPI
import HuntStories

/// Sums up the bursts of a life.
extension History {
    /// How many writes of bursts a condensed history keeps as witnesses.
    private static let maxWitnessesInBursts = 3

    /// The longest of the ``burstTimes``.
    package var burstTime: Duration { burstTimes.max() ?? .zero }

    /// How long each burst took, from its first write to its last answer. This ignores bursts with `at once`.
    package var burstTimes: [Duration] {
        bursts.filter { $0[0].step?.isAtOnce != true }.compactMap(Self.period).map { $0.upperBound - $0.lowerBound }
    }

    private var bursts: [[Call]] {
        Dictionary(grouping: calls.filter(\.isOfBurst), by: \.step).values.sorted(on: \.[0].began)
    }

    static func period(of calls: [Call]) -> ClosedRange<Duration>? {
        calls.map(\.began).min().map { $0...(calls.map(\.ended).max() ?? $0) }
    }

    /// Returns the history with one call in the place of each burst, for people to read.
    ///
    /// - Parameter witnesses: the first few that belong to a burst stay, with the reads of their keys.
    package func condensed(keeping witnesses: [Call] = [], writes: CheckerNeeds.Writes) -> History {
        let count = holdsLists ? witnesses.count : Self.maxWitnessesInBursts
        let kept = witnesses.filter(\.isOfBurst).prefix(count).map { witness in
            var single = witness
            single.step = nil
            return single
        }
        let hidden = Set(calls.keysOfBursts).subtracting(
            (kept + witnesses.filter(\.isRead)).flatMap(\.steps).map(\.key)
        )
        var history = self
        history.calls = calls.filter { !$0.isOfBurst } + kept + bursts.compactMap { Self.summary(of: $0, writes) }
        history.after.removeAll { hidden.contains($0.key) }
        return history
    }

    /// Returns a call at the node that has acknowledged the most writes of a burst.
    private static func summary(of burst: [Call], _ writes: CheckerNeeds.Writes) -> Call? {
        guard let period = period(of: burst) else { return nil }
        let acknowledged = burst.filter(\.isAcknowledged)
        let nodes = acknowledged.map(\.node).counted.sorted(on: { (-$0.value, $0.key) }, by: <).map(\.key)
        let count = burst.count { $0.outcome != .refused }
        let (verb, noun) =
            switch writes {
            case .add, .replace: ("write", "value")
            case .count: ("send", "increment")
            case .identify: ("ask for", "id")
            }
        let told = acknowledged.count == count ? "all" : acknowledged.isEmpty ? "none" : "\(acknowledged.count)"
        var answer = NodeAnswer(
            acknowledged.isEmpty ? .unknown : .acknowledged,
            sentence: .few((nodes.isEmpty ? [burst[0].node] : nodes).map { .node($0) })
        )
        answer.gist =
            burst[0].step?.transactions.map {
                .init(asked: $0.deed(count: burst.count), told: "\(acknowledged.count) committed")
            }
            ?? .init(
                asked: "\(verb) \(ReadableText.count(count, noun))",
                told: "\(count == 0 ? "none" : told) acknowledged"
            )
        var call = Call(
            .write(burst[0].value ?? ""),
            key: ClientRequest.key(1),
            node: nodes.first ?? burst[0].node,
            time: period,
            answer
        )
        call.step = burst[0].step
        return call
    }
}

extension [Call] {
    /// The keys that bursts have used, besides the first.
    package var keysOfBursts: [String] {
        filter(\.isOfBurst).flatMap(\.steps).map(\.key).filter { $0 != ClientRequest.key(1) }.distinct
    }
}
