import Basics
import CommandKit
import EventLoop
import HuntModel
import Posix
import Transport
import Workload

/// Runs lives in several clusters side by side, and learns from them how the program behaves.
final class Hunter {
    /// How long a new cluster may take to make its links. Programs that link only on demand are waited for only once.
    private static let formationTime: Duration = .seconds(3)
    /// A cluster that has started before may fail to once, as when another process has taken one of its ports.
    private static let maxFailedStarts = 3
    /// Messages are read in the first lives, and then in one of so many, to learn their types.
    private static let censusInterval = 16

    private final class Interruption: EventSource {
        var hasCome = false

        override func ready(_ readiness: Readiness) { hasCome = true }
    }

    let setup: HuntSetup
    var generator: StoryGenerator
    /// Why kinds of fault are not possible.
    private(set) var obstacles: [Fault.Kind: String] = [:]
    private(set) var sendsDatagrams = false
    /// Everything that ``newRemarks()`` has returned.
    private(set) var remarks: [String] = []
    /// Why no life so far could have broken a promise, by the place of its checker in the plan.
    private var unchecked: [Int: String] = [:]
    private let transport: Transport
    private let signals: SignalWatch
    private let interruption = Interruption()
    private var clusters: [HuntedCluster] = []
    private var formation = Hunter.formationTime
    private var longestLull = Duration.zero
    private var lives = 0
    private var failedStarts = 0
    private var hasNotedCopy = false

    /// Calls `body` with a hunter, whose clusters are gone afterwards in any case.
    static func with<Value>(_ setup: HuntSetup, _ body: (Hunter) throws(Failure) -> Value) throws(Failure) -> Value {
        let hunter = try Hunter(setup)
        let result = Result { () throws(Failure) in
            try hunter.calibrate()
            return try body(hunter)
        }
        let endings = hunter.clusters.map { Result(catching: $0.end) }
        for ending in endings { try ending.get() }
        return try result.get()
    }

    private init(_ setup: HuntSetup) throws(Failure) {
        self.setup = setup
        generator = StoryGenerator(seed: setup.seed, nodes: setup.cluster.nodes)
        (generator.keys, generator.reads) = (setup.plan.keys, setup.plan.keep.needs.readsDuringFaults)
        generator.canTrigger = false
        generator.maxClockLead = setup.plan.settle / 2
        transport = Transport(loop: try reporting(EventLoop()))
        signals = try reporting(SignalWatch([.interrupt, .terminate, .hangUp]))
        try reporting(transport.loop.register(signals.rawValue, source: interruption, interest: .readable))
    }

    /// Finds out in one cluster, without faults, which faults are possible, how fast the program is, and whether a node leads.
    private func calibrate() throws(Failure) {
        try addCluster()
        let nodes = generator.nodes
        let writes = (1...nodes).map { ClientRequest(at: 0, value: "v\($0)", node: .node($0)) }
        // The next life notices if this write survives the reset.
        try run([Story(nodes: nodes, requests: [writes[0]])], waiting: fullWaits) { life, breach throws(Failure) in
            if let breach, breach.isUsersVerdict {
                throw Failure(.configuration, "\(setup.plan.keepPlace ?? "keep"): even without faults, \(breach.text)")
            }
            if !life.wasFormed { formation = .zero }
            for kind in Fault.Kind.allCases { obstacles[kind] = try life.cluster.obstacle(to: kind) }
            try lookForDatagrams(in: life)
            return true
        }
        generator.canTrigger = obstacles[.hold] == nil
        try run([Story(nodes: nodes, requests: writes)], waiting: shortWaits) { life, _ throws(Failure) in
            try lookForDatagrams(in: life)
            generator.hasLeader =
                nodes > 1 && Set(life.history.calls.filter { $0.outcome == .acknowledged }.map(\.node)).count == 1
            generator.tempo =
                setup.plan.life.map { Int($0 / .milliseconds(1)) }
                ?? StoryGenerator.tempo(startingIn: life.startDuration ?? .zero)
            return true
        }
        generator.kinds = setup.kinds.filter { obstacles[$0] == nil && (sendsDatagrams || !$0.needsDatagrams) }
        while clusters.count < setup.clusterCount { try addCluster() }
        for cluster in clusters { cluster.sendsDatagrams = sendsDatagrams }
        for remark in try newRemarks() { setup.invocation.console.note(remark) }
    }

    private func lookForDatagrams(in life: Life) throws(Failure) {
        guard obstacles[.hold] == nil, !sendsDatagrams else { return }
        sendsDatagrams = try life.messages().contains { $0.marks.contains(.datagram) }
    }

    /// Returns what the copies have noticed since the last call: traffic that faults do not reach, and services of the
    /// machine that the programs use.
    func newRemarks() throws(Failure) -> [String] {
        let before = remarks.count
        for cluster in clusters {
            for remark in try cluster.remarks() where !remarks.contains(remark) { remarks.append(remark) }
        }
        return Array(remarks[before...])
    }

    private func addCluster() throws(Failure) {
        let cluster = try HuntedCluster(setup, like: clusters.first, transport, signals)
        for warning in cluster.mesh.warnings where clusters.isEmpty { setup.invocation.console.note(warning) }
        clusters.append(cluster)
        try cluster.start()
    }

