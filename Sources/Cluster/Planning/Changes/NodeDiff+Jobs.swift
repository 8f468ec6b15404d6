import ClusterConfig

/// No edit runs a job with `job: once` or `nodes: 0`, so such a job is never out of date.
extension NodeDiff {
    mutating func applyRulesOfJobs(_ facts: NodeFacts) {
        guard wanted.runsOnRequest || wanted.job == .once && facts.started.isJob else { return }
        let edits = wanted.runsOnRequest ? [] : editsSinceRun(of: facts.commandOfLastRun)
        let paths = program.paths
        self = NodeDiff(wanted: wanted)
        editsOfOnceJob = edits
        // `up --watch` still needs to know the job's files.
        program.paths = paths
    }

    /// Returns the changes of the job's command, variables and code.
    private func editsSinceRun(of command: [String]?) -> [Change] {
        let others = changes.filter { change in
            switch change {
            case .setting(.variable), .programFile, .deletedFile, .templateFile(_, hasPlaceholders: false): true
            case .setting, .variable, .workingFolder, .templateFile: false
            }
        }
        let hasOtherCommand = command.map { $0 != wanted.worker.command }
        return hasOtherCommand ?? changes.contains(.setting(.command)) ? [.setting(.command)] + others : others
    }
}
