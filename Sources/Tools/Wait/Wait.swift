import Basics
import CommandKit
import ControlAPI
import LiveValues
import Posix
import Supervision

extension Verb {
    package static let wait = Verb(
        name: "wait",
        summary: "wait until the nodes are connected, agree, or reach a state",
        options: [Wait.formed, Wait.converged, Wait.node, Wait.state],
        details: """
            Waits until all the conditions that you give are true at the same time. Without a condition, it waits until
            the mesh has formed and its clients are ready. During a long wait, the command prints what is still missing.
            If it times out, it exits with code 5.

            --formed and --converged ignore the clients of a built-in mesh, and nodes that are stopped or paused. If
            your programs do not connect to each other, the mesh is formed as soon as they are ready.

            The command fails at once if waiting cannot help. This happens if a node is in the state `failed`, for
            example after too many crashes. With --converged, it also happens if the supervisor has no way to read the
            data of your program.

            If a node is being removed, --converged also waits until that node has passed its transactions to another
            node.

            A stopped or paused node may hold transactions that the running nodes lack. --converged does not wait for
            these. The command names the nodes that it has not compared, but still succeeds.

            For your own program, --converged compares the nodes' transactions.json files. If your program has no such
            file, describe in hunt.yaml how to `write` and `read` its data. The command sends the `read` request to all
            ready nodes, and waits until they return the same values. If you have written values with the benchmark
            `supervisor bench broadcast --in-place`, the command also waits until all nodes return those values.
            """,
        examples: [
            ("wait --formed --converged", "wait until all nodes are connected and hold the same transactions"),
            (
                "wait --node node-2 --state stopped --timeout 10s",
                "wait until node-2 is stopped, for at most 10 seconds"
            ),
        ],
        run: Wait.run
    )
}

enum Wait {
    static let formed = CommandOption("formed", "wait until all nodes that should be running are ready and connected")
    static let converged = CommandOption(
        "converged",
        "wait until the nodes are connected and hold the same transactions"
    )
    static let node = CommandOption(
        "node",
        value: "NODE",
        choices: ["all"],
        "wait for this node to reach the state given by --state; `all` means every node"
    )
    static let state = CommandOption(
        "state",
        value: "STATE",
        choices: NodeState.allCases.map(\.rawValue),
        "the state to wait for with --node (default: ready)"
    )

