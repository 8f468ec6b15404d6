import ClusterConfig

/// What a process would be made of now, according to a scan.
package struct ProgramInputs {
    package struct Input {
        package var state: InputState
        /// Nil for a variable.
        package var path: String?
        package var modifiedMilliseconds: Int64 = 0
        package var evidence: FileEvidence = []

        package init(
            state: InputState,
            path: String? = nil,
            modifiedMilliseconds: Int64 = 0,
            evidence: FileEvidence = []
        ) {
            self.state = state
            self.path = path
            self.modifiedMilliseconds = modifiedMilliseconds
            self.evidence = evidence
        }

        package var kind: FileKind { path.map { FileKind($0, evidence) } ?? .source }
        /// Whether the file counts as data once a node is seen to write it.
        var mayBeData: Bool {
            !evidence.contains(.declared) && path.map { FileKind($0, evidence.union(.writtenByNode)) } == .data
        }
    }

    package var all: [InputName: Input] = [:]
    /// The paths that `up --watch` monitors although they have no fingerprint. An example is a folder on the class
    /// path, in which a new file may appear.
    package var watched: Set<String> = []
    /// The words of the command that may name files, and that the scan could not follow.
    package var unresolved: Set<String> = []

    package init() {}

    /// The inputs that would count as data if a node were seen to write them.
    package var possibleOutputs: [InputName: Input] { all.filter { $0.key != .dotEnv && $0.value.mayBeData } }

    /// Returns the record of a process that starts now.
    ///
    /// - Parameters:
    ///   - earlier: the record of the node's last process.
    ///   - unbuilt: the time since the last build, in milliseconds since 1970. A process that starts between an edit
    ///     and its build runs the old output, and so stays out of date.
    package func record(after earlier: RecordedInputs?, unbuilt: Range<Int64>?) -> RecordedInputs {
        var record = all.mapValues(\.state)
        for (name, input) in all {
            if input.evidence.contains(.declared) {
                if unbuilt?.contains(input.modifiedMilliseconds) == true { record[name] = earlier?[name] ?? .stale }
            } else if earlier?[name] == .output || input.state == .absent && input.mayBeData {
                record[name] = .output
            }
        }
        return record
    }

    /// Returns a record with the inputs that it lacks, because an earlier release or other `sources` have made it.
    ///
    /// - Parameter since: the time since the process started. A file that was written then counts as changed.
    package func completing(_ recorded: RecordedInputs, since: Range<Int64>) -> RecordedInputs {
        var record = record(after: nil, unbuilt: nil)
        for (name, input) in all where since.contains(input.modifiedMilliseconds) {
            record[name] = input.kind == .unknown ? .output : .stale
        }
        return record.merging(recorded) { _, known in known }
    }

    /// Returns the record of a process that has just exited by itself. A file that is still absent is not its output,
    /// and the user may have to supply it. A file that has appeared while a job ran is the job's output.
    package func settling(_ recorded: RecordedInputs, isJob: Bool) -> RecordedInputs {
        var record = recorded
        let isEdited = recorded.contains { $1.exists && $1 != all[$0]?.state }
        for (name, input) in all where input.path != nil && !input.evidence.contains(.declared) {
            if !input.state.exists, recorded[name] == .output { record[name] = input.state }
            // A new match of a wildcard, or a new import of an edited file, is more likely the user's next migration.
            let isCreated =
                recorded[name].map { $0 == .absent || $0 == .missing }
                ?? (!isEdited && !input.evidence.contains(.named))
            if isJob, input.state.exists, isCreated { record[name] = .output }
        }
        return record
    }

    /// Returns the inputs that differ from a record. An edit that imports a further file is named by the edited file.
    func changes(since recorded: RecordedInputs) -> [InputName] {
        let differing = recorded.keys.filter { name in
            let stateNow = all[name]?.state ?? .absent
            return recorded[name] != .output && recorded[name] != stateNow
        }
        let edited = differing.filter { all[$0] != nil }
        if !edited.isEmpty { return edited }
        let added = all.keys.filter { recorded[$0] == nil && all[$0]?.state != .absent }
        return differing + added
    }
}
