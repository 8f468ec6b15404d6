import Basics
import ControlAPI
import Posix
import Supervision

// How `up` and `add` wait for the mesh.
//
//     Formation        subscribes to events, and passes them to FormationProgress until every node is ready or has
//                      failed
//     Shortfall        explains a timeout: nodes that are not ready, missing links, differing pools
//     CrashDiagnosis   explains failed nodes, and reports once a crash that most of them share
//     FormedCluster    the result, which prints the status

/// Waits until the mesh has formed, and shows the progress.
package struct Formation {
    private let client: ControlClient
    private let events: EventStream<ClusterEvent>
    private let console: Console
    private let start = MonotonicClock.now()
    /// How long a restarted node must stay up to count as ready, once others have failed.
    private static let minStableUptime: Duration = .seconds(3)
    /// How long to wait for the next event once a node has failed. The others may need that node, and never get ready.
    private static let maxSilence: Duration = .seconds(3)
    /// The longest pause between two looks at a node that is catching up, and how long all nodes may take to answer one.
    private static let maxPauseForPools: Duration = .milliseconds(50)
    private static let timeToReport: Duration = .milliseconds(500)

    /// Subscribes to events; create it before starting nodes, so that no event is missed.
    package init(_ client: ControlClient, _ console: Console) throws(Failure) {
        self.client = client
        self.console = console
        events = try EventStream(client.layout, client.waiter)
    }

    /// Waits until every node is ready and linked.
    ///
    /// - Parameters:
    ///   - progress: the progress so far.
    ///   - added: the nodes that the command has added; nil if it is about the whole cluster.
    /// - Throws: ``ExitCode/timedOut``, or a report of the nodes that have failed.
    package func wait(
        from progress: FormationProgress,
        added: [NodeName]? = nil,
        until deadline: Instant
    ) throws(Failure) -> FormedCluster {
        var progress = progress
        progress.added = added.map(Set.init)
        var line = LiveLine(console)
        var isLate = false
        defer { line.clear() }
        while !isLate, !progress.isHopeless {
            if progress.mayBeCutApart || !progress.isSettled && progress.isLost {
                isLate = try !take(
                    next: &progress,
                    &line,
                    until: min(deadline, MonotonicClock.now() + Self.maxSilence)
                )
            } else if !progress.isSettled || progress.failures.isEmpty && !progress.crashLoops.isEmpty {
                isLate = try !take(next: &progress, &line, until: deadline)
            } else {
                let stableAt = min(deadline, MonotonicClock.now() + Self.minStableUptime)
                guard progress.mayFailFurther, try take(next: &progress, &line, until: stableAt) else { break }
            }
            line.draw(progress.text)
        }
        line.clear()
        let looping = progress.provenLoops
        let document = try client.statusDocument()
        let cluster = try FormedCluster(document: document, duration: MonotonicClock.now() - start)
        let isLost = progress.isLost
        if isLate { progress.take(cluster.status) }
        // A node that is stopped after the mesh has formed does not make the command fail.
        let halted = progress.halted.filter { added?.contains($0) ?? true }
        if let rest = try events.drain() {
            for event in rest { progress.take(event) }
            console.noteNews(in: rest)
        }
        if let problem = progress.hookFailure {
            throw Failure(.failed, problem, advice: "Fix this, then type: supervisor up")
        }
        if isLate && !progress.isSettled && (progress.mayBeCutApart || !isLost) {
            let shortfall = Shortfall(cluster.status)
            throw (progress.mayBeCutApart ? shortfall.failedNodes : nil) ?? shortfall.timeout()
        }
        if !progress.failures.isEmpty { throw failure(progress.failures, added, cluster.status) }
        if !looping.isEmpty { throw failure(looping: looping, cluster.status) }
        if let failure = failure(halted: halted, added, cluster.status) { throw failure }
        if let node = cluster.status.nodes.first(where: { !$0.waitsFor.isEmpty && added?.contains($0.name) ?? true }) {
            let awaited = cluster.status.nodes.filter { node.waitsFor.contains($0.name) }
            throw Failure(.failed, node.stateText, advice: Self.advice(toStart: awaited))
        }
        return cluster
    }

    private static func advice(toStart awaited: [NodeStatus]) -> Sentence {
        let purpose: Sentence = "To start the nodes that it is waiting for"
        let jobs = awaited.filter { $0.runsOnRequest || $0.jobKind == .once && [.failed, .stopped].contains($0.state) }
        if jobs.isEmpty {
            return "\(purpose): supervisor \(awaited.contains { $0.state == .paused } ? "resume all" : "up")"
        }
        let without = Advice.remove(jobs).then("supervisor up").offered("To go on without the job")
        return "\(Advice.start(jobs).offered(purpose))\n\(without)"
    }

    /// Waits until these nodes of a formed mesh have caught up, or until the deadline, and returns the cluster's status then.
    package func waitForPools(of names: [NodeName], in formed: FormedCluster, until deadline: Instant) throws(Failure)
        -> FormedCluster
    {
        var cluster = formed
        var pause = Duration.zero
        while cluster.status.nodes.contains(where: { $0.catchingUpTo != nil && names.contains($0.name) }) {
            guard MonotonicClock.now() + pause < deadline else { break }
            console.noteNews(in: try events.drain(until: MonotonicClock.now() + pause) ?? [])
            // Nodes report a growing pool only now and then, unless they are asked.
            let document = try client.statusDocument(syncingFor: Self.timeToReport)
            cluster = try FormedCluster(document: document, duration: formed.duration)
            pause = min(pause * 2 + .milliseconds(1), Self.maxPauseForPools)
        }
        cluster.hasWaitedForPools = true
        return cluster
    }

    /// Reports the nodes that keep crashing, although their restarts have not reached `restart.limit`.
    private func failure(looping loops: [NodeName: CrashLoop], _ status: ClusterStatus) -> Failure {
        let names = loops.keys.sorted()
        let reasons = names.map { name -> Sentence in
            let exit = status.nodes.first { $0.name == name }?.lastExit
            let loop = loops[name].map { Sentence($0.text) }
            let cause = exit.map { $0.explanation?.summary ?? Sentence($0.cause.text) }
            return [loop, cause].compactMap(\.self).joined(separator: ": ")
        }
        let lines: [Sentence] = reasons.distinct.map { reason in
            "\(nodes: zip(names, reasons).filter { $1 == reason }.map(\.0)) \(reason)"
        }
        return Failure(
            names.count < status.servers.count ? .someOnly : .failed,
            lines.joined(separator: "\n"),
            advice: "Find out why with: supervisor logs \(node: names[0])"
        )
    }

    /// Reports the nodes that were stopped, paused or removed during the wait; nil if there are none.
    private func failure(halted: Set<NodeName>, _ added: [NodeName]?, _ status: ClusterStatus) -> Failure? {
        let failures = halted.sorted().map { name in
            status.nodes.first { $0.name == name }?.haltFailure
                ?? Failure(.failed, "\(node: name) was removed while this command waited for it")
        }
        guard let first = failures.first else { return nil }
        let isAnyReady = status.nodes.contains { $0.state == .ready && added?.contains($0.name) ?? true }
        let message = failures.map(\.message).joined(separator: "\n")
        return Failure(isAnyReady ? .someOnly : .failed, message, advice: first.advice)
    }

    /// Waits for an event and takes in all that have arrived; returns false after the deadline.
    private func take(
        next progress: inout FormationProgress,
        _ line: inout LiveLine,
        until deadline: Instant
    ) throws(Failure) -> Bool {
        var news: [ClusterEvent] = []
        switch try events.next(until: deadline) {
        case .event(let event): news.append(event)
        case .timeUp: return false
        case .end: throw .noDaemon(client.layout)
        }
        guard let more = try events.drain() else { throw .noDaemon(client.layout) }
        news += more
        for event in news { progress.take(event) }
        if news.contains(where: \.isNews) { line.clear() }
        console.noteNews(in: news)
        return true
    }

    /// Reports failed nodes with their last log lines; what most of them have in common appears once.
    private func failure(_ failures: [NodeName: Sentence], _ added: [NodeName]?, _ status: ClusterStatus) -> Failure {
        let failed = status.nodes.filter { failures[$0.name] != nil }
        let crashes = failed.map { CrashDiagnosis.Crash($0, in: client.layout) }
        let shared = CrashDiagnosis(crashes, of: status.nodes.count)
        var reports = [shared?.text].compactMap(\.self)
        for (node, crash) in zip(failed, crashes) where shared?.nodes.contains(node.name) != true {
            let log = crash.lines.map { "\n    \($0)" }.joined()
            reports.append("\(node: node.name) failed: \(node.reason ?? failures[node.name] ?? "")\(log)")
        }
        let waiting = status.nodes.filter { !$0.waitsFor.isEmpty }.map(\.name)
        if !waiting.isEmpty {
            let awaited = status.nodes.flatMap(\.waitsFor).distinct
            reports.append(
                "\(nodes: waiting) cannot start before \(nodes: awaited) \(awaited.count == 1 ? "is" : "are") ready"
            )
        }
        let late = status.nodes.filter { $0.state == .starting && $0.waitsFor.isEmpty && failures[$0.name] == nil }
        if !late.isEmpty { reports.append("still starting: \(nodes: late.map(\.name))") }
        if status.nodes.contains(where: { $0.role != nil }) { reports += status.notes }
        let wanted = added ?? status.nodes.map(\.name)
        let code: ExitCode = wanted.allSatisfy { failures[$0] != nil || waiting.contains($0) } ? .failed : .someOnly
        let names = failed.map(\.name)
        // Without --update, the nodes would run their old command again although the user has corrected cluster.yaml.
        let again = Advice.start(failed, of: status.nodes.count, updating: true)
            .instruction("When you have fixed the cause, try again")
        return Failure(
            code,
            reports.joined(separator: "\n"),
            advice: "Read more with: supervisor logs \(names.first.map(Sentence.node) ?? "")\n\(again)"
        )
    }
}

