import Basics
import ClusterFiles
import ControlAPI
import Supervision

/// The crash that most nodes of a cluster have in common, so that it is reported once and not for each node.
package struct CrashDiagnosis: Equatable {
    /// How a node's process ended, and the lines that say why.
    struct Crash: Equatable {
        let node: NodeName
        let cause: LastExit.Cause?
        let reason: Sentence?
        let lines: [String]
        /// Whether the lines begin with an explanation, instead of being the end of the log.
        var isExplained = false

        /// Equal for crashes with the same cause: numbers are masked, since times, ports and process ids differ.
        fileprivate var kind: [String] {
            [cause?.text ?? Self.withoutNumbers(reason?.plain ?? "")] + lines.map(Self.withoutNumbers)
        }

        private static func withoutNumbers(_ line: String) -> String {
            line.reduce(into: "") { text, character in
                if !character.isNumber { text.append(character) } else if text.last != "0" { text.append("0") }
            }
        }
    }

    /// The most log lines to show.
    static let lineCount = 7
    /// The last log lines among which to look for them.
    package static let searchedLineCount = 50

    /// The nodes that have crashed in this way, by number.
    package let nodes: [NodeName]
    private let total: Int
    private let example: Crash

    /// Finds a kind of crash that more than half of all nodes share, and at least two; nil if there is none.
    init?(_ crashes: [Crash], of total: Int) {
        let kinds = Dictionary(grouping: crashes, by: \.kind)
        guard let most = kinds.values.max(by: { $0.count < $1.count }), most.count > 1, most.count * 2 > total else {
            return nil
        }
        nodes = most.map(\.node)
        self.total = total
        example = most[0]
    }

    /// Looks at the nodes that have failed or are waiting for a restart.
    package init?(_ status: ClusterStatus, in layout: Layout) {
        let crashed = status.nodes.filter { $0.state == .failed || $0.state == .backoff }
        guard crashed.count > 1, crashed.count * 2 > status.nodes.count else { return nil }
        self.init(crashed.map { Crash($0, in: layout) }, of: status.nodes.count)
    }

    /// Returns the lines that help to understand a crash. Of equal lines the last one counts; blank ones and the calls of a
    /// stack trace, such as `    at main (node.js:7)`, do not count, since the error stands above them.
    package static func relevantLines(_ log: [LogLine]) -> [String] {
        let lines = log.map { ReadableText.harmless(ColouredText($0.text).plain) }
            .filter { line in
                let text = line.drop(while: \.isWhitespace)
                return !text.isEmpty && !(text.hasPrefix("at ") && text.count < line.count)
            }
        return lines.reversed().distinct.reversed()
    }

    /// Whether the other diagnosis names the same cause, even if it is about other nodes or longer logs.
    func isAbout(_ other: CrashDiagnosis) -> Bool {
        Set(example.kind) == Set(other.example.kind)
    }

    /// A summary, and the log lines of one node.
    package var text: Sentence {
        let share = "\(nodes.count) of \(ReadableText.count(total, "node"))"
        // A program that was never started has no log.
        if example.cause == nil, example.lines.isEmpty, let reason = example.reason {
            return "\(share) failed for the same reason: \(reason)"
        }
        // For a node that hung, both the reason and the explanation name the timeout. Print only the explanation.
        let reason = example.isExplained ? nil : example.reason
        let cause: Sentence = example.cause.map { " (\($0.text))" } ?? reason.map { ": \($0)" } ?? ""
        let lines = example.lines.map { "\n    \($0)" }.joined()
        let verb = example.cause.map { $0 == .code(0) ? "end" : "crash" } ?? "fail"
        let log: Sentence =
            lines.isEmpty
            ? " and log nothing" : example.isExplained ? ":" : "; the log of \(node: example.node) ends with:"
        return "\(share) \(verb) in the same way\(cause)\(log)\(lines)"
    }
}

