import Basics
import ClusterConfig
import ClusterFiles

/// A job that runs again may overwrite the user's data, so fewer changes count for a job than for a server.
extension NodeDiff {
    mutating func applyRules(of job: JobFacts, _ facts: NodeFacts) {
        if wanted.runsOnRequest { return dropAllButPaths() }
        let all = changes
        changes = all.filter { Self.givesJobNewWork($0, among: all, facts) }
        // A variable that has changed in cluster.yaml is named by its key alone.
        for case .setting(.variable(let name)) in changes {
            changes.removeAll { $0 == .variable(name) }
        }
        if wanted.job == .once, job.hasRun {
            let edits = editsSinceRun(of: job)
            dropAllButPaths()
            editsOfOnceJob = edits
        }
    }

    private static func givesJobNewWork(_ change: Change, among all: [Change], _ facts: NodeFacts) -> Bool {
        let hasSources = facts.wanted.sources != nil
        switch change {
        case .setting(.command), .setting(.job):
            return true
        case .setting(.variable(let name)):
            if name == "PATH" { return false }
            // A variable that has only moved between `env` and `env_file` has kept its value.
            let hasStayedInEnv = facts.started.environment[name] != nil && facts.wanted.environment[name] != nil
            return hasStayedInEnv || all.contains(.variable(name))
        case .setting:
            return false
        case .variable, .programFile, .workingFolder:
            return true
        case .templateFile(NodeTemplate.settingsFile, _):
            return hasNewVariablesInTemplate(facts)
        case .templateFile(_, let hasPlaceholders):
            let followsPort = hasPlaceholders && facts.started.port != facts.wanted.port
            return !hasSources && !followsPort
        case .deletedFile:
            return !hasSources
        }
    }

    /// Returns whether the template's `.env` has other values than the job's copy. Comments and the port do not matter.
    private static func hasNewVariablesInTemplate(_ facts: NodeFacts) -> Bool {
        guard let file = facts.folder.edited.first(where: { $0.path == NodeTemplate.settingsFile }) else {
            return false
        }
        var inTemplate = DotEnv(file.contents).environment
        var inFolder = facts.job?.variablesInFolder
        inTemplate["PORT"] = nil
        inFolder?["PORT"] = nil
        return inTemplate != inFolder
    }

    /// Returns the changes, with the command compared to the one that the job has really run.
    private func editsSinceRun(of job: JobFacts) -> [Change] {
        guard let command = job.commandOfLastRun else { return changes }
        let others = changes.filter { $0 != .setting(.command) }
        return command == wanted.worker.command ? others : [.setting(.command)] + others
    }

    /// Makes the job count as up to date. `up --watch` still needs to know its files.
    private mutating func dropAllButPaths() {
        self = NodeDiff(wanted: wanted, program: ProgramGuess(paths: program.paths))
    }
}
