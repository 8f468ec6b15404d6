import Basics
import ControlAPI
import HuntStories

/// Remembers the calls that the nodes have made on their files, and for each a small story that causes it.
package struct FileCensus: Sendable {
    /// A story with more writes has them in a burst.
    private static let maxSingleWrites = 30

    package struct Entry: Sendable {
        package let call: FileCall
        package let cause: Story
        /// How often the nodes have made the call in that story.
        package let count: Int
        /// How many writes had been acknowledged before the first.
        package let writes: Int
        /// The number of lives with such a call.
        package fileprivate(set) var lives = 0

        package var needsOnlyBurst: Bool { cause.volume > 0 && cause.faults.isEmpty }
        /// The sort key of the story that causes the call. Faults weigh more than writes, because they repeat badly.
        fileprivate var size: (bursts: Int, faults: Int, volume: Int, steps: Int) {
            (cause.volume.signum(), cause.faults.count, cause.volume, cause.stepCount)
        }
    }

    /// The rarest first.
    package private(set) var entries: [Entry] = []

    /// - Parameters:
    ///   - counts: with times that count from the beginning of the story.
    ///   - aims: how often each trigger has fired. If the stored story rarely causes its call, this one replaces it.
    package mutating func learn(
        _ counts: [(call: FileCall, count: Int, first: Duration)],
        from story: Story,
        _ history: History,
        _ aims: Aims
    ) {
        // Ignore the calls that follow the write after healing, because the traps are disarmed by then.
        let end = (history.calls + history.after).first { $0.step == nil && !$0.isRead }?.began
        for (call, count, first) in counts where first < end ?? .seconds(Int.max) {
            var entry = Self.entry(for: call, count: count, first: first, story, history)
            if let place = entries.firstIndex(where: { $0.call == call }) {
                let known = entries.remove(at: place)
                let works = aims.chance(of: call) >= 0.5
                if works, known.size <= entry.size { entry = known }
                entry.lives = known.lives
            }
            entry.lives += 1
            entries.append(entry)
        }
        entries = entries.sorted(on: { ($0.lives, $0.count) }, by: <)
    }

    /// If only writes have come before a call, the cause is a few more writes than those, one after the other. That repeats
    /// better than a story with faults and times.
    private static func entry(for call: FileCall, count: Int, first: Duration, _ story: Story, _ history: History)
        -> Entry
    {
        let acknowledged = history.calls.filter { !$0.isRead && $0.isAcknowledged }
        let writes = acknowledged.count { $0.ended <= first }
        guard history.faults.allSatisfy({ $0.time.lowerBound > first }), let node = acknowledged.first?.step?.node,
            writes <= maxSingleWrites || story.volume > 0
        else { return Entry(call: call, cause: story, count: count, writes: writes) }
        let requests =
            writes <= maxSingleWrites
            ? (1...writes + 2).map { ClientRequest(at: $0, value: "v\($0)", node: node, isAwaited: true) }
            : [
                ClientRequest(
                    at: 0,
                    burstOf: min(story.volume, Volume.enough(for: writes)),
                    node: node,
                    isAwaited: true
                )
            ]
        let cause = Story(nodes: story.nodes, requests: requests).changed { $0.oldCommand = story.oldCommand }
        return Entry(
            call: call,
            cause: cause,
            count: max(1, min(count, count * cause.writeCount / acknowledged.count)),
            writes: writes
        )
    }

    package var hasSnapshotOfBurst: Bool { entries.contains(where: \.needsOnlyBurst) }

    /// The numbers of writes after which the nodes have done something to their files that no small story causes, and 1
    /// if even such a story makes them replace files.
    package var thresholds: [Int] {
        entries.filter(\.needsOnlyBurst).map(\.writes).distinct
            + (entries.contains { $0.cause.volume == 0 && $0.writes > 0 && $0.call.operation == .rename } ? [1] : [])
    }
}
