import ClusterFiles

/// Tells the user's saves from the files that the build writes into the project.
///
/// The kernel does not say who has written a file. A file that changes during a build may be its output, or a save that
/// the build has missed. If in doubt, the build runs again: an output then gets the same content, or is left alone.
struct BuildOutputs {
    /// A file counts as a build output once it has changed during this many builds in a row. A file that the user has saved
    /// before has a higher limit, because an editor's autosave also changes it during builds.
    private static let maxRebuilds = (unknown: 4, saved: 20)

    /// The files that were given up as outputs, for the user to be told.
    var givenUp: [String] = []
    private var saved: Set<String> = []
    private var generated: Set<String> = []
    /// The content of each file when it was last seen to change.
    private var contents: [String: Fingerprint] = [:]
    private var rebuilds: [String: Int] = [:]
    private var hasBuilt = false

    /// Records the files that have changed between two builds.
    mutating func noteSaves(in change: SourceWatch.Change) {
        saved.formUnion(change.sources.subtracting(generated))
        for path in change.sources { contents[path] = change.content(path) }
    }

    /// Returns those of the files changed during a build that call for another.
    mutating func missedSaves(in change: SourceWatch.Change) -> Set<String> {
        var counts: [String: Int] = [:]
        for path in change.sources.subtracting(generated) {
            let (content, isSaved) = (change.content(path), saved.contains(path))
            let isRewritten = contents.updateValue(content, forKey: path) == content
            let isOutput =
                !change.certain.contains(path) && !SourceTree.isHandWritten(path)
                && (!hasBuilt || change.created.contains(path))
            let count = rebuilds[path, default: 0] + 1
            if count > (isSaved ? Self.maxRebuilds.saved : Self.maxRebuilds.unknown) {
                generated.insert(path)
                givenUp.append(path)
            } else if isOutput, !isSaved {
                generated.insert(path)
            } else if !isRewritten {
                counts[path] = count
            }
        }
        hasBuilt = true
        rebuilds = counts
        return Set(counts.keys)
    }
}
