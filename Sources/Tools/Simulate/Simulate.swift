import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import Gossip
import Inspect
import Posix
import Simulation

// `simulate` is the command line of the target Simulation. SimulateOptions makes a SimulationPlan for each seed, and a
// SimulationRun carries it out. SimulationOutput.swift shows the progress and the figures.

extension Verb {
    package static let simulate = Verb(
        name: "simulate",
        summary: "run the built-in nodes on a simulated network",
        options: SimulateOptions.all + [Simulate.record, RunFile.force],
        details: """
            Runs the code of the built-in nodes on a network in memory. It needs no cluster, ports or files, and all
            times are simulated. The same seed and options always give exactly the same run.

            After each step, the command checks that no transaction was lost or stored twice, and that no node holds a
            transaction that nobody has sent. It also checks that the nodes stay within their limits, such as the size
            of their queues. At the end, all running nodes must hold the same transactions. If a check fails, the
            command exits with code 1, and tells you how to repeat the run.

            --record saves the run as a page that opens in a browser, even if a check has failed. With --seeds, it saves
            the last run.
            """,
        examples: [
            (
                "simulate --nodes 1000 --loss 10% --partition 5s --seed 7",
                "simulate 1,000 nodes with faults, and print statistics"
            ),
            (
                "simulate --nodes 10000 --topology partial --crash 80%",
                "see whether the mesh survives the crash of most nodes"
            ),
            ("simulate --chaos --seeds 1000", "try 1,000 small meshes with random faults"),
            ("simulate --nodes 10 --record run.html", "simulate ten nodes, and save the run as a page"),
        ],
        run: Simulate.run
    )
}

enum Simulate {
    static let record = CommandOption("record", value: "FILE", "save the run as a page, such as run.html")
    /// The most nodes of a recorded run. More would be too many to see, and their links too many to save.
    private static let maxRecorded = 300

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        let options = try SimulateOptions(invocation)
        let file = try recordFile(options, invocation)
        // A simulation needs no cluster.yaml, so a missing or wrong one is no error.
        if (try? invocation.layout().loadPlan())?.hasNetwork == true {
            invocation.console.note("`simulate` leaves out the regions, uplinks, jitter and NAT of cluster.yaml")
        }
        if options.seedCount == 1 {
            try runOneSeed(options, invocation, file)
        } else {
            try runManySeeds(options, invocation, file)
        }
        if let file { invocation.console.note("saved the run as \(file.path); open it in a browser") }
    }

    private static func runOneSeed(
        _ options: SimulateOptions,
        _ invocation: Invocation,
        _ file: RunFile?
    ) throws(Failure) {
        let start = MonotonicClock.now()
        var progress = SimulationProgress(invocation.console, nodes: options.settings.natives)
        defer { progress.clear() }
        let report = try simulate(options.firstSeed, options, invocation, file) { progress.show($0) }
        progress.clear()
        try SimulationFigures(report: report, took: MonotonicClock.now() - start).show(invocation)
    }

    private static func runManySeeds(
        _ options: SimulateOptions,
        _ invocation: Invocation,
        _ file: RunFile?
    ) throws(Failure) {
        let start = MonotonicClock.now()
        var summary = SimulationSummary()
        var line = LiveLine(invocation.console)
        defer { line.clear() }
        for offset in 0..<options.seedCount {
            let seed = options.firstSeed &+ UInt64(offset)
            line.draw(ProgressBar.text(Double(offset) / Double(options.seedCount), "seed \(seed)"))
            let isLast = offset == options.seedCount - 1
            summary.add(try simulate(seed, options, invocation, file, isLast: isLast) { _ in })
        }
        line.clear()
        try summary.show(invocation, took: MonotonicClock.now() - start)
    }

    private static func recordFile(_ options: SimulateOptions, _ invocation: Invocation) throws(Failure) -> RunFile? {
        guard let path = invocation.arguments[record] else { return nil }
        if !options.isChaos, options.settings.natives > maxRecorded {
            throw .usage("--record shows at most \(maxRecorded) nodes", of: invocation.verb)
        }
        return try RunFile(path, beside: try invocation.layout(), replaces: invocation.arguments.has(RunFile.force))
    }

    /// Runs one seed, and calls `show` before each step.
    ///
    /// - Parameters:
    ///   - file: where to save the run; nil for nowhere.
    ///   - isLast: whether to save a run without errors.
    private static func simulate(
        _ seed: UInt64,
        _ options: SimulateOptions,
        _ invocation: Invocation,
        _ file: RunFile?,
        isLast: Bool = true,
        _ show: (SimulationRun) -> Void
    ) throws(Failure) -> SimulationReport {
        let command = SimulateOptions.command(invocation, seed: seed)
        var run: SimulationRun
        do {
            run = try SimulationRun(options.plan(seed: seed), isRecorded: file != nil)
        } catch {
            throw Failure(.failed, "seed \(seed): \(error)")
        }
        do throws(SimulationFailure) {
            while run.phase != .over {
                show(run)
                try run.advance()
            }
        } catch {
            let failure = Failure(.failed, "seed \(seed): \(error)", advice: "Repeat the run with: \(command)")
            _ = try file?.write(
                SimulatedRun(run, failure: failure.message.plain).document(command: command),
                masking: Secrets()
            )
            throw failure
        }
        if isLast {
            _ = try file?.write(SimulatedRun(run, failure: nil).document(command: command), masking: Secrets())
        }
        return run.report
    }
}

/// The options of `simulate`.
struct SimulateOptions: Sendable {
    private(set) var load: SimulationLoad
    let firstSeed: UInt64
    let seedCount: Int
    let isChaos: Bool

