import Posix

extension CopyContents {
    /// The most entries to link in a parent folder of the cluster. A larger folder is no part of a project, and gets no
    /// links.
    private static let maxSiblings = 10_000

    /// Creates the regular files, and their folders, below `target`.
    ///
    /// - Parameter earlier: an earlier snapshot, whose files are shared; nil to copy the user's.
    package mutating func takeSnapshot(in target: String, like earlier: String?) throws(SystemCallError) {
        try createAncestors(in: target, linkingSiblings: false)
        var vanished: Set<String> = []
        for (path, item) in items {
            switch item {
            case .folder: try Directory.create(target + path, mode: 0o700)
            case .link: continue
            case .file:
                if let earlier {
                    try File.share(earlier + path, as: target + path)
                    continue
                }
                do {
                    try File.copy(path, to: target + path)
                } catch let error where error.isNoSuchPath {
                    vanished.insert(path)
                }
            }
        }
        items.removeAll { vanished.contains($0.path) }
    }

    /// Creates everything below `target`, with the files of a snapshot, or else the user's.
    package func write(to target: String, from snapshot: String?) throws(SystemCallError) {
        try createAncestors(in: target, linkingSiblings: true)
        for (path, item) in items {
            switch item {
            case .folder: try Directory.create(target + path, mode: 0o700)
            case .file:
                do {
                    try File.copy((snapshot ?? "") + path, to: target + path)
                } catch let error where error.isNoSuchPath && snapshot == nil {
                    // The user's programs may delete a file at any time.
                    continue
                }
            case .link(let destination): try Directory.createLink(target + path, to: destination)
            }
        }
        // The folders get their modes last, because a read-only one could not be filled.
        for case (let path, .folder(let info)) in items.reversed() {
            try File.setMetadata(of: target + path, like: info)
            if path == layout.directory { try File.setMode(of: target + path, to: info.mode | 0o700) }
        }
    }

    private func createAncestors(in target: String, linkingSiblings: Bool) throws(SystemCallError) {
        let around = PathSurroundings(of: originals, maxEntries: linkingSiblings ? Self.maxSiblings : 0)
        for folder in around.ancestors {
            try Directory.create(target + folder, mode: 0o700)
            guard linkingSiblings, TemporaryRoot.admitsOtherUsers else { continue }
            // Whoever may enter the original may enter the copy, but the copy of /tmp takes no files from others.
            let info = try FileInfo(at: folder + "/")
            try File.setMetadata(of: target + folder, like: info)
            try File.setMode(of: target + folder, to: info.mode & 0o755 | 0o700)
        }
        for path in around.siblings { try Directory.createLink(target + path, to: path) }
    }
}
