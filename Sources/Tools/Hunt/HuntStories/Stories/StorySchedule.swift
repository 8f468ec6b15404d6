/// The steps of a life that are still to come, in the order of their times.
package struct StorySchedule: Sendable {
    /// A step refers to a fault by its index in the story's faults.
    package enum Step: Equatable, Sendable {
        /// Counts recent messages, to decide which nodes the titles `busiest` and `quietest` mean.
        case rank
        /// Begins to record what the nodes do.
        case watch
        case request(ClientRequest)
        case arm(Int, Fault.Trigger)
        case awaitMessage(Int, Milliseconds)
        case disarm(Int)
        case begin(Int, HeldMessage?)
        case end(Int)
    }

    private var steps: [(at: Milliseconds, step: Step)] = []

    /// Plans all rounds of a story.
    package init(_ story: Story) {
        for start in story.ranksTraffic ? story.roundStarts : [] { add(.rank, at: start) }
        let story = story.unrolled
        for (index, fault) in story.faults.enumerated() {
            add(fault.trigger.map { .arm(index, $0) } ?? .begin(index, nil), at: fault.at)
        }
        for request in story.requests { add(.request(request), at: request.at) }
    }

    package var next: (at: Milliseconds, step: Step)? { steps.first }

    package func contains(_ step: Step) -> Bool { steps.contains { $0.step == step } }

    /// Adds a step behind the others of its time.
    package mutating func add(_ step: Step, at time: Milliseconds) {
        steps.insert((time, step), at: steps.firstIndex { $0.at > time } ?? steps.endIndex)
    }

    /// Adds a step before all others, at a time that is no later than theirs.
    package mutating func putFirst(_ step: Step, at time: Milliseconds) {
        steps.insert((min(time, next?.at ?? .max), step), at: 0)
    }

    package mutating func remove(_ step: Step) {
        if let place = steps.firstIndex(where: { $0.step == step }) { steps.remove(at: place) }
    }

    /// Removes the remaining requests and new faults, and moves the ends of active faults to the given time.
    package mutating func cutShort(at time: Milliseconds) {
        steps = steps.compactMap { _, step in
            switch step {
            case .rank, .watch, .request, .arm, .awaitMessage, .begin(_, nil): nil
            case .disarm, .begin, .end: (time, step)
            }
        }
    }
}
