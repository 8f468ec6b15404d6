import ClusterConfig
import ClusterFiles

/// Tells the user's saves from the files that the build and the nodes write into the project.
///
/// The kernel does not say who has written a file. A file that changes during a build may be its output, or a save that
/// the build has missed. If in doubt, the build runs again: an output then gets the same content, or is left alone.
struct BuildOutputs {
    /// A file counts as a build output once it has changed during this many builds in a row. A file that the user has saved
    /// before has a higher limit, because an editor's autosave also changes it during builds.
    private static let maxRebuilds = (unknown: 4, saved: 20)
    /// A file counts as data once it has caused this many builds in a row that changed nothing. Source code is exempt.
    private static let maxIdleBuilds = (unknown: 3, settings: 10)

    /// The files whose changes cause no build.
    private(set) var data: Set<String> = []
    /// The files in ``data`` that are there only because they are new.
    private var guessed: Set<String> = []
    /// The files that were given up as outputs, for the user to be told.
    var givenUp: [String] = []
    private var saved: Set<String> = []
    private var generated: Set<String> = []
    /// The content of each file when it was last seen to change.
    private var contents: [String: Fingerprint] = [:]
    private var rebuilds: [String: Int] = [:]
    private var idleBuilds: [String: Int] = [:]
    private var hasBuilt = false

    /// Returns those of the files changed between builds that call for a build.
    ///
    /// - Parameter isTracked: whether git tracks a file, which then is the user's.
    mutating func saves(in change: SourceWatch.Change, isTracked: (String) -> Bool = { _ in false }) -> Set<String> {
        // Nodes make files of any name.
        let new = change.created.filter { !SourceTree.isHandWritten($0) && !saved.contains($0) && !data.contains($0) }
        guessed.formUnion(new)
        let tracked = guessed.intersection(change.sources).filter(isTracked)
        guessed.subtract(tracked)
        data = data.union(new).subtracting(tracked)
        let saves = change.sources.subtracting(data)
        saved.formUnion(saves.subtracting(generated))
        for path in saves { contents[path] = change.content(path) }
        return saves
    }

    /// Returns those of the files changed during a build that call for another.
    mutating func missedSaves(in change: SourceWatch.Change) -> Set<String> {
        var counts: [String: Int] = [:]
        for path in change.sources.subtracting(generated).subtracting(data) {
            let (content, isSaved) = (change.content(path), saved.contains(path))
            let isRewritten = contents.updateValue(content, forKey: path) == content
            let isData = !SourceTree.isHandWritten(path) && (!hasBuilt || change.created.contains(path))
            let count = rebuilds[path, default: 0] + 1
            if count > (isSaved ? Self.maxRebuilds.saved : Self.maxRebuilds.unknown) {
                generated.insert(path)
                givenUp.append(path)
            } else if isData, !isSaved {
                generated.insert(path)
            } else if !isRewritten {
                counts[path] = count
            }
        }
        hasBuilt = true
        rebuilds = counts
        return Set(counts.keys)
    }

    /// Notes whether the build that these files have caused has restarted a node.
    mutating func built(for paths: Set<String>, hadEffect: Bool) {
        for path in paths where !SourceTree.isHandWritten(path) || NodeTemplate.isSettings(path) {
            idleBuilds[path] = hadEffect ? nil : idleBuilds[path, default: 0] + 1
            let limit = NodeTemplate.isSettings(path) ? Self.maxIdleBuilds.settings : Self.maxIdleBuilds.unknown
            if idleBuilds[path] == limit { data.insert(path) }
        }
    }
}