extension CrashDiagnosis.Crash {
    /// Takes the daemon's explanation, or else the last telling lines of the node's log.
    init(_ node: NodeStatus, in layout: Layout) {
        var lines = Array(node.linesOfLastRun(in: layout.logPath(of: node.name)).suffix(CrashDiagnosis.lineCount))
        if let exit = node.lastExit, let explanation = exit.explanation {
            let quotesLog = exit.hung == nil && exit.cause != .code(0)
            lines = explanation.lines + (quotesLog ? [] : lines.map { "\(node.name) | \($0)" })
        }
        self.init(
            node: node.name,
            // The signal that ended a hanging node says less than the deadline that it has missed.
            cause: node.reason != nil && node.lastExit?.hung != nil ? nil : node.lastExit?.cause,
            reason: node.reason,
            lines: lines,
            isExplained: node.lastExit?.explanation != nil
        )
    }
}

extension LastExit.Explanation {
    /// The summary and the advice, safe for a terminal.
    var lines: [String] { [summary.plain, advice].compactMap(\.self).map(ReadableText.harmless) }

    /// The ``lines`` as a quotation below another line.
    fileprivate var indentedLines: String { lines.map { "\n    \($0)" }.joined() }
}

extension NodeStatus {
    /// Returns the relevant lines at the end of a log. Those of earlier runs are left out: their errors may have been fixed.
    func linesOfLastRun(in path: String) -> [String] {
        let log = LogFile(of: name, at: path)
        return CrashDiagnosis.relevantLines(
            log.tail(lines: CrashDiagnosis.searchedLineCount, from: Int64(lastRunLogStart ?? 0))
        )
    }

    /// `node-2 failed: gave up after 5 restarts in 30 s`, and below it why the last process has ended.
    package var failureText: Sentence {
        "\(node: name) failed: \(reason ?? "see its log")\(lastExit?.explanation?.indentedLines ?? "")"
    }

    /// The error to report when this node stops or pauses while a command waits for it.
    package var haltFailure: Failure {
        if state == .paused {
            let advice: Sentence = "Resume it with: supervisor resume \(node: name)"
            return Failure(.failed, "\(node: name) was paused while this command waited for it", advice: advice)
        }
        // Only an exit that nobody has asked for has an explanation.
        let message: Sentence =
            if let explanation = lastExit?.explanation, lastExit?.cause == .code(0) {
                "\(node: name) is stopped:\(explanation.indentedLines)"
            } else {
                "\(node: name) was stopped while this command waited for it"
            }
        return Failure(.failed, message, advice: Advice.start([self]).instruction("Start it again"))
    }
}

/// Reports each crash that most nodes have in common once.
package struct CommonCrashReporter {
    private let client: ControlClient
    private let events: EventStream<ClusterEvent>
    private let console: Console
    private var reported: CrashDiagnosis?
    private var isOver = false

    package init(_ client: ControlClient, _ console: Console) throws(Failure) {
        self.client = client
        self.console = console
        events = try EventStream(client.layout, client.waiter)
    }

    /// Readable when it is time to ``look()``; nil once the daemon has exited.
    package var descriptor: Int32? { isOver ? nil : events.rawValue }

    /// Reports the next crash even if it is like the last one.
    package mutating func forget() {
        reported = nil
    }

    /// Looks for a common crash, if a node has changed its state since the last look.
    ///
    /// - Parameter isSilent: whether to report nothing this time.
    /// - Returns: the nodes whose crash it has reported.
    @discardableResult
    package mutating func look(isSilent: Bool = false) throws(Failure) -> [NodeName] {
        do {
            guard let news = try events.drain() else {
                isOver = true
                return []
            }
            console.noteNews(in: news)
            guard !isSilent, news.contains(where: { $0.kind == .nodeState }),
                let found = CrashDiagnosis(try client.status(), in: client.layout)
            else { return [] }
            defer { reported = found }
            guard reported?.isAbout(found) != true else { return [] }
            console.note(sentence: found.text)
            return found.nodes
        } catch {
            // The caller watches the daemon's process itself.
            guard error.exitCode == .noCluster else { throw error }
            isOver = true
            return []
        }
    }
}
