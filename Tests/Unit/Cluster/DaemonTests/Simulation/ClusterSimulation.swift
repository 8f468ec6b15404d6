import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

@testable import Daemon
@testable import EventLoop
@testable import Planning

/// Drives the real parts of the daemon through random requests, edits, crashes, failing hooks and takeovers.
///
/// ``SimulatedMachine`` checks what the daemon does to processes and folders. This checks what it tells its clients.
final class ClusterSimulation {
    private let machine = SimulatedMachine()
    private let loop: EventLoop
    private var random: SeededGenerator
    private let hooks: [String]
    private let settings: String
    private var cluster: Cluster?
    private var hasEnded = false
    private var unanswered: [Int32: String] = [:]
    /// The nodes whose stop has been answered, with the pid of their last process.
    private var stopped: [NodeName: Int32?] = [:]
    private var watch = WatchModeState(Layout(directory: "/nonexistent/cluster"))
    private var saves: WatchModeState.ChangedFiles = [:]
    private var story: [String] = []
    /// What has happened, for checking that the simulation gets everywhere.
    private(set) var reached: Set<String> = []

    init(seed: UInt64, hasRoles: Bool, _ loop: EventLoop) throws {
        var random = SeededGenerator(seed: seed)
        hooks = (["init", "ready", "adding", "added", "removed"] + (hasRoles ? ["setup"] : []))
            .filter { _ in Bool.random(using: &random) }
        let hub = hasRoles && Bool.random(using: &random) ? "hooks: {ready: [found]}" : ""
        settings = """
            \(hasRoles ? "roles: {peer: {nodes: 2, after: [hub]}, hub: {\(hub)}}" : "nodes: 2")
            mesh: {start: \(Bool.random(using: &random) ? "in turn" : "together")}
            restart: {backoff: {jitter: 0%}, limit: {count: 3, within: 1m}}
            hooks: {\(hooks.map { "\($0): [\($0)]" }.joined(separator: ", "))}
            """
        machine.plan = try ClusterPlan.parse(settings, file: "cluster.yaml", variables: [:])
        self.random = random
        self.loop = loop
        if chance(20) { machine.foreign = [4] }
        loop.cancelAllTimers()
        loop.simulateTurn(until: loop.now.roundedUp(to: .seconds(1)))
    }

    /// Returns the broken invariant with the steps that led to it; nil if all have held.
    func run(steps: Int) throws -> String? {
        for _ in 0..<steps where machine.breach == nil {
            if cluster == nil { try startDaemon() }
            switch Int.random(in: 0..<100, using: &random) {
            case 0..<22: request()
            case 22..<32: mishap()
            case 32..<40: pass(pick([.milliseconds(60), .milliseconds(300), .seconds(6)]))
            case 40..<45: edit()
            default: progress(failing: chance(15))
            }
            endTurn()
        }
        if machine.breach == nil { try calmDown() }
        return machine.breach.map { ([$0, settings] + story).joined(separator: "\n") }
    }

