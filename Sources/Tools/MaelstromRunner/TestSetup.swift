import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import HuntModel
import MaelstromModel
import Posix
import Supervision

/// What the command line says about a test. Names and defaults are Maelstrom's.
struct TestSetup {
    private static let workload = CommandOption(
        "workload",
        letter: "w",
        value: "NAME",
        choices: MaelstromPlan.Workload.names,
        "the kind of requests that the clients send (default: lin-kv)"
    )
    private static let bin = CommandOption("bin", value: "FILE", "the program to test")
    private static let nodeCount = CommandOption(
        "node-count",
        value: "N",
        "the number of nodes. With `--node-count 3`, they are named n0, n1 and n2. "
            + "Without this option, there are five nodes, and their names start at n1 instead"
    )
    private static let nodes = CommandOption("nodes", value: "NAMES", "the names of the nodes, such as n1,n2,n3")
    private static let testCount = CommandOption(
        "test-count",
        value: "N",
        "run the test this many times, or until it fails (default: 1)"
    )
    private static let timeLimit = CommandOption(
        "time-limit",
        value: "SECONDS",
        "how long the clients send requests (default: 60)"
    )
    private static let rate = CommandOption(
        "rate",
        value: "N",
        "requests per second, for all clients together (default: 5)"
    )
    private static let concurrency = CommandOption(
        "concurrency",
        value: "N",
        "the number of clients; 2n means two for each node (default: 1n)"
    )
    private static let latency = CommandOption(
        "latency",
        value: "MS",
        "the mean delay of a message between two nodes, in milliseconds (default: 0)"
    )
    private static let distribution = CommandOption(
        "latency-dist",
        value: "KIND",
        choices: MaelstromPlan.Distribution.names,
        "how the delay varies: constant, uniform or exponential (default: constant)"
    )
    private static let topology = CommandOption(
        "topology",
        value: "KIND",
        choices: MaelstromPlan.Topology.names,
        "the layout of the network. "
            + "Each node gets a list of its neighbours in this layout, but it is free to send messages to any node. "
            + "The layouts are grid (the default), line, tree2, tree3, tree4 and total"
    )
    private static let nemesis = CommandOption(
        "nemesis",
        value: "FAULTS",
        "the faults to inject, any of partition,kill,pause (default: none)"
    )
    private static let interval = CommandOption(
        "nemesis-interval",
        value: "SECONDS",
        "how long a fault lasts on average (default: 10)"
    )
    private static let availability = CommandOption(
        "availability",
        value: "SHARE",
        "the share of requests that must succeed: a number from 0 to 1, or the word `total` if all must succeed"
    )
    private static let models = CommandOption(
        "consistency-models",
        value: "MODELS",
        "the isolation level to check (default: strict-serializable)"
    )
    private static let keyCount = CommandOption(
        "key-count",
        value: "N",
        "how many keys are in use at a time (default: 10)"
    )
    private static let maxWrites = CommandOption(
        "max-writes-per-key",
        value: "N",
        "the maximum number of writes to one key (default: 16)"
    )
    private static let maxLength = CommandOption(
        "max-txn-length",
        value: "N",
        "the maximum number of operations in a transaction (default: 4)"
    )
    static let logs = CommandOption("log-stderr", "print the nodes' logs while they run")
    static let seed = CommandOption(
        "seed",
        value: "N",
        "the random seed that chooses the requests and faults (default: a new one each time)"
    )
    static let options = [
        workload, bin, nodeCount, nodes, timeLimit, testCount, rate, concurrency, latency, distribution, topology,
        nemesis, interval,
        availability, models, keyCount, maxWrites, maxLength, logs, seed,
    ]

    private static let maxNodes = 500
    private static let maxClients = 1_000
    private static let maxSeconds = 86_400.0
    /// How long a node may take to exit after the test. One that ignores SIGTERM delays each test by this time.
    private static let stopTimeout: Duration = .seconds(2)

    let invocation: Invocation
    private(set) var cluster = ClusterPlan()
    private(set) var plan: MaelstromPlan
    private(set) var workloadOptions = WorkloadOptions()
    private(set) var nemesis = Nemesis()
    private(set) var seed: UInt64
    let testCount: Int
    private(set) var duration = Duration.zero
    private(set) var rate = 0.0
    private(set) var clients = 0
    /// The share of the requests that have to succeed.
    private(set) var availability = 0.0

    private var arguments: ParsedArguments { invocation.arguments }
    private var verb: Verb { invocation.verb }
    var programArguments: [String] { Array(arguments.operands.dropFirst()) }