    var settings: SimulationSettings { load.settings }

    func plan(seed: UInt64) -> SimulationPlan {
        isChaos ? .chaos(seed: seed) : load.plan(seed: seed)
    }

    static let nodes = CommandOption("nodes", value: "N", "the number of nodes (default: 100)")
    static let topology = CommandOption(
        "topology",
        value: "KIND",
        choices: TopologyName.allCases.map(\.rawValue),
        "full connects every pair of nodes; partial connects each node to a few others (default: full)"
    )
    static let degree = CommandOption(
        "degree",
        value: "N",
        "the number of neighbours of each node in a partial mesh (default: 8)"
    )
    static let transactions = CommandOption(
        "transactions",
        value: "N",
        "the number of transactions to send (default: 100)"
    )
    static let origins = CommandOption(
        "origins",
        value: "WHO",
        choices: SimulationLoad.Origins.allCases.map(\.rawValue),
        "where the transactions start: `one` (all at the same node) or `random` (default: random)"
    )
    static let latency = CommandOption(
        "latency",
        value: "TIME",
        "the median delay of a message, or a range such as 1ms-5ms (default: 1ms)"
    )
    static let loss = CommandOption("loss", value: "SHARE", "lose this share of the messages, such as 10%")
    static let duplicate = CommandOption("duplicate", value: "SHARE", "deliver this share of the messages twice")
    static let reorder = CommandOption(
        "reorder",
        value: "SHARE",
        "let this share of the messages overtake earlier ones"
    )
    static let partition = CommandOption("partition", value: "TIME", "cut off half of the nodes for this time")
    static let crash = CommandOption(
        "crash",
        value: "SHARE",
        "crash this share of the nodes at the same time; they stay down"
    )
    static let seed = CommandOption("seed", value: "NUMBER", "the seed for all random choices (default: 1)")
    static let seeds = CommandOption(
        "seeds",
        value: "COUNT",
        "run with this many different seeds, and stop at the first failure"
    )
    static let chaos = CommandOption("chaos", "simulate a small random mesh with random faults")

    static let all = [
        nodes, topology, degree, transactions, origins, latency, loss, duplicate, reorder, partition, crash, seed,
        seeds, chaos,
    ]

    /// Returns the command line that repeats the run of one seed.
    static func command(_ invocation: Invocation, seed number: UInt64) -> String {
        let kept = all.filter { $0 != seed && $0 != seeds }.compactMap { option -> String? in
            invocation.arguments[option].map { option.value == nil ? "--\(option.name)" : "--\(option.name) \($0)" }
        }
        return (["supervisor simulate"] + kept + ["--seed \(number)"]).joined(separator: " ")
    }
}

extension SimulateOptions {
    private enum TopologyName: String, CaseIterable { case full, partial }

    /// The largest partial mesh that was tested. A full mesh runs out of memory long before.
    private static let maxPartialMeshNodes = 20_000
    private static let maxFullMeshNodes = 2_000
    private static let maxLatency = Duration.seconds(10)

    init(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        let isPartial = try arguments.choice(Self.topology, of: verb) == TopologyName.partial
        let degree = try arguments.number(Self.degree, in: Topology.degrees, of: verb)
        if degree != nil, !isPartial { throw .usage("--degree needs --topology partial", of: verb) }
        let maxNodes = isPartial ? Self.maxPartialMeshNodes : Self.maxFullMeshNodes
        var settings = SimulationSettings(natives: try arguments.number(Self.nodes, in: 1...maxNodes, of: verb) ?? 100)
        settings.topology = isPartial ? .partial(degree: degree ?? 8) : .full
        settings.transactionBytes = 200
        settings.latency = try Self.latency(arguments, verb)
        load = SimulationLoad(settings)
        load.transactions = try arguments.number(Self.transactions, in: 1...100_000, of: verb) ?? load.transactions
        load.origins = try arguments.choice(Self.origins, of: verb) ?? load.origins
        load.quality = LinkQuality(
            loss: try arguments.share(Self.loss, of: verb),
            duplication: try arguments.share(Self.duplicate, of: verb),
            reordering: try arguments.share(Self.reorder, of: verb)
        )
        load.partition = try arguments.duration(Self.partition, of: verb) ?? .zero
        load.crash = try arguments.share(Self.crash, of: verb)
        firstSeed = UInt64(try arguments.number(Self.seed, in: 0...Int.max, of: verb) ?? 1)
        seedCount = try arguments.number(Self.seeds, in: 1...10_000_000, of: verb) ?? 1
        isChaos = arguments.has(Self.chaos)
        let ignored = Self.all.filter { ![Self.seed, Self.seeds, Self.chaos].contains($0) }.first(where: arguments.has)
        if isChaos, let ignored {
            throw .usage("--chaos excludes --\(ignored.name), which the seed chooses", of: verb)
        }
    }

    private static func latency(_ arguments: ParsedArguments, _ verb: Verb) throws(Failure) -> Latency {
        guard let text = arguments[latency] else { return .longTailed(median: .milliseconds(1)) }
        let bounds = text.split(separator: "-", omittingEmptySubsequences: false).map {
            DurationFormat.parse(String($0))
        }
        if bounds.count <= 2, let least = bounds.first ?? nil, let most = bounds.last ?? nil, least <= most,
            most > .zero, most <= maxLatency
        {
            return bounds.count == 1 ? .longTailed(median: most) : .uniform(least...most)
        }
        throw .usage("--latency takes a time such as 2ms, or a range such as 1ms-5ms, not \"\(text)\"", of: verb)
    }
}
