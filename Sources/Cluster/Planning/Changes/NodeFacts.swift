import ClusterConfig

/// Everything that a comparison needs to know about one node. ``ChangeFinder`` reads it from the node and the disk.
package struct NodeFacts {
    /// The settings that the node was started with.
    var started: NodeSettings
    /// The settings that cluster.yaml asks for now.
    var wanted: NodeSettings
    /// Both settings with their placeholders filled in; nil if cluster.yaml is as it was at the start.
    package var filled: (started: NodeSettings, wanted: NodeSettings)?
    /// How the node's folder differs from the template.
    package var folder = FileChanges()
    package var program = ProgramFacts()
    /// The inherited variables that the user's shell lacks, or that have another value there.
    package var otherShellVariables: [String] = []
    /// The command that a job with `job: once` has run, if cluster.yaml has had another command since.
    package var commandOfLastRun: [String]?

    package init(started: NodeSettings, wanted: NodeSettings) {
        self.started = started
        self.wanted = wanted
    }
}

/// The files and variables of a node's program, at its start and now.
package struct ProgramFacts {
    /// Nil if nobody has recorded them.
    package var atStart: RecordedInputs?
    package var now = ProgramInputs()
    /// The libraries that the node's processes have loaded, and those of them that have changed on the disk since.
    package var libraries: [String] = []
    package var changedLibraries: [String] = []
    /// The files that the processes have open for writing.
    package var written: Set<String> = []
    /// The inputs that the record of any node shows to be an output. One node may have created such a file before this
    /// node started.
    package var outputsOfAnyNode: Set<InputName> = []
}