/// A cluster whose mesh has formed.
package struct FormedCluster {
    private static let mendedAfterSeconds: Double = 30
    /// Fewer transactions than this usually arrive before the user could read a note about them.
    private static let minNotableBacklog = 100

    /// The status as the daemon sent it.
    let document: [UInt8]
    package let status: ClusterStatus
    /// How long the mesh took to form.
    let duration: Duration
    /// Whether the command has given the new nodes time to fetch the mesh's transactions.
    var hasWaitedForPools = false

    var noteOnCatchingUp: String? {
        status.noteOnCatchingUp(NodeLabels(status), minMissing: hasWaitedForPools ? 0 : Self.minNotableBacklog)
    }

    package init(document: [UInt8], duration: Duration) throws(Failure) {
        self.document = document
        self.duration = duration
        status = try ControlClient.read(ClusterStatus(parsing: document))
    }

    /// Prints the status, and a line about the formation.
    package func show(_ invocation: Invocation) throws(Failure) {
        let console = invocation.console
        if invocation.wantsJSON {
            if let note = noteOnCatchingUp { console.note(note) }
            return try console.write(document + [UInt8(ascii: "\n")])
        }
        var table = StatusTable(status, console)
        // Omit the table's summary line, because `tell` prints the same result. Keep it under --quiet, and in piped
        // output of a mesh with pools, where existing scripts search for "formed and converged".
        table.showsSummary = console.isQuiet || status.hasPools && !console.isScreen
        // An error counts as mended if this command has started the node, or if the node has been up for a while.
        // `status` still shows it.
        let mended = status.nodes.filter { node in
            let uptime = node.uptimeSeconds ?? 0
            return node.isDone
                || node.state == .ready && (uptime <= duration.seconds || uptime > Self.mendedAfterSeconds)
        }
        table.explainedElsewhere = Set(mended.map(\.name))
        try console.print(table.text)
        tell(invocation)
    }

    /// Prints a line about the formation.
    package func tell(_ invocation: Invocation) {
        let console = invocation.console
        let progress = status.progress
        let nodes = ReadableText.count(progress.readyMembers, "node")
        let links = ReadableText.count(status.mesh.links, "link")
        let time = ReadableText.duration(seconds: duration.seconds)
        if progress.isLinkless || status.mesh.isFormed && status.mesh.idle > 0 {
            console.note("\(progress.readyText) in \(time), \(progress.linksText)")
        } else if progress.readyMembers < 2 {
            console.note("\(progress.readyText) in \(time)")
        } else if status.mesh.isFormed, status.mesh.isSparse {
            console.note("connected \(nodes) by \(progress.linksText) in \(time)")
        } else if status.mesh.isFormed {
            let clients = status.mesh.clients == 0 ? "" : "; \(ReadableText.count(status.mesh.clients, "client")) ready"
            console.note("formed a mesh of \(nodes) with \(links) in \(time)\(clients)")
        } else if status.mesh.linksCut == 0 {
            console.note("\(progress.readyText) in \(time), \(progress.linksText) at the moment")
        } else {
            let cut = ReadableText.count(status.mesh.linksCut, "link")
            console.note(
                "formed a mesh of \(nodes) with \(links) in \(time); your faults are blocking \(cut)\n"
                    + "Clear the faults with: supervisor heal"
            )
        }
        if let note = noteOnCatchingUp { console.note(note) }
    }
}

