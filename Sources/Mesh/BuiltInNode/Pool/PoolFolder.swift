import Glibc
import Posix

/// The folder of a running node. It is locked against other nodes, and gets the pool back if somebody changes the file.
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
    /// Each process has a name of its own, because the draft of a killed one may hold the only copy of its pool.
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

    /// The pool file itself, which may be behind a link. A missing file has no canonical path.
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

    /// Puts the node's pool in the place of a changed or missing file, and keeps a changed one under another name.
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
