import Glibc

/// Shared memory or a semaphore, which stays in the machine's memory until somebody removes it.
package enum SharedMemory: Hashable, Sendable {
    /// An entry of /dev/shm, where shm_open(3) and sem_open(3) keep their objects.
    case file(path: String, FileInfo.Identity)
    /// A segment of System V.
    case segment(id: Int32, creator: Int32)
    /// A set of semaphores of System V. The kernel does not record who has made it.
    case semaphores(id: Int32)

    private static let folder = "/dev/shm"
    private static let limitInBytes = 64 << 20

    /// Returns what exists now, without the kinds that this system lacks or hides.
    package static func all() -> Set<SharedMemory> {
        let files = ((try? Directory.list(folder)) ?? []).compactMap { name -> SharedMemory? in
            let path = "\(folder)/\(name)"
            return (try? FileInfo(at: path)).map { .file(path: path, $0.identity) }
        }
        // The columns are those of proc_sysvipc(5): key, id, permissions, size, creator.
        let segments = rows(of: "/proc/sysvipc/shm").compactMap { row -> SharedMemory? in
            guard row.count > 4, let id = Int32(row[1]), let creator = Int32(row[4]) else { return nil }
            return .segment(id: id, creator: creator)
        }
        let sets = rows(of: "/proc/sysvipc/sem").compactMap { $0.dropFirst().first.flatMap { Int32($0) } }
        return Set(files + segments + sets.map(semaphores(id:)))
    }

    /// Returns those of the objects that the processes have made, have mapped or have open.
    package static func held(among objects: Set<SharedMemory>, by processes: [Int32]) -> Set<SharedMemory> {
        if objects.isEmpty { return [] }
        let used = Set(processes.flatMap(files(of:)))
        return objects.filter { object in
            switch object {
            case .file(_, let identity): used.contains(identity)
            case .segment(_, let creator): processes.contains(creator)
            case .semaphores: false
            }
        }
    }

    /// Removes those of the objects that still exist, and that no process holds.
    package static func removeAbandoned(among objects: Set<SharedMemory>) throws(SystemCallError) {
        if objects.isEmpty { return }
        let left = objects.intersection(all())
        if left.isEmpty { return }
        let running = try ProcessStat.all().filter { !$0.hasEnded }.map(\.pid)
        for object in left.subtracting(held(among: left, by: running)) {
            switch object {
            case .file(let path, _): try Tree.deleteAny(path)
            // The kernel keeps the segment for processes that are still attached.
            case .segment(let id, _): _ = try systemCall("shmctl", "segment \(id)") { shmctl(id, IPC_RMID, nil) }
            case .semaphores: continue
            }
        }
    }

    /// Returns the files that a process has open or has mapped; none if it has exited or may not be inspected.
    private static func files(of pid: Int32) -> [FileInfo.Identity] {
        guard let device = try? FileInfo(at: folder, followingLinks: true).identity.device else { return [] }
        let open = ((try? Directory.list("/proc/\(pid)/fd")) ?? []).compactMap { number -> FileInfo.Identity? in
            // Read the link's target before calling stat, which could hang on a file of a network file system.
            let link = "/proc/\(pid)/fd/\(number)"
            guard (try? Directory.linkTarget(link))?.isWithin(folder) == true else { return nil }
            return try? FileInfo(at: link, followingLinks: true).identity
        }
        // Mapped files are matched by inode, because sem_open(3) maps its file under a temporary name. The columns are
        // those of proc_pid_maps(5).
        let mapped = rows(of: "/proc/\(pid)/maps").compactMap { row -> FileInfo.Identity? in
            guard row.count > 5, String(row[5]).isWithin(folder), let inode = UInt64(row[4]) else { return nil }
            return FileInfo.Identity(device: device, inode: inode)
        }
        return open + mapped
    }

    private static func rows(of table: String) -> [[Substring]] {
        let bytes = (try? File.read(table, limitInBytes: limitInBytes)) ?? []
        return bytes.split(separator: UInt8(ascii: "\n")).map {
            String(decoding: $0, as: UTF8.self).split(separator: " ")
        }
    }
}
