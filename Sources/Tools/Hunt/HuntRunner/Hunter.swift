import Basics
import CommandKit
import HuntModel
import Posix
import Workload

/// Runs lives in several clusters side by side, and learns from them how the program behaves.
final class Hunter {
    /// How long a new cluster may take to make its links. Programs that link only on demand are waited for only once.
    private static let formationTime: Duration = .seconds(3)
    /// A cluster that has started before may fail to once, as when another process has taken one of its ports.
    private static let maxFailedStarts = 3
    /// Messages are read in the first lives, and then in one of so many, to learn their types.
    private static let censusInterval = 16

    let setup: HuntSetup
    var generator: StoryGenerator
    /// Why kinds of fault are not possible.
    private(set) var obstacles: [Fault.Kind: String] = [:]
    private(set) var traffic = Traffic.connections
    /// How long the ready nodes have taken to acknowledge their first write.
    private(set) var firstWriteDelay = Duration.zero
    /// What the survey has noted, and everything that ``newRemarks()`` has returned.
    private(set) var remarks: [String] = []
    /// The time that the nodes get to agree. It grows if they turn out to be slow, unless the user has chosen it.
    private(set) var settle: Duration
    /// How many lives have ended.
    private(set) var lives = 0
    /// The life that has been accused, and whose cluster runs on in case it is only slow.
    private var suspect: Life?
    let loop: HuntLoop
    private let pool: ClusterPool
    private var formation = Hunter.formationTime
    private var startDuration = Duration.zero
    private var longestLull = Duration.zero
    private var failedStarts = 0
    private var hasNotedCopy = false

    /// Calls `body` with a hunter, whose clusters are gone afterwards in any case.
    static func with<Value>(_ setup: HuntSetup, _ body: (Hunter) throws(Failure) -> Value) throws(Failure) -> Value {
        let hunter = try Hunter(setup)
        let result = Result { () throws(Failure) in
            try hunter.calibrate()
            return try body(hunter)
        }
        hunter.suspect?.end()
        try hunter.pool.end()
        return try result.get()
    }

    private init(_ setup: HuntSetup) throws(Failure) {
        self.setup = setup
        generator = StoryGenerator(seed: setup.seed, nodes: setup.cluster.nodes)
        (generator.keys, generator.reads) = (setup.plan.keys, setup.plan.keep.needs.readsDuringFaults)
        (settle, generator.compares, generator.canTrigger) = (setup.plan.settle, setup.plan.traits.canCompare, false)
        generator.maxClockLead = setup.plan.settle / 2
        loop = try HuntLoop(until: setup.invocation.deadline)
        pool = ClusterPool(setup, loop)
    }

    /// Finds out in one cluster, without faults, how the program behaves, how fast it is, and which faults are possible.
    private func calibrate() throws(Failure) {
        let (cluster, plan) = (try pool.cluster(besides: []), setup.plan)
        let surveyed = Result { () throws(Failure) in try Survey(of: cluster, formation: formation, fullWaits, loop) }
        if case .failure(let failure) = surveyed { try checkForRefusedWrite(in: cluster, after: failure.message) }
        let survey = try surveyed.get()
        cluster.adapt(to: survey)
        if !survey.wasFormed { formation = .zero }
        for kind in Set(setup.kinds + [.hold]) { obstacles[kind] = try cluster.obstacle(to: kind) }
        (generator.canTrigger, generator.hasLeader) = (obstacles[.hold] == nil, survey.hasLeader)
        generator.hasKeyForEachWrite = survey.habits.contains(.replacesValues) && plan.traits.writesKeys
        // This life notices if the survey's writes have survived the reset.
        let story = Story(nodes: generator.nodes, requests: [ClientRequest(at: 0, value: "v1", node: .node(1))])
        let waits = plan.keep.needs.command == nil ? shortWaits : fullWaits
        try run([story], waiting: waits) { life, breach throws(Failure) in
            if let breach, breach.isUsersVerdict {
                throw Failure(.configuration, "\(plan.places["keep"] ?? "keep"): even without faults, \(breach.text)")
            }
            if let breach, breach.promise == Checkers.afterHealing.name, let write = breach.witnesses.first {
                throw cluster.failure("the nodes stop taking writes", shownBy: write)
            }
            if obstacles[.hold] == nil { try life.cluster.lookForDatagrams() }
            (firstWriteDelay, startDuration) = (life.firstWriteDelay, life.startDuration ?? .zero)
            generator.requestTime = life.history.shortestRequest
            generator.isTempoFixed = plan.life != nil
            generator.tempo =
                plan.life.map { Int($0 / .milliseconds(1)) }
                ?? StoryGenerator.tempo(startingIn: startDuration - life.timeOfLostWrites)
            return true
        }
        traffic = cluster.traffic
        generator.kinds = setup.kinds.filter {
            obstacles[$0] == nil && (traffic.hasSingleMessages || !$0.needsDatagrams)
        }
        pool.prepare = { [traffic] in
            $0.adapt(to: survey)
            $0.traffic = traffic
        }
        remarks = survey.notes
        for remark in try survey.notes + newRemarks() { setup.invocation.console.note(remark) }
    }

