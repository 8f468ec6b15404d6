import Basics
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Supervision
import Workload

/// Carries out the steps of a story in a running cluster.
///
/// The story's clock stands still while the daemon carries out a fault. So a write that follows a cut in the story follows
/// it in every life, however busy the machine is.
package final class StoryPlayer {
    /// How long after the story's end a fault still waits for its message.
    private static let lastChance: Milliseconds = 50
    private static let lastChanceOfCall: Milliseconds = 500
    private static let maxUnnotedDelay: Duration = .milliseconds(20)
    /// If the daemon takes longer than this to answer, the story adds the wait to the length of the active faults.
    private static let maxUnnotedCall: Duration = .milliseconds(200)

    /// What the story's clock stands still for.
    private enum Wait: Equatable {
        case answer(to: ClientRequest)
        case message(until: Instant)
        case memberChange
    }

    package typealias Done = (Result<(history: History, leader: NodeName), Failure>) -> Void

    private let start: Instant
    private let story: Story
    private let endsIfUnacknowledged: (ClientRequest) -> Bool
    /// The faults of the story, then the kills with which its races have restarted nodes.
    private var script: [Fault]
    private let cluster: HuntedCluster
    private var done: Done?
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in advance() }
    private var agenda: StorySchedule
    private let messages: () throws(Failure) -> [NodeMessage]
    /// The story's time at the latest step, and when that step was complete.
    private lazy var clock: (time: Milliseconds, since: Instant) = (0, start)
    private var unconfirmed = 0
    /// How many of the unconfirmed calls wait for a node to stop or to get ready.
    private var waitingForNodes = 0
    /// The node from which each trap takes its message or call, if it does not take any node's.
    private var senders: [Int: NodeName] = [:]
    /// The history before the story, and what only the player sees.
    private lazy var notes = warmUp.history
    private var runningCommands = 0
    private var awaited: Wait?
    /// The current race. `index` and `restart` are the places in ``script`` of the race and of its latest restart.
    private var race: (index: Int, player: RacePlayer, restart: Int?)?
    private let warmUp: FirstWrite.Start
    private lazy var clients = StoryClients(of: story, in: cluster, after: warmUp, since: start) { [unowned self] in
        answered($0)
    }
    private var faults: FaultLedger
    private lazy var hookTimer = DeadlineTimer(cluster.loop) { [unowned self] in followHooks() }
    /// The joins and leaves that wait for an earlier one.
    private var postponed: [StorySchedule.Step] = []
    private lazy var removalReader = RemovalReader(in: cluster, since: start) { [unowned self] in
        cluster.keys(of: story, clients.calls)
    }
    private var elapsed: Duration { MonotonicClock.now() - start }
    private var leader: NodeName { clients.leader }

    /// - Parameters:
    ///   - messages: returns the messages of the life so far.
    ///   - done: called when all faults are over and all requests are answered.
    package init(
        _ story: Story,
        in cluster: HuntedCluster,
        after warmUp: FirstWrite.Start,
        hearing messages: @escaping () throws(Failure) -> [NodeMessage] = { [] },
        at start: Instant,
        done: @escaping Done
    ) {
        self.story = story.unrolled
        endsIfUnacknowledged = story.endsIfUnacknowledged
        self.messages = messages
        self.cluster = cluster
        self.start = start
        self.done = done
        self.warmUp = warmUp
        faults = FaultLedger(cluster.profile, startsOld: story.startsOld)
        script = self.story.faults
        agenda = StorySchedule(story)
        // A power cut may take only what the story has written.
        if story.faults.contains(where: \.kind.losesWrites) { send(APICall(.writeBack)) }
        timer.set(to: start)
    }

    var pastFaults: [PastFault] { faults.faults(until: elapsed) }

    /// Makes the recording of an operation begin at this time of the story.
    func watch(from time: Milliseconds) {
        if time == 0 { agenda.putFirst(.watch, at: 0) } else { agenda.add(.watch, at: time) }
    }

    /// Begins nothing more, and ends the faults at once.
    func cutShort() {
        agenda.cutShort(at: clock.time)
        postponed = []
        clients.stopBursts()
        if awaited != .memberChange { stopWaiting() }
        advance()
    }

    private func advance() {
        if case .message(let deadline) = awaited {
            guard deadline <= MonotonicClock.now() else { return timer.set(to: deadline) }
            stopWaiting()
        }
        while unconfirmed == 0 {
            if let loss = faults.loss.take() {
                let others = faults.roster.readers.filter { $0 != loss.node }
                // Nodes of another role cannot show how many copies a wipe has left.
                let isNonReader = faults.roster.cast.ofReads != nil && others.count == faults.roster.readers.count
                return removalReader.read(loss.isWipe && isNonReader ? [] : others, after: loss, done: stopClock())
            }
            guard awaited == nil, let (time, step) = agenda.next else { break }
            let due = clock.since + .milliseconds(time - clock.time)
            let now = MonotonicClock.now()
            guard due <= now else { return timer.set(to: due) }
            agenda.remove(step)
            // On a busy machine a step can be late, and the story must not understate its faults.
            if now - due > Self.maxUnnotedDelay { faults.extend(by: now - due) }
            clock = (time, now)
            switch step {
            case .rank:
                do { faults.rankNodes(by: try messages()) } catch { return done.take()?(.failure(error)) ?? () }
                clock.since = MonotonicClock.now()
            case .watch: beginWatch()
            case .request(let request): ask(request)
            case .arm(let index, let trigger): arm(index, trigger)
            case .awaitMessage(let index, let timeout):
                guard agenda.contains(.disarm(index)) else { continue }
                awaited = .message(until: now + .milliseconds(timeout))
                return advance()
            case .disarm(let index): disarm(index)
            case .begin(let index, let message): begin(index, at: message)
            case .end(let index):
                end(index)
                if race?.restart == index { race?.player.restarted() }
            }
        }
        guard agenda.next == nil, unconfirmed == 0, clients.unanswered + runningCommands == 0, faults.change == nil
        else {
            return
        }
        var history = historyOfCalls
        history.enter(script, from: faults)
        if cluster.profile.oldVersion != nil { history.version = story.startsOld ? .old : .new }
        done.take()?(.success((history, leader)))
    }

    private func beginWatch() {
        let titles = cluster.profile.titles + [.busiest]
        notes.watch = (elapsed, titles.map { ($0, $0.node(leader: leader, in: faults.roster)) })
        // This request discards the calls so far.
        if cluster.preparation?.interceptsFileCalls == true { send(APICall(.fileCalls)) }
    }

    // MARK: Clients

    /// The calls so far, and their excuses.
    private var historyOfCalls: History {
        var history = notes
        history.calls = clients.calls
        history.otherSteps += clients.repeatedReads
        for removal in removalReader.removals { history.allow(for: removal, cluster.plan.keep.needs.writes) }
        return history
    }

    private func ask(_ request: ClientRequest) {
        if request.isAwaited { awaited = .answer(to: request) }
        clients.ask(request, faults.roster)
    }

    private func answered(_ request: ClientRequest) {
        if endsIfUnacknowledged(request), !clients.calls.contains(where: { $0.step == request && $0.isAcknowledged }) {
            return cutShort()
        }
        if awaited == .answer(to: request) { stopWaiting() }
        advance()
    }

    private func stopWaiting() {
        guard awaited.take() != nil else { return }
        let now = MonotonicClock.now()
        faults.extend(by: now - clock.since)
        clock.since = now
    }

    // MARK: Messages

    private func arm(_ index: Int, _ trigger: Fault.Trigger) {
        let fault = script[index]
        let title = trigger.fileCall == nil ? trigger.from : fault.titles.first.flatMap { $0 == .caller ? nil : $0 }
        let sender = title?.node(leader: leader, in: faults.roster)
        guard sender.map(faults.roster.present.contains) != false else { return }
        let call = APICall(settingTrap: trap(of: index), for: trigger, of: fault.kind, from: sender)
        senders[index] = sender
        // The wait starts after the requests of this millisecond, because one of them may cause the message.
        if let timeout = trigger.timeout { agenda.add(.awaitMessage(index, timeout), at: clock.time) }
        // Nodes make many of their calls while they start and catch up, after the last step.
        let recovery = trigger.fileCall == nil ? 0 : Self.lastChanceOfCall + 2 * cluster.profile.tempo
        agenda.add(.disarm(index), at: story.end + Self.lastChance + recovery + (trigger.delay ?? 0))
        cluster.control.sendAside(call) { [unowned self] in sprang(index, $0) }
    }

    private func sprang(_ index: Int, _ answer: Result<[UInt8], Failure>) {
        guard agenda.contains(.disarm(index)) else { return }
        do {
            let bytes = try answer.get()
            let message = try ControlClient.read(HeldMessage(parsing: bytes))
            guard waitingForNodes > 0, script[index].kind.onlyStopsProcesses else {
                return takeAtOnce(.begin(index, message), inPlaceOf: .disarm(index))
            }
            // The node can neither stop nor get ready while it is held, so the crash must not wait for that.
            agenda.remove(.disarm(index))
            begin(index, at: message, overtaking: true)
        } catch {
            // A trap is set aside from the other calls, so its sender may have left just before.
            let mayHaveLeft =
                senders[index] != nil && !cluster.nodes.allSatisfy(faults.roster.present.contains)
            if !mayHaveLeft { done.take()?(.failure(error)) }
        }
    }

    /// Takes a step that no time was planned for.
    ///
    /// - Parameter planned: a step that is no longer needed.
    private func takeAtOnce(_ step: StorySchedule.Step, inPlaceOf planned: StorySchedule.Step?) {
        // The awaited answer may depend on a message that is held.
        stopWaiting()
        let passed = unconfirmed > 0 ? 0 : Int((MonotonicClock.now() - clock.since) / .milliseconds(1))
        let time = min(clock.time + passed, agenda.next?.at ?? .max)
        if let planned { agenda.remove(planned) }
        agenda.putFirst(step, at: time)
        advance()
    }

    /// Releases a trap that never triggered its fault. If the trap delayed a file call, the history records that delay,
    /// because it may have caused a breach.
    private func disarm(_ index: Int) {
        send(APICall(.releaseTrap, on: trap(of: index))) { [unowned self] answer throws(DocumentError) in
            notes.otherSteps += try script[index].trigger?.delayedCalls(in: answer, receivedAt: elapsed) ?? []
        }
    }

    private func release(_ index: Int) { send(APICall(.releaseTrap, on: trap(of: index))) }

    private func trap(of index: Int) -> String { "fault-\(index)" }

    // MARK: Races

    private func begin(_ order: Race, _ index: Int, of fault: ActiveFault) {
        if let earlier = race?.index { end(earlier) }
        // The nodes that take writes elect the leader, unless they are too few for that.
        let writers = faults.roster.writers
        let parties = writers.count > 2 ? writers : cluster.nodes
        let director = RaceDirector(order, of: fault, leader: leader, nodes: parties)
        let player = RacePlayer(director, named: trap(of: index), in: cluster, since: start) { [weak self] in
            self?.grant($0, toRace: index)
        }
        race = (index, player, nil)
        player.begin()
    }

    private func grant(_ request: RacePlayer.Request, toRace index: Int) {
        switch request {
        case .fail(let failure): done.take()?(.failure(failure))
        case .restart(let node):
            script.append(script[index].restart(of: node))
            race?.restart = script.count - 1
            takeAtOnce(.begin(script.count - 1, nil), inPlaceOf: nil)
        case .finish:
            // The race has finished early. The clock jumps to its planned end, unless another step or fault needs that
            // time.
            if let (time, step) = agenda.next, step == .end(index), faults.activeCount == 1 { clock.time = time }
            takeAtOnce(.end(index), inPlaceOf: .end(index))
        }
    }

    private func endRace() {
        guard let (index, player, _) = race.take() else { return }
        let (record, releases) = player.end()
        for call in releases { send(call) }
        faults.note(record, ofRace: index)
    }

    // MARK: Members

    /// Reads all members, and then begins a leave or a wipe.
    private func readBeforeRemoval(_ index: Int) {
        // A hook has to hand over the writes that do not show yet, so its leave does not wait for them.
        let node = script[index].titles.first?.node(leader: leader, in: faults.roster) ?? .nobody
        let hasHook = script[index].kind == .leave && faults.roster.announcesLeave(of: node)
        let isCalm = faults.activeCount == 0 && script.allSatisfy { $0.trigger == nil }
        let calm = isCalm && !hasHook ? historyOfCalls : nil
        agenda.putFirst(.begin(index, nil), at: clock.time)
        removalReader.read(faults.roster.readers, before: index, calm: calm, since: elapsed, done: stopClock())
    }

    /// Polls the join or leave in progress until it has ended.
    private func followHooks() {
        guard let change = faults.change else { return }
        unconfirmed += 1
        cluster.control.send(change.call) { [unowned self] answer in
            do throws(Failure) {
                let bytes = try answer.get()
                carryOut(faults.progressed(try ControlClient.read(HookProgress(parsing: bytes)), at: elapsed))
                try reporting(cluster.client.follow(faults.roster))
            } catch {
                return done.take()?(.failure(error)) ?? ()
            }
            if faults.change == nil {
                if awaited == .memberChange { stopWaiting() }
                for step in exchange(&postponed, with: []) { agenda.add(step, at: clock.time) }
            } else {
                hookTimer.set(after: Waits.pause(afterWaiting: elapsed - change.began))
            }
            unconfirmed -= 1
            advance()
        }
    }

    // MARK: Faults

    private func begin(_ index: Int, at message: HeldMessage?, overtaking: Bool = false) {
        let planned = script[index]
        if planned.kind.changesMembers, faults.change != nil {
            postponed.append(.begin(index, message))
            // The earlier change may depend on the held message.
            if message != nil { release(index) }
            return
        }
        // A held message may block the reads.
        if [.leave, .wipe].contains(planned.kind), message == nil, cluster.plan.traits.canRead,
            !removalReader.hasRead(before: index)
        {
            return readBeforeRemoval(index)
        }
        var active = ActiveFault(planned, leader: leader, in: faults.roster, message: message)
        // A title may have passed to another node since the trap was set.
        if planned.fileCall != nil, let caller = message?.from, !active.nodes.isEmpty, !active.nodes.contains(caller) {
            active.nodes[0] = caller
        }
        carryOut(faults.begin(active, numbered: index, at: elapsed), overtaking: overtaking)
        agenda.add(.end(index), at: clock.time + planned.length)
        if faults.change?.number == index { followHooks() }
        if let name = planned.command, let node = faults[index]?.nodes.first { run(name, at: node, for: index) }
        if let order = planned.race, let fault = faults[index] { begin(order, index, of: fault) }
        if message != nil, !planned.kind.holdsMessage { release(index) }
    }

    private func run(_ command: String, at node: NodeName, for index: Int) {
        runningCommands += 1
        cluster.client.perform(command: command, at: node) { [unowned self] answer in
            if answer.isAcknowledged { faults.commandSucceeded(index) }
            runningCommands -= 1
            advance()
        }
    }

    private func end(_ index: Int) {
        carryOut(faults.end(index, at: elapsed))
        if script[index].kind.holdsMessage { release(index) }
        if race?.index == index { endRace() }
        // The story waits for the hooks, unless another fault may keep them from succeeding.
        if faults.change?.number == index, faults.activeCount == 1 { awaited = .memberChange }
    }

    private func carryOut(_ orders: [FaultLedger.Order], overtaking: Bool = false) {
        for order in orders {
            send(order.call, for: order, overtaking: overtaking) { [unowned self] answer throws(DocumentError) in
                try faults.answered(order, with: answer, at: elapsed)
            }
        }
    }

    /// Sends a call to the daemon, and stops the story's clock until the answer.
    private func send(
        _ call: APICall,
        for order: FaultLedger.Order? = nil,
        overtaking: Bool = false,
        read: @escaping ([UInt8]) throws(DocumentError) -> Void = { _ in }
    ) {
        let waits = order?.waitsForNode == true ? 1 : 0
        unconfirmed += 1
        waitingForNodes += waits
        let send = overtaking ? cluster.control.sendAside : cluster.control.send
        send(call) { [unowned self, sent = elapsed] result in
            waitingForNodes -= waits
            do throws(Failure) {
                let answer = try result.get()
                try ControlClient.read(read(answer))
            } catch {
                let canGoOn = if let order, error.exitCode == .failed { faults.refused(order) } else { false }
                guard canGoOn else { return done.take()?(.failure(error)) ?? () }
            }
            confirmed(after: sent)
        }
    }

    /// Stops the story's clock until the returned function is called.
    private func stopClock() -> () -> Void {
        unconfirmed += 1
        return { [unowned self, time = elapsed] in confirmed(after: time) }
    }

    /// Lets the story's clock go on, which has stood still since this time.
    private func confirmed(after sent: Duration) {
        let wait = elapsed - max(sent, clock.since - start)
        if wait > Self.maxUnnotedCall { faults.extend(by: wait) }
        unconfirmed -= 1
        clock.since = MonotonicClock.now()
        advance()
    }
}