    private func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }
    private func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &random)] }
    private var nodes: [Node] { cluster?.parts.nodes.all ?? [] }
    private var groups: [SimulatedMachine.Group] { machine.groups.sorted { $0.key < $1.key }.map(\.value) }

    private func note(_ kind: String, _ detail: String = "") {
        reached.insert(kind)
        story.append("\(kind) \(detail)")
    }

    // MARK: The daemon

    /// Starts a daemon, after an edit of cluster.yaml that the processes of the last one know nothing of.
    private func startDaemon() throws {
        let signal = pick(["TERM", "INT"])
        let plan = try ClusterPlan.parse("\(settings)\nstop: {signal: \(signal)}", file: "cluster.yaml", variables: [:])
        note(machine.groups.keys.contains(where: machine.runs) ? "takeover" : "new daemon", signal)
        machine.plan.changeLifecycles { $0 = plan.lifecycle }
        let parts = SharedParts(machine.plan, Layout(directory: "/nonexistent/cluster"), loop)
        let cluster = Cluster(parts, SimulatedPlatform(machine), machine, bootID: "boot")
        cluster.ended = { [unowned self] keepsState in
            if !keepsState { machine.stateFile = nil }
            hasEnded = true
        }
        self.cluster = cluster
        guard let record = machine.stateFile else { return }
        // After a kill in the middle of a move, only the real daemon's checks of ports keep the nodes apart.
        if Set(record.nodes.map(\.port)).count < record.nodes.count { machine.checksPorts = false }
        try cluster.restore(record)
    }

    private func edit() {
        let kind = pick(["env", "base_port", "restart", "the program", "the template"])
        note("edit", kind)
        saves["/nonexistent/cluster/\(kind)"] = (.declared, Fingerprint(text: "\(story.count)"), false)
        switch kind {
        case "env" where !machine.plan.roles.isEmpty:
            machine.plan.roles[pick([0, 1])].worker.environment["A"] = "\(machine.nextSerial())"
        case "env": machine.plan.worker.environment["A"] = "\(machine.nextSerial())"
        case "base_port": machine.plan.basePort += 1
        case "restart":
            let limit = IntensityLimit(count: pick([2, 3]), within: .seconds(60))
            machine.plan.changeLifecycles { $0.limit = limit }
        case "the program": machine.versions.program += 1
        default: machine.versions.file += 1
        }
    }

    private func forgetDaemon() {
        machine.together = ([], [])
        loop.cancelAllTimers()
        for group in groups { group.spawner = nil }
        (cluster, hasEnded, unanswered) = (nil, false, [:])
        (machine.hook, machine.isGoingDown, machine.isFounded, machine.toKeep) = (nil, false, false, [])
    }

    private func endTurn() {
        guard let cluster else { return }
        loop.simulateTurn(until: loop.now)
        cluster.turnEnded()
        machine.checkOrderOfStops()
        machine.isFounded = cluster.parts.nodes.admission.hasMembers
        for node in nodes {
            let (isRunning, last) = (machine.runs(node.name), machine.groups[node.name]?.pid)
            machine.require(!isRunning || !node.lifecycle.isAtRest, "\(node.name) is \(node.state), but has processes")
            machine.require(isRunning || node.state != .ready, "\(node.name) is ready without a process")
            machine.require(
                stopped[node.name] ?? last == last,
                "\(node.name) has started after its stop was answered"
            )
        }
        guard hasEnded else { return }
        cluster.turnEnded()
        machine.require(unanswered.isEmpty, "the daemon exits without answering \(unanswered.values.sorted())")
        forgetDaemon()
    }

    private func pass(_ time: Duration) {
        note("time passes", "\(time)")
        let end = loop.now + time
        while loop.now < end, cluster != nil {
            loop.simulateTurn(until: end)
            endTurn()
        }
    }

    // MARK: Requests

    /// Notes a request, and returns the function that takes its one answer.
    private func ask(_ kind: String, _ detail: String = "") -> (_ isSuccess: Bool) -> Void {
        note(kind, detail)
        machine.together = ([], [])
        let id = machine.nextSerial()
        unanswered[id] = "\(kind) \(detail)"
        return { [unowned self] isSuccess in
            note("\(kind) \(isSuccess ? "succeeds" : "fails")", detail)
            machine.require(unanswered.removeValue(forKey: id) != nil, "\(kind) \(detail) is answered twice")
        }
    }

    private func request() {
        switch nodes.isEmpty ? 0 : Int.random(in: 0..<27, using: &random) {
        case 0..<4: add(pick([.configured, .upTo(3)]))
        case 4..<7: add(.more(pick([1, 2])))
        case 7..<10: remove(pick(nodes), keepingFolder: chance(30), isForced: chance(30))
        case 10: down(keepingData: chance(60))
        case 11: reset()
        case 16..<19: change(nodes, pick([.start, .stop, .restart]))
        case 12..<15: add(pick([.configured, .present]), updates: true)
        case 15: letWatchLook()
        default: change([pick(nodes)], pick([.start, .stop, .stop, .restart, .restart, .kill, .pause, .resume]))
        }
    }

    /// Whether the API would pass the request on to its operation.
    private func allows(_ operation: Route.Operation) -> Bool { (try? cluster?.parts.activity.check(operation)) != nil }

    private func add(_ amount: AddNodes.Amount, updates: Bool = false) {
        let answer = ask(updates ? "update" : "add", "\(amount)")
        // A stop leaves a failed node failed, and an update of the present nodes tries those again.
        stopped = stopped.filter { stop in
            amount == .present && !nodes.contains { $0.name == stop.key && $0.state == .failed }
        }
        // A plain `up` gives the present settings to a node that waits for its stop, too.
        if updates || cluster?.parts.nodes.pendingSteps.hasSteps == true {
            machine.appliedSignals.insert(machine.plan.lifecycle.stop.signal)
        }
        let role = machine.plan.roleNames.randomElement(using: &random)
        let before = undisturbed
        cluster?.up.begin(ChangeRequest(AddNodes(amount, role: amount.isMore ? role : nil), updating: updates)) {
            [unowned self] result in
            answer(result.isSuccess)
            expectOrder(among: before, named: (try? result.get().restarted) ?? [], restarting: true)
        }
    }

    /// Returns whether the watch has asked for an update.
    @discardableResult
    private func letWatchLook() -> Bool {
        guard let reporter = cluster?.changeReporter,
            watch.looked(at: exchange(&saves, with: [:]), reporter.compareAll(), gone: [], hasMissedSaves: false)
                == .update
        else { return false }
        note("the watch updates")
        add(.present, updates: true)
        watch.compared(reporter.compareAll())
        watch.updated(during: loop.now...loop.now, hasStartedNodes: true)
        return true
    }

    /// The processes that nobody has told to stop.
    private var undisturbed: [SimulatedMachine.Group] {
        groups.filter {
            $0.status == nil && !$0.wasAskedToStop && !$0.signals.contains(.kill)
                && cluster?.parts.nodes.pendingSteps.action(for: $0.settings.name) == nil
                && $0.spawner?.node.membership == .member
        }
    }

    private func expectOrder(among running: [SimulatedMachine.Group], named names: [NodeName], restarting: Bool) {
        // A reset and a removal go on by themselves, and stop nodes too.
        if unanswered.values.contains(where: { $0.hasPrefix("reset") || $0.hasPrefix("remove") }) { return }
        let stopping = running.filter { names.contains($0.settings.name) }
        machine.together = (stopping, restarting ? stopping.map(\.settings) : [])
        if Set(stopping.map(\.settings.role?.name)).count > 1 { reached.insert("roles stop together") }
    }

    private func change(_ chosen: [Node], _ operation: Route.Operation) {
        guard allows(operation) else { return }
        let updates = [.start, .restart].contains(operation) && chance(30)
        let answers = Dictionary(
            uniqueKeysWithValues: chosen.map {
                ($0.name, ask(operation.rawValue, $0.name.text + (updates ? " --update" : "")))
            }
        )
        if updates { machine.appliedSignals.insert(machine.plan.lifecycle.stop.signal) }
        for node in chosen where operation == .start || operation == .restart { stopped[node.name] = nil }
        let isFirstRun = operation == .restart && chosen.contains { !$0.hasRun || $0.isJob }
        for earlier in cluster?.parts.nodes.all ?? [] where operation == .start || isFirstRun {
            if chosen.contains(where: { $0.wanted.comesAfter(earlier.wanted) }) { stopped[earlier.name] = nil }
        }
        let before = operation == .stop || operation == .restart ? undisturbed : []
        do {
            try cluster?.requests.change(chosen, operation, updating: updates) {
                [unowned self] node, result in
                answers[node.name]?(result.isSuccess)
                guard result.isSuccess, operation == .stop else { return }
                machine.require(!machine.runs(node.name), "the stop of \(node.name) is answered while it runs")
                let isBinding = cluster?.parts.activity.current == .running
                if isBinding { stopped[node.name] = .some(machine.groups[node.name]?.pid) }
            }
            expectOrder(among: before, named: chosen.map(\.name), restarting: operation == .restart)
        } catch {
            for node in chosen { answers[node.name]?(false) }
        }
    }

    private func remove(_ node: Node, keepingFolder: Bool, isForced: Bool) {
        guard allows(.removeNode) else { return }
        let answer = ask("remove", "\(node.name)\(keepingFolder ? " --keep" : "")\(isForced ? " --force" : "")")
        if keepingFolder { machine.toKeep.insert(node.name) }
        cluster?.requests.remove([node], keepingFolders: keepingFolder, isForced: isForced) {
            [unowned self] _, result in
            answer(result.isSuccess)
            let isThere = machine.folders[node.name]?.identity == node.folder
            machine.require(
                !result.isSuccess || isThere == keepingFolder,
                "`remove` is wrong about the folder of \(node.name)"
            )
        }
    }

    private func reset() {
        guard allows(.reset) else { return }
        let answer = ask("reset")
        stopped = [:]
        do {
            try cluster?.reset(APIQuery(.reset)) { answer($0.isSuccess) }
        } catch {
            answer(false)
        }
    }

    private func down(keepingData: Bool) {
        let answer = ask("down", keepingData ? "--keep" : "")
        // A removal is final once its hook has run, even if the node's stop still waits for a restarting store.
        let staying = nodes.filter { $0.lifecycle.record.intent != .removed }.map(\.name)
            .filter { cluster?.parts.nodes.pendingSteps.action(for: $0) != .remove }
        if keepingData {
            machine.toKeep.formUnion(staying)
        } else if !machine.isGoingDown {
            machine.toKeep.subtract(staying)
        }
        machine.isGoingDown = true
        expectOrder(among: undisturbed, named: nodes.map(\.name), restarting: false)
        cluster?.shutdown.request(keepingData: keepingData) { [unowned self] result in
            answer(result.failed.isEmpty)
            let areDeleted = machine.folders.values.allSatisfy(\.isKept)
            machine.require(keepingData || areDeleted == result.failed.isEmpty, "`down` is wrong about the folders")
        }
    }

    // MARK: The machine

    private func mishap() {
        machine.together = ([], [])
        switch Int.random(in: 0..<10, using: &random) {
        case 0..<5:
            guard let group = groups.filter({ $0.status == nil }).randomElement(using: &random) else { return }
            note("crash", group.settings.name.text)
            group.status = .code(1)
            group.spawner?.groupChanged()
        case 5..<9:
            note("the daemon is killed")
            forgetDaemon()
            if chance(50) { mishapWithoutDaemon() }
        default:
            machine.refusesSpawns.toggle()
            note("fork fails:", "\(machine.refusesSpawns)")
        }
    }

    private func mishapWithoutDaemon() {
        guard let group = groups.filter({ $0.status == nil }).randomElement(using: &random) else { return }
        note("crash without a daemon", group.settings.name.text)
        group.status = .code(1)
    }

    /// Lets one process or the hook take its next step. Returns false if none has one.
    @discardableResult
    private func progress(failing: Bool) -> Bool {
        var steps = groups.compactMap(nextStep)
        if let hook = machine.hook { steps.append { self.end(hook, failing: failing) } }
        steps.randomElement(using: &random)?()
        return !steps.isEmpty
    }

    private func nextStep(of group: SimulatedMachine.Group) -> (() -> Void)? {
        let (name, isKilled) = (group.settings.name, group.signals.contains(.kill))
        if group.isEmpty || group.isPaused && !isKilled { return nil }
        if isKilled || group.wasAskedToStop {
            return { [self] in
                note(group.status == nil ? "exit" : "children exit", name.text)
                if group.status != nil { group.hasChildren = false }
                group.status = group.status ?? (isKilled ? .signal(.kill) : .code(0))
                group.spawner?.groupChanged()
            }
        }
        guard group.status == nil, !group.isListening else { return nil }
        return { [self] in
            note("ready", name.text)
            group.isListening = true
            group.hasChildren = chance(50)
            group.spawner?.node.readinessChanged(true)
        }
    }

    private func end(_ hook: SimulatedMachine.Hook, failing: Bool) {
        note("the hook \(hook.name) \(failing ? "fails" : "succeeds")", "in node-\(hook.node)")
        machine.hook = nil
        if hook.name == "adding", !failing { machine.folders[hook.node]?.isAnnounced = true }
        hook.done(.init(problem: failing ? "exit code 1" : nil, output: ["id\(machine.nextSerial())"]))
    }

    // MARK: The end

    /// Without further mishaps, `up --update` has to give the whole cluster of the files, and `down` has to leave nothing.
    private func calmDown() throws {
        note("all is calm")
        machine.refusesSpawns = false
        // A role that lacks a node may need the foreign folder's number.
        machine.foreign = []
        settle()
        if cluster == nil { try startDaemon() }
        for node in nodes where node.state == .paused { change([node], .resume) }
        settle()
        add(.configured, updates: true)
        settle()
        if chance(30) { edit() }
        letWatchLook()
        settle()
        machine.require(!letWatchLook(), "the watch does not come to rest")
        let pids = groups.map(\.pid)
        add(.configured, updates: true)
        settle()
        machine.require(groups.map(\.pid) == pids, "a second update restarts a node")
        for node in nodes {
            let (group, wanted) = (machine.groups[node.name], machine.plan.node(node.name, as: node.wanted.role))
            machine.require(
                group?.settings.worker == wanted.worker && group?.settings.port == wanted.port,
                "\(node.name) keeps its old settings"
            )
            machine.require(group.map { $0.versions == machine.versions } == true, "\(node.name) keeps its old files")
            machine.require(node.state == .ready, "\(node.name) stays \(node.state)")
            machine.require(node.membership == .member, "\(node.name) does not join")
        }
        machine.require(unanswered.isEmpty, "nobody answers \(unanswered.values.sorted())")
        down(keepingData: false)
        settle()
        machine.require(cluster == nil && machine.stateFile == nil, "the cluster does not go down")
        machine.require(machine.folders.values.allSatisfy(\.isKept), "`down` leaves a folder")
    }

    private func settle() {
        for _ in 0..<50 where cluster != nil {
            endTurn()
            endTurn()
            if progress(failing: false) { continue }
            if unanswered.isEmpty, nodes.allSatisfy({ [.ready, .stopped, .failed].contains($0.state) }) { return }
            pass(.seconds(2))
        }
    }
}

extension Result {
    fileprivate var isSuccess: Bool { if case .success = self { true } else { false } }
}

extension AddNodes.Amount {
    fileprivate var isMore: Bool { if case .more = self { true } else { false } }
}
