import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Copies
import Inspect
import Posix
import Supervision

/// Shows and keeps the evidence of a test that has failed, or whose nodes have crashed.
struct FailedRun {
    static let output = CommandOption(
        "output",
        value: "DIR",
        "the folder for the logs and the page of a failed run (default: \(Layout.failedRunsName))"
    )
    private static let shownLines = 10
    private static let maxNameLength = 100
    /// How long to wait for the rotation of a log, and for a daemon that hangs.
    static let timeout: Duration = .seconds(10)

    private let original: Layout
    private let invocation: Invocation
    /// Gets a numbered folder for each failure.
    private let parent: String

    init(beside original: Layout, _ invocation: Invocation) throws(Failure) {
        self.original = original
        self.invocation = invocation
        parent = invocation.arguments[Self.output] ?? original.path(of: Layout.failedRunsName)
        if parent.isEmpty { throw .usage("--output takes the path of a directory, not \"\"", of: invocation.verb) }
    }

    /// Returns the end of each node's log.
    func lastLines(of mesh: TemporaryMesh, _ labels: NodeLabels) -> [String] {
        // `keep` reports a folder that cannot be listed.
        ((try? mesh.layout.nodesWithFolders()) ?? []).map { name in
            let lines = LogFile(of: name, at: mesh.layout.logPath(of: name)).tail(lines: Self.shownLines)
            let end = lines.isEmpty ? "is empty" : "ends with:" + lines.map { "\n    \($0.text)" }.joined()
            return "the log of \(labels.label(of: name)) \(end)"
        }
    }

    /// Records the cluster as it is now.
    func page(of mesh: TemporaryMesh) -> Result<[UInt8], Failure> {
        var limited = invocation
        limited.deadline = MonotonicClock.now() + Self.timeout
        // Each log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        return Result { () throws(Failure) in
            let (run, status) = try Record.recorded(since: nil, mesh.layout, limited)
            return run.document(status, configuration: PublicConfiguration.text(in: original), savedAt: .now())
        }
    }

    /// Saves the logs and the page. Returns a sentence that says where they are, or why they are missing.
    ///
    /// - Parameter test: stands before the folder's number.
    func keep(_ mesh: TemporaryMesh, _ page: Result<[UInt8], Failure>, named test: String?, _ notes: inout [String])
        -> String
    {
        let names: [NodeName]
        do {
            names = try mesh.layout.nodesWithFolders()
        } catch {
            return "No logs were kept: \(error)"
        }
        if names.isEmpty { return "No logs were kept, because no folder of a node was found" }
        let secrets = invocation.console.secrets
        // The hook `setup` may have written an `env_file` in the copy.
        secrets.add(from: mesh.layout)
        let folder: String
        do throws(SystemCallError) {
            folder = try createFolder(for: test)
            let deadline = MonotonicClock.now() + Self.timeout
            for name in names {
                let copy = "\(folder)/\(name).log"
                let log = mesh.layout.logPath(of: name)
                let isWhole = try LogCopy.make(of: log, at: copy, masking: secrets, deadline: deadline)
                if !isWhole { notes.append("\(copy) may have a gap") }
            }
        } catch {
            return "Cannot keep the logs and the page in \(parent): \(error); name another folder with --output"
        }
        do {
            _ = try RunFile("\(folder)/run.html", beside: original, replaces: false).write(page.get(), masking: secrets)
            return "The logs and the page run.html are in \(folder)"
        } catch {
            return "The logs are in \(folder), but the page cannot be saved: \(error.message.plain)"
        }
    }

    private func createFolder(for test: String?) throws(SystemCallError) -> String {
        let words = test?.prefix(Self.maxNameLength).split { !$0.isASCII || !$0.isLetter && !$0.isNumber && $0 != "_" }
        let prefix = (words ?? []).map { "\($0)-" }.joined()
        try Directory.createParents(of: "\(parent)/1")
        let numbers = try Directory.list(parent).compactMap { $0[...].behind(prefix).flatMap { UInt32($0) } }
        var number = Int(numbers.max() ?? 0)
        while true {
            number += 1
            do throws(SystemCallError) {
                try Directory.create("\(parent)/\(prefix)\(number)", mode: 0o700)
                return "\(parent)/\(prefix)\(number)"
            } catch {
                // Another run may have failed at the same time.
                guard error.isExistingPath else { throw error }
            }
        }
    }
}
