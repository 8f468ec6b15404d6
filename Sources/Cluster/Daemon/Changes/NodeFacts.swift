import ClusterConfig
import ClusterFiles

/// Everything that a comparison needs to know about one node. ``ChangeFinder`` reads it from the node and the disk.
struct NodeFacts {
    /// The settings that the node was started with.
    var started: NodeSettings
    /// The settings that cluster.yaml asks for now.
    var wanted: NodeSettings
    /// Both settings with their placeholders filled in; nil if cluster.yaml is as it was at the start.
    var filled: (started: NodeSettings, wanted: NodeSettings)?
    /// How the node's folder differs from the template.
    var folder = FileChanges()
    var program = ProgramFacts()
    /// The inherited variables that the user's shell lacks, or that have another value there.
    var otherShellVariables: [String] = []
    /// Nil unless the node is to be a job.
    var job: JobFacts?
}

/// The files and variables of a node's program, at its start and now.
struct ProgramFacts {
    /// Nil if nobody has recorded them.
    var atStart: RecordedInputs?
    var now = ProgramInputs()
    /// The libraries that the node's processes have loaded, and the files that they write.
    var mapped = MappedFiles()
    /// The inputs that the record of any node shows to be an output. One node may have created such a file before this
    /// node started.
    var outputsOfAnyNode: Set<InputName> = []
}

/// The further facts about a job.
struct JobFacts {
    /// Whether the latest process of the node was a server.
    var wasServer = false
    /// The command that a job with `job: once` has run, if cluster.yaml has had another command since.
    var commandOfLastRun: [String]?
}
