import BenchLoad
import CommandKit
import Supervision

/// The options of `bench broadcast` that decide what is measured.
struct BenchOptions {
    static let rate = CommandOption(
        "rate",
        value: "COUNT",
        "how many values to write per second, or `max` for as many as possible. "
            + "The default depends on the cluster. If the command polls the nodes, the default is 1. "
            + "If the command joins the mesh, the default is 1000, or 5 if cluster.yaml sets the key `network`"
    )
    static let seconds = CommandOption(
        "seconds",
        value: "COUNT",
        "how many seconds to write values (default: 10, or 60 with --churn)"
    )
    static let size = CommandOption(
        "size",
        value: "BYTES",
        "the size of each value (default: 200, or 8 if the command writes the values with the `write` request "
            + "from hunt.yaml)"
    )
    static let from = CommandOption(
        "from",
        value: "NODE",
        choices: ["all"],
        "the node to write to, or all for each node in turn (default: all)"
    )
    static let poll = CommandOption(
        "poll",
        value: "TIME",
        "always check for the values by polling each node, with at least TIME between reads. "
            + "By default, the command polls only if it cannot join the mesh, with 10ms between reads"
    )
    static let churn = CommandOption(
        "churn",
        value: "RATE",
        "replace nodes at this rate; 50%/min replaces half of them each minute"
    )
    static let inPlace = CommandOption(
        "in-place",
        "measure your running cluster, with its faults, instead of a temporary one. "
            + "The values stay in your nodes, and may replace values of your own"
    )
    static let transactionBytes = 200
    private static let maxBytes = 65_536
    private static let maxChurnPercent = 6_000.0

    let isUnlimited: Bool
    /// Values per second; nil if the user has given no number.
    let rate: Int?
    let seconds: Int
    /// The nodes of `--from`, once ``chooseSources(_:of:)`` has read them; nil for all nodes.
    private(set) var sources: [NodeName]?
    let minPause: Duration?
    /// The share of the nodes to replace in a minute.
    let churn: Double?
    private let arguments: ParsedArguments

    var isInPlace: Bool { arguments.has(Self.inPlace) }
    /// The value of `--from`. Which nodes a role stands for depends on the cluster that is measured.
    var typedSources: String { arguments[Self.from] ?? "all" }
    /// Whether the bench reads the nodes even if it could join their mesh.
    var alwaysPolls: Bool { minPause != nil || churn != nil }
    var replacesNodes: Bool { churn ?? 0 > 0 }

    init(_ invocation: Invocation) throws(Failure) {
        let verb = invocation.verb
        arguments = invocation.arguments
        let subject = arguments.operands[0]
        guard subject == "broadcast" else {
            throw .usage("cannot measure \"\(subject)\"; expected broadcast", of: verb)
        }
        churn = try arguments[Self.churn].map { text throws(Failure) in
            if let share = Self.sharePerMinute(text) { return share }
            throw .usage(
                "--churn takes a share of the nodes in a time, such as 50%/min, up to 100%/s, not \"\(text)\"",
                of: verb
            )
        }
        isUnlimited = arguments[Self.rate] == "max"
        rate = isUnlimited ? nil : try arguments.number(Self.rate, in: 1...1_000_000, of: verb)
        seconds = try arguments.number(Self.seconds, in: 1...3_600, of: verb) ?? (churn == nil ? 10 : 60)
        minPause = try arguments.duration(Self.poll, of: verb)
        if let rate, rate * seconds > BroadcastLoad.maxTransactions {
            let most = BroadcastLoad.maxTransactions
            throw .usage("--rate times --seconds is \(rate * seconds) transactions; the limit is \(most)", of: verb)
        }
        if isInPlace, churn != nil {
            throw .usage("--churn would delete your nodes and their data; leave out --in-place", of: verb)
        }
    }

    /// - Parameter operands: ``typedSources``, with nodes in place of roles.
    mutating func chooseSources(_ operands: [String], of verb: Verb) throws(Failure) {
        sources = try NodeSelection(operands, of: verb).typedNames
    }

    static func sharePerMinute(_ text: String) -> Double? {
        let parts = text.filter { $0 != " " }.split(separator: "%/", omittingEmptySubsequences: false)
        let seconds: [Substring: Double] = ["s": 1, "m": 60, "min": 60, "minute": 60, "h": 3_600, "hour": 3_600]
        guard parts.count == 2, let number = Double(parts[0]), let unit = seconds[parts[1]] else { return nil }
        let percent = number * 60 / unit
        return (0...maxChurnPercent).contains(percent) ? percent / 100 : nil
    }

    func size(atLeast smallest: Int, of verb: Verb) throws(Failure) -> Int? {
        try arguments.number(Self.size, in: smallest...Self.maxBytes, of: verb)
    }

    /// - Parameter isDelayed: whether messages meet distances or uplinks. A high rate would then measure only queues.
    func transactionLoad(isDelayed: Bool = false, of verb: Verb) throws(Failure) -> BroadcastLoad {
        let size = try size(atLeast: BenchTransactions.smallest, of: verb) ?? Self.transactionBytes
        let rate = rate ?? (isDelayed ? 5 : 1_000)
        return BroadcastLoad(rate: isUnlimited ? nil : rate, seconds: seconds, size: size, sources: sources)
    }
}
