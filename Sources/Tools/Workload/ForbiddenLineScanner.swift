import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import HuntModel
import Posix
import Supervision

/// Looks for crashes, for reports of bugs, and for what `never` forbids during one life.
///
/// It follows the logs while they grow, a portion in each turn of the loop. So a huge log neither takes memory nor
/// delays the requests of other lives, and lines are read before a rotation deletes them.
package final class ForbiddenLineScanner {
    /// The polling interval for idle logs. It limits how precisely the hunt can date a line.
    private static let pause: Duration = .milliseconds(10)
    /// The interval without expressions. Reports of bugs are rare, and most lives end sooner.
    private static let longPause: Duration = .milliseconds(500)
    /// How long the end of a life waits for unread lines. After that, the verdict is unknown.
    private static let maxCatchUpTime: Duration = .seconds(10)
    private static let maxQuoteLength = 300

    private let rules: NeverRules
    private let passRule: PassRule
    private let findsReports: Bool
    private let layout: Layout
    private let loop: EventLoop
    private var logs: [LogFile] = []
    private var found: (node: String, line: String, marks: [String], time: Instant)?
    private var ending: (deadline: Instant, done: () -> Void)?
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in read() }
    /// A node whose log was not searched in full.
    package private(set) var unreadLog: String?
    /// Returns whether a fault explains the death of a thread or a child process in a node.
    package var mayDie: (_ node: String) -> Bool = { _ in false }

    package init(_ plan: HuntPlan, in layout: Layout, _ loop: EventLoop) {
        rules = plan.never
        passRule = plan.passRule
        findsReports = passRule.isFinding(.bug) && plan.cluster.runsOwnPrograms
        self.layout = layout
        self.loop = loop
        timer.set(after: pause)
    }

    private var pause: Duration { rules.expressions.isEmpty ? Self.longPause : Self.pause }

    /// Returns the first forbidden line so far, or else the first forbidden crash. A line that the user has forbidden tells
    /// more than the exit after it. A report of a bug does not, and its time is less exact.
    ///
    /// - Parameter origin: the beginning of the story.
    package func event<Failure>(since origin: Instant, crashes: () throws(Failure) -> [History.Crash]) throws(Failure)
        -> ForbiddenEvent?
    {
        let line = found.map {
            ForbiddenEvent(.line, of: $0.node, at: $0.time - origin, text: Sentence($0.line), marks: $0.marks)
        }
        guard line == nil || rules.expressions.isEmpty, passRule.crashes != .allowed,
            let crash = try crashes().first(where: { passRule.isFinding($0.blame) })
        else { return line }
        return ForbiddenEvent(
            .crash,
            of: crash.node,
            at: crash.at,
            text: crash.reason,
            marks: rules.marks(in: crash.reason.plain)
        )
    }

    /// Reads the logs to their ends, including incomplete last lines, and then stops.
    package func finish(done: @escaping () -> Void) {
        ending = (loop.now + Self.maxCatchUpTime, done)
        timer.cancel()
        read()
    }

    private func read() {
        var isSearching: Bool { found == nil && (findsReports || !rules.expressions.isEmpty) }
        if isSearching { openNewLogs() }
        for log in logs where isSearching { search(log.readNew()) }
        let behind = logs.filter(\.hasMore)
        if isSearching, ending.map({ !behind.isEmpty && loop.now < $0.deadline }) ?? true {
            return timer.set(after: behind.allSatisfy(\.isUnsettled) ? pause : .microseconds(1))
        }
        for log in logs where isSearching && !log.hasMore { search(log.finish()) }
        unreadLog = unreadLog ?? behind.first?.node.text
        ending.take()?.done()
    }

    /// Opens the logs of all nodes that have a folder by now, since nodes may join.
    private func openNewLogs() {
        // A failed listing is repeated at the next look.
        let names = (try? layout.nodesWithFolders()) ?? []
        for name in names where !logs.contains(where: { $0.node == name }) {
            let log = LogFile(of: name, at: layout.logPath(of: name))
            log.beginSearch(holdsFile: true) { [unowned self] in unreadLog = name.text }
            logs.append(log)
        }
    }

    private func forbiddenText(in line: LogLine) -> String? {
        // The path of the copy is ours, so a word in it must not accuse the program.
        let relative = { [layout] (text: String) in text.replacing(layout.directory, with: ".") }
        if let text = rules.match(line.text).map(relative).flatMap(rules.match) { return text }
        guard findsReports, let report = BugReport(line: line.text) else { return nil }
        return report.isDeath && mayDie(line.node.text) ? nil : relative(report.summary)
    }

    private func search(_ lines: [LogLine]) {
        for line in lines {
            guard let text = forbiddenText(in: line) else { continue }
            let quote = text.count > Self.maxQuoteLength ? "\(text.prefix(Self.maxQuoteLength))…" : text
            found = (line.node.text, ReadableText.onOneLine(quote), rules.marks(in: text), MonotonicClock.now())
            return
        }
    }
}
