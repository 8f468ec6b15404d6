import Basics
import HuntModel
import HuntStories

/// Builds the stories that run an operation under load, either to record it or to inject a fault at one of its crash
/// points. These stories are deterministic.
extension StoryDraw {
    /// The shortest and the longest time for which a call is held. Between them, it equals the program's tempo.
    private static let callDelays: ClosedRange<Milliseconds> = 100...1_000
    /// The delay of a slow disk or link, and for how long it outlasts the expected time of the point. A round trip is
    /// shorter than a sync, so that the messages of several steps pile up during one sync.
    private static let slowness = (disk: 100, link: 20, margin: 1_500)
    /// An operation is watched for this time, or for twice the program's tempo.
    private static let minWatchTime: Milliseconds = 1_000
    /// A trap for a call stays set for about twice this time after the story's last step.
    private static let promptCall: Milliseconds = 250
    /// A burst is meant to go on for so long after the point.
    private static let loadMargin: Milliseconds = 250
    /// The number of single writes that stand in for a burst.
    private static let fewWrites = 8
    /// The most time for single writes, and for reading the values of a burst.
    private static let maxClientTime: Duration = .seconds(3)
    private static let maxGuessedPoints = 12
    private static let maxGuessedCallers = 5

    func story(for errand: Attempt.Errand) -> Story {
        switch errand {
        case .watch(let operation, let start):
            let story = story(of: operation, reaching: nil)
            return extended(story, until: max(start, story.end) + max(Self.minWatchTime, 2 * profile.tempo))
        case .trial(let trial): return story(for: trial)
        }
    }

    /// Returns the time in its story from which an operation is watched, and at which its traps are set.
    func start(of operation: RareOperation) -> Milliseconds {
        switch operation.kind {
        case .writing, .snapshot: 0
        // These begin when their node returns.
        case .recovery, .catchUp: lead + Fault.moment - Fault.timeToArm
        default: lead + preparations(for: operation).count * 2 * Fault.moment - Fault.timeToArm
        }
    }

    /// Returns the size of a burst that lasts beyond a point, or through a quick operation.
    func wantedLoad(for point: CrashPoint?) -> Int {
        let readable = Int(Self.maxClientTime / max(profile.volume.readTimePerWrite, .microseconds(1)))
        let count = min(profile.volume.writes(in: .milliseconds(loadTime(for: point))), readable)
        return Volume.enough(for: max(count, point?.writes ?? 0))
    }

    private func loadTime(for point: CrashPoint?) -> Milliseconds {
        lead + (point?.delay ?? Self.loadMargin / 2) * 3 / 2 + Self.loadMargin
    }

    // MARK: Operations

    /// How long clients write before the operation, so that it has data to work on.
    private var lead: Milliseconds { min(max(30, Int(profile.requestTime * 10 / .milliseconds(1))), 2_000) }
    private var writer: Title { profile.titles[0] }

    private func story(of operation: RareOperation, reaching point: CrashPoint?) -> Story {
        var story = Story(nodes: profile.size)
        let faults = faults(of: operation)
        add(requests(of: operation, reaching: point, around: faults.last), faults, to: &story, at: 0)
        if story.mixesVersions { story.oldCommand = profile.oldVersion?.typed }
        return story
    }

    /// Returns the nodes that are upgraded before the operation.
    private func preparations(for operation: RareOperation) -> [Title] {
        let versioned = profile.titles(in: profile.oldVersion?.roles)
        return switch operation.kind {
        case .lastUpgrade: versioned.filter { $0 != operation.node }
        case .change(.downgrade): versioned.filter { $0 == operation.node }
        default: []
        }
    }

    private func faults(of operation: RareOperation) -> [Fault] {
        let kind: Fault.Kind? =
            switch operation.kind {
            case .writing, .snapshot: nil
            case .command: .command
            case .change(let kind): kind
            case .lastUpgrade: .upgrade
            case .recovery: profile.kindOfCrash
            case .catchUp, .election, .isolation: profile.kindOfAbsence
            }
        guard let kind else { return [] }
        let upgrades = preparations(for: operation).enumerated().map {
            Fault(kind: .upgrade, at: lead + $0 * 2 * Fault.moment, length: Fault.moment, titles: [$1])
        }
        var fault = Fault(kind: kind, at: lead + upgrades.count * 2 * Fault.moment, length: Fault.moment)
        fault.titles = operation.node.map { [$0] } ?? []
        if kind.isInstant { fault.length = 1 }
        if operation.isCommand { fault.command = operation.name }
        if operation.kind == .isolation {
            fault.length = max(2 * profile.tempo, Int((profile.electionTime ?? .zero) * 1.5 / .milliseconds(1)))
        }
        return upgrades + [fault]
    }

