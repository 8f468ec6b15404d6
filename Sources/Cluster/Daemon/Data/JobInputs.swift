import Basics
import ClusterConfig
import ClusterFiles
import Posix

extension ProgramInputs {
    /// Returns the inputs whose change runs a job again: its sources, and the values of its variables.
    ///
    /// - Parameter job: its settings, with the variables of `env_file`.
    func narrowed(toJob job: NodeSettings, _ inherited: [String: String], _ facts: FileFacts) -> Self {
        let layout = facts.layout
        var narrow = self
        let variableFiles = job.worker.environmentFiles.map(layout.path).map(File.normalised)
        let ofCommand = ScriptWords(command: job.worker.command).variables.map(InputName.variable)
        narrow.watched.formUnion(variableFiles)
        narrow.all = all.filter { name, input in
            // With `sources`, count only the shell variables in the command itself. Otherwise adding `$HOME` to a
            // script outside of `sources` would run the job again.
            guard let path = input.path else { return job.sources == nil || ofCommand.contains(name) }
            if variableFiles.contains(path) { return false }
            if job.sources != nil { return input.evidence.contains(.declared) }
            // Ignore interpreters and other installed tools, because a new version of one gives the job no new work.
            let isFromSearchPath = !name.text.contains("/") && !layout.isInNodeFolder(path)
            return !isFromSearchPath && !facts.isTool(path) && input.kind != .unknown
                && !NameHint.isIgnoredByJobs(path)
        }
        // The program may read a `.env` itself, in which only the values count too.
        for (name, input) in narrow.all where name.isDotEnv {
            guard let text = input.path.flatMap(facts.text) else { continue }
            let values = EnvironmentFile(Array(text.utf8), variables: inherited).values.sorted(on: \.key)
            narrow.all[name]?.state =
                values.isEmpty ? .absent : .content(Fingerprint(of: values.flatMap { "\($0)=\($1)\0".utf8 }))
        }
        // If the node's own `.env` cannot be read, its start reports that.
        let own = (try? DotEnv.load(from: layout.nodePath(job.name)))?.environment ?? [:]
        for (name, value) in own.merging(job.environment, uniquingKeysWith: { $1 })
        where name != "PORT" && name != "PATH" {
            narrow.all[.variable(name)] = Input(state: .content(Fingerprint(of: Array(value.utf8))), value: value)
        }
        return narrow
    }
}

extension InputName {
    fileprivate var isDotEnv: Bool { text.hasSuffix(NodeTemplate.settingsFile) }
}

extension Node {
    /// Returns the record of a job's last run, fitted to the inputs that count now. So no edit of `sources`, rename or
    /// upgrade runs the job by itself.
    func inputsOfLastRun(asOf wanted: NodeSettings, _ now: ProgramInputs, _ renames: RoleRenames) -> RecordedInputs? {
        guard let started = knownStart else { return nil }
        // Releases up to 0.22.0 have recorded the bytes of each `.env` instead of its values.
        guard var recorded = started.inputs, recorded[.dotEnv] == nil else {
            return now.completing(
                started.inputs?.filter { now.all[$0.key] != nil && !$0.key.isDotEnv } ?? [:],
                since: 0..<0
            )
        }
        for (name, input) in now.all where !renames.names.isEmpty {
            let earlier = input.value.map(renames.earlierForms) ?? []
            if earlier.contains(where: { recorded[name] == .content(Fingerprint(of: Array($0.utf8))) }) {
                recorded[name] = input.state
            }
        }
        if started.settings.sources == wanted.sources {
            return isRunningJob ? now.settling(recorded, isJob: true) : recorded
        }
        var files = now
        files.all = now.all.filter { $1.value == nil }
        let kept = recorded.filter { now.all[$0.key] != nil }
        return files.completing(kept, since: (started.time ?? history.exitedAt)?.interval(until: .now()) ?? 0..<0)
    }
}
