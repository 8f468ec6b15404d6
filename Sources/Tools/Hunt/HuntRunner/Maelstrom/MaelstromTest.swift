import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import MaelstromModel
import Posix
import Workload

/// Runs one test: starts the nodes, lets clients ask while faults come and go, and then reads until the nodes agree.
final class MaelstromTest {
    /// How long the nodes may take to agree after the faults. Maelstrom always waits so long.
    static let settle: Duration = .seconds(10)
    private static let looksAtWork = 10
    private static let pauseBetweenLooks: Duration = .milliseconds(30)
    private static let progressInterval: Duration = .milliseconds(250)

    private let setup: TestSetup
    private let loop: HuntLoop
    private let cluster: HuntedCluster
    private let watch: NodeWatch
    private var result: TestResult
    private var clients: TestClients?
    private var origin = MonotonicClock.now()
    private var line: LiveLine
    private var activity = "starting the nodes"
    private lazy var progress = DeadlineTimer(cluster.loop) { [unowned self] in showProgress() }
    private var console: Console { setup.invocation.console }

    static func run(_ setup: TestSetup) throws(Failure) {
        let loop = try HuntLoop(until: setup.invocation.deadline)
        let cluster = HuntedCluster(
            try TemporaryMesh(running: setup.cluster),
            .usual(for: setup.cluster),
            setup.invocation,
            loop
        )
        let outcome = Result { () throws(Failure) in
            try cluster.start()
            try MaelstromTest(setup, cluster, loop).run()
        }
        try cluster.end()
        try outcome.get()
    }

    private init(_ setup: TestSetup, _ cluster: HuntedCluster, _ loop: HuntLoop) throws(Failure) {
        (self.setup, self.cluster, self.loop, line) = (setup, cluster, loop, LiveLine(setup.invocation.console))
        watch = try NodeWatch(cluster, setup)
        result = TestResult(TestRecord(setup.plan.makeWorkload(.plain, setup.workloadOptions), seed: setup.seed))
        watch.say = { [unowned self] in note($0) }
    }

    private func run() throws(Failure) {
        showProgress()
        let played = Result(catching: play)
        progress.cancel()
        line.clear()
        watch.finish()
        if let clients { result.record = clients.record }
        let (folder, logs) = (TestFolder(setup, cluster), TestLogs(cluster, setup))
        if case .failure(let failure) = played {
            if let path = folder.save(nil, logs).logs { note("the logs so far are in \(path)") }
            throw failure
        }
        try TestReport(result, setup, logs: logs).print(savingTo: folder)
    }

    /// Fills in the result, until the verdict stands or a node has made a mistake.
    private func play() throws(Failure) {
        guard try turn(until: { [watch, cluster] in watch.readyCount == cluster.nodes.count }) else { return }
        (origin, result.start) = (MonotonicClock.now(), Timestamp.microsecondsNow())
        let clients = makeClients()
        clients.begin(rate: setup.rate, for: setup.duration)
        var faults: Result<(history: History, leader: Int), Failure>?
        let story = setup.nemesis.story(nodes: cluster.nodes.count, until: setup.duration, seed: setup.seed)
        let start = WarmUp.Start(leader: 1, history: History(), firstWriteDelay: .zero, timeOfLostWrites: .zero)
        let player = StoryPlayer(story, in: cluster, after: start, at: origin) { faults = $0 }
        activity = "testing"
        let isComplete = try turn { clients.isDone && faults != nil }
        clients.record.history.faults = try withExtendedLifetime(player) { () throws(Failure) in
            try faults?.get().history.faults.map(\.asMeasured) ?? []
        }
        result.duration = MonotonicClock.now() - origin
        guard isComplete else { return }
        clients.record.history.healed = result.duration
        activity = "waiting for the nodes to agree"
        try judge(with: clients)
    }

    private func makeClients() -> TestClients {
        let mesh = cluster.mesh
        let nodes = cluster.nodes.map { number -> TestClients.Target in
            let log = OpenLog(mesh.layout.logPath(of: NodeName.name(of: number)))
            return (setup.plan.id(of: number), .loopbackIPv4(port: UInt16(mesh.node(number).port)), log)
        }
        let made = TestClients(
            result.record,
            of: nodes,
            concurrency: setup.clients,
            timeout: setup.replyTime,
            seed: setup.seed,
            since: origin,
            cluster.loop
        )
        var warned: Set<String> = []
        made.unanswered = { [unowned self, unowned made] call, request in
            // Under faults, silence may be right.
            guard setup.nemesis.kinds.isEmpty, made.record.tallies[request.type]?.successes == 0,
                warned.insert(request.type).inserted
            else { return }
            let mistake = Mistake.silence(after: request.type, " (\(call.answer.text))")
            note("\(call.node) \(mistake.problem). \(mistake.advice)")
        }
        clients = made
        return made
    }

    // MARK: The verdict

    private func judge(with clients: TestClients) throws(Failure) {
        // A node that the last fault has killed has to start first.
        guard try turn(until: { [watch, cluster] in watch.readyCount == cluster.nodes.count }) else { return }
        try readUntilAgreed(with: clients)
        guard result.mishap == nil else { return }
        let unavailability = clients.record.unavailability(below: setup.availability)
        if let unavailability, result.verdict.breach == nil || clients.record.successCount == 0 {
            result.verdict = .broken(unavailability)
        } else if clients.record.requestCount == 0, result.verdict == .kept {
            result.verdict = .unknown("no request was made")
        } else if let breach = result.verdict.breach, result.wasOverloaded {
            result.verdict = .unknown(
                "the nodes were still at work \(Int(result.settling.seconds)) s after the last request; by then, \(breach.text)"
            )
        }
    }

