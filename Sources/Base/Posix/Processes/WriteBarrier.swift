import CLinux
import Glibc

/// Keeps child processes from changing some files and folders, without any privilege.
package final class WriteBarrier: Sendable {
    /// The two mechanisms, the better one first.
    package enum Kind: String, CaseIterable, Sendable {
        /// Read-only mounts in a mount namespace. They refuse exactly what is protected, with EROFS, but Ubuntu 24.04 and
        /// containers do not let users make namespaces.
        case mounts
        /// A ruleset of landlock(7), which refuses writes with EACCES. Landlock applies a folder's rights to everything
        /// below the folder, so the parents of a protected path get no write access: programs cannot create or delete
        /// files directly in them. Landlock does not protect modes and times.
        case landlock
    }

    static let noDescriptors = linux_barrier(mounts: -1, root: -1, users: -1, ruleset: -1)

    package let kind: Kind
    let descriptors: linux_barrier
    private let protected: [String]
    package let writable: [String]

    /// - Parameters:
    ///   - protected: existing, canonical paths.
    ///   - writable: existing, canonical paths within those, which stay writable.
    /// - Throws: if this system does not offer the kind.
    package init(_ kind: Kind, protecting protected: [String], except writable: [String]) throws(SystemCallError) {
        var made = Self.noDescriptors
        switch kind {
        case .mounts:
            let code = withCStrings(protected) { protected in
                withCStrings(writable) { linux_make_mount_barrier(protected, $0, &made) }
            }
            guard code == 0 else {
                Self.close(made)
                throw SystemCallError("mount", protected.joined(separator: ", "), code: code)
            }
        case .landlock:
            made.ruleset = try Self.ruleset(allowing: PathSurroundings(of: protected).siblings + writable).take()
        }
        self.kind = kind
        self.protected = protected
        self.writable = writable
        descriptors = made
    }

    deinit { Self.close(descriptors) }

    private static func close(_ barrier: linux_barrier) {
        for number in [barrier.mounts, barrier.root, barrier.users, barrier.ruleset] where number >= 0 {
            _ = FileDescriptor(owning: number)
        }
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

    /// Whether a canonical path is protected.
    package func protects(_ path: String) -> Bool {
        protected.contains(where: path.isWithin) && !writable.contains(where: path.isWithin)
    }

    /// Whether nothing can be created directly in a folder, although it may not be protected itself.
    package func refusesNewFiles(in folder: String) -> Bool {
        protects(folder) || kind == .landlock && protected.contains { $0.isWithin(folder) }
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