    /// How long a client waits for a reply. Those of lin-kv give up sooner, so that they find a new leader.
    var replyTime: Duration {
        plan.workload == .linKV ? max(.seconds(1), plan.latency * 10) : MaelstromLimits.replyTime
    }

    init(_ invocation: Invocation) throws(Failure) {
        let (arguments, verb) = (invocation.arguments, invocation.verb)
        self.invocation = invocation
        plan = MaelstromPlan(try arguments.choice(Self.workload, of: verb) ?? .linKV)
        seed = UInt64(try arguments.number(Self.seed, in: 0...Int.max, of: verb) ?? .random(in: 1...999_999))
        testCount = try arguments.number(Self.testCount, in: 1...Int.max, of: verb) ?? 1
        try readNodes()
        try readNetwork()
        try readClients()
        try readIsolation()
        cluster.name = plan.workload.rawValue
        cluster.worker.command = [try program()] + programArguments
        (cluster.maelstrom, cluster.lifecycle.restart) = (plan, .never)
        cluster.lifecycle.stop = StopPolicy(timeout: Self.stopTimeout)
    }

    /// Moves on to the seed of the next test, within the range of `--seed`.
    mutating func advanceSeed() { seed = (seed + 1) & UInt64(Int.max) }

    /// `--node-count` overrides `--nodes`, as in Maelstrom.
    private mutating func readNodes() throws(Failure) {
        let count = try arguments.number(Self.nodeCount, in: 1...Self.maxNodes, of: verb)
        (cluster.nodes, plan.firstID) = (count ?? 5, count == nil ? 1 : 0)
        guard count == nil, let typed = arguments[Self.nodes] else { return }
        let names = words(of: Self.nodes)
        cluster.nodes = names.count
        plan.firstID = names.first == "n0" ? 0 : 1
        guard (1...Self.maxNodes).contains(names.count), names == NodeName.upTo(names.count).map(plan.id) else {
            throw .usage(
                "--nodes takes up to \(Self.maxNodes) names that count up from n0 or n1, such as n1,n2,n3, not \"\(typed)\"",
                of: verb
            )
        }
    }

    private mutating func readNetwork() throws(Failure) {
        plan.latency = .milliseconds(
            try arguments.number(
                Self.latency,
                in: 0...Int(MaelstromPlan.latencies.upperBound.seconds * 1_000),
                of: verb
            ) ?? 0
        )
        plan.distribution = try arguments.choice(Self.distribution, of: verb) ?? plan.distribution
        plan.topology = try arguments.choice(Self.topology, of: verb) ?? plan.topology
        nemesis.interval = .seconds(try decimal(Self.interval, in: 0.01...Self.maxSeconds) ?? nemesis.interval.seconds)
        let named = words(of: Self.nemesis)
        if let word = named.first(where: { Nemesis.Kind(rawValue: $0) == nil }) {
            throw .usage(
                "--nemesis takes one or more of \(Nemesis.Kind.names.joined(separator: ",")), not \"\(word)\"",
                of: verb
            )
        }
        nemesis.kinds = Nemesis.Kind.allCases.filter { named.contains($0.rawValue) }
    }

    private mutating func readClients() throws(Failure) {
        duration = .seconds(try decimal(Self.timeLimit, in: 0.01...Self.maxSeconds) ?? 60)
        rate = try decimal(Self.rate, in: 0...1_000_000) ?? 5
        let typed = arguments[Self.concurrency] ?? "1n"
        let factor = typed.hasSuffix("n") ? cluster.nodes : 1
        guard let count = Int(typed.hasSuffix("n") ? typed.dropLast() : typed[...]),
            (1...Self.maxClients / factor).contains(count)
        else {
            throw .usage(
                "--concurrency takes 1 to \(Self.maxClients) clients, written as 4 or 2n, not \"\(typed)\"",
                of: verb
            )
        }
        clients = count * factor
        availability = arguments[Self.availability] == "total" ? 1 : try decimal(Self.availability, in: 0...1) ?? 0
        // Maelstrom counts an echo that is not answered as a wrong one, but it neither kills nor pauses nodes.
        if plan.workload == .echo, nemesis.kinds.allSatisfy({ $0 == .partition }) { availability = 1 }
        workloadOptions.keyCount = try arguments.number(Self.keyCount, in: 1...64, of: verb) ?? workloadOptions.keyCount
        workloadOptions.maxWritesPerKey =
            try arguments.number(Self.maxWrites, in: 1...Int.max, of: verb) ?? workloadOptions.maxWritesPerKey
        workloadOptions.maxTransactionLength =
            try arguments.number(Self.maxLength, in: 1...1_000, of: verb) ?? workloadOptions.maxTransactionLength
    }