    private func requests(of operation: RareOperation, reaching point: CrashPoint?, around fault: Fault?)
        -> [ClientRequest]
    {
        switch operation.kind {
        case .writing:
            let affordable = max(2, Int(Self.maxClientTime / max(profile.requestTime, .milliseconds(1))))
            let count = point.map { $0.writes + 2 } ?? min(PointLedger.maxSingleWrites, affordable)
            return (0..<count).map {
                ClientRequest(at: Fault.timeToArm + $0, value: "v", node: writer, isAwaited: true)
            }
        case .snapshot:
            return writes(point.map { Volume.enough(for: $0.writes) } ?? .max, at: Fault.timeToArm, areAwaited: true)
        case .catchUp:
            // Enough writes for a snapshot make the node fetch one.
            let missed = max(wantedLoad(for: nil), Volume.enough(for: profile.points.thresholds.max() ?? 0))
            return writes(missed, at: lead + 1, areAwaited: true)
                + writes(wantedLoad(for: nil), at: lead + Fault.moment - 1, areAwaited: false)
        case .election:
            return writes(wantedLoad(for: nil), at: 0, areAwaited: false)
                + failover(at: lead + 1, within: profile.failoverTimeout ?? profile.tempo)
        default:
            let start = max(0, (fault?.at ?? 0) - lead)
            if profile.points.needsQuiet(operation) { return writes(wantedLoad(for: nil), at: start, areAwaited: true) }
            let load = writes(wantedLoad(for: point), at: start, areAwaited: false)
            return point.map { stretched(load, beyond: $0) } ?? load
        }
    }

    /// Spreads writes that would be over before a late point, as at the end of a join. The reads limit their number.
    /// Without writes during the fault, a node that wrongly goes on serving would lose nothing.
    private func stretched(_ load: [ClientRequest], beyond point: CrashPoint) -> [ClientRequest] {
        let time = min(loadTime(for: point), Story.times.upperBound)
        guard var first = load.first, first.isBurst else {
            // Without a burst, the load consists of single writes. Repeat them shortly before a late crash point.
            return load
                + (point.delay > 2 * lead ? load : []).map { request in
                    var later = request
                    later.at += point.delay
                    return later
                }
        }
        if profile.volume.duration(ofBurst: first.count) < .milliseconds(time) { first.spread = time }
        return [first]
    }

    /// Returns a burst no larger than those that have been tested, or else a few single writes.
    private func writes(_ count: Int, at time: Milliseconds, areAwaited: Bool) -> [ClientRequest] {
        if let largest = profile.volume.testedSizes.max() {
            return [ClientRequest(at: time, burstOf: min(count, largest), node: writer, isAwaited: areAwaited)]
        }
        let interval = areAwaited ? 1 : 2 * lead / Self.fewWrites
        return (0..<Self.fewWrites).map {
            ClientRequest(at: time + $0 * interval, value: "v", node: writer, isAwaited: areAwaited)
        }
    }

    /// Returns the story with a last write at this time, unless it lasts as long already.
    private func extended(_ story: Story, until time: Milliseconds) -> Story {
        let time = min(time, Story.times.upperBound)
        guard story.end < time else { return story }
        return story.changed { add([ClientRequest(at: time, value: "v", node: writer)], [], to: &$0, at: 0) }
    }

    // MARK: Faults at points

    private func story(for trial: PointTrial) -> Story {
        let point = trial.point
        var story = story(of: point.operation, reaching: point)
        var fault = fault(for: trial)
        let expected = (point.operation.isQuiet ? story.end : fault.at) + point.delay * 3 / 2
        if trial.manner == .slow, point.deed.call == nil {
            story = slowed(story, diskOf: nil, until: expected)
        } else if trial.manner == .slow, trial.side == .after, canSlowDisk(at: point) {
            story = slowed(story, diskOf: point.node, until: expected)
        } else if trial.manner == .slow || trial.manner == .together {
            fault.trigger?.delay = min(max(Self.callDelays.lowerBound, profile.tempo), Self.callDelays.upperBound)
        }
        story.faults.append(fault)
        let isPrompt = point.deed.call != nil && point.delay <= Self.promptCall
        return isPrompt ? story : extended(story, until: expected + Self.promptCall)
    }

