import Glibc
import Hashing
import Posix

/// Where the sockets of a cluster lie. That is `.supervisor`, with two exceptions:
///
/// - The path of a Unix socket has at most 107 bytes. In a deeper directory, `control.sock` is a link to a socket in the
///   user's runtime folder, whose path any client can use. The system empties that folder when the user logs out, so the
///   daemon also listens beside the link, where commands and nodes reach it by relative paths.
/// - exFAT, SSHFS and the Windows drives of WSL have no sockets, and may have no links either. Then all sockets lie
///   outside, and the file `control.path` says where.
package struct SocketPlace {
    private static let directName = "supervisor-direct.sock"

    private let layout: Layout

    package init(_ layout: Layout) {
        self.layout = layout
    }

    // MARK: Finding the sockets

    /// Returns where to reach the daemon; nil if the way leads to that of another directory, as in the copy of a running
    /// cluster.
    ///
    /// - Parameter folder: a short path of `.supervisor`.
    package func controlPath(from folder: String) -> String? {
        guard let outside = noted ?? linkTarget else { return "\(folder)/\(Layout.socketName)" }
        if (try? FileInfo(at: directPath)) != nil { return "\(folder)/\(Self.directName)" }
        return isOwn(outside) || hasMovedHere ? outside : nil
    }

    /// The control socket, as seen from the folder of a node.
    package var pathInNodes: String { controlPath(from: "../.supervisor") ?? layout.socketPath }

    /// An absolute path of the control socket that is short enough to connect to, if there is one.
    package var pathForClients: String { ownOutsidePath ?? layout.socketPath }

    /// The socket of the wire process, absolute or relative to the cluster's directory.
    package var wirePath: String { noted.map { $0.dropLast("sock".count) + "wire" } ?? ".supervisor/wire.sock" }

    /// Whether `control.sock` is a link as daemons make them.
    var hasLink: Bool {
        if noted != nil { return true }
        guard let name = linkTarget?.split(separator: "/").last else { return false }
        return name.hasPrefix("supervisor-") && name.hasSuffix(".sock")
    }

    /// The folder of the socket that lies outside `.supervisor`; nil if there is none.
    package var outsideFolder: String? {
        (noted ?? linkTarget).flatMap { $0.hasPrefix("/") ? File.split($0).folder : nil }
    }

    /// The paths of the control sockets, and of the link and the note that lead to them, as far as they exist. Those in
    /// `.supervisor` are relative to the cluster's directory, which may be moved.
    package var existingPaths: [String] {
        let inside = [layout.socketPath, directPath, layout.socketNotePath].map { ".supervisor/\(File.split($0).name)" }
        return (inside + [noted ?? linkTarget].compactMap(\.self)).filter {
            (try? FileInfo(at: layout.path(of: $0))) != nil
        }
    }

    private var directPath: String { "\(layout.stateFolder)/\(Self.directName)" }

    private var linkTarget: String? { try? Directory.linkTarget(layout.socketPath) }

    private var noted: String? {
        let bytes = try? File.read(layout.socketNotePath, limitInBytes: SocketAddress.maxUnixPathLength)
        return bytes.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Whether the daemon that holds the lock works here, although its socket is named after another directory.
    private var hasMovedHere: Bool { layout.runningDaemon != nil }

    private func isOwn(_ path: String) -> Bool { path.hasSuffix("/\(outsideName)") }

    private var ownOutsidePath: String? { (noted ?? linkTarget).flatMap { isOwn($0) ? $0 : nil } }

    private var outsideName: String {
        "supervisor-\(SHA256.hash(Array(layout.directory.utf8)).description.prefix(16)).sock"
    }

    // MARK: Making and deleting them

    /// Deletes the sockets of a dead daemon, and says in `.supervisor` where the new ones are. The caller must hold the
    /// lock, and work in the cluster's directory.
    ///
    /// - Returns: the paths to listen at.
    /// - Throws: EEXIST if a file or folder is in the way.
    package func prepare() throws(SystemCallError) -> [String] {
        // Reuse the earlier path if possible, because nodes and a wire process that still run know only that one.
        let earlier = ownOutsidePath.map { String($0.dropLast(outsideName.count + 1)) }
        try remove()
        let (runtime, temporary) = (PrivateFolder.runtime, PrivateFolder.temporary)
        // On a file system without sockets, prefer /tmp, which outlasts the user's session as the cluster does.
        guard try takesSockets() else { return [try prepareOutside(in: [earlier, temporary] + runtime)] }
        if SocketAddress.unix(path: layout.socketPath).isRepresentable { return [".supervisor/\(Layout.socketName)"] }
        let outside = try freePath(in: [earlier] + runtime + [temporary])
        try Directory.createLink(layout.socketPath, to: outside ?? Self.directName)
        return [".supervisor/\(Self.directName)", outside].compactMap(\.self)
    }

    private func prepareOutside(in folders: [String?]) throws(SystemCallError) -> String {
        guard let path = try freePath(in: folders) else {
            let advice = "set XDG_RUNTIME_DIR to a folder of yours with mode 700"
            throw SystemCallError(
                "bind",
                "\(layout.socketPath), whose file system has no sockets; \(advice)",
                code: EPERM
            )
        }
        try File.replace(layout.socketNotePath, with: Array(path.utf8), isDurable: false)
        // The link is only a convenience for clients such as curl.
        try? Directory.createLink(layout.socketPath, to: path)
        return path
    }

    /// Tests whether `.supervisor` can hold a socket. The test uses a name of its own, because some FUSE drivers leave
    /// an ordinary file when they fail.
    private func takesSockets() throws(SystemCallError) -> Bool {
        let path = ".supervisor/.socket.tmp"
        try File.remove(path)
        var isPossible = true
        do throws(SystemCallError) {
            _ = try StreamSocket.listenPrivately(at: path)
        } catch let error where error.isUnsupported || [EIO, EINVAL, EACCES].contains(error.code) {
            isPossible = false
        }
        try File.remove(path)
        return isPossible
    }

    /// Deletes the control sockets, and what leads to them.
    package func remove() throws(SystemCallError) {
        for path in [ownOutsidePath, directPath, layout.socketPath].compactMap(\.self) { try Self.removeSocket(path) }
        try File.remove(layout.socketNotePath)
    }

    private static func removeSocket(_ path: String) throws(SystemCallError) {
        switch try FileInfo.ifExists(at: path)?.kind {
        case nil: return
        case .special, .symbolicLink: try File.remove(path)
        case .regular, .folder:
            throw SystemCallError("bind", "\(path), which is not a socket; move it away", code: EEXIST)
        }
    }

    /// Returns a short path in the first folder that belongs to this user alone; nil if there is none.
    private func freePath(in folders: [String?]) throws(SystemCallError) -> String? {
        for folder in folders.compactMap(\.self) where PrivateFolder.prepare(folder) {
            let path = "\(folder)/\(outsideName)"
            guard SocketAddress.unix(path: path).isRepresentable else { continue }
            try Self.removeSocket(path)
            return path
        }
        return nil
    }
}
