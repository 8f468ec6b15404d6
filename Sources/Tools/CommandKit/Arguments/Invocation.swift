import Basics
import ClusterConfig
import ClusterFiles
import Posix

/// A verb with its arguments.
package struct Invocation {
    package let verb: Verb
    package let arguments: ParsedArguments
    package var console: Console
    /// When the whole command times out; nil without `--timeout`.
    package var deadline: Instant?
    /// The directory of the temporary cluster, if a command of `run` has started this process.
    package var copyOfRun: String?
    /// Whether the verb only looks at a cluster, and so may use that of a ``projectAbove``.
    package var onlyLooks = false

    package init(verb: Verb, arguments: ParsedArguments, console: Console, deadline: Instant? = nil) {
        self.verb = verb
        self.arguments = arguments
        self.console = console
        self.deadline = deadline
    }

    /// When to stop waiting for nodes: at the command's deadline, or 30 s from now.
    package func deadlineForNodes() -> Instant { deadline ?? MonotonicClock.now() + .seconds(30) }

    /// When a command that follows something ends by itself: never without `--timeout`.
    package var endOfFollowing: Instant { deadline ?? .distantFuture }

    /// Tells the user that the command follows no longer, although the cluster goes on.
    package func noteEndOfFollowing() { console.note("stopped, because --timeout has expired") }

    /// Whether standard output gets JSON instead of text.
    package var wantsJSON: Bool { arguments.has(.json) }

    /// Returns the paths of the cluster that the user means: that of `run`, or else the one in or next to the directory.
    package func layout() throws(Failure) -> Layout {
        if let copyOfRun, usesCopyOfRun {
            // Falling back to the working directory would let a late `down` hit the user's own cluster.
            guard let directory = try? Directory.canonicalPath(copyOfRun) else {
                throw Failure(
                    .noCluster,
                    "the temporary cluster in \(copyOfRun) is gone",
                    advice: "Choose another cluster with -C DIR, or unset \(TemporaryRoot.clusterVariable)"
                )
            }
            return Layout(directory: directory)
        }
        let here = try exactLayout()
        try refuseMissingFile(in: here)
        let search = ClusterSearch(from: here)
        let near = search.layout(looksDown: !arguments.has(.directory))
        // A script that names a directory asks about that very one.
        guard onlyLooks, near == here, !arguments.has(.directory), !search.isAtCluster, let project = search.project,
            project.isOwn
        else { return near }
        return project.layout
    }

    /// Throws if the file that `--file` names does not exist. While a daemon runs, commands do not read that file, so a
    /// typo would otherwise go unnoticed.
    private func refuseMissingFile(in layout: Layout) throws(Failure) {
        guard let file = layout.file, try reporting(FileInfo.ifExists(at: layout.configFile)) == nil,
            let pid = layout.runningDaemon, let daemon = try reporting(DaemonStart.Predecessor(pid))
        else { return }
        let running = Layout(directory: layout.directory, file: daemon.file)
        // The cluster's own file may have been deleted, and `down` still has to work.
        if File.normalised(running.configFile) == File.normalised(layout.configFile) { return }
        throw Failure(
            .usage,
            "\(file) does not exist; the running cluster was started with \(running.configName)",
            advice: "Correct the name, or leave out --file"
        )
    }

    var usesCopyOfRun: Bool { copyOfRun?.isEmpty == false && !arguments.has(.directory) }

    /// Returns ``layout()``, and tells the user if the cluster is in another directory.
    package func announcedLayout() throws(Failure) -> Layout {
        let found = try layout()
        if found.directory != copyOfRun, found != (try exactLayout()) {
            console.note("using the cluster in \(found.directory)")
        }
        return found
    }

    /// Names the programs and configurations that lie in the cluster's directory, and that the plan does not use.
    package func noteUnused(by plan: ClusterPlan, in layout: Layout) {
        for note in ClusterSearch(from: layout).unused(by: plan) { console.note(note) }
    }

    /// Returns the paths in the very directory that `--directory` and `--file` select.
    package func exactLayout() throws(Failure) -> Layout {
        let typed = arguments[.directory] ?? "."
        if typed.isEmpty { throw .usage("--directory takes the path of a directory, not \"\"", of: verb) }
        let directory: String
        let isFolder: Bool
        do {
            directory = try Directory.canonicalPath(typed)
            isFolder = try FileInfo(at: directory).kind == .folder
        } catch {
            if error.isNotUTF8 { throw .notUTF8(error.subject) }
            // Swift replaces the invalid bytes of an argument by this character.
            if typed.contains("\u{FFFD}") { throw .notUTF8(typed) }
            if error.isNoSuchPath { throw Failure(.failed, "there is no directory \(typed)") }
            throw Failure(.failed, "cannot use the directory \(typed): \(error)")
        }
        guard isFolder else { throw Failure(.failed, "\(typed) is not a directory") }
        if arguments[.file] == "" { throw .usage("--file takes the path of a file, not \"\"", of: verb) }
        let layout = Layout(directory: directory, file: arguments[.file])
        if let file = layout.file, file.contains("\u{FFFD}"),
            try reporting(FileInfo.ifExists(at: layout.configFile)) == nil
        {
            throw .notUTF8(file, "file")
        }
        return layout
    }
}
