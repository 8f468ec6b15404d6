import ControlAPI
import HuntStories

/// Counts how often each kind of trigger has fired, so that the search can avoid those that rarely do.
package struct Aims: Sendable {
    private struct Aim: Hashable {
        let type: String?
        let from: Title?
        let call: FileCall?

        init(_ trigger: Fault.Trigger) {
            type = trigger.type
            from = trigger.from
            call = trigger.fileCall
        }
    }

    private var counts: [Aim: (tries: Int, hits: Int)] = [:]

    package mutating func learn(from history: History, of story: Story) {
        let begun = Set(history.faults.map(\.active.fault))
        for fault in story.faults {
            guard let aim = fault.trigger.map(Aim.init) else { continue }
            counts[aim, default: (0, 0)].tries += 1
            if begun.contains(fault) { counts[aim]?.hits += 1 }
        }
    }

    /// Returns the estimated chance that a trigger fires. The estimate is 1 until a similar trigger has missed.
    package func chance(of trigger: Fault.Trigger) -> Double {
        counts[Aim(trigger)].map { Double($0.hits + 1) / Double($0.tries + 1) } ?? 1
    }
}
