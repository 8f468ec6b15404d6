import ClusterConfig
import Glibc
import Posix

/// A file for a node's folder.
package struct NodeFile: Equatable, Sendable {
    package static let ordinaryMode: UInt32 = 0o644
    /// Makes git ignore the whole folder.
    package static let gitIgnore = NodeFile(path: ".gitignore", contents: Array("*\n".utf8))

    package enum Kind: Equatable, Sendable {
        case regular
        case folder
        case link(to: String)
    }

    /// The path in the folder.
    package let path: String
    package let contents: [UInt8]
    package var kind = Kind.regular
    package var mode = ordinaryMode
    /// What to record about the file; nil for one that is never replaced, such as those that nodes write themselves.
    package var record: InstalledFiles.File?

    /// The nodes that its placeholders were filled with; nil for a file that is the same in every node.
    package var roster: NodeRoster?

    /// Whether a change of it in the user's running node-1 is an edit, and not data that the program has written.
    package var isSource: Bool { isCode || roster != nil || NameHint(path) == .settings }

    /// Whether it is a part of the program that an update may replace.
    package var isCode: Bool { record != nil && FileKind.isCode(path, mode: mode) }

    /// Whether other users must not read the file, even where they can pass through the node's folder.
    package static func isPrivate(_ path: String) -> Bool {
        path == NodeTemplate.settingsFile || NodeTemplate.isWrittenByNodes(path)
    }

    /// The permissions of the copy in a node's folder.
    package var installedMode: UInt32 { Self.isPrivate(path) ? mode & 0o700 : mode }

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
}

extension NodeFile {
    /// Creates a link that an update may replace or delete. The link is relative, so the cluster's directory may move.
    ///
    /// - Parameter source: an absolute path, or one that begins at the cluster's directory.
    init(linkAt path: String, to source: String) {
        let levels = path.split(separator: "/").count
        let target = source.hasPrefix("/") ? source : String(repeating: "../", count: levels) + source
        let fingerprint = Fingerprint(ofLinkTo: target)
        self.init(path: path, contents: [], kind: .link(to: target))
        record = InstalledFiles.File(source: fingerprint, content: fingerprint)
    }
}
