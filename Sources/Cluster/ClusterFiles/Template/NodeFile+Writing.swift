import ClusterConfig
import Glibc
import Posix

extension NodeFile {
    /// Creates a symbolic link that is tracked like a file of the template. A relative `source` gives a relative link,
    /// which still works after the cluster's directory has moved.
    ///
    /// - Parameter source: an absolute path, or one that begins at the cluster's directory.
    init(linkAt path: String, to source: String) {
        let levels = path.split(separator: "/").count
        let target = source.hasPrefix("/") ? source : String(repeating: "../", count: levels) + source
        let fingerprint = Fingerprint(ofLinkTo: target)
        self.init(path: path, contents: [], kind: .link(to: target))
        record = NodeFile.Record(source: fingerprint, content: fingerprint)
    }

    /// - Throws: EEXIST if anything has its name.
    package func create(in folder: String) throws(SystemCallError) {
        let place = "\(folder)/\(path)"
        if path.contains("/") { try Directory.createParents(of: place) }
        switch kind {
        case .regular: try File.create(place, with: contents, mode: installedMode)
        case .folder: try Directory.create(place, mode: mode)
        case .link(let target): return try Directory.createLink(place, to: target)
        }
        // The umask may have cleared bits, and so may the default ACL in a folder of root. This fails only where files
        // have no modes.
        if mode != Self.ordinaryMode || CurrentProcess.uid == 0 { _ = chmod(place, installedMode) }
    }

    /// Writes the file, and replaces any existing file at its path. A regular file is replaced atomically.
    func replace(in folder: String, through temporaryName: String) throws(SystemCallError) {
        let place = "\(folder)/\(path)"
        // A file or a link may take the place of a folder that is empty now.
        if kind != .folder { _ = rmdir(place) }
        guard kind == .regular else {
            try File.remove(place)
            return try create(in: folder)
        }
        try Directory.createParents(of: place)
        try PythonCache.removeStaleCode(of: place)
        try File.replace(place, with: contents, mode: installedMode, isDurable: false, through: temporaryName)
    }
}
