import Posix

/// The folders outside a cluster's directory that may belong to this user alone.
package enum PrivateFolder {
    /// The user's runtime folders, which the system empties when the user logs out.
    static var runtime: [String?] {
        [CurrentProcess.environment()["XDG_RUNTIME_DIR"], "/run/user/\(CurrentProcess.uid)"]
    }

    static var temporary: String { "/tmp/supervisor-\(CurrentProcess.uid)" }

    package static var all: [String] { runtime.compactMap(\.self) + [temporary] }

    package static func isPrivate(_ folder: String) -> Bool {
        guard folder.hasPrefix("/"), let info = try? FileInfo(at: folder) else { return false }
        return info.kind == .folder && info.uid == CurrentProcess.uid && info.mode & 0o777 == 0o700
    }

    /// Creates the folder if it is the temporary one. Returns whether it is private.
    package static func prepare(_ folder: String) -> Bool {
        // Ignore errors, for example if the folder exists: the check below decides whether it is usable.
        if folder == temporary { try? Directory.create(folder, mode: 0o700) }
        return isPrivate(folder)
    }
}
