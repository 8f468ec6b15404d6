import ClusterConfig
import ClusterFiles
import HuntModel
import HuntRunner
import Posix
import Supervision

/// What has come of a test.
struct TestResult {
    var record: TestRecord
    var ending = TestEnding()
    /// Set if the test has ended before its verdict.
    var mishap: Mishap?
    /// When the clients began, in microseconds since 1970.
    var start = Timestamp.microsecondsNow()
    /// How long they asked.
    var duration = Duration.zero

    var history: History { record.history }
    var breach: Breach? { mishap == nil ? ending.verdict.breach : nil }

    /// Nil if the test cannot tell.
    var isValid: Bool? { mishap != nil || breach != nil ? false : ending.verdict == .kept ? true : nil }

    /// The witnesses that are worth showing. Of many, such as all additions to a counter, these are the first and the last.
    var shownWitnesses: [Call] {
        let all = breach?.witnesses ?? mishap?.call.map { [$0] } ?? []
        return all.count <= Self.maxWitnesses ? all : all.prefix(1) + all.suffix(Self.maxWitnesses / 2)
    }

    private static let maxWitnesses = 6

    /// The messages for each request, counting the final reads once, as Maelstrom does.
    var messagesPerRequest: Double? {
        let requests = record.talliesWithFinalReads.values.reduce(0) { $0 + $1.requests }
        return requests == 0 ? nil : Double(ending.messages) / Double(requests)
    }
}

/// The logs of a test's nodes.
struct TestLogs {
    private static let maxExcerptBytes: Int64 = 1 << 20

    private let logs: [String: (node: NodeName, path: String)]

    init(_ cluster: HuntedCluster, _ setup: TestSetup) {
        logs = Dictionary(
            uniqueKeysWithValues: cluster.nodes.map { (setup.plan.id(of: $0), ($0, cluster.logPath(of: $0))) }
        )
    }

    func tail(of node: String, lines count: Int) -> [LogLine] {
        logs[node].map { LogFile(of: $0, at: $1).tail(lines: count) } ?? []
    }

    /// Returns the last lines that a node had written when a call ended.
    ///
    /// Selects lines by byte position. Their times are only estimates, and can be off by dozens of requests.
    ///
    /// - Parameter shown: the calls that get an excerpt. Each begins behind the previous one of its node.
    func lines(until call: Call, among shown: [Call], count: Int) -> [LogLine] {
        guard let (node, path) = logs[call.node], let end = call.logEnd else { return [] }
        let start = shown.filter { $0.node == call.node && $0.ended < call.ended }.compactMap(\.logEnd).max() ?? 0
        let log = LogFile(of: node, at: path)
        return log.lines(from: start, to: end, atMostBytes: Self.maxExcerptBytes).suffix(count)
    }
}
