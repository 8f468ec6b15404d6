/// A file, a folder or a symbolic link for a node's folder.
package struct NodeFile: Equatable, Sendable {
    package static let ordinaryMode: UInt32 = 0o644
    /// Makes git ignore the whole folder.
    package static let gitIgnore = NodeFile(path: ".gitignore", contents: Array("*\n".utf8))

    package enum Kind: Equatable, Sendable {
        case regular
        case folder
        case link(to: String)
    }

    /// The path and metadata of the source file, from when the template was listed.
    package struct Original: Equatable, Sendable {
        package let path: String
        package let sizeInBytes: Int64
        /// The inode, mtime and ctime. At least one of them changes when the file is edited.
        private let stamp: SIMD3<Int64>

        package init(path: String, sizeInBytes: Int64, stamp: SIMD3<Int64>) {
            self.path = path
            self.sizeInBytes = sizeInBytes
            self.stamp = stamp
        }
    }

    package struct Record: Equatable, Sendable {
        /// The fingerprint of the file in the template, before its placeholders were replaced.
        package var source: Fingerprint
        /// The fingerprint of the node's copy when the supervisor wrote it. A mismatch shows that the copy was
        /// modified.
        package var content: Fingerprint

        package init(source: Fingerprint, content: Fingerprint? = nil) {
            self.source = source
            self.content = content ?? source
        }
    }

    /// The path in the folder.
    package let path: String
    /// Empty if the contents are still in the ``original``.
    package var contents: [UInt8]
    package var original: Original?
    package var kind: Kind
    package var mode: UInt32
    /// What to record about the file; nil for one that is never replaced, such as those that nodes write themselves.
    package var record: Record?
    /// The nodes that its placeholders were filled with; nil for a file that is the same in every node.
    package var roster: NodeRoster?
    /// Whether the file lies in a data folder (`none:TARGET`), and so is copied only when the node is created.
    package var isInitialData = false

    package init(
        path: String,
        contents: [UInt8] = [],
        kind: Kind = .regular,
        mode: UInt32 = ordinaryMode,
        record: Record? = nil
    ) {
        self.path = path
        self.contents = contents
        self.kind = kind
        self.mode = mode
        self.record = record
    }

    /// Whether a change of it in the user's running node-1 is an edit, and not data that the program has written.
    package var isSource: Bool { isCode || roster != nil || NameHint(path) == .settings }

    /// Whether it is a part of the program that an update may replace.
    package var isCode: Bool { record != nil && kind != .folder && FileKind.isCode(path, mode: mode) }

    /// Whether other users must not read the file, even where they can pass through the node's folder.
    package static func isPrivate(_ path: String) -> Bool {
        path == NodeTemplate.settingsFile || NodeTemplate.isWrittenByNodes(path)
    }

    /// The permissions of the copy in a node's folder.
    package var installedMode: UInt32 { Self.isPrivate(path) ? mode & 0o700 : mode }
}
