import Glibc
import Hashing
import Posix

/// Where the control socket of a cluster lies.
///
/// The path of a Unix socket has at most 107 bytes. In a deeper directory, `control.sock` is a link to a socket in the
/// user's runtime folder, whose path any client can use. The system empties that folder when the user logs out, so the
/// daemon also listens beside the link, where commands and nodes reach it by relative paths.
package struct SocketPlace {
    private static let directName = "supervisor-direct.sock"

    private let layout: Layout

    package init(_ layout: Layout) {
        self.layout = layout
    }

    /// The name in `.supervisor` at which a daemon that starts here listens.
    package var name: String {
        SocketAddress.unix(path: layout.socketPath).isRepresentable ? Layout.socketName : Self.directName
    }

    /// The name in `.supervisor` at which to look for the daemon; nil if it would lead to that of another directory, as
    /// in the copy of a running cluster.
    package var nameToConnect: String? {
        if linkTarget == nil { return Layout.socketName }
        if (try? FileInfo(at: directPath)) != nil { return Self.directName }
        // A daemon of b6388ec listens only at the far end of the link.
        return ownTarget == nil ? nil : Layout.socketName
    }

    /// Whether `control.sock` is a link as daemons make them.
    var hasLink: Bool {
        guard let name = linkTarget?.split(separator: "/").last else { return false }
        return name.hasPrefix("supervisor-") && name.hasSuffix(".sock")
    }

    /// Deletes the sockets of a dead daemon, and makes the link if it is needed. The caller must hold the lock.
    ///
    /// - Returns: the paths to listen at, absolute or relative to the cluster's directory.
    /// - Throws: EEXIST if a file or folder is in the way.
    package func prepare() throws(SystemCallError) -> [String] {
        // Workers of b6388ec that still run know only the path that the link had.
        let earlier = ownTarget.map { String($0.dropLast(outsideName.count + 1)) }
        try remove()
        let inside = ".supervisor/\(name)"
        if name == Layout.socketName { return [inside] }
        let outside = outsidePath(preferring: earlier)
        if let outside { try Self.removeSocket(outside) }
        try Directory.createLink(layout.socketPath, to: outside ?? name)
        return [inside, outside].compactMap(\.self)
    }

    /// Deletes the sockets and the link.
    package func remove() throws(SystemCallError) {
        for path in [ownTarget, directPath, layout.socketPath].compactMap(\.self) { try Self.removeSocket(path) }
    }

    private static func removeSocket(_ path: String) throws(SystemCallError) {
        switch try FileInfo.ifExists(at: path)?.kind {
        case nil: return
        case .special, .symbolicLink: try File.remove(path)
        case .regular, .folder:
            throw SystemCallError("bind", "\(path), which is not a socket; move it away", code: EEXIST)
        }
    }

    private var directPath: String { "\(layout.stateFolder)/\(Self.directName)" }

    private var linkTarget: String? { try? Directory.linkTarget(layout.socketPath) }

    /// The target of the link, if it is the socket of this directory.
    private var ownTarget: String? { linkTarget.flatMap { $0.hasSuffix("/\(outsideName)") ? $0 : nil } }

    private var outsideName: String {
        "supervisor-\(SHA256.hash(Array(layout.directory.utf8)).description.prefix(16)).sock"
    }

    /// Returns a short path in a folder that belongs to this user alone; nil if the machine has none.
    private func outsidePath(preferring earlier: String?) -> String? {
        let uid = CurrentProcess.uid
        let fallback = "/tmp/supervisor-\(uid)"
        let folders = [earlier, CurrentProcess.environment()["XDG_RUNTIME_DIR"], "/run/user/\(uid)", fallback]
        for folder in folders.compactMap(\.self) where folder.hasPrefix("/") {
            // If it exists already or cannot be made, the check below decides.
            if folder == fallback { try? Directory.create(folder, mode: 0o700) }
            guard let info = try? FileInfo(at: folder), info.kind == .folder, info.uid == uid,
                info.mode & 0o777 == 0o700
            else { continue }
            let path = "\(folder)/\(outsideName)"
            if SocketAddress.unix(path: path).isRepresentable { return path }
        }
        return nil
    }
}
