import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import Copies
import Inspect
import Posix

/// Shows and keeps the evidence of a `run` that has failed, before its copy is deleted.
struct FailedRun {
    static let output = CommandOption(
        "output",
        value: "DIR",
        "where to keep the logs and the page of a failure (\(Layout.failedRunsName))"
    )
    private static let shownLines = 10
    /// How long to wait for the rotation of a log, and for a daemon that hangs.
    private static let timeout: Duration = .seconds(10)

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

    func showLogs(of mesh: TemporaryMesh) {
        // `keep` reports a folder that cannot be listed.
        for name in (try? nodes(of: mesh)) ?? [] {
            let lines = LogFile(of: name, at: mesh.layout.logPath(of: name)).tail(lines: Self.shownLines)
            let end = lines.isEmpty ? "is empty" : "ends with:" + lines.map { "\n    \($0.text)" }.joined()
            invocation.console.note("the log of \(name) \(end)")
        }
    }

    /// Saves the logs and the page. Returns a sentence that says where they are, or why they are missing.
    func keep(_ mesh: TemporaryMesh) -> String {
        let names: [String]
        do {
            names = try nodes(of: mesh)
        } catch {
            return "No logs were kept: \(error)"
        }
        if names.isEmpty { return "No logs were kept, because no folder of a node was found" }
        if let refusal = mesh.refusedWrite(besidesLogs: "") { invocation.console.note(mesh.note(on: refusal)) }
        let folder: String
        do {
            folder = try reporting(createFolder())
            try saveLogs(of: names, mesh, in: folder)
        } catch {
            return "Cannot keep the logs and the page in \(parent): \(error.message); name another folder with --output"
        }
        do {
            try savePage(of: mesh, in: folder)
            return "The logs and the page run.html are in \(folder)"
        } catch {
            return "The logs are in \(folder), but the page cannot be saved: \(error.message)"
        }
    }

    /// Returns the nodes that have a folder; the command may have added and removed some.
    private func nodes(of mesh: TemporaryMesh) throws(SystemCallError) -> [String] {
        try Directory.list(mesh.layout.directory).compactMap { NodeName.number(ofName: $0) }.sorted().map(NodeName.name)
    }

    private func createFolder() throws(SystemCallError) -> String {
        try Directory.createParents(of: "\(parent)/1")
        var number = Int(try Directory.list(parent).compactMap { UInt32($0) }.max() ?? 0)
        while true {
            number += 1
            do throws(SystemCallError) {
                try Directory.create("\(parent)/\(number)", mode: 0o700)
                return "\(parent)/\(number)"
            } catch {
                // Another run may have failed at the same time.
                guard error.isExistingPath else { throw error }
            }
        }
    }

    private func saveLogs(of names: [String], _ mesh: TemporaryMesh, in folder: String) throws(Failure) {
        let deadline = MonotonicClock.now() + Self.timeout
        for name in names {
            let copy = "\(folder)/\(name).log"
            let isWhole = try reporting(LogCopy.make(of: mesh.layout.logPath(of: name), at: copy, deadline: deadline))
            if !isWhole { invocation.console.note("\(copy) may have a gap") }
        }
    }

    private func savePage(of mesh: TemporaryMesh, in folder: String) throws(Failure) {
        var limited = invocation
        limited.deadline = MonotonicClock.now() + Self.timeout
        // Each log takes several descriptors.
        CurrentProcess.raiseDescriptorLimit()
        let (run, status) = try Record.recorded(since: nil, mesh.layout, limited)
        for caveat in status.caveats { invocation.console.note(caveat) }
        if let complaint = status.lateness?.complaint { invocation.console.note(complaint) }
        let document = run.document(status, configuration: PublicConfiguration.text(in: original), savedAt: .now())
        _ = try RunFile("\(folder)/run.html", beside: original, replaces: false).write(document)
    }
}
