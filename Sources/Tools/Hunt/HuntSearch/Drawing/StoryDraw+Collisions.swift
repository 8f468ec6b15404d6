import Basics
import HuntModel
import HuntStories

extension StoryDraw {
    /// How long the reads go on, unless the program is slow.
    private static let collisionTime: Milliseconds = 500
    private static let maxCollidingWrites = 400
    /// The number of single writes that take the place of a burst if hunt.yaml allows none.
    private static let singleWrites = 40

    /// Returns a story without faults in which clients read at the node that takes the writes, and at one more.
    mutating func collisions() -> Story {
        let time = max(Self.collisionTime, minSpan)
        let fitting = min(Int(.milliseconds(time) / max(profile.writeTime, .milliseconds(1))), Self.maxCollidingWrites)
        let count = profile.volume.allowed(upTo: fitting)
        let writer = profile.hasLeader ? .leader : pick(profile.titles(in: profile.cast.ofWrites))
        let singles = max(1, min(fitting, Self.singleWrites))
        let writes =
            count > 1
            ? [ClientRequest(at: 0, burstOf: count, node: writer, isAwaited: false)]
            : (0..<singles).map { ClientRequest(at: $0 * time / singles, value: "v", node: writer) }
        let reads = [writer, pick(profile.titles)].distinct.map { node in
            var read = ClientRequest(at: 0, value: nil, node: node)
            read.spread = time
            return read
        }
        var story = Story(nodes: profile.size)
        add(writes + reads, [], to: &story, at: 0)
        return story
    }
}
