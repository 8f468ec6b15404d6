import Basics
import ClusterConfig
import Glibc
import Posix

/// Tells the user's data, which a program may change, from programs, libraries and what belongs to the machine.
struct UserData: Sendable {
    static let systemFolders = ["/dev", "/proc", "/sys", "/run", "/usr", "/etc", "/nix"]

    /// The folders that all programs of the user share: those for temporary files, and the caches of compilers.
    let sharedFolders: [String]
    let temporaryFolders: [String]
    private let directory: String

    init(around layout: Layout) {
        directory = layout.directory
        let shared = SharedFolders()
        temporaryFolders = shared.temporary
        let others = ["/dev", "/proc", "/sys", "/run", TemporaryRoot.parent].compactMap {
            try? Directory.canonicalPath($0)
        }
        sharedFolders = Set(shared.temporary + shared.caches + others).sorted()
    }

    /// Whether a folder holds what programs only read: modules, a Python environment, or the history of the project.
    static func isLibrary(_ folder: String) -> Bool {
        (DependencyFolder.certainNames + [".git"]).contains(File.split(folder).name)
            || DependencyFolder.isVirtualEnvironment(folder)
    }

    /// Whether a canonical path is a file or folder with data. The cluster's directory and those above it are not.
    func contains(_ path: String) -> Bool {
        guard let info = try? FileInfo(at: path), access(path.systemPath, W_OK) == 0, !directory.isWithin(path),
            !sharedFolders.contains(path), !Self.systemFolders.contains(where: path.isWithin)
        else { return false }
        return info.kind == .folder || info.kind == .regular && !FileKind.isCode(path, mode: info.mode)
    }

    /// Whether a file is one that tools keep for themselves, in a cache or as Java's counters.
    func isCache(_ path: String) -> Bool {
        let caches = sharedFolders.filter { !["/tmp", "/var/tmp", TemporaryRoot.parent].contains($0) }
        return caches.contains(where: path.isWithin) || path[...].has("/hsperfdata_")
    }

    /// Returns the data in a temporary folder that a path names or would be created in, such as `/tmp/etcd`; nil for any
    /// other path. A part of /tmp that holds the project or the home folder is no scratch, nor is a server's socket.
    func scratch(at path: String) -> String? {
        let place = Directory.resolved(path)
        let existing = (try? FileInfo(at: place)) == nil ? File.split(place).folder : place
        let lasting = [directory, TemporaryRoot.parent, CurrentProcess.environment()["HOME"] ?? "/"]
        guard let entry = temporaryFolders.lazy.compactMap(existing.entry).first, contains(existing),
            !lasting.contains(where: { Directory.resolved($0).isWithin(entry) })
        else { return nil }
        let names = (try? Directory.list(existing)) ?? []
        return names.contains { NamedUnixSocket.exists(at: "\(existing)/\($0)") } ? nil : existing
    }

    /// Returns the topmost data that a path leads into, seen from the cluster: `data` for `../data/{{name}}/log`.
    func topmost(on path: String) -> String? {
        var place = Directory.resolved(path)
        // Skip a program or a script, which is only read.
        if (try? FileInfo(at: place))?.kind == .regular, !contains(place) { return nil }
        while !directory.isWithin(File.split(place).folder) { place = File.split(place).folder }
        return contains(place) && !CopyContents.isClustersOwn(File.split(place).name) ? place : nil
    }
}