    /// The pause between two rounds of reads doubles within this range.
    private static let readPauses = Duration.milliseconds(20)...Duration.milliseconds(500)
    private static let maxLines = 10
    /// How many keys of the bench a round of reads compares. Those that agree are not read again.
    private static let keysPerRound = 25

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let condition = try WaitCondition(invocation)
        let client = try ControlClient(invocation)
        let deadline = invocation.deadlineForNodes()
        var progress = WaitProgress(
            since: MonotonicClock.now(),
            until: deadline,
            isWatched: invocation.console.isPrivate
        )
        if condition.needsConverged, let cluster = try LiveCluster(ifDescribed: client, invocation) {
            return try waitForReads(of: cluster, condition.withoutPools, &progress, invocation)
        }
        let watch = try StatusWaiter(client, needsPools: condition.needsConverged)
        let (isDone, status) = try watch.look(until: deadline, every: progress.interval) { status throws(Failure) in
            try condition.requireChance(in: status)
            if condition.holds(in: status) { return true }
            if let note = progress.note(on: condition.missing(in: status), now: MonotonicClock.now()) {
                invocation.console.note(note)
            }
            return false
        }
        guard isDone else { throw condition.timeout(in: status) }
        if condition.needsMesh, status.progress.isLinkless {
            invocation.console.note(sentence: Shortfall(status).noLinks.message)
        }
        if condition.needsMesh, let note = status.noteOnIdleNodes(NodeLabels(status)) {
            invocation.console.note(note)
        }
        if condition.needsConverged {
            for pool in status.otherPools { invocation.console.note(sentence: pool.note) }
            if let note = status.noteOnUncompared { invocation.console.note(sentence: note) }
        }
        if condition.needsConverged, !status.hasPools {
            invocation.console.note(
                "the nodes' data was not compared. To compare it, add `write` and `read` to hunt.yaml"
            )
        }
        if invocation.wantsJSON { try invocation.console.print(status.json) }
    }

    /// Reads the nodes again and again, since no event tells when a program's data has changed.
    private static func waitForReads(
        of cluster: LiveCluster,
        _ condition: WaitCondition,
        _ progress: inout WaitProgress,
        _ invocation: Invocation
    ) throws(Failure) {
        var advice = "Wait longer with: supervisor wait --converged --timeout 2m"
        var pause = readPauses.lowerBound
        var missing = ["some nodes have not answered a read"]
        var status = try cluster.control.status()
        let benchKeys = try cluster.keysOfBench()
        var uncompared = benchKeys[...]
        var hasValues = false
        while true {
            try condition.requireChance(in: status)
            let keys = Array(uncompared.prefix(keysPerRound))
            guard let agreement = try cluster.agreement(in: status, alsoOn: keys, until: progress.deadline) else {
                break
            }
            missing = agreement.differences + (condition.holds(in: status) ? [] : condition.missing(in: status))
            if let hint = agreement.advice { advice = hint }
            if agreement.hasValues { hasValues = true }
            if missing.isEmpty, uncompared.count > keys.count {
                uncompared.removeFirst(keys.count)
                missing = [
                    "\(uncompared.count) of the \(benchKeys.count) keys that `bench` wrote have not been compared yet"
                ]
                pause = .zero
            } else if missing.isEmpty {
                let doubt =
                    hasValues
                    ? cluster.doubtAboutAgreement
                    : "every node answered the `read` request with no values. "
                        + "The nodes count as converged, but there was nothing to compare"
                if let doubt { invocation.console.note(doubt) }
                if let note = status.noteOnUncompared { invocation.console.note(sentence: note) }
                status.mesh.isConverged = true
                if invocation.wantsJSON { try invocation.console.print(status.json) }
                return
            }
            if let note = progress.note(on: missing, now: MonotonicClock.now()) { invocation.console.note(note) }
            try cluster.pause(for: min(pause, max(.zero, progress.deadline - MonotonicClock.now())))
            if MonotonicClock.now() >= progress.deadline { break }
            pause = min(max(pause * 2, readPauses.lowerBound), readPauses.upperBound)
            let earlier = exchange(&status, with: try cluster.control.status())
            // A node that has restarted or joined may lack the keys that were compared without it.
            let isSame = earlier.nodes.elementsEqual(status.nodes) { $0.pid == $1.pid && $0.state == $1.state }
            if !isSame { uncompared = benchKeys[...] }
        }
        if missing.count > maxLines { missing[maxLines...] = ["and \(missing.count - maxLines) more"] }
        throw Failure(
            .timedOut,
            Sentence((["timed out: the mesh has not converged"] + missing).joined(separator: "\n  ")),
            advice: status.mesh.faults.isEmpty
                ? Sentence(advice)
                : "Clear the faults with: supervisor heal"
        )
    }
}

extension ClusterStatus {
    /// Names the members whose data `wait --converged` could not look at; nil if there are none.
    fileprivate var noteOnUncompared: Sentence? {
        let names = members.filter { $0.state != .ready }.map(\.name)
        if names.isEmpty { return nil }
        let reason = names.count == 1 ? "it is not running. It may have" : "they are not running. They may have"
        return "not compared: \(nodes: names), because \(reason) data that the other nodes lack"
    }
}

/// Decides when `wait` says what is missing: after an interval, and then at most once an interval if that has changed.
struct WaitProgress {
    private static let maxReasons = 3

    let interval: Duration
    let deadline: Instant
    private var last: (time: Instant, note: String?)

    /// - Parameter isWatched: whether the notes go to a terminal. A log gets fewer.
    init(since start: Instant, until deadline: Instant, isWatched: Bool) {
        interval = .seconds(isWatched ? 1 : 5)
        self.deadline = deadline
        last = (start, nil)
    }