    /// Reads from all nodes again and again, until they agree or their time is up.
    private func readUntilAgreed(with clients: TestClients) throws(Failure) {
        let healed = MonotonicClock.now()
        let load = Machine.current.map { (machine: $0, ticks: $0.ticks()) }
        func isOverloaded() throws(Failure) -> Bool {
            // Under a CPU quota or an affinity mask, the machine's idle time says nothing.
            if let load, !load.machine.wasBusy(since: load.ticks) { return false }
            return try nodesKeepWorking()
        }
        var before = try traffic()
        while true {
            let isLastRound = MonotonicClock.now() - healed >= Self.settle
            // The test checks the load before and after the last reads, because work may end or begin during them.
            let wasOverloaded = isLastRound ? try isOverloaded() : false
            let earlierMessages = result.messages
            guard let after = try readOnce(with: clients, healed: healed) else { return }
            guard let breach = result.verdict.breach, breach.property != .safety else { return }
            result.hasReadStaleState = after.staleAnswers > before.staleAnswers
            if clients.record.successCount == 0 { return }
            let haveAllAnswered = clients.record.history.after.allSatisfy(\.answer.isFromNode)
            if isLastRound {
                // Nodes have caught up if they answer reads and send no other messages, even if a thread still spins.
                if haveAllAnswered, after.messages <= earlierMessages { return }
                result.wasOverloaded = wasOverloaded ? true : try isOverloaded()
                return
            }
            // Each read moves a node on in seq-kv, so reading again and again would mend a program that Maelstrom's one
            // read accuses.
            let next =
                result.hasReadStaleState
                ? healed + Self.settle : MonotonicClock.now() + Waits.pause(afterWaiting: result.settling)
            guard try wait(until: min(next, healed + Self.settle)) else { return }
            let now = try traffic()
            // The store was final before that read began, and the nodes have been silent since, so it stands for Maelstrom's.
            let isUnchanged = now.changes == before.changes && now.messages == after.messages
            if result.hasReadStaleState, haveAllAnswered, isUnchanged { return }
            before = now
        }
    }

    /// Reads from all nodes and judges the history. Returns the traffic so far, or nil after a node's mistake.
    private func readOnce(with clients: TestClients, healed: Instant) throws(Failure) -> PipeTraffic? {
        let began = MonotonicClock.now()
        var hasLooked = false
        clients.look(until: began + Self.settle) { hasLooked = true }
        guard try turn(until: { hasLooked }) else { return nil }
        let traffic = try traffic()
        result.verdict = clients.record.verdictOfChecker()
        (result.messages, result.settling) = (traffic.messages, began - healed)
        return traffic
    }

    /// Returns whether some node runs, or waits for a processor, at each of several looks. Other programs may keep the
    /// machine busy, which does not excuse nodes that have nothing left to do.
    private func nodesKeepWorking() throws(Failure) -> Bool {
        let pids = try ControlClient(cluster.mesh.layout, cluster.waiter).status().nodes.compactMap(\.pid)
        let isWorking = { (pid: Int) in ProcessTree.threads(under: Int32(clamping: pid)).contains { $0.state == "R" } }
        for _ in 0..<Self.looksAtWork {
            guard pids.contains(where: isWorking), try wait(until: MonotonicClock.now() + Self.pauseBetweenLooks) else {
                return false
            }
        }
        return true
    }

    private func traffic() throws(Failure) -> PipeTraffic {
        // The sync may take any time, because the old counts after a timeout would pass for silent nodes.
        // A plain request tells the user about a long wait, which `status(syncingFor:)` does not.
        let call = APICall(.status, ["sync": APICall.maxSeconds])
        let bytes = try ControlClient(cluster.mesh.layout, cluster.waiter).request(call)
        let status = try ControlClient.read(ClusterStatus(parsing: bytes))
        guard let traffic = status.pipeTraffic else { preconditionFailure("the cluster has the key `maelstrom`") }
        return traffic
    }

    // MARK: Waiting

    /// Turns the loop until a condition holds. Returns false as soon as a node has made a mistake, or has crashed.
    private func turn(until isDone: () -> Bool) throws(Failure) -> Bool {
        while true {
            if let (call, mistake) = clients?.mistake { result.mishap = Mishap(of: call, mistake) }
            if let mishap = try watch.mishap() { result.mishap = mishap }
            if result.mishap != nil { return false }
            if isDone() { return true }
            try loop.turn()
        }
    }

    private func wait(until time: Instant) throws(Failure) -> Bool {
        let timer = DeadlineTimer(cluster.loop) {}
        timer.set(to: time)
        return try turn { !timer.isSet }
    }

    private func showProgress() {
        let time =
            clients == nil
            ? "" : ": \(Int((MonotonicClock.now() - origin).seconds)) of \(Int(setup.duration.seconds)) s"
        let requests = clients.map { ", " + ReadableText.count($0.record.requestCount, "request") } ?? ""
        line.draw(activity == "testing" ? activity + time + requests : activity)
        if console.isInteractive { progress.set(after: Self.progressInterval) }
    }

    private func note(_ text: String) {
        line.clear()
        console.note(text)
    }
}
