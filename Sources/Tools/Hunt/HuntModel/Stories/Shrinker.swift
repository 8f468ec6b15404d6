/// Tries stories on a program.
package protocol Laboratory {
    associatedtype Problem: Error

    /// Whether there is time for more lives.
    var hasTime: Bool { get }
    /// Takes stories from the front until one of them breaks the promise. Those without a result stay.
    func firstBreaking(of stories: inout [Story]) throws(Problem) -> (story: Story, breach: Breach)?
    /// Returns whether a story breaks the promise in so many of so many lives.
    func breaks(_ story: Story, atLeast needed: Int, of lives: Int) throws(Problem) -> Bool
}

/// Leaves out of a story what the broken promise does not need.
///
/// Real processes never do quite the same twice. If one breach were enough to accept a shorter story, shrinking would
/// drift to stories that hardly ever repeat. So each has to prove itself several times.
package struct Shrinker<Lab: Laboratory> {
    package typealias Finding = (story: Story, breach: Breach)

    private static var proofs: Int { 4 }

    private let lab: Lab
    private let needed: Int
    private var tried: Set<Story> = []

    /// - Parameter isStrict: whether a story has to break the promise every time, or only every other time.
    package init(_ lab: Lab, isStrict: Bool) {
        self.lab = lab
        needed = isStrict ? Self.proofs : Self.proofs / 2
    }

    /// Returns the first story that breaks the promise steadily.
    package mutating func firstSteady(of stories: [Story]) throws(Lab.Problem) -> Finding? {
        var untried = stories.filter { tried.insert($0).inserted }
        defer { tried.subtract(untried) }
        while lab.hasTime, let found = try lab.firstBreaking(of: &untried) {
            if try lab.breaks(found.story, atLeast: needed, of: Self.proofs) { return found }
        }
        return nil
    }

    /// - Parameter progress: called with each shorter story.
    package mutating func shrink(_ finding: Finding, progress: (Story) -> Void) throws(Lab.Problem) -> Story {
        var best = finding
        let passes: [(Finding) -> [Story]] = [
            { $0.story.reduced(to: $0.breach.witnesses.compactMap(\.step)) + $0.story.withFewerFaults },
            { $0.story.withFewerRequests },
            { $0.story.withFewerFaults + $0.story.withSimplerFaults },
        ]
        for pass in passes {
            while let shorter = try firstSteady(of: pass(best).filter { $0 != best.story }) {
                best = shorter
                progress(best.story)
            }
        }
        return best.story
    }
}

extension Story {
    /// Stories that widen the moment which this one hits only by luck.
    ///
    /// - Parameter kinds: the faults that may be added.
    package func steadier(using kinds: [Fault.Kind]) -> [Story] {
        let slower = changed { story in
            story.requests = requests.map { request in
                var request = request
                request.at *= 2
                return request
            }
            story.faults = faults.map { fault in
                var fault = fault
                (fault.at, fault.length) = (2 * fault.at, 2 * fault.length)
                return fault
            }
        }
        let longer = changingEachFault { $0.length *= 3 }
        let late = changed { $0.faults.append(Fault(kind: .delay, at: 0, length: end + 100, amount: 40)) }
        return [slower] + longer + (kinds.contains(.delay) ? [late] : [])
    }

    /// The boldest guesses: only the requests that show the breach, or none after them.
    fileprivate func reduced(to witnesses: [ClientRequest]) -> [Story] {
        guard let last = witnesses.map(\.at).max() else { return [] }
        let alone = changed { $0.requests = requests.filter(witnesses.contains) }
        return [alone] + alone.changingEachFault { $0.trigger?.nth = 1 }
            + [changed { $0.requests.removeAll { $0.at > last } }]
    }

    fileprivate var withFewerFaults: [Story] {
        (faults.count > 2 ? faults.map { fault in changed { $0.faults = [fault] } } : [])
            + faults.indices.map { index in changed { $0.faults.remove(at: index) } }
    }

    /// Without each half, then without each quarter, and so on.
    fileprivate var withFewerRequests: [Story] {
        func half(_ count: Int) -> Int { (count + 1) / 2 }
        let sizes = sequence(first: max(1, half(requests.count))) { $0 > 1 ? half($0) : nil }
        return sizes.flatMap { size -> [Story] in
            stride(from: 0, to: requests.count, by: size).map { start in
                changed { $0.requests.removeSubrange(start..<min(start + size, requests.count)) }
            }
        }
    }

    fileprivate var withSimplerFaults: [Story] {
        changingEachFault { $0.length = min($0.length, Fault.moment) } + changingEachFault { $0.trigger?.nth = 1 }
            + changingEachFault { if $0.kind == .power { $0.amount = 0 } }
    }

    private func changingEachFault(_ change: (inout Fault) -> Void) -> [Story] {
        faults.indices.map { index in changed { change(&$0.faults[index]) } }
    }

    private func changed(_ change: (inout Story) -> Void) -> Story {
        var story = self
        change(&story)
        return story
    }
}
