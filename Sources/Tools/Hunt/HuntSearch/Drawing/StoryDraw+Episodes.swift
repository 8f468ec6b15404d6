import HuntModel
import HuntStories

/// Draws episodes: a few faults, and requests around them.
extension StoryDraw {
    /// A power cut comes no earlier, so that clients can write before it.
    static let minPowerCutTime: Milliseconds = 10

    /// Adds faults from a time on, and requests around them.
    mutating func addEpisode(
        to story: inout Story,
        at start: Milliseconds,
        span: Milliseconds,
        faults count: Int,
        requests: ClosedRange<Int>
    ) {
        var faults = (0..<count).map { _ in fault(within: span) }
        involveNewcomer(in: &faults)
        faults = faults.filter { !faults.contains(where: $0.isFutile) }
        var times = (0..<min(number(in: requests), profile.maxRequests(in: span))).map { _ in number(in: 0...span) }
        // Bugs hide at the edges of a fault.
        for fault in faults {
            times += [fault.at + 5, fault.at + number(in: 1...fault.length), fault.at + fault.length + 5]
            // A fault that waits for its message needs a request that causes one.
            if fault.trigger?.timeout != nil { times.append(fault.at) }
        }
        var awaited: [ClientRequest] = []
        // A power cut takes what was written last. Without a slow disk, it would hardly ever come during a sync.
        for cut in faults where cut.kind.losesWrites {
            let title = cut.titles.first(where: profile.titles.contains) ?? profile.titles[0]
            awaited.append(ClientRequest(at: cut.at - 1, value: "v", node: title, isAwaited: true))
            guard pick([true, false]) else { continue }
            faults.append(Fault(kind: .disk, at: 0, length: cut.at + cut.length, titles: [title], amount: 100))
        }
        // An election can take much longer than a fault, so some faults continue until a new leader has taken over.
        if let timeout = profile.failoverTimeout, let fault = faults.first(where: \.removesLeader),
            pick([true, false, false])
        {
            awaited += failover(at: fault.at + 2, within: timeout)
        }
        var requests = times.sorted().map { request(at: $0) }
        requests +=
            rivals(of: requests) + awaited + faults.flatMap { staleReads(during: $0) + self.requests(around: $0) }
        if profile.sendsTransactions {
            let count = profile.volume.transactions(in: .milliseconds(2 * span))
            requests.append(ClientRequest(at: 0, burstOf: count, node: profile.titles[0], isAwaited: false))
        }
        faults += faults.flatMap(otherSenders)
        add(requests, faults, to: &story, at: start)
    }

    /// Adds steps to a story from a time on, and gives each write a value of its own.
    func add(_ requests: [ClientRequest], _ faults: [Fault], to story: inout Story, at start: Milliseconds) {
        var random = random
        story.requests += zip((story.requests.count + 1)..., requests).map { place, request in
            var request = request
            request.at += start
            if !request.isBurst { request.value = request.value.map { _ in "v\(place)" } }
            if let roles = request.value == nil ? profile.cast.ofReads : profile.cast.ofWrites {
                let serving = profile.titles(in: roles)
                let isUnserved = profile.titles.contains(request.node) && !serving.contains(request.node)
                if isUnserved { request.node = serving[place % serving.count] }
            }
            if profile.sendsTransactions, request.isBurst {
                request.transactions = .random(seed: .random(in: TransactionShape.seeds, using: &random))
            }
            if profile.hasKeyForEachWrite, !request.isBurst { request.key = ClientRequest.key(place + 1) }
            return request
        }
        story.faults += faults.map { fault in
            var fault = fault
            fault.at += start
            return fault
        }
    }

    /// Returns the requests for a fault that has just removed the leader. The old leader may go on acknowledging writes,
    /// or answering reads, while another takes over.
    func failover(at time: Milliseconds, within timeout: Milliseconds) -> [ClientRequest] {
        let seeking = ClientRequest(at: time + 1, value: "v", seeking: .init(wantsNew: true, timeout: timeout))
        return [ClientRequest(at: time, value: "v", node: .leader), seeking]
            + (profile.reads ? [ClientRequest(at: time + 2, value: nil, node: .formerLeader)] : [])
    }

    /// Returns a request whose value, if it has one, is still to be numbered.
    mutating func request(at time: Milliseconds) -> ClientRequest {
        let value = profile.reads && pick([true, false]) ? nil : "v"
        let node = profile.hasLeader && value != nil && pick([true, false]) ? .leader : pick(profile.titles)
        let key = profile.hasKeyForEachWrite ? 1 : number(in: 1...profile.keys)
        var request = ClientRequest(at: time, value: value, key: ClientRequest.key(key), node: node)
        if profile.compares, value != nil, pick([true, false]) { request.expectation = .latest }
        return request
    }

    /// Picks some of the writes, and returns a second write for the same moment as each. Concurrent writes reveal lost
    /// updates and duplicate ids.
    private mutating func rivals(of requests: [ClientRequest]) -> [ClientRequest] {
        requests.filter { $0.value != nil && number(in: 1...($0.expectation == nil ? 8 : 2)) == 1 }.map { request in
            var rival = request
            if pick([true, false]) { rival.node = pick(profile.titles) }
            return rival
        }
    }

    func allowsStaleRead(during fault: Fault) -> Bool {
        profile.reads && profile.nodes > 1 && fault.kind.canDelayWrites && fault.trigger == nil
    }

    /// Returns a write that a fault keeps from a node, and reads at that node, where a stale answer is then likely.
    private mutating func staleReads(during fault: Fault) -> [ClientRequest] {
        guard allowsStaleRead(during: fault) else { return [] }
        let victim = fault.titles.last ?? pick(profile.titles)
        let others = profile.titles.filter { $0 != victim && !(fault.kind.isOutage && fault.titles.contains($0)) }
        guard !others.isEmpty else { return [] }
        let (key, writer) = (
            ClientRequest.key(number(in: 1...profile.keys)), others.contains(.leader) ? .leader : pick(others)
        )
        // A node that stands still can answer only afterwards.
        let isAway = fault.kind.isOfNode && fault.kind.isOutage
        return [
            ClientRequest(at: fault.at + 1, value: "v", key: key, node: writer, isAwaited: true),
            ClientRequest(
                at: fault.at + 2 + (isAway ? fault.length : 0),
                value: nil,
                key: key,
                node: victim,
                isAwaited: fault.kind.blocksDirection
            ),
        ]
    }
}

extension Fault {
    fileprivate var removesLeader: Bool { kind.isOutage && titles == [.leader] && trigger == nil && length > 5 }

    /// Returns whether this fault would only stop nodes that the other one keeps dead. A power cut can still take their data.
    fileprivate func isFutile(beside other: Fault) -> Bool {
        guard kind.onlyStopsProcesses, !kind.losesWrites, other.kind.kills, trigger == nil, other.trigger == nil else {
            return false
        }
        let hasSameNodes = other.titles.isEmpty || !titles.isEmpty && titles.allSatisfy(other.titles.contains)
        return hasSameNodes && other.at < at && at < other.at + other.length
    }
}
