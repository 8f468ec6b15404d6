import Posix

// A seal closes everything to some processes, and lists what stays open. It fits around a whole temporary cluster, or
// around a single process of any cluster.
//
//     Seal          what is open; it is a value, so the command, the daemon and the wire process all have the same
//     Seal+Making   chooses the private folders and the kind of barrier
//     Openings      the entries of `allow_outside`, with their paths and hosts resolved
//     SealRefusal   what a process has tried in vain, so that a later failure is not blamed on its program
//
// The kernel guards the files, with a `WriteBarrier`. The `SealGate` of the target WireCalls guards the sockets.

/// Keeps processes from changing any file, and from reaching any socket, that is not their cluster's.
package struct Seal: Codable, Equatable, Sendable {
    /// The seal's own folder, which the processes may change. It holds their private folders and the refusals.
    package let folder: String
    /// The directory of the cluster whose sockets the processes may reach.
    package let cluster: String
    /// The directory of the cluster of which that one is a copy; nil if it is no copy.
    package let original: String?
    /// The process of the test. What it and its descendants listen on is open.
    package let tester: Int32?
    package let openings: Openings
    /// Nil if this system cannot guard files.
    package let kind: WriteBarrier.Kind?
    /// The exceptions from the rule that every file is read-only. The longest path counts.
    let places: [String: WriteBarrier.Access]

    /// The processes' TMPDIR, and with mounts their /tmp.
    package var temporaryFolder: String { Self.privateFolder(for: "/tmp", in: folder) }
    /// Their XDG_CACHE_HOME, if the usual one does not exist or cannot be opened.
    var cacheFolder: String { "\(temporaryFolder)/.cache" }

    /// The folders that the processes have instead of those that all programs share, by the paths of the shared ones.
    package var replacements: [String: String] {
        places.compactMapValues { if case .replaced(let other) = $0 { other } else { nil } }
    }

    var privateFolders: [String] { Set(replacements.values + [temporaryFolder]).sorted() }

    static func privateFolder(for shared: String, in folder: String) -> String {
        shared == "/tmp" ? "\(folder)/tmp" : "\(folder)/tmp\(shared.replacing("/", with: "-"))"
    }

    static func scratch(in folder: String) -> String { "\(folder)/layers" }

    /// Returns nil if this system cannot guard files.
    package func makeBarrier() throws(SystemCallError) -> WriteBarrier? {
        guard let kind else { return nil }
        return try WriteBarrier(kind, except: places, scratch: Self.scratch(in: folder))
    }

    /// Changes a request so that its process starts behind a barrier of this seal, with folders that it can write to.
    package func close(around request: inout SpawnRequest, with barrier: WriteBarrier?) {
        request.barrier = barrier
        let variables = request.environment
        let temporary = Directory.resolved(variables["TMPDIR"] ?? "/tmp")
        let isPrivate = temporary.isWithin(folder) || privateFolders.contains(translated(temporary))
        let isSharedWithNodes = original == nil && !isReadOnly(translated(temporary))
        if !isPrivate, !isSharedWithNodes, !openings.has(path: temporary) {
            request.environment["TMPDIR"] = temporaryFolder
        }
        // A compiler that has never run has to create its cache.
        if let cache = variables["XDG_CACHE_HOME"] ?? variables["HOME"].map({ "\($0)/.cache" }),
            isReadOnly(actualPath(of: cache))
        {
            request.environment["XDG_CACHE_HOME"] = cacheFolder
        }
    }

    // MARK: Paths

    /// Returns where an absolute path leads if a sealed process uses it, as a canonical path of this machine.
    package func actualPath(of path: String) -> String {
        let plain = File.normalised(path)
        // The machine's /tmp may have a link where the private one has none.
        let hidden = translated(plain)
        return translated(Directory.resolved(hidden == plain ? path : hidden))
    }

    /// Returns whether the barrier guards a canonical path.
    package func isReadOnly(_ path: String) -> Bool { kind != nil && place(of: path)?.access ?? .readOnly == .readOnly }

    /// Returns whether the processes change the machine's own file at a canonical path, although nobody has allowed that.
    package func isUnguarded(_ path: String) -> Bool {
        !path.isWithin(folder) && !openings.has(path: path) && (kind == nil || place(of: path)?.access == .writable)
    }

    /// Returns the temporary folder in which a refused path lies, if that is neither private nor open.
    package func closedTemporaryFolder(around path: String) -> String? {
        kind == .landlock ? SharedFolders().temporary.first { $0 == File.split(path).folder } : nil
    }

    private func translated(_ path: String) -> String {
        guard let (shared, access) = place(of: path), case .replaced(let other) = access else { return path }
        return other + path.dropFirst(shared.count)
    }

    private func place(of path: String) -> (path: String, access: WriteBarrier.Access)? {
        File.ancestry(of: path).lazy.compactMap { place in places[place].map { (place, $0) } }.first
    }
}
