import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// The hook `build`. The user's command runs it, not the daemon, so that it has their shell and writes to their terminal.
package struct Build {
    /// Tells a `supervisor` below the build that it must not build again.
    private static let variable = "SUPERVISOR_BUILDING"
    private static let signals: [Signal] = [.interrupt, .terminate, .hangUp]
    private static let lockInterval: Duration = .milliseconds(20)
    /// How often to check whether the build waits for the terminal. A pidfd does not report a stop.
    private static let terminalInterval: Duration = .milliseconds(50)
    /// The time that an interrupted compiler has to delete its unfinished output.
    private static let stopTimeout: Duration = .seconds(2)

    package let command: [String]
    private let timeout: Duration
    /// The lists of `sources`.
    private let sources: [[String]]

    /// Returns nil if there is no such hook.
    package init?(_ plan: ClusterPlan) {
        guard let command = plan.hooks.build else { return nil }
        self.command = command
        timeout = plan.hooks.buildTimeout
        sources = plan.allRoles.compactMap(\.sources).distinct
    }

    /// Takes the hook from a running daemon, which knows the cluster's file and variables.
    package init?(_ comparison: Comparison) {
        guard let command = comparison.build else { return nil }
        self.command = command
        timeout = .seconds(comparison.buildSeconds)
        sources = comparison.sources
    }

    private var text: String { command.map(ReadableText.forShell).joined(separator: " ") }

    /// Runs the command, and throws unless it succeeds. Runs it once more if a source has changed meanwhile, because a
    /// node that starts now counts as having that change.
    ///
    /// - Parameter watch: nil if the command does not watch for Ctrl-C yet.
    package func run(in layout: Layout, _ console: Console, until deadline: Instant?, _ watch: SignalReceiver? = nil)
        throws(Failure)
    {
        for isLast in [false, true] {
            let start = Timestamp.now()
            try runCommand(in: layout, console, until: deadline, watch)
            let late = sources(writtenSince: start, in: layout)
            if late.isEmpty { return }
            console.note(isLast ? Self.noteOnGivingUp(late) : Self.noteOnBuildingAgain(for: late))
        }
    }

    /// Make compares times, and so misses a save that is older than the end of the last build.
    package static func noteOnBuildingAgain(for names: [String]) -> String {
        "\(ReadableText.few(names)) changed during the build, so the build runs again. "
            + "Your build tool may miss the change, because its output is now newer than your edit. "
            + "If it says that there is nothing to do, save the file again"
    }

    private static func noteOnGivingUp(_ names: [String]) -> String {
        "\(ReadableText.few(names)) changed again during this build, so the build may have missed the change\n"
            + Advice.restartAll(updating: true).offered("If that was your edit, save it again, and restart").plain
            + "\n"
            + "If the build wrote it, exclude it from `sources` with a pattern that begins with !"
    }

    private func sources(writtenSince start: Timestamp, in layout: Layout) -> [String] {
        let time = start.milliseconds...max(start.milliseconds, Timestamp.now().milliseconds)
        let files = sources.flatMap { SourceTree(SourcePatterns($0, in: layout.directory)).files }
        return Set(files.filter { time.contains($0.value.modifiedMilliseconds) }.map(\.key)).map(layout.name).sorted()
    }

    /// Only runs the command, for a caller that watches the sources itself.
    package func runCommand(in layout: Layout, _ console: Console, until deadline: Instant?, _ watch: SignalReceiver?)
        throws(Failure)
    {
        guard CurrentProcess.environment()[Self.variable] != layout.directory else {
            throw Failure(
                .configuration,
                "hooks.build has started `supervisor`, which would run hooks.build again",
                advice: "Make the hook run only your build command, as in: build: [make, server]"
            )
        }
        let interruption = if let watch { watch } else { try reporting(SignalReceiver(Self.signals)) }
        defer { if watch == nil { SignalReceiver.unblock(Self.signals) } }
        let directory = try reporting(File.open(layout.directory, .folder))
        try lock(directory, console, until: deadline ?? .distantFuture, interruption)
        console.note("building: \(text)")
        // Callers recognise the build's output by its times.
        Timestamp.waitForClockOfFiles()
        let end = MonotonicClock.now() + timeout
        let process = try spawn(in: layout)
        let status = try wait(for: process, until: min(end, deadline ?? end), console, interruption)
        do {
            try BuildResult.record(status?.isSuccess == true ? nil : status.map { "\($0)" } ?? "timed out", in: layout)
        } catch {
            console.note("cannot save the result of this build for `status`: \(error)")
        }
        guard let status else {
            let (problem, limit) =
                deadline ?? end < end ? ("in time", "--timeout") : ("within \(timeout.brief)", "hooks.build_timeout")
            throw failure(.timedOut, "the build did not end \(problem)", advice: "If it needs longer, raise \(limit)")
        }
        _ = consume directory
        if !status.isSuccess { throw failure(.failed, "the build failed (\(status))") }
    }

    private func failure(_ code: ExitCode, _ problem: String, advice: Sentence? = nil) -> Failure {
        Failure(code, "\(problem), so no node was started or stopped", advice: advice)
    }

    /// Takes the build lock. Another command may hold it, such as `up --watch` in a second terminal.
    private func lock(
        _ directory: borrowing FileDescriptor,
        _ console: Console,
        until deadline: Instant,
        _ interruption: SignalReceiver
    )
        throws(Failure)
    {
        var hasExplained = false
        // Some network file systems cannot lock a folder. Builds may overlap there.
        while (try? directory.tryLocking()) == false {
            if !exchange(&hasExplained, with: true) {
                console.note("waiting for another supervisor command to finish its build")
            }
            let now = MonotonicClock.now()
            guard now < deadline else { throw failure(.timedOut, "another command is still building") }
            if try reporting(Readable.wait(for: [interruption.rawValue], until: now + Self.lockInterval)) {
                throw .interrupted
            }
        }
    }

    private func spawn(in layout: Layout) throws(Failure) -> ProcessHandle {
        var request = SpawnRequest(
            command: command[0],
            arguments: Array(command.dropFirst()),
            environment: layout.clusterVariables().merging([Self.variable: layout.directory]) { _, new in new },
            workingDirectory: layout.directory,
            // Standard output is for the result of the verb, such as its JSON.
            output: .descriptors(output: 2, error: 2)
        )
        request.endsWithParent = true
        request.runsPlainScripts = true
        do {
            return try request.spawn()
        } catch {
            throw Failure(.configuration, "cannot run hooks.build: \(error)")
        }
    }

    /// Returns the readable descriptors; none at the deadline.
    private func wait(
        for descriptors: [Int32],
        until deadline: Instant,
        offering loan: TerminalLoan?,
        _ console: Console
    )
        throws(Failure) -> [Int32]
    {
        var hasExplained = false
        while true {
            let next = loan == nil ? deadline : min(deadline, MonotonicClock.now() + Self.terminalInterval)
            let readable = try reporting(Readable.which(of: descriptors, until: next))
            guard readable.isEmpty, next < deadline, let loan else { return Array(readable) }
            if try !reporting(loan.lendIfNeeded()), !exchange(&hasExplained, with: true) {
                console.note(
                    "the build is suspended, probably because it is waiting for input. "
                        + "To answer it, bring this command to the foreground with: fg"
                )
            }
        }
    }

    /// Returns nil at the deadline.
    private func wait(
        for process: borrowing ProcessHandle,
        until deadline: Instant,
        _ console: Console,
        _ interruption: SignalReceiver
    )
        throws(Failure) -> ExitStatus?
    {
        let exit = process.descriptor.rawValue
        let group = ProcessGroup(id: process.pid)
        let loan = TerminalLoan(to: group)
        defer { loan?.end() }
        let readable = try wait(for: [exit, interruption.rawValue], until: deadline, offering: loan, console)
        if !readable.contains(exit) {
            _ = try reporting(group.send(.terminate))
            _ = try reporting(Readable.wait(for: [exit], until: MonotonicClock.now() + Self.stopTimeout))
            _ = try reporting(group.send(.kill))
        }
        let outcome = try reporting(process.waitForEnd())
        if readable.contains(interruption.rawValue) { throw .interrupted }
        // A shell reports Ctrl-C as exit code 130.
        if loan?.isLent == true, [.ended(.signal(.interrupt)), .ended(.code(130))].contains(outcome) {
            throw .interrupted
        }
        guard readable.contains(exit) else { return nil }
        return if case .ended(let status) = outcome { status } else { .unknown }
    }
}
