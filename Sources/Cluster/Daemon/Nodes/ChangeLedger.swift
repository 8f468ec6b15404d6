import ControlAPI
import NodeDisk
import Planning

/// What the daemon has found out about the changes of one node, and what it has done about them.
///
/// The answer to `up` has only the names of nodes. The command then asks for a comparison, which reads the ledger to tell
/// the user what has been applied.
struct ChangeLedger {
    /// The changes that the latest comparison has found, and that the node will not get without a command.
    var pending: [Change] = []
    var applied = AppliedChanges()
    var mapped = MappedFiles()
    /// The template's files that the node gets as soon as its processes have exited.
    var delayedCopy: DelayedCopy?
    /// Why the latest copy has failed. The folder may be incomplete, so the node does not start until a copy succeeds.
    var copyFailure: Sentence?
}

/// What the latest command that started a node has brought up to date.
struct AppliedChanges {
    /// The changes in the order in which they are shown.
    var changes: [Change] = []
    /// The template's files that were copied into the node's folder.
    var copiedFiles: [String] = []
    /// The template's files that have changed, but that the node did not get because `--update` was not given.
    var skippedFiles: [String] = []
    /// The inherited variables that the node has lost, or that have a new value.
    var shellVariables: [String] = []

    /// Takes back the files that were not copied after all.
    mutating func remove(files: [String]) {
        copiedFiles.removeAll(where: files.contains)
        changes.removeAll { change in
            guard let file = change.editedFile else { return false }
            return files.contains(file)
        }
    }
}

/// A copy of the template's changes that waits until a node's processes have exited.
struct DelayedCopy {
    let selection: FileChanges.Selection
    /// The paths that differed while the node was still running.
    let expected: [String]

    /// Returns whether the copy is going to apply a change.
    func includes(_ change: Change) -> Bool {
        switch change {
        case .templateFile(_, let hasPlaceholders): selection == .all || hasPlaceholders
        case .deletedFile: selection == .all
        case .setting, .variable, .programFile, .workingFolder: false
        }
    }
}