/// The state of a mesh that is forming, learnt from events.
package struct FormationProgress: Equatable, Sendable {
    /// The command gives up on a node in a crash loop after it has seen this many crashes.
    private static let maxCrashes = 3
    /// Faster crashes are left to `restart.limit`, because a program may exit until a server outside the cluster is up.
    private static let minHopelessUptime: Duration = .milliseconds(1_250)

    /// The least number of nodes in the mesh.
    private let wanted: Int
    private var progress: MeshProgress?
    /// The nodes that have failed, each with the reason.
    private(set) var failures: [NodeName: Sentence] = [:]
    /// The nodes that are ready, according to events.
    private var ready: Set<NodeName> = []
    /// The nodes that were ready, have exited, and have not failed.
    private var restarting: Set<NodeName> = []
    /// The nodes that had failed before the command, and were not started again. Nobody waits for these.
    private var failedBefore: Set<NodeName>
    /// The nodes that the command waits for, as far as they are known.
    private var awaited: Set<NodeName>
    /// The awaited nodes that were stopped, paused or removed meanwhile, and so will not get ready.
    private(set) var halted: Set<NodeName> = []
    /// The jobs that have succeeded meanwhile, and that the mesh no longer counts.
    private var done: Set<NodeName> = []
    /// Whether the whole cluster is being stopped. The wait then ends with the daemon.
    private var isGoingDown = false
    /// The failed nodes that the command does not try again, such as a job that runs only on request.
    package var excused: Set<NodeName> = []
    /// The nodes that the command has added; nil if it is about the whole cluster.
    var added: Set<NodeName>?
    /// How often each node has crashed during the command.
    private var crashCounts: [NodeName: Int] = [:]
    /// The message about a failed hook.
    private(set) var hookFailure: Sentence?

    /// - Parameters:
    ///   - wanted: the least number of nodes in the mesh.
    ///   - before: the status before the command; nodes that have failed in it do not count.
    package init(wanted: Int, before: ClusterStatus? = nil) {
        self.wanted = wanted
        failedBefore = Set(before?.nodes.filter { $0.state == .failed }.map(\.name) ?? [])
        awaited = Set(before?.nodes.filter(\.state.isMeantToRun).map(\.name) ?? [])
    }

    mutating func take(_ event: ClusterEvent) {
        if let mesh = event.mesh { progress = mesh }
        if event.kind == .hookFailed { hookFailure = event.message }
        if event.announcesShutdown { isGoingDown = true }
        if event.kind == .nodeRemoved, let node = event.node { halt(node) }
        guard let node = event.node, let state = event.state else { return }
        if event.crash != nil { crashCounts[node, default: 0] += 1 }
        switch state {
        case .stopped where event.isDone: done.insert(node)
        case .stopped, .paused: halt(node)
        case .stopping: break
        case .created, .starting, .ready, .unready, .backoff, .failed:
            awaited.insert(node)
            halted.remove(node)
        }
        failedBefore.remove(node)
        failures[node] = state == .failed ? event.message : nil
        if state == .ready {
            ready.insert(node)
        } else if ready.remove(node) != nil {
            restarting.insert(node)
        }
        if state == .failed { restarting.remove(node) }
    }

    private mutating func halt(_ node: NodeName) {
        guard awaited.contains(node), !isGoingDown else { return }
        halted.insert(node)
        failures[node] = nil
        failedBefore.remove(node)
    }

    /// Replaces what the events have told by a complete status.
    package mutating func take(_ status: ClusterStatus) {
        awaited.formUnion(status.nodes.filter(\.state.isMeantToRun).map(\.name))
        progress = status.progress
        failures = [:]
        failedBefore = []
        for node in status.nodes where node.state == .failed {
            if excused.contains(node.name) {
                failedBefore.insert(node.name)
            } else {
                failures[node.name] = node.reason ?? "see its log"
            }
        }
    }

    /// Whether every node is ready or has failed, and the ready ones are linked.
    var isSettled: Bool { areNodesSettled && progress?.mesh.isAsFormedAsCanBe != false }

    /// The crash loops among the nodes that the command is about.
    var crashLoops: [NodeName: CrashLoop] {
        progress?.mesh.crashLoops.filter { added?.contains($0.key) != false } ?? [:]
    }

    /// The loops that make the command fail. One late crash of a single node is not enough, even if the command has no
    /// time left to outwait it.
    var provenLoops: [NodeName: CrashLoop] { areAllLooping ? crashLoops : crashLoops.filter { $1.crashes > 1 } }

    /// Whether every node keeps crashing. If only some do, they may be waiting for the others.
    var isHopeless: Bool {
        areAllLooping
            && crashLoops.allSatisfy { crashCounts[$0] ?? 0 >= Self.maxCrashes && $1.uptime > Self.minHopelessUptime }
    }

    private var areAllLooping: Bool { !crashLoops.isEmpty && crashLoops.count >= added?.count ?? progress?.nodes ?? 0 }

    /// Whether only links are missing, which may have led through a failed node, such as the centre of a star.
    var mayBeCutApart: Bool {
        areNodesSettled && !isSettled && progress?.mesh.isSparse == true && failures.count + failedBefore.count > 0
    }

    private var areNodesSettled: Bool {
        // If all nodes fail again, the mesh stays as it was, and no event describes it.
        guard let progress else { return failures.count + halted.count + done.count >= wanted }
        return progress.nodes + halted.count + done.count >= wanted
            && progress.isSettled(failed: failures.count + failedBefore.count + progress.mesh.blocked)
    }

    /// Whether the command is bound to fail, however long the other nodes take. It still waits for a hook.
    var isLost: Bool { !failures.isEmpty && progress?.mesh.hook == nil }

    /// Whether a restarted node may soon fail like others have, probably for the same reason.
    var mayFailFurther: Bool { !failures.isEmpty && !restarting.isEmpty }

    /// `3 of 10 nodes ready, 2 of 45 links`, or for a partial mesh `3 of 10 nodes ready, 2 links`.
    var text: String {
        let nodes = max(wanted - halted.count - done.count, progress?.nodes ?? 0)
        if let hook = progress?.mesh.hook { return "running the hook `\(hook)`" }
        let ready = "\(progress?.ready ?? 0) of \(ReadableText.count(nodes, "node")) ready, "
        if let mesh = progress?.mesh, mesh.degree != nil || mesh.isSparse {
            return ready + ReadableText.count(mesh.links, "link")
        }
        // The mesh expects links only between ready nodes; this is the number in the end.
        let links = max(progress?.mesh.linksExpected ?? 0, nodes * (nodes - 1) / 2)
        return ready + "\(progress?.mesh.links ?? 0) of \(ReadableText.count(links, "link"))"
    }
}