    mutating func note(on missing: @autoclosure () -> [String], now: Instant) -> String? {
        guard now - last.time >= interval, now < deadline else { return nil }
        // Split at semicolons, because the line about a group of a partition lists all its nodes.
        var reasons = missing().flatMap { $0.split(separator: "; ") }
        if reasons.count > Self.maxReasons { reasons[Self.maxReasons...] = ["and more"] }
        let note = "still waiting: " + reasons.joined(separator: "; ")
        guard note != last.note else { return nil }
        last = (now, note)
        return note
    }
}

/// The condition that `wait` waits for.
struct WaitCondition: Equatable, Sendable {
    private var needsFormed: Bool
    private(set) var needsConverged: Bool
    private var needsClients: Bool
    private let state: NodeState
    /// The nodes that must have the state; nil for none.
    private let nodes: NodeSelection?

    init(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        needsConverged = arguments.has(Wait.converged)
        state = try arguments.choice(Wait.state, of: verb) ?? .ready
        if let node = arguments[Wait.node] {
            nodes = try NodeSelection(invocation.expandingRoles(in: [node]), of: verb)
        } else {
            nodes = arguments.has(Wait.state) ? .all : nil
        }
        needsClients = !arguments.has(Wait.formed) && !needsConverged && nodes == nil
        needsFormed = arguments.has(Wait.formed) || needsClients
    }

    var needsMesh: Bool { needsFormed || needsConverged }

    /// The condition that remains for the status if reads decide on convergence.
    var withoutPools: WaitCondition {
        var condition = self
        condition.needsConverged = false
        condition.needsFormed = true
        condition.needsClients = true
        return condition
    }

    private func shortfall(in status: ClusterStatus) -> Shortfall {
        Shortfall(needsClients ? status : status.withoutClients)
    }

    func holds(in status: ClusterStatus) -> Bool {
        let shortfall = shortfall(in: status)
        if needsFormed, !shortfall.isFormed { return false }
        if needsConverged, !shortfall.isConverged { return false }
        return mismatches(in: status).isEmpty
    }

    /// Throws if the condition cannot hold, however long the command waits.
    func requireChance(in status: ClusterStatus) throws(Failure) {
        let shortfall = shortfall(in: status)
        if needsMesh, let failure = shortfall.failedNodes { throw failure }
        // Unknown pools are an error only once a link exists. Before that, the programs may turn out to make no links.
        if needsConverged, status.mesh.isConverged == nil, status.mesh.links + status.mesh.linksCut > 0 {
            throw shortfall.unknownPools.advisingToDescribe
        }
        let isReached = needsConverged ? shortfall.isConverged : shortfall.isFormed
        if needsMesh, shortfall.isLinkless, !isReached {
            throw needsConverged ? shortfall.noLinks.advisingToDescribe : shortfall.noLinks
        }
    }

    /// Returns at least one reason why the condition does not hold.
    func missing(in status: ClusterStatus) -> [String] {
        let mismatches = mismatches(in: status)
        if !mismatches.isEmpty { return mismatches }
        let labels = NodeLabels(status)
        let lines = shortfall(in: status).lines(includingPools: needsConverged).map { $0.text(with: labels) }
        return lines.isEmpty ? [status.progress.linksText] : lines
    }

    func timeout(in status: ClusterStatus) -> Failure {
        let mismatches = mismatches(in: status)
        if mismatches.isEmpty { return shortfall(in: status).timeout(includingPools: needsConverged) }
        return Failure(
            .timedOut,
            "timed out: \(mismatches.joined(separator: "; "))",
            advice: "Check the nodes with: supervisor status"
        )
    }

    /// Returns a text for each node that has another state than the one waited for.
    private func mismatches(in status: ClusterStatus) -> [String] {
        guard let nodes else { return [] }
        let states = Dictionary(status.nodes.map { ($0.name, $0.isDone && state == .ready ? state : $0.state) }) {
            first,
            _ in first
        }
        let labels = NodeLabels(status)
        return nodes.names(outOf: status.nodes.map(\.name)).compactMap { name in
            guard let found = states[name] else { return "there is no \(name)" }
            return found == state
                ? nil : "the state of \(labels.label(of: name)) is \(found.rawValue), not \(state.rawValue)"
        }
    }
}
