import CLinux
import Glibc

/// Keeps child processes from changing anything but some files and folders, without any privilege.
package final class WriteBarrier: Sendable {
    /// The two mechanisms, the better one first.
    package enum Kind: String, CaseIterable, Codable, Sendable {
        /// Read-only mounts in a mount namespace, which refuse writes with EROFS. Ubuntu 24.04 and containers do not let
        /// users make namespaces.
        case mounts
        /// A ruleset of landlock(7), which refuses writes with EACCES. It can only open a path with everything below it,
        /// so it takes no other access than ``Access/writable``. Landlock does not protect modes and times.
        case landlock
    }

    /// What the processes can do with a path and with everything below it.
    package enum Access: Codable, Equatable, Sendable {
        case readOnly
        case writable
        /// They read the real files, and their changes last only as long as the barrier. Where the kernel has no
        /// overlays, this is the same as ``writable``.
        case overlaid
        /// They see and change another folder.
        case replaced(by: String)
    }

    static let noDescriptors = linux_barrier(mounts: -1, root: -1, users: -1, ruleset: -1)

    let descriptors: linux_barrier

    /// - Parameters:
    ///   - places: the exceptions, by their absolute paths. Below a replaced folder, each needs an entry to cover.
    ///   - scratch: an empty folder, on which the changes of the overlays are mounted.
    /// - Throws: if this system does not offer the kind.
    package init(_ kind: Kind, except places: [String: Access], scratch: String) throws(SystemCallError) {
        switch kind {
        case .mounts: descriptors = try Self.namespace(with: places.sorted { $0.key < $1.key }, scratch: scratch)
        case .landlock:
            let ruleset = try Self.ruleset(allowing: Array(places.filter { $0.value == .writable }.keys)).take()
            descriptors = linux_barrier(mounts: -1, root: -1, users: -1, ruleset: ruleset)
        }
    }

    deinit { Self.close(descriptors) }

    private static func close(_ barrier: linux_barrier) {
        for number in [barrier.mounts, barrier.root, barrier.users, barrier.ruleset] where number >= 0 {
            _ = FileDescriptor(owning: number)
        }
    }

    /// - Parameter places: each before those below it.
    private static func namespace(with places: [(key: String, value: Access)], scratch: String) throws(SystemCallError)
        -> linux_barrier
    {
        let paths = places.flatMap { path, access in
            if case .replaced(let other) = access { [other, path] } else { [path, path] }
        }
        var made = noDescriptors
        let code = withCStrings(paths) { paths in
            let mounts = places.enumerated().map { index, place in
                linux_mount(source: paths[2 * index], target: paths[2 * index + 1], access: place.value.ofMount)
            }
            return linux_make_mount_barrier(mounts, Int32(mounts.count), scratch, &made)
        }
        if code == 0 { return made }
        close(made)
        throw SystemCallError("mount", "a read-only view of the files", code: code)
    }

    private static func ruleset(allowing paths: [String]) throws(SystemCallError) -> FileDescriptor {
        let ruleset = FileDescriptor(owning: try systemCall("landlock_create_ruleset", "writes", linux_make_ruleset))
        let number = ruleset.rawValue
        for path in paths {
            do throws(SystemCallError) {
                _ = try systemCall("landlock_add_rule", path) { linux_allow_writes(number, path) }
            } catch let error where !error.isOutOfDescriptors && error.code != ENOMEM {
                // Skip a path that has vanished or is unreachable: the child needs no access to it.
            }
        }
        return ruleset
    }
}

extension WriteBarrier.Access {
    fileprivate var ofMount: linux_mount_access {
        switch self {
        case .readOnly: LINUX_MOUNT_READ_ONLY
        case .writable, .replaced: LINUX_MOUNT_WRITABLE
        case .overlaid: LINUX_MOUNT_OVERLAID
        }
    }
}

/// The rest of the file system around some paths.
package struct PathSurroundings {
    /// The folders above the paths, each before those below it.
    package let ancestors: [String]
    /// The entries of these folders that lead to none of the paths.
    package let siblings: [String]

    /// - Parameters:
    ///   - paths: canonical paths; those within another one are ignored.
    ///   - maxEntries: the entries of a larger folder are left out.
    package init(of paths: [String], maxEntries: Int = .max) {
        var above: Set<String> = []
        for var path in paths where !paths.contains(where: path.isBelow) {
            while path != "/" {
                path = File.split(path).folder
                above.insert(path)
            }
        }
        ancestors = above.sorted()
        siblings = ancestors.flatMap { folder -> [String] in
            // Some folders, such as /home, may be entered but not read.
            guard let names = try? Directory.list(folder), names.count <= maxEntries else { return [] }
            return names.map { Directory.path(of: $0, in: folder) }.filter {
                !above.contains($0) && !paths.contains($0)
            }
        }
    }
}
