import ClusterConfig

/// How a node differs from what the user's files say.
package struct NodeDiff {
    /// The settings that cluster.yaml asks for.
    package let wanted: NodeSettings
    /// The changes that call for a restart of a server, or for another run of a job.
    package var changes: [Change] = []
    /// The changes since a job with `job: once` has started. They are shown, but they do not run the job again.
    package var editsOfOnceJob: [Change] = []
    /// All differences between the folder and the template, including those that call for no restart.
    package var folder = FileChanges()
    package var program = ProgramGuess()
    /// The inherited variables that a restart would change. The program may never read them, so they cause no restart.
    package var otherShellVariables: [String] = []

    package init(wanted: NodeSettings, folder: FileChanges = FileChanges()) {
        self.wanted = wanted
        self.folder = folder
    }

    var isOutOfDate: Bool { !changes.isEmpty }
}

extension NodeDiff {
    /// Compares what a node was started with to what is wanted.
    ///
    /// - Parameter directory: the cluster's directory, to shorten paths.
    package init(_ facts: NodeFacts, in directory: String) {
        let settingChanges = Self.changedSettings(facts)
        let (program, programChanges) = ProgramGuess.compare(facts.program, of: facts.wanted, in: directory)
        self.init(wanted: facts.wanted, folder: facts.folder)
        self.program = program
        changes = settingChanges
        if !Self.isAnotherProgram(facts.wanted, after: settingChanges) { changes += programChanges }
        changes += facts.folder.changes
        otherShellVariables = facts.otherShellVariables.filter { !facts.program.reads(variable: $0) }
        if wanted.isJob { applyRulesOfJobs(facts) }
    }

    private static func changedSettings(_ facts: NodeFacts) -> [Change] {
        guard let filled = facts.filled else { return [] }
        return filled.wanted.keys(needingRestartAfter: filled.started).map { .setting(SettingKey(path: $0)) }
    }

    /// Returns whether the node now runs something else altogether. All of its files differ then, and naming them would
    /// only hide the cause.
    private static func isAnotherProgram(_ wanted: NodeSettings, after settingChanges: [Change]) -> Bool {
        if settingChanges.contains(.setting(.command)) { return true }
        return !wanted.isJob && settingChanges.contains(.setting(.sources))
    }
}

extension ProgramFacts {
    fileprivate func reads(variable name: String) -> Bool {
        now.all[.variable(name)] != nil || atStart?[.variable(name)] != nil
    }
}