    /// A burst that has to reach a snapshot would take too long on a slow disk.
    private func canSlowDisk(at point: CrashPoint) -> Bool {
        profile.kinds.contains(.disk) && point.doesNodeSync && point.node != .newcomer
            && ![.snapshot, .catchUp].contains(point.operation.kind)
    }

    /// Adds slow links, and a slow disk at one node. The operation then takes longer, so the burst is spread over that time.
    private func slowed(_ story: Story, diskOf node: Title?, until time: Milliseconds) -> Story {
        let length = min(time + Self.slowness.margin, Story.times.upperBound)
        let disk = node.map { [Fault(kind: .disk, at: 0, length: length, titles: [$0], amount: Self.slowness.disk)] }
        let aids = (disk ?? []) + [Fault(kind: .delay, at: 0, length: length, amount: Self.slowness.link)]
        let missing = aids.filter { profile.kinds.contains($0.kind) && !story.faults.map(\.kind).contains($0.kind) }
        return story.changed { slower in
            slower.faults += missing
            for (index, burst) in story.requests.enumerated() where burst.isBackgroundLoad && !missing.isEmpty {
                slower.requests[index].spread = max(0, length - burst.at)
            }
        }
    }

    private func fault(for trial: PointTrial) -> Fault {
        let point = trial.point
        let node = point.isOfOneNode || trial.manner == .together ? nil : point.node
        // A trap can name the newcomer only once its join has begun.
        let time = start(of: point.operation) + (node == .newcomer ? Fault.timeToArm + 1 : 0)
        var fault = Fault(kind: trial.kind, at: time, length: trial.kind == .cut ? profile.tempo : Fault.moment)
        switch point.deed {
        case .call(let call):
            fault.trigger = Fault.Trigger(call, nth: point.nthMatch, isAfter: trial.side == .after)
            fault.titles = trial.manner == .together ? [] : [node ?? .caller]
            fault.sectorPattern = trial.sectorPattern(afterSurviving: profile.points.count(of: trial).survived)
        case .message(let type):
            fault.trigger = Fault.Trigger(type: type, nth: point.nthMatch, from: node)
            fault.titles = [trial.side == .sender ? .sender : .receiver]
        }
        return fault
    }

    // MARK: Shrinking

    /// Returns variants of a story that widen the race window around its crash at a file call. Each variant adds
    /// network latency and slows the disk of the node that is expected to crash.
    ///
    /// `kill caller` crashes whichever node makes the call, so that node is not known in advance. In that case, each
    /// variant slows a different node, and ``maxGuessedCallers`` limits the number of variants. The nodes that the
    /// story's other faults target come first.
    func slowed(_ story: Story) -> [Story] {
        guard let crash = story.faults.first(where: { $0.fileCall != nil }),
            !story.requests.contains(where: { $0.isBurst && $0.isAwaited })
        else { return [] }
        let victims = crash.titles.filter(namesNodeAtStart)
        let suspects = story.faults.flatMap(\.titles).filter(namesNodeAtStart) + profile.titles
        return (victims.isEmpty ? suspects : victims).map { slowed(story, diskOf: $0, until: story.end) }
            .distinct.prefix(Self.maxGuessedCallers).filter { $0 != story }
    }

    /// Returns whether a fault at the very start of a story can use this title.
    private func namesNodeAtStart(_ title: Title) -> Bool {
        switch title {
        case .node(let number): profile.founders.contains(number)
        case .role(let name): profile.founders.map(profile.cast.role).contains(name)
        case .leader, .follower, .busiest, .quietest: true
        case .formerLeader, .newcomer, .sender, .receiver, .caller: false
        }
    }

    /// Returns stories with a crash at a point, for a story whose crash may have hit such a point by luck.
    func guessesAtPoints(for lucky: Story) -> [Story] {
        guard lucky.faults.allSatisfy({ $0.fileCall == nil }) else { return [] }
        let operations = RareOperation.all(in: profile).filter { operation in
            (operation != .snapshot || lucky.volume > 0)
                && faults(of: operation).allSatisfy { needed in
                    lucky.faults.contains { ($0.kind, $0.command) == (needed.kind, needed.command) }
                }
        }
        let trials = PointTrial.all(at: operations.flatMap(profile.points.points), profile).filter { trial in
            trial.kind.kills && lucky.faults.contains { $0.kind == trial.kind }
                && profile.points.count(of: trial).survived == 0
        }
        return trials.sorted(on: \.rank).prefix(Self.maxGuessedPoints).map { story(for: $0) }
    }
}