    /// Returns what the copies have noticed since the last call: traffic that faults do not reach, and services of the
    /// machine that the programs use.
    func newRemarks() throws(Failure) -> [String] {
        let before = remarks.count
        for cluster in pool.clusters {
            for remark in try cluster.remarks() where !remarks.contains(remark) { remarks.append(remark) }
        }
        return Array(remarks[before...])
    }

    var fullWaits: Waits { Waits(settle: settle, start: max(startDuration, generator.slowFailover ?? .zero)) }
    var shortWaits: Waits { fullWaits.shortened(tempo: generator.tempo, longestLull: longestLull) }

    // MARK: Lives

    /// Gives each story a life.
    ///
    /// - Parameters:
    ///   - isSearch: true during the search. Most races then run without waiting for an idle machine.
    ///   - judged: receives each finished life before its cluster is reset. It returns false to cancel the remaining
    ///     lives. The hunter also cancels them when an accused cluster turns out to be only slow.
    func run(
        _ stories: some Sequence<Story>,
        waiting waits: @autoclosure () -> Waits,
        isSearch: Bool = false,
        judged: (Life, Breach?) throws(Failure) -> Bool
    ) throws(Failure) {
        var (stories, hasStories) = (stories.makeIterator(), true)
        var (running, postponed): ([Life], [Story]) = ([], [])
        defer { for life in running { life.end() } }
        while !isSuspectCleared {
            if hasStories || !postponed.isEmpty, pool.crowd.admits(beside: running.map { $0.member }) {
                guard let story = postponed.popLast() ?? stories.next() else {
                    hasStories = false
                    continue
                }
                let cluster = try pool.cluster(besides: running + [suspect].compactMap(\.self))
                let member = pool.crowd.admit(story, isSearch: isSearch)
                running.append(Life(story, in: cluster, waits(), formation: formation, as: member))
            } else if let index = running.firstIndex(where: { $0.result != nil }) {
                let life = running.remove(at: index)
                life.end()
                if deservesAnotherStart(life, beside: running.count) {
                    postponed.append(life.story)
                    continue
                }
                try checkForRefusedWrite(in: life.cluster, after: life.problem)
                let breach = try life.result?.get()
                try learn(from: life, isBroken: breach != nil)
                guard try judged(life, breach) else { return }
            } else if running.isEmpty {
                return
            } else {
                if running.contains(where: { $0.member.needsQuiet }) {
                    if let next = Crowd.nextToPlay(among: running.map(\.member)) { running[next].play() }
                    pool.rest(besides: running + [suspect].compactMap(\.self))
                }
                try loop.turn()
            }
        }
    }

