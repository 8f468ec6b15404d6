import Glibc
import Posix

/// The folder of a running node. It is locked against other nodes, and gets the pool back if somebody changes the file.
struct PoolFolder: ~Copyable {
    /// What has become of the file that was in the pool's place.
    enum Restoration: Equatable {
        case wasMissing
        case keptAs(String)
    }

    private static let editPrefix = PoolFile.name + ".edited-"

    let poolPath: String
    private let path: String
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

    /// The names of the changed files that this node or an earlier one has set aside, oldest first.
    var keptEdits: [String] { ((try? Directory.list(path)) ?? []).filter { $0.hasPrefix(Self.editPrefix) }.sorted() }

    /// Puts the node's pool in the place of a changed or missing file, and keeps a changed one under another name.
    func restore(_ pool: inout PoolFile) throws(SystemCallError) -> Restoration {
        // The path may lead to another node's folder by now.
        guard try FileInfo(at: path, followingLinks: true).identity == FileInfo(of: lock, path: path).identity else {
            throw SystemCallError("open", "\(path), which is no longer this node's folder", code: ESTALE)
        }
        let target = target
        let folder = File.split(target).folder
        let draft = "\(folder)/.\(PoolFile.name).restoring"
        try File.remove(draft)
        let file = try pool.writeOut(to: draft)
        let restoration = try replace(target, by: draft)
        try pool.continueIn(file, folder: folder)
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
        do throws(SystemCallError) {
            try File.share(target, as: "\(path)/\(name)")
            try File.rename(draft, to: target)
        } catch {
            try File.remove("\(path)/\(name)")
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
