import ClusterConfig
import Planning
import Posix

/// What a node's process was started with. It outlives the process, and most of it is in the state file.
struct StartRecord {
    var settings: NodeSettings
    /// The cluster.yaml from which the settings came.
    var configuration: LoadedConfiguration
    /// The fingerprints of the program's files and variables; nil if they are unknown.
    var inputs: RecordedInputs?
    /// Nil for a process that had exited before this daemon started.
    var time: Timestamp?
    var isOfEarlierDaemon = true
    /// The nodes in the lists of peers in its command and variables; nil if cluster.yaml has no such lists.
    var members: NodeRoster?
    /// The command that a job with `job: once` has run, if ``settings`` have followed an edit of the command since.
    var commandOfLastRun: [String]?

    /// Takes settings that need no new process, as if the node had been started with them.
    mutating func follow(_ new: NodeSettings, from configuration: LoadedConfiguration) {
        if new.job == .once, settings.worker.command != new.worker.command, commandOfLastRun == nil {
            commandOfLastRun = settings.worker.command
        }
        // The recorded files of a job are those of its old `sources`, and would look like edits.
        if new.isJob, settings.sources != new.sources { inputs = nil }
        settings = new
        self.configuration = configuration
    }

    /// Fills in what an earlier daemon has not recorded about a process that is still running.
    ///
    /// - Parameter scanned: the program's inputs as they are now.
    mutating func complete(with scanned: ProgramInputs, startedAt time: Timestamp) {
        var found = scanned
        // A variable that an existing record lacks was unset at the start.
        if inputs != nil { found.all = found.all.filter { $0.value.path != nil } }
        inputs = found.completing(inputs ?? [:], since: time.interval(until: .now()))
        self.time = time
    }
}

extension Timestamp {
    /// The milliseconds after this time, up to the present.
    func interval(until now: Timestamp) -> Range<Int64> { milliseconds + 1..<max(milliseconds, now.milliseconds) + 1 }
}

extension LoadedConfiguration {
    func settings(for node: Node) -> NodeSettings { settings(after: node.wanted) }
}