    private func deservesAnotherStart(_ life: Life, beside others: Int) -> Bool {
        guard life.startDuration == nil else {
            failedStarts = 0
            return false
        }
        guard lives > 0, failedStarts < Self.maxFailedStarts, case .failure(let failure) = life.result else {
            return false
        }
        // The program has started alone, so the other clusters may have left it too little of the machine.
        if others > 0 { pool.crowd.startFailed(beside: others) } else { failedStarts += 1 }
        let reason = ReadableText.onOneLine(failure.message.replacing("\n", with: "; "))
        let remedy = others > 0 ? ", with \(ReadableText.count(pool.crowd.width, "cluster")) at a time" : ""
        setup.invocation.console.note("starting a life again\(remedy): \(reason)")
        return true
    }

    /// Notes how slowly the program may converge, and what the life has shown.
    private func learn(from life: Life, isBroken: Bool) throws(Failure) {
        if !isBroken { longestLull = max(longestLull, life.judge.longestLull) }
        lives += 1
        let isCensus =
            generator.canTrigger && (lives < Self.censusInterval || lives.isMultiple(of: Self.censusInterval))
        generator.saw(life.story, life.history, isCensus || setup.plan.needsMessages ? try life.messages() : [])
    }

    /// Looks for a refused write in the first life, and in each that has gone wrong. Otherwise a program that could not
    /// write its files would be accused of losing them.
    private func checkForRefusedWrite(in cluster: HuntedCluster, after problem: String?) throws(Failure) {
        let mesh = cluster.mesh
        guard lives == 0 || problem != nil else { return }
        let refusal = mesh.refusedWrite(besidesLogs: problem ?? "")
        if problem != nil, let failure = refusal.flatMap(mesh.failure) { throw failure }
        guard !hasNotedCopy, let note = refusal.map(mesh.note) ?? (problem == nil ? nil : mesh.noteOnLinks) else {
            return
        }
        hasNotedCopy = true
        setup.invocation.console.note(note)
    }

    // MARK: Slow is not broken

    /// Leaves the cluster of an accused life running, unless waiting cannot help, the user has said how long to wait, or
    /// another is running already. Call this from `judged`, after the evidence is taken.
    func giveSecondChance(to life: Life, accusedOf breach: Breach) {
        guard breach.property != .safety, !setup.plan.isSettleFixed, suspect == nil else { return }
        suspect = life
        life.giveSecondChance()
    }

    var hasSuspect: Bool { suspect != nil }
    var isSuspectPending: Bool { suspect.map { $0.result == nil } ?? false }
    var isSuspectCleared: Bool { if case .success(nil) = suspect?.result { true } else { false } }

    /// Waits for the end of the second chance; returns nil if there is none. If the suspect is cleared, later lives get
    /// more time than it has needed.
    func awaitSuspect() throws(Failure) -> (isCleared: Bool, timeSinceHealing: Duration)? {
        guard let life = suspect else { return nil }
        while life.result == nil { try loop.turn() }
        life.end()
        suspect = nil
        let isCleared = try life.result?.get() == nil
        if isCleared {
            settle = max(settle, Waits.settle(afterAgreeingAt: life.timeSinceHealing))
            longestLull = max(longestLull, life.timeSinceHealing)
        }
        return (isCleared, life.timeSinceHealing)
    }

    // MARK: Trials

    /// Gives a story several lives, each with the whole time to settle.
    ///
    /// - Parameter goesOn: called with the result so far, after each life.
    @discardableResult
    func trial(of story: Story, lives: Int, while goesOn: (Trial, Life) throws(Failure) -> Bool = { _, _ in true })
        throws(Failure)
        -> Trial
    {
        var trial = Trial(story: story, lives: 0)
        try run(repeatElement(story, count: lives), waiting: fullWaits) { life, breach throws(Failure) in
            trial.count(life)
            if let breach {
                trial.breaches += 1
                if trial.evidence == nil { trial.evidence = try Evidence(of: breach, in: life, setup) }
            }
            return try goesOn(trial, life)
        }
        return trial
    }
}

extension Life {
    /// What has gone wrong, if anything has.
    fileprivate var problem: String? {
        switch result {
        case .failure(let failure): failure.message
        case .success(let breach): breach?.text
        case nil: nil
        }
    }
}
