import HuntModel
import HuntStories
import Supervision

/// The stories that a ``Shrinker`` tries in place of one that has broken a promise.
extension Story {
    /// How many of the faults next to a breach are tried alone, and together.
    static let maxSuspects = 4
    private static let steadyRounds = 4
    /// How long a shortened story pauses between two steps before its first fault.
    private static let maxIdle: Milliseconds = 100
    /// The faults that widen the moment of a crash at a call.
    private static let slowingKinds: [Fault.Kind] = [.disk, .delay]

    /// Whether the story has too many faults to try each alone.
    var isSeries: Bool { faults.count > Self.maxSuspects }

    /// Whether a fault waits for a call while other steps happen during a burst. Such a story may need writes in the very
    /// millisecond of that call.
    var crashesUnderLoad: Bool {
        faults.contains { $0.fileCall != nil } && requests.contains(where: \.isBackgroundLoad)
    }

    /// Returns the kinds of fault that shrinking may add to this story, so that it repeats more often.
    package func aids(among allowed: [Fault.Kind]) -> [Fault.Kind] {
        faults.contains { $0.fileCall != nil } ? Self.slowingKinds.filter(allowed.contains) : []
    }

    /// Returns whether the story's text parses. It does not if shrinking has removed a join but kept a step that names the
    /// new node, or has exceeded the format's limit on times or steps.
    func isLoadable(_ cast: Cast) -> Bool {
        let titles: [Title] = faults.flatMap(\.titles) + faults.compactMap(\.trigger?.from) + requests.map(\.node)
        let roles = cast.ofNode.keys.compactMap(cast.role) + titles.compactMap(\.role)
        let jobs = Dictionary(uniqueKeysWithValues: cast.jobs.map { ($0, cast.role(of: $0) ?? "") })
        return (try? Story(parsing: text(comments: []), roles: roles, jobs: jobs)) != nil
    }

    func lacksSlowness(of other: Story) -> Bool {
        !other.isSeries && other.faults.contains { Self.slowingKinds.contains($0.kind) && !faults.contains($0) }
    }

    var inRounds: Story { changed { $0.rounds = max(rounds, Self.steadyRounds) } }

    /// The story once and in a few rounds, if it has many.
    var withFewerRounds: [Story] {
        (rounds > Self.steadyRounds ? [1, Self.steadyRounds] : []).map { count in changed { $0.rounds = count } }
    }

    /// Whether the story is short enough to repeat in rounds, and would stay within the limits of a saved story.
    var allowsRounds: Bool {
        rounds == 1 && !faults.contains(where: \.kind.isLasting) && stepCount <= Self.maxSuspects
            && volume * Self.steadyRounds <= Self.maxVolume
            && highestValue < Self.maxValue / Self.steadyRounds - 1
    }

    /// Returns the story with one version on all nodes, and with restarts in place of upgrades and downgrades.
    func alone(_ version: ProgramVersion, _ profile: Profile) -> Story {
        changed { story in
            story.oldCommand = version == .old ? profile.oldVersion?.typed : nil
            for (index, fault) in faults.enumerated() where fault.kind.changesVersion {
                story.faults[index].kind = .restart
            }
        }
    }

    func pausingAfterFirstFault(for time: Milliseconds) -> Story {
        guard let first = faults.first else { return self }
        return retimed { $0 > first.at ? $0 + time : $0 }
    }

    /// Returns a copy that sends its requests one after the other, and retries each write until a node acknowledges it.
    /// The writes then succeed even if a fault hits the leader and causes an election.
    func inTurn(tempo: Milliseconds) -> Story {
        var awaited = requests
        for (index, request) in requests.enumerated() where request.leaderSearch == nil && !request.isBurst {
            awaited[index].isAwaited = true
            guard request.value != nil, request.expectation == nil else { continue }
            awaited[index].leaderSearch = .init(wantsNew: false, timeout: 5_000 + 4 * tempo)
        }
        return changed { $0.requests = awaited }
    }

    /// Without the idle time before the first fault.
    var hurried: Story {
        guard let first = faults.first?.at else { return self }
        let times = requests.map(\.at).filter { $0 < first } + [first]
        let gaps = zip(times, times.dropFirst()).map { (end: $1, excess: max(0, $1 - $0 - Self.maxIdle)) }
        return retimed { time in time - times[0] - gaps.filter { $0.end <= time }.map(\.excess).reduce(0, +) }
    }

    /// Returns the story without each half of its faults or requests, then without each quarter, and so on.
    func withFewer<Step>(_ steps: WritableKeyPath<Story, [Step]>) -> [Story] {
        func half(_ count: Int) -> Int { (count + 1) / 2 }
        let count = self[keyPath: steps].count
        let sizes = sequence(first: max(1, half(count))) { $0 > 1 ? half($0) : nil }
        return sizes.flatMap { size -> [Story] in
            stride(from: 0, to: count, by: size).map { start in
                changed { $0[keyPath: steps].removeSubrange(start..<min(start + size, count)) }
            }
        }
    }

    /// The story with fewer writes in one of its bursts, the smallest first.
    var withSmallerBursts: [Story] {
        // A burst that barely reaches its crash would repeat badly, and be no easier to read.
        (crashesUnderLoad ? [0] : [10, 50, 75, 90]).flatMap { percent in
            requests.indices.filter { requests[$0].count > 2 && requests[$0].transactions == nil }.map { index in
                changed { $0.requests[index].count = max(2, Volume.rounded(requests[index].count * percent / 100)) }
            }
        }
    }

    /// Returns the story without the steps after a time.
    func until(_ time: Milliseconds) -> Story {
        changed { story in
            story.requests.removeAll { $0.at > time }
            story.faults.removeAll { $0.at > time }
        }
    }

    func withSimplerFaults(_ profile: Profile) -> [Story] {
        faults.indices.flatMap { index in
            faults[index].simpler(firstMember: profile.founders[0]).map { fault in changed { $0.faults[index] = fault }
            }
        }
    }

    /// False if the story waits for a new leader but has no fault. No election would happen, and the wait would time
    /// out.
    var isWorthTrying: Bool { !faults.isEmpty || !requests.contains { $0.leaderSearch?.wantsNew == true } }

    func changingEachFault(_ change: (inout Fault) -> Void) -> [Story] {
        faults.indices.map { index in changed { change(&$0.faults[index]) } }
    }
}

extension Fault {
    /// Returns the variants of the fault that lack one of its details.
    func simpler(firstMember: NodeName = .first) -> [Fault] {
        let changes: [(inout Fault) -> Void] = [
            // A race ends by itself, so its length is only a limit.
            { if $0.race == nil { $0.length = min($0.length, Self.moment) } },
            { $0.trigger?.nth = 1 },
            { $0.trigger?.delay = nil },
            {
                if $0.kind.amount?.option != nil { $0.amount = 0 }
                $0.tearsInsideSectors = false
            },
            { $0.tearsInsideSectors = false },
            { $0.sectorPattern = nil },
            { if $0.kind == .kill, $0.titles.count > 1 { $0.titles.removeLast() } },
            {
                if $0.kind == .kill, $0.titles.isEmpty {
                    $0.titles = [$0.fileCall == nil ? .node(firstMember) : .caller]
                }
            },
            { $0.race?.count = 1 },
            // The other moves of a race stay. Without one of them it often still breaks the promise, but only by luck.
            { $0.race?.moves.removeAll(where: \.isRestart) },
        ]
        return changes.compactMap { change in
            var fault = self
            change(&fault)
            return fault == self ? nil : fault
        }
    }
}
