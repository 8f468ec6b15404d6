import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import HuntModel
import Inspect
import JSON
import Posix

/// The files of one test, where Maelstrom has them: in `store/WORKLOAD/TIME`, to which `store/latest` leads.
///
/// A file that cannot be saved gets a note, and does not change the verdict.
struct TestFolder {
    static let page = "finding.html"
    static let history = "history.json"
    private static let rotationTimeout: Duration = .seconds(10)

    /// The paths to show; nil for what was not saved.
    struct Saved {
        var logs: String?
        var history: String?
        var page: String?
    }

    let setup: TestSetup
    let cluster: HuntedCluster

    /// - Parameter result: nil if the test was interrupted. Then only the logs are saved.
    func save(_ result: TestResult?, _ logs: TestLogs) -> Saved {
        var saved = Saved()
        do throws(Failure) {
            let (folder, shown) = try create()
            try reporting(copyLogs(to: "\(folder)/node-logs"))
            saved.logs = "\(shown)/node-logs"
            guard let result else { return saved }
            let keep = result.record.workload.checker.name
            let history = result.history.json(keep: keep, breach: result.breach, renaming: setup.renamed)
            try reporting(File.create("\(folder)/\(Self.history)", with: history.bytes()))
            saved.history = "\(shown)/\(Self.history)"
            guard let breach = result.breach else { return saved }
            let page = try TestPage(result, breach, setup, logs).document(cluster)
            try RunFile.replace("\(folder)/\(Self.page)", withFinding: page)
            saved.page = "\(shown)/\(Self.page)"
        } catch {
            setup.invocation.console.note("cannot save the test's files: \(error.message)")
        }
        return saved
    }

    /// Creates the folder, and returns its path together with the shortest one to show.
    private func create() throws(Failure) -> (path: String, shown: String) {
        let store = setup.invocation.arguments[.directory].map { "\($0)/store" } ?? "store"
        let name = "\(setup.plan.workload.rawValue)/" + "\(Timestamp.now())".filter { $0 != "-" && $0 != ":" }
        var path = "\(store)/\(name)"
        // Two tests may end in the same millisecond.
        if try reporting(FileInfo.ifExists(at: path)) != nil { path += "-\(CurrentProcess.pid)" }
        try reporting(Directory.createParents(of: "\(path)/node-logs/."))
        let (latest, draft) = ("\(store)/latest", "\(store)/.latest-\(CurrentProcess.pid)")
        // Only a link is replaced. Anything else with this name is the user's.
        guard try reporting(FileInfo.ifExists(at: latest))?.kind ?? .symbolicLink == .symbolicLink,
            (try? Directory.createLink(draft, to: String(path.dropFirst(store.count + 1)))) != nil
        else { return (path, path) }
        try reporting(File.rename(draft, to: latest))
        return (path, latest)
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
