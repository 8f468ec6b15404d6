import ClusterFiles

/// Tells the user's saves from the files that the build and the nodes write into the project.
///
/// The kernel does not say who has written a file. A file that changes during a build may be its output, or a save that
/// the build has missed. If in doubt, the build runs again: an output changes again, or not at all.
struct BuildOutputs {
    /// How many builds in a row a file may cause without effect, unless it looks hand-written.
    private static let maxIdleBuilds = 3

    /// The files that are no longer watched.
    private(set) var data: Set<String> = []
    private var saved: Set<String> = []
    private var generated: Set<String> = []
    /// The files that changed during the latest build, and have caused another.
    private var suspects: Set<String> = []
    private var idleBuilds: [String: Int] = [:]
    private var hasBuilt = false

    /// Returns those of the files changed between builds that call for a build.
    ///
    /// - Parameter isNew: whether a file was not there before.
    mutating func saves(among paths: Set<String>, isNew: (String) -> Bool) -> Set<String> {
        // Nodes make files of any name.
        data.formUnion(paths.filter { isNew($0) && !SourceTree.isHandWritten($0) && !saved.contains($0) })
        let saves = paths.subtracting(data)
        saved.formUnion(saves.subtracting(generated))
        return saves
    }

    /// Returns those of the files changed during a build that call for another.
    mutating func missedSaves(among paths: Set<String>, isNew: (String) -> Bool) -> Set<String> {
        for path in paths.subtracting(saved) {
            let isData = !SourceTree.isHandWritten(path) && (!hasBuilt || isNew(path))
            if isData || suspects.contains(path) { generated.insert(path) }
        }
        hasBuilt = true
        suspects = paths.subtracting(generated).subtracting(data)
        return suspects
    }

    /// Notes whether the build that these files have caused has restarted a node.
    mutating func built(for paths: Set<String>, hadEffect: Bool) {
        for path in paths where !SourceTree.isHandWritten(path) {
            idleBuilds[path] = hadEffect ? nil : idleBuilds[path, default: 0] + 1
            if idleBuilds[path] == Self.maxIdleBuilds { data.insert(path) }
        }
    }
}