extension ClusterEvent {
    package var announcesShutdown: Bool { code == .goingDown }
}

extension ClusterStatus {
    package var hasUnknownPools: Bool { readyMembers.contains { $0.transactions == nil } }

    /// Returns `origin` and the ready nodes that it can reach through ready nodes.
    ///
    /// - Parameter unknownPeers: what to assume for a node that does not report its peers.
    package func readyNodes(reachableFrom origin: NodeName, unknownPeers: [NodeName]) -> Set<NodeName> {
        let known = { (node: NodeStatus) in node.peers?.compactMap(NodeName.init(text:)) ?? unknownPeers }
        var rest = readyMembers.map { ($0.name, Set(known($0))) }
        var reached = [(origin, rest.first { $0.0 == origin }?.1 ?? [])]
        var next = 0
        while next < reached.count {
            let (name, peers) = reached[next]
            let isLinked = { (other: (NodeName, Set<NodeName>)) in peers.contains(other.0) || other.1.contains(name) }
            reached += rest.filter(isLinked)
            rest.removeAll(where: isLinked)
            next += 1
        }
        return Set(reached.map(\.0))
    }

    package var progress: MeshProgress {
        let ready = nodes.count { $0.state == .ready }
        var progress = MeshProgress(ready: ready, nodes: nodes.count(where: \.state.isMeantToRun), mesh: mesh)
        if progress.isLinkless { progress.linksSeen = linksAmongPeers }
        if mesh.isSparse {
            let members = progress.readyMembers
            let hidden = readyMembers.count { !$0.canBeDialled }
            progress.linksPossible = (members * (members - 1) - hidden * (hidden - 1)) / 2
        }
        return progress
    }
}
