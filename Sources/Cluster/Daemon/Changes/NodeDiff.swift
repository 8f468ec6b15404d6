import ClusterConfig
import ClusterFiles

/// How a node differs from what the user's files say.
struct NodeDiff {
    /// The settings that cluster.yaml asks for.
    let wanted: NodeSettings
    /// The changes that call for a restart of a server, or for another run of a job.
    var changes: [Change] = []
    /// The changes since a job with `job: once` has started. They are shown, but they do not run the job again.
    var editsOfOnceJob: [Change] = []
    /// All differences between the folder and the template, including those that call for no restart.
    var folder = FileChanges()
    var program = ProgramGuess()
    /// The inherited variables that a restart would change. The program may never read them, so they cause no restart.
    var otherShellVariables: [String] = []

    var isOutOfDate: Bool { !changes.isEmpty }
}

extension NodeDiff {
    /// Compares what a node was started with to what is wanted. This reads no file and changes no node.
    ///
    /// - Parameter layout: used only to shorten paths.
    init(_ facts: NodeFacts, in layout: Layout) {
        let settingChanges = Self.changedSettings(facts)
        let (program, programChanges) = ProgramGuess.compare(facts.program, of: facts.wanted, in: layout)
        var changes = settingChanges
        if !Self.isAnotherProgram(facts.wanted, after: settingChanges) { changes += programChanges }
        changes += facts.folder.changes

        self.init(
            wanted: facts.wanted,
            changes: changes,
            folder: facts.folder,
            program: program,
            otherShellVariables: facts.otherShellVariables.filter { !facts.program.reads(variable: $0) }
        )
        if let job = facts.job { applyRules(of: job) }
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
