import ClusterConfig

/// The daemon's guess at which files make up a node's program.
package struct ProgramGuess {
    /// The files and folders that the program uses.
    package var paths: [String] = []
    /// The files that the command names, but that a node has written. They are data, and not part of the program.
    package var outputs: [String] = []
    /// The programs and files that the node needs in order to start, and that no longer exist.
    var missing: [String] = []
    /// The words of the command that may name files, and that the scan could not follow.
    package var unresolved: [String] = []

    /// Returns the files of a node's program, and those that have changed since its start.
    static func compare(_ facts: ProgramFacts, of node: NodeSettings, in directory: String) -> (ProgramGuess, [Change])
    {
        var files = ProgramGuess(unresolved: Array(facts.now.unresolved))
        var now = facts.now
        var atStart = facts.atStart
        for (name, input) in facts.now.possibleOutputs {
            guard let path = input.path, isOutput(name, input, facts) else { continue }
            if input.state.exists, atStart?[name] != nil { files.outputs.append(path) }
            now.all[name] = nil
            atStart?[name] = nil
        }

        let scannedPaths = Set(now.all.values.compactMap(\.path))
        // With `sources` the user has named the files, unless a build turns them into libraries.
        let followsLibraries = !node.isJob && (node.sources == nil || node.hooks.build != nil)
        files.paths = Array(scannedPaths.union(now.watched))
        if followsLibraries { files.paths += facts.libraries }
        files.missing = missingInputs(of: node, now: now, atStart: atStart)

        guard let atStart else { return (files, []) }
        var changes = now.changes(since: atStart).map { Change(input: $0, in: directory) }
        if followsLibraries {
            // A file that the scan has found was compared above, with a fingerprint from the very start of the node.
            let libraries = facts.changedLibraries.filter { !scannedPaths.contains($0) }
            changes += libraries.map { .programFile($0.relative(to: directory)) }
        }
        return (files, changes)
    }

    /// Returns whether a node has written a file that the scan took for an input.
    private static func isOutput(_ name: InputName, _ input: ProgramInputs.Input, _ facts: ProgramFacts) -> Bool {
        if facts.outputsOfAnyNode.contains(name) { return true }
        if let path = input.path, facts.written.contains(path) { return true }
        // The file has appeared since the start, and its name does not look like that of a source file.
        return facts.atStart?[name] == nil && input.kind == .unknown
    }

    private static func missingInputs(of node: NodeSettings, now: ProgramInputs, atStart: RecordedInputs?) -> [String] {
        let missing = now.all.filter { $0.value.state == .missing }.keys
        let needed = missing.filter { name in
            name.text == node.worker.command.first || atStart?[name]?.exists == true
        }
        return needed.map(\.text).sorted()
    }
}

extension Change {
    fileprivate init(input: InputName, in directory: String) {
        switch input {
        case .variable(let name):
            self = .variable(name)
        case .workingFolder(let path):
            self = .workingFolder(path)
        case .file(let path) where path.hasPrefix("/"):
            self = .programFile(path.relative(to: directory))
        case .file(let path):
            // The record has paths from the node's folder, but users think from the cluster's directory.
            self = .programFile(String(path.trimmingPrefix("../")))
        }
    }
}
