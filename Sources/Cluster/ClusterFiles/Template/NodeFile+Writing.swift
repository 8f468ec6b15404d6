import ClusterConfig
import Glibc
import Posix

extension NodeFile {
    /// Creates a symbolic link that is tracked like a file of the template. A relative `source` gives a relative link,
    /// which still works after the cluster's directory has moved.
    ///
    /// - Parameter source: an absolute path, or one that begins at the cluster's directory.
    init(linkAt path: String, to source: String) {
        let levels = path.utf8.split(separator: UInt8(ascii: "/")).count
        let target = source.hasPrefix("/") ? source : String(repeating: "../", count: levels) + source
        self.init(path: path, kind: .link(to: target), record: Record(source: Fingerprint(ofLinkTo: target)))
    }

    /// Returns the file with the contents that its original has now; nil if the original has been deleted.
    ///
    /// The user may have edited the original since it was listed. The record has to describe what the node really gets,
    /// or the next update would take the copy for the node's own work.
    func loaded() throws(SystemCallError) -> NodeFile? {
        guard let original else { return self }
        guard let contents = try original.read() else { return nil }
        var file = self
        file.contents = contents
        file.original = nil
        if record != nil { file.record = Record(source: Fingerprint(of: contents)) }
        return file
    }

    /// Whether a folder has a readable file with this path and these contents.
    package func hasCopy(in folder: String) -> Bool {
        guard let contents = try? loaded()?.contents else { return false }
        return (try? File.read("\(folder)/\(path)", limitInBytes: contents.count + 1)) == contents
    }

    /// Creates the file, and returns it as it was written; nil if its original has been deleted.
    ///
    /// - Throws: EEXIST if anything has its name.
    @discardableResult
    package func create(in folder: String) throws(SystemCallError) -> NodeFile? {
        guard let file = try loaded() else { return nil }
        let place = "\(folder)/\(path)"
        do {
            try file.create(at: place)
        } catch  where error.isNoSuchPath {
            try Directory.createParents(of: place)
            try file.create(at: place)
        }
        return file
    }

    private func create(at place: String) throws(SystemCallError) {
        switch kind {
        case .regular: try File.create(place, with: contents, mode: installedMode)
        case .folder: try Directory.create(place, mode: mode)
        case .link(let target): return try Directory.createLink(place, to: target)
        }
        // The umask may have cleared bits, and so may the default ACL in a folder of root. This fails only where files
        // have no modes.
        if mode != Self.ordinaryMode || CurrentProcess.uid == 0 { _ = chmod(place.systemPath, installedMode) }
    }

    /// Writes a ``loaded()`` file, and replaces any existing file at its path. A regular file is replaced atomically.
    func replace(in folder: String, through temporaryName: String) throws(SystemCallError) {
        let place = "\(folder)/\(path)"
        let present = try FileInfo.ifExists(at: place)?.kind
        if present == .folder, kind == .folder { return }
        // A file or a link may take the place of a folder that is empty now.
        if present == .folder { try Tree.deleteEmptyFolders(at: place) }
        guard kind == .regular else {
            try File.remove(place)
            try create(in: folder)
            return
        }
        if present == nil { try Directory.createParents(of: place) }
        try PythonCache.removeStaleCode(of: place)
        try File.replace(place, with: contents, mode: installedMode, isDurable: false, through: temporaryName)
    }
}

extension NodeFile.Original {
    init(_ path: String, _ info: FileInfo) {
        let stamp = SIMD3(Int64(bitPattern: info.identity.inode), info.modifiedMilliseconds, info.changedNanoseconds)
        self.init(path: path, sizeInBytes: info.sizeInBytes, stamp: stamp)
    }

    /// Returns nil if the file has been deleted.
    func read() throws(SystemCallError) -> [UInt8]? {
        do {
            return try File.read(path, limitInBytes: TemplateListing.maxBytes)
        } catch  where error.isNoSuchPath {
            return nil
        }
    }
}