    var fullWaits: Waits { Waits(settle: setup.plan.settle) }
    var shortWaits: Waits { fullWaits.shortened(tempo: generator.tempo, longestLull: longestLull) }

    /// A note for each promise that no life so far could have broken.
    var notesOnUnchecked: [String] {
        unchecked.sorted { $0.key < $1.key }.map { "\(setup.plan.checkers[$0].name) was not checked: \($1)" }
    }

    /// Gives each story a life.
    ///
    /// - Parameter judged: called while the life's cluster is still as the life has left it. Returns whether to go on;
    ///   otherwise unfinished lives are given up.
    func run(
        _ stories: some Sequence<Story>,
        waiting waits: Waits,
        judged: (Life, Breach?) throws(Failure) -> Bool
    ) throws(Failure) {
        var stories = stories.makeIterator()
        let begin = { [formation] in Life($0, in: $1, waits, formation: formation) }
        var running = clusters.compactMap { cluster in stories.next().map { begin($0, cluster) } }
        defer { for life in running { life.end() } }
        while !running.isEmpty {
            guard let index = running.firstIndex(where: { $0.result != nil }) else {
                try turn()
                continue
            }
            let life = running.remove(at: index)
            life.end()
            let isRepeated = deservesAnotherStart(life)
            if !isRepeated {
                try checkForRefusedWrite(in: life)
                let breach = try life.result?.get()
                try learn(from: life, isBroken: breach != nil)
                guard try judged(life, breach) else { return }
            }
            if let story = isRepeated ? life.story : stories.next() {
                running.append(begin(story, life.cluster))
            }
        }
    }

    private func turn() throws(Failure) {
        let deadline = setup.invocation.deadline ?? .distantFuture
        try reporting(transport.loop.turn(until: deadline))
        if interruption.hasCome { throw .interrupted }
        if transport.loop.now >= deadline { throw Failure(.timedOut, "timed out before the hunt had ended") }
    }

    private func deservesAnotherStart(_ life: Life) -> Bool {
        failedStarts = life.startDuration == nil ? failedStarts + 1 : 0
        guard lives > 1, (1...Self.maxFailedStarts).contains(failedStarts), case .failure(let failure) = life.result
        else { return false }
        setup.invocation.console.note(
            "starting a life again: \(ReadableText.onOneLine(failure.message.replacing("\n", with: "; ")))"
        )
        return true
    }

    /// Notes how slowly the program may converge, which promises were put to the test, and the types of its messages.
    private func learn(from life: Life, isBroken: Bool) throws(Failure) {
        if !isBroken { longestLull = max(longestLull, life.judge.longestLull) }
        for (index, checker) in setup.plan.checkers.enumerated() where lives == 0 || unchecked[index] != nil {
            unchecked[index] = checker.reasonNotChecked(in: life.observation)
        }
        lives += 1
        let isCensus =
            generator.canTrigger && (lives < Self.censusInterval || lives.isMultiple(of: Self.censusInterval))
        guard isCensus || setup.plan.needsMessages else { return }
        for type in try life.messages().compactMap(\.type) { generator.saw(type: type) }
    }

    /// Looks for a refused write in the first life, and in each that has gone wrong. Otherwise a program that could not
    /// write its files would be accused of losing them.
    private func checkForRefusedWrite(in life: Life) throws(Failure) {
        let problem: String? =
            switch life.result {
            case .failure(let failure): failure.message
            case .success(let breach): breach?.text
            case nil: nil
            }
        let mesh = life.cluster.mesh
        guard lives == 0 || problem != nil else { return }
        let refusal = mesh.refusedWrite(besidesLogs: problem ?? "")
        if problem != nil, let failure = refusal.flatMap(mesh.failure) { throw failure }
        guard !hasNotedCopy, let note = refusal.map(mesh.note) ?? (problem == nil ? nil : mesh.noteOnLinks) else {
            return
        }
        hasNotedCopy = true
        setup.invocation.console.note(note)
    }

    /// Gives a story several lives, each with the whole time to settle.
    ///
    /// - Parameter goesOn: called with the result so far, after each life.
    @discardableResult
    func trial(of story: Story, lives: Int, while goesOn: (Trial) -> Bool = { _ in true }) throws(Failure) -> Trial {
        var trial = Trial(story: story, lives: 0)
        try run(repeatElement(story, count: lives), waiting: fullWaits) { life, breach throws(Failure) in
            trial.lives += 1
            if life.history.faults.count == story.faults.count { trial.wasComplete = true }
            if let breach {
                trial.breaches += 1
                if trial.evidence == nil { trial.evidence = try Evidence(of: breach, in: life, setup) }
            }
            return goesOn(trial)
        }
        return trial
    }
}

/// How often a story breaks a promise.
struct Trial {
    let story: Story
    var lives: Int
    var breaches = 0
    /// Of the first life that has broken it.
    var evidence: Evidence?
    /// Whether all faults have happened in any life. One that waits for a message may wait in vain.
    var wasComplete = false
}