    private mutating func readIsolation() throws(Failure) {
        guard [.transactions, .listAppend].contains(plan.workload) else { return }
        let named = words(of: Self.models)
        let levels = IsolationLevel.allCases.filter { $0 <= plan.workload.maxIsolation }.map(\.rawValue)
        let advice: Sentence =
            "Set --consistency-models to one of these: \(levels.joined(separator: ", "))"
            + (plan.workload == .listAppend ? "" : "\nTo check a stronger model, use -w txn-list-append")
        if named.isEmpty, plan.isolation < .strictSerializable {
            throw Failure(
                .usage,
                "Maelstrom's default consistency model is strict-serializable, "
                    + "but the supervisor cannot check that model for this workload",
                advice: advice
            )
        }
        if let model = named.first(where: { !levels.contains($0) }) {
            throw Failure(
                .usage,
                "the supervisor cannot check the consistency model `\(model)` for this workload",
                advice: advice
            )
        }
        plan.isolation = named.compactMap(IsolationLevel.init).max() ?? plan.isolation
    }

    /// Returns the absolute path of the program, because each node runs in a folder of its own.
    private func program() throws(Failure) -> String {
        guard let path = arguments[Self.bin], !path.isEmpty else {
            throw .usage("missing option: --bin FILE, the program to test", of: verb)
        }
        let absolute = try invocation.exactLayout().path(of: path)
        guard let file = try reporting(FileInfo.ifExists(at: absolute, followingLinks: true)) else {
            throw Failure(
                .failed,
                "--bin names \(path), which does not exist",
                advice: "Give the path of your program. If it is compiled, build it first"
            )
        }
        guard file.kind == .regular else {
            throw Failure(.failed, "--bin names \(path), which is not a file", advice: "Give the path of your program")
        }
        if file.mode & 0o111 == 0 {
            throw Failure(
                .failed,
                "\(path) cannot be executed",
                advice: "Allow it with: chmod +x \(ReadableText.forShell(path))"
            )
        }
        // Follows a link to a script, as Maelstrom does, because start scripts find their files through $0. Keeps a
        // link to a compiled program, because Python finds its virtual environment through the link. An unreadable file
        // counts as compiled.
        let start = try? File.read(absolute, limitInBytes: Int(file.sizeInBytes), until: { $0.count >= 2 })
        let folder = Directory.resolved(File.split(absolute).folder)
        let target = Directory.resolved(absolute)
        // A link beside its script stays too, because the script may choose its workload by its name.
        if start?.starts(with: "#!".utf8) == true, File.split(target).folder != folder { return target }
        return folder + "/" + File.split(absolute).name
    }

    private func words(of option: CommandOption) -> [String] {
        arguments[option]?.split { $0 == "," || $0.isWhitespace }.map(String.init) ?? []
    }

    private func decimal(_ option: CommandOption, in range: ClosedRange<Double>) throws(Failure) -> Double? {
        guard let text = arguments[option] else { return nil }
        guard let number = Double(text), range.contains(number) else {
            let bounds = "from \(ReadableText.trimmed(range.lowerBound)) to \(ReadableText.trimmed(range.upperBound))"
            throw .usage("--\(option.name) takes a number \(bounds), not \"\(text)\"", of: verb)
        }
        return number
    }

    /// The command line that draws the same requests and faults again.
    var again: String {
        let typed = Self.options.filter { $0 != Self.seed && $0 != Self.testCount }.flatMap { option in
            arguments[option].map { ["--\(option.name)"] + (option.value == nil ? [] : [$0]) } ?? []
        }
        let rest = programArguments.isEmpty ? [] : ["--"] + programArguments
        return (["supervisor", "maelstrom", "test"] + typed + ["--seed", String(seed)] + rest).map(
            ReadableText.forShell
        ).joined(separator: " ")
    }

    /// The names that the program knows, such as `n0` for node-1.
    var ids: NodeLabels {
        let pairs = cluster.nodeNames.map { ($0, plan.id(of: $0)) }
        return NodeLabels(Dictionary(uniqueKeysWithValues: pairs))
    }
}

extension CaseIterable where Self: RawRepresentable<String> {
    fileprivate static var names: [String] { allCases.map(\.rawValue) }
}
