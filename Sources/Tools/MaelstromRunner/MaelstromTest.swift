import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import Copies
import EventLoop
import HuntModel
import HuntRunner
import HuntSearch
import MaelstromModel
import Posix
import Supervision
import Workload

/// Runs one test: starts the nodes, lets clients ask while faults come and go, and then reads until the nodes agree.
final class MaelstromTest {
    /// Each request takes one of the daemon's connections.
    private static let maxOpenStops = 32
    private static let looksAtWork = 10
    private static let pauseBetweenLooks: Duration = .milliseconds(30)
    private static let progressInterval: Duration = .milliseconds(250)

    private let setup: TestSetup
    private let loop: HuntLoop
    private let cluster: HuntedCluster
    private let watch: TestNodeMonitor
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
        watch = try TestNodeMonitor(cluster, setup)
        result = TestResult(
            record: TestRecord(setup.plan.makeWorkload(.plain, setup.workloadOptions), seed: setup.seed)
        )
        watch.say = { [unowned self] in note($0) }
    }

    private func run() throws(Failure) {
        showProgress()
        let played = Result(catching: play)
        progress.cancel()
        line.clear()
        watch.finish()
        if let clients { result.record = clients.record }
        let (folder, logs) = (TestFolder(setup: setup, cluster: cluster), TestLogs(cluster, setup))
        if case .failure(let failure) = played {
            if let path = folder.save(nil, logs).logs { note("the logs so far are in \(path)") }
            throw failure
        }
        try TestReport(result: result, setup: setup, logs: logs).print(savingTo: folder)
    }

    /// Fills in the result, until the verdict stands or a node has made a mistake.
    private func play() throws(Failure) {
        guard try turn(until: { watch.areAllReady }) else { return }
        let status = try cluster.status()
        (origin, result.start) = (MonotonicClock.now(), Timestamp.microsecondsNow())
        let clients = makeClients(for: status)
        clients.begin(rate: setup.rate, for: setup.duration)
        var faults: Result<(history: History, leader: NodeName), Failure>?
        let story = setup.nemesis.story(nodes: cluster.nodes.count, until: setup.duration, seed: setup.seed)
        let player = StoryPlayer(story, in: cluster, after: FirstWrite.Start(), at: origin) { faults = $0 }
        activity = "testing"
        let isComplete = try turn { clients.isDone && faults != nil }
        clients.record.history.faults = try withExtendedLifetime(player) { () throws(Failure) in
            try faults?.get().history.faults.map(\.asMeasured) ?? []
        }
        result.duration = MonotonicClock.now() - origin
        guard isComplete else { return }
        clients.record.history.healed = result.duration
        activity = "waiting for the nodes to agree"
        try readUntilAgreed(with: clients)
        // After a mishap the report quotes the end of a log, which has to stay as it is.
        if result.mishap == nil { try stopNodes() }
    }

    /// Stops the nodes before their logs are saved, because a program may print its statistics when it exits.
    private func stopNodes() throws(Failure) {
        activity = "stopping the nodes"
        var open = 0
        // Except after Ctrl-C, the verdict stands whatever fails here, and the end of the cluster stops the other nodes.
        for node in cluster.nodes {
            open += 1
            cluster.control.sendAside(APICall(.stop, on: node)) { _ in open -= 1 }
            while open >= (node == cluster.nodes.last ? 1 : Self.maxOpenStops) {
                do {
                    try loop.turn()
                } catch {
                    if error.exitCode == .interrupted { throw error }
                    return
                }
            }
        }
    }

    private func makeClients(for status: ClusterStatus) -> TestClients {
        let mesh = cluster.mesh
        let nodes = cluster.nodes.map { name -> TestClients.Target in
            let pid = status.nodes.first { $0.name == name }?.pid.map(Int32.init)
            let log = NodeLog(at: cluster.logPath(of: name), writtenBy: pid)
            return (setup.plan.id(of: name), .loopbackIPv4(port: UInt16(mesh.node(name).port)), log)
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

    /// Polls all nodes until ``TestEnding`` has a verdict, or until a node crashes or breaks the protocol.
    private func readUntilAgreed(with clients: TestClients) throws(Failure) {
        // A node that the last fault has killed has to start first.
        guard try turn(until: { watch.areAllReady }) else { return }
        let healed = MonotonicClock.now()
        let wasBusy = Machine.current?.watchProcessors()
        var loads: [Load] = []
        func measureLoad() throws(Failure) {
            let isBusy = wasBusy?()
            loads.append(Load(isMachineBusy: isBusy, areNodesWorking: isBusy == false ? nil : try nodesKeepWorking()))
        }
        result.ending = TestEnding(try traffic())
        repeat {
            let time = MonotonicClock.now() - healed
            // The test measures the load before and after the last reads, because work may end or begin during them.
            if result.ending.isLastRound(at: time) { try measureLoad() }
            var hasLooked = false
            clients.look(until: MonotonicClock.now() + Waits.maelstrom.settle) { hasLooked = true }
            guard try turn(until: { hasLooked }) else { return }
            let next = result.ending.looked(clients.record, try traffic(), at: time, now: MonotonicClock.now() - healed)
            guard let next else { break }
            guard try wait(until: healed + next) else { return }
        } while result.ending.waited(try traffic())
        if !loads.isEmpty, result.breach != nil { try measureLoad() }
        if result.mishap == nil {
            result.ending.conclude(clients.record, availability: setup.availability, loads: loads)
        }
    }

    /// Returns whether some node runs, or waits for a processor, at each of several looks.
    private func nodesKeepWorking() throws(Failure) -> Bool {
        let pids = try cluster.status().nodes.compactMap(\.pid)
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
        let call = APICall(.status) { $0.syncTimeout = .seconds(APICall.maxSeconds) }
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
