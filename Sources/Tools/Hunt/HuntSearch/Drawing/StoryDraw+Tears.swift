import ControlAPI
import HuntModel
import HuntStories

/// Draws stories that tear a record in a file, or a change of several pages.
///
/// A disk tears only an append that crosses a sector boundary. The few short records of a usual story rarely reach one.
extension StoryDraw {
    /// The number of writes until a burst has been tested. A read of more values might show only one page of them.
    private static let untestedWrites = 45
    /// Enough to fill several sectors with the shortest records.
    private static let maxWrites = 250
    private static let maxWritingTime: Duration = .seconds(3)

    /// Returns a story that writes until a record crosses a sector boundary, and cuts the power before its sync. Returns
    /// nil if the hunt may not do that.
    ///
    /// Another write and another cut follow, because a program may append to the torn record and fail only at its next
    /// start. The second cut also tears the files that the program never synchronises.
    ///
    /// - Parameter isInPlace: whether to cut the power before any of the syncs instead, and keep random sectors. The
    ///   points try that only at the first writes, when no page of a B-tree has split yet.
    mutating func tornWrite(isInPlace: Bool) -> Story? {
        guard profile.canTrapFileCalls, profile.kinds.contains(.power), use(.tears) else { return nil }
        let node = profile.titles[0]
        let takesAll = profile.maxDown >= profile.nodes
        let writes = writesThatFillSectors(at: node)
        let end = Fault.timeToArm + writes.count + Fault.moment

        var trigger = Fault.Trigger(FileCall(.sync, of: "*"), nth: pick([1, 1, 2, 3]), isAfter: false)
        trigger.isAcrossSectors = true
        var first = Fault(kind: .power, at: 0, length: Fault.moment, amount: pick([30, 80]))
        if isInPlace {
            trigger.isAcrossSectors = false
            trigger.nth = number(in: 1...writes.reduce(0) { $0 + $1.count })
            // Runs of equal choices keep or lose whole pages.
            let run = pick([1, 2, 8])
            first.sectorPattern = SectorPattern(
                (0..<8).flatMap { _ in repeatElement(pick([true, false]), count: run) }
            )
        }
        var second = first
        first.trigger = trigger
        first.titles = takesAll ? [] : [.caller]
        second.at = end + 2
        second.titles = takesAll ? [] : [node]
        var last = ClientRequest(at: end + 1, value: "v", node: node, isAwaited: true)
        last.leaderSearch = .init(wantsNew: false, timeout: 5_000 + 4 * profile.tempo)

        var story = Story(nodes: profile.size)
        add(writes + [last], [first, second], to: &story, at: 0)
        return story
    }

    private func writesThatFillSectors(at node: Title) -> [ClientRequest] {
        let affordable = Int(Self.maxWritingTime / max(profile.requestTime, .milliseconds(1)))
        let count = max(2, min(profile.volume.testedSizes.max() ?? Self.untestedWrites, Self.maxWrites, affordable))
        if profile.volume.allows(burstOf: count) {
            return [ClientRequest(at: Fault.timeToArm, burstOf: count, node: node, isAwaited: true)]
        }
        return (0..<count).map { ClientRequest(at: Fault.timeToArm + $0, value: "v", node: node, isAwaited: true) }
    }
}
