import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import HuntModel
import HuntRunner
import Inspect
import JSON
import Posix

/// The files of one test, where Maelstrom has them: in `store/WORKLOAD/TIME`, to which the links named `latest` lead.
///
/// A file that cannot be saved gets a note, and does not change the verdict.
struct TestFolder {
    static let page = "finding.html"
    static let history = "history.json"
    static let results = "results.edn"
    static let summary = "summary.json"
    static let logs = "node-logs"
    /// Scripts read the verdict from the last line of this file.
    private static let jepsenLog = "jepsen.log"
    private static let rotationTimeout: Duration = .seconds(10)

    /// The paths to show; nil for what was not saved.
    struct Saved {
        var logs: String?
        var history: String?
        var page: String?
    }

    let setup: TestSetup
    let cluster: HuntedCluster

    /// - Parameter outcome: nil if the test was interrupted. Then only the logs are saved.
    func save(_ outcome: (TestResult, TestSummary)?, _ logs: TestLogs) -> Saved {
        var saved = Saved()
        do throws(Failure) {
            let (folder, shown) = try create()
            try reporting(copyLogs(to: "\(folder)/\(Self.logs)"))
            saved.logs = "\(shown)/\(Self.logs)"
            guard let (result, summary) = outcome else { return saved }
            let results = ResultsFile(result, setup).text
            let log = "\(summary.command)\n\n\(results)\n\(summary.verdict.label): \(summary.reason)\n"
            for (name, text) in [(Self.results, results), (Self.jepsenLog, log), (Self.summary, summary.json.text())] {
                try reporting(File.replace("\(folder)/\(name)", with: Array(text.utf8), isDurable: false))
            }
            let keep = result.record.workload.checker.name
            let history = result.history.json(keep: keep, breach: result.breach, ids: setup.ids)
            try reporting(File.create("\(folder)/\(Self.history)", with: history.bytes()))
            saved.history = "\(shown)/\(Self.history)"
            guard let breach = result.breach else { return saved }
            let page = try TestPage(result, breach, setup, logs).document(cluster)
            try RunFile.replace("\(folder)/\(Self.page)", withFinding: page, masking: setup.invocation.console.secrets)
            saved.page = "\(shown)/\(Self.page)"
        } catch {
            setup.invocation.console.note(sentence: "cannot save the test's files: \(error.message)")
        }
        return saved
    }

    /// Creates the folder, and returns its path together with the shortest one to show.
    private func create() throws(Failure) -> (path: String, shown: String) {
        let store = setup.invocation.arguments[.directory].map { "\($0)/store" } ?? "store"
        let workload = setup.plan.workload.rawValue
        var time = "\(Timestamp.now())".filter { $0 != "-" && $0 != ":" }
        var path: String { "\(store)/\(workload)/\(time)" }
        // Two tests may end in the same millisecond.
        if try reporting(FileInfo.ifExists(at: path)) != nil { time += "-\(CurrentProcess.pid)" }
        try reporting(Directory.createParents(of: "\(path)/\(Self.logs)/."))
        try link("latest", in: "\(store)/\(workload)", to: time)
        // The user may have a link of their own named `current`, so replace only a link to a test's folder.
        let current = (try? Directory.linkTarget("\(store)/current")).map { File.split($0).name }
        if current.map({ $0.prefix(8).allSatisfy(\.isNumber) && $0.dropFirst(8).first == "T" }) != false {
            try link("current", in: store, to: "\(workload)/\(time)")
        }
        let isLinked = try link("latest", in: store, to: "\(workload)/\(time)")
        // The next test of a series moves the link.
        return (path, isLinked && setup.testCount == 1 ? "\(store)/latest" : path)
    }

    /// Creates or replaces a link. Returns false if the user has something else there, or the file system has no links.
    @discardableResult
    private func link(_ name: String, in folder: String, to target: String) throws(Failure) -> Bool {
        let (path, draft) = ("\(folder)/\(name)", "\(folder)/.\(name)-\(CurrentProcess.pid)")
        guard try reporting(FileInfo.ifExists(at: path))?.kind ?? .symbolicLink == .symbolicLink,
            (try? Directory.createLink(draft, to: target)) != nil
        else { return false }
        try reporting(File.rename(draft, to: path))
        return true
    }

    private func copyLogs(to folder: String) throws(SystemCallError) {
        var timeout = Self.rotationTimeout
        for node in cluster.nodes {
            let (log, id) = (cluster.logPath(of: node), setup.plan.id(of: node))
            if try !LogCopy.make(of: log, at: "\(folder)/\(id).log", deadline: MonotonicClock.now() + timeout) {
                // A program that locks its own log does so in every node.
                timeout = .zero
                setup.invocation.console.note(
                    "the saved log of \(id) may have a gap: it was locked, or a part could not be read"
                )
            }
        }
    }
}
