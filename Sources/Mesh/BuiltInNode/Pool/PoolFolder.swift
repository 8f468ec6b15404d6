import Glibc
import Posix

/// Locks the folder of a running node against other nodes, and restores transactions.json if another program changes or
/// deletes it.
struct PoolFolder: ~Copyable {
    /// What has become of the file that was in the pool's place.
    enum Restoration: Equatable {
        case wasMissing
        case keptAs(String)
    }

    /// The files beside the pool that the user should look at. They are reported until the user removes them.
    struct Leftovers {
        /// The names of changed pool files that were set aside, oldest first.
        var edits: [String] = []
        /// The paths of pools that an earlier process could not put back before it ended.
        var rescues: [String] = []

        var isEmpty: Bool { edits.isEmpty && rescues.isEmpty }
    }

    private static let editPrefix = PoolFile.name + ".edited-"
    private static let draftPrefix = PoolFile.name + ".rescued-"

    let poolPath: String
    private let path: String
    /// The name of the temporary file into which the node restores its pool. The name includes a timestamp, because an
    /// earlier process may have been killed during a restore. Its temporary file may be the only copy of the pool, and
    /// must not be overwritten.
    private let draftName = draftPrefix + String(Timestamp.microsecondsNow())
    /// The lock is on the folder too, because an editor replaces the file and so drops the file's lock.
    private let lock: FileDescriptor

    init(locking path: String) throws(WorkerFailure) {
        let folder = try WorkerFailure.accessingFolder(try File.open(path, .folder))
        try WorkerFailure.locking(folder, at: path)
        self.path = path
        poolPath = "\(path)/\(PoolFile.name)"
        lock = folder
    }

    /// The descriptor of the open folder.
    var descriptor: Int32 { lock.rawValue }

    /// The path of the pool file with symbolic links resolved, or the unresolved path if the file is missing.
    private var target: String { (try? Directory.canonicalPath(poolPath)) ?? poolPath }

    /// The folder for the pool's second copy.
    var targetFolder: String { File.split(target).folder }

    /// A folder that cannot be listed has none; the next write reports what is wrong with it.
    var leftovers: Leftovers {
        let folder = targetFolder
        let names = ((try? Directory.list(folder)) ?? []).sorted()
        return Leftovers(
            edits: names.filter { $0.hasPrefix(Self.editPrefix) },
            rescues: names.filter { $0.hasPrefix(Self.draftPrefix) && $0 != draftName }.map { "\(folder)/\($0)" }
        )
    }

    /// Restores transactions.json from the node's own copy. An edited file is kept as `transactions.json.edited-TIME`.
    func restore(_ pool: inout PoolFile) throws(SystemCallError) -> Restoration {
        // The path may lead to another node's folder by now.
        guard try FileInfo(at: path, followingLinks: true).identity == FileInfo(of: lock, path: path).identity else {
            throw SystemCallError("open", "\(path), which is no longer this node's folder", code: ESTALE)
        }
        let target = target
        let folder = File.split(target).folder
        // The pool gets its usual name only once it has a new copy, because the other program may strike again at once.
        let draft = "\(folder)/\(draftName)"
        if try !pool.isIntact(at: draft) { try pool.move(to: draft) }
        let restoration = try replace(target, by: draft)
        try File.open(folder, .folder).synchronise()
        return restoration
    }

    /// The changed file gets its second name first, so that the pool's name always leads to a file. A program that is
    /// still writing the changed file then writes on under that second name.
    private func replace(_ target: String, by draft: String) throws(SystemCallError) -> Restoration {
        guard try FileInfo.ifExists(at: target, followingLinks: true) != nil else {
            try File.rename(draft, to: target)
            return .wasMissing
        }
        let name = Self.editPrefix + String(Timestamp.microsecondsNow())
        let kept = "\(File.split(target).folder)/\(name)"
        do throws(SystemCallError) {
            try File.share(target, as: kept)
            try File.rename(draft, to: target)
        } catch {
            try File.remove(kept)
            throw error
        }
        return .keptAs(name)
    }
}

extension FileDescriptor {
    /// Takes the lock of a pool file or its folder. On a file system without locks, the node runs without one.
    func lockAsPool(_ path: String) throws(SystemCallError) {
        if (try? tryLocking()) == false { throw SystemCallError("flock", path, code: EBUSY) }
    }
}

extension WorkerFailure {
    static func locking(_ file: borrowing FileDescriptor, at path: String) throws(WorkerFailure) {
        do {
            try file.lockAsPool(path)
        } catch {
            throw .folder(
                "another node is using \((try? Directory.canonicalPath(path)) ?? path); stop that node, or give this "
                    + "one a folder and a \(PoolFile.name) of its own: node-worker FOLDER"
            )
        }
    }
}
