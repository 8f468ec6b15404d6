import ClusterConfig

/// No edit runs a job with `job: once` or `nodes: 0`, so such a job is never out of date.
extension NodeDiff {
    mutating func applyRules(of job: JobFacts) {
        guard wanted.runsOnRequest || wanted.job == .once && !job.wasServer else { return }
        let edits = wanted.runsOnRequest ? [] : editsSinceRun(of: job)
        // `up --watch` still needs to know the job's files.
        self = NodeDiff(wanted: wanted, editsOfOnceJob: edits, program: ProgramGuess(paths: program.paths))
    }

    /// Returns the changes of the job's command, variables and code.
    private func editsSinceRun(of job: JobFacts) -> [Change] {
        let others = changes.filter { change in
            switch change {
            case .setting(.variable), .programFile, .deletedFile, .templateFile(_, hasPlaceholders: false): true
            case .setting, .variable, .workingFolder, .templateFile: false
            }
        }
        let hasOtherCommand = job.commandOfLastRun.map { $0 != wanted.worker.command }
        return hasOtherCommand ?? changes.contains(.setting(.command)) ? [.setting(.command)] + others : others
    }
}
