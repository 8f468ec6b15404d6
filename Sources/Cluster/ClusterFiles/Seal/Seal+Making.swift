import ClusterConfig
import Posix

extension Seal {
    /// What the maker of a seal knows of the files outside of it. All paths are canonical, except the needed ones.
    package struct Surroundings {
        /// The user's project and data, which stay read-only even in a folder that all programs share.
        package var guarded: [String]
        /// What the processes may have to read, and what a private /tmp must therefore not hide.
        package var needed: [String]
        /// Returns the user's other data in shared folders, such as the sockets of their running cluster.
        package var inUse: () -> [String]
        /// Whether sealed processes may create files in shared folders such as /tmp, where unsealed nodes can read them.
        var sharesTemporaryFolders = false
    }

    /// The prefix of the folders in `.supervisor` that belong to the seals of single commands.
    package static let prefixOfCommands = "seal."
    /// A temporary folder with more entries is not shared, because each entry needs a mount.
    private static let maxSharedEntries = 1_000

    /// Makes a seal around one job or hook of a cluster that is meant to last.
    package static func make(
        aroundCommand name: String,
        opening allowed: [OutsideEntry],
        and nodeFolders: [String],
        in layout: Layout
    ) throws(SystemCallError) -> (seal: Seal, barrier: WriteBarrier?) {
        let folder = "\(layout.stateFolder)/\(prefixOfCommands)\(name)"
        try Tree.deleteAny(folder)
        try Directory.create(folder, mode: 0o700)
        var openings = Openings(allowed, in: layout)
        openings.paths += nodeFolders
        let guarded = [layout.directory, Directory.resolved(CurrentProcess.environment()["HOME"] ?? "/")]
        let surroundings = Surroundings(guarded: guarded, needed: [], inUse: { [] }, sharesTemporaryFolders: true)
        return try make(
            in: folder,
            around: layout.directory,
            copyOf: nil,
            testedBy: nil,
            opening: openings,
            surroundings
        )
    }

    /// Makes the private folders in `folder`, and the best barrier that this system offers.
    package static func make(
        in folder: String,
        around cluster: String,
        copyOf original: String?,
        testedBy tester: Int32?,
        opening openings: Openings,
        _ surroundings: Surroundings
    ) throws(SystemCallError) -> (seal: Seal, barrier: WriteBarrier?) {
        func seal(_ kind: WriteBarrier.Kind?, _ places: [String: WriteBarrier.Access]) -> Seal {
            Seal(
                folder: folder,
                cluster: cluster,
                original: original,
                tester: tester,
                openings: openings,
                kind: kind,
                places: places
            )
        }
        let open = [folder, "/proc"] + openings.paths.filter { (try? FileInfo(at: $0)) != nil }
        let withMounts = seal(.mounts, placesOfMounts(in: folder, opening: open, surroundings))
        try withMounts.createFolders()
        // Any error means that this system lacks this kind of barrier. The command tells the user if no kind works.
        if let barrier = try? withMounts.makeBarrier() { return (withMounts, barrier) }
        let withLandlock = seal(.landlock, placesOfLandlock(opening: open, surroundings))
        if let barrier = try? withLandlock.makeBarrier() { return (withLandlock, barrier) }
        return (seal(nil, [:]), nil)
    }

    /// Temporary folders are replaced by empty ones, and caches are overlaid.
    private static func placesOfMounts(in folder: String, opening open: [String], _ surroundings: Surroundings)
        -> [String: WriteBarrier.Access]
    {
        let shared = SharedFolders()
        let isLeftAlone = { (path: String) in open.contains(where: path.isWithin) || surroundings.guarded.contains(path)
        }
        var places: [String: WriteBarrier.Access] = ["/dev": .writable]
        let needed = Set(open + surroundings.guarded + surroundings.needed.flatMap { [$0, Directory.resolved($0)] })
        for temporary in shared.temporary where !isLeftAlone(temporary) {
            if surroundings.sharesTemporaryFolders, let entries = entries(in: temporary, around: surroundings.guarded) {
                places[temporary] = .writable
                for entry in entries where !open.contains(where: entry.isWithin) { places[entry] = .readOnly }
                continue
            }
            places[temporary] = .replaced(by: privateFolder(for: temporary, in: folder))
            for entry in Set(needed.compactMap { $0.entry(in: temporary) }) {
                // A socket or a pipe is that of a running program.
                let kind = try? FileInfo(at: entry, followingLinks: true).kind
                if kind == .folder || kind == .regular { places[entry] = .readOnly }
            }
        }
        for cache in shared.caches where !isLeftAlone(cache) {
            places[cache] = .overlaid
            for path in surroundings.guarded where path.isBelow(cache) { places[path] = .readOnly }
            if let entry = shared.temporary.lazy.compactMap(cache.entry).first, places[entry] == nil {
                places[entry] = .readOnly
            }
        }
        for path in open { places[path] = .writable }
        for path in surroundings.guarded where !open.contains(path) && open.contains(where: path.isBelow) {
            places[path] = .readOnly
        }
        return places
    }

    /// Returns the files and folders that exist in a temporary folder; nil if there are too many. In place of a folder
    /// above a guarded path, this returns that folder's entries.
    private static func entries(in temporary: String, around guarded: [String]) -> [String]? {
        let above = guarded.flatMap { File.ancestry(of: File.split($0).folder) }.filter { folder in
            folder.isBelow(temporary) && !guarded.contains(where: folder.isWithin)
        }
        var entries: [String] = []
        for folder in Set(above + [temporary]) {
            guard let names = try? Directory.list(folder), entries.count + names.count <= maxSharedEntries else {
                return nil
            }
            entries += names.map { "\(folder)/\($0)" }.filter { !above.contains($0) }
        }
        return entries.filter { [.folder, .regular].contains(try? FileInfo(at: $0).kind) }
    }

    /// Landlock cannot give a process a folder of its own, so a shared one stays open unless it holds something of the user's.
    private static func placesOfLandlock(opening open: [String], _ surroundings: Surroundings)
        -> [String: WriteBarrier.Access]
    {
        let shared = SharedFolders()
        // Two servers can share /dev/shm, where they make files with random names.
        let inUse = surroundings.inUse().filter { !$0.isWithin(SharedFolders.memory) }
        let guarded = surroundings.guarded + inUse
        let harmless = (shared.temporary + shared.caches).filter { folder in !guarded.contains { $0.isWithin(folder) } }
        let devices = ((try? Directory.list("/dev")) ?? []).map { "/dev/\($0)" }.filter { $0 != SharedFolders.memory }
        return Dictionary((open + harmless + devices).map { ($0, .writable) }) { first, _ in first }
    }

    /// Creates the private folders, with an entry for each mount to cover.
    private func createFolders() throws(SystemCallError) {
        try Directory.create(Self.scratch(in: folder), mode: 0o700)
        for path in privateFolders {
            try Directory.create(path, mode: 0o700)
            if TemporaryRoot.admitsOtherUsers { try File.setMode(of: path, to: 0o1777) }
        }
        for path in places.keys {
            let (parent, name) = File.split(path)
            guard case .replaced(let other) = places[parent] else { continue }
            if try FileInfo(at: path, followingLinks: true).kind == .folder {
                try Directory.create("\(other)/\(name)")
            } else {
                try File.create("\(other)/\(name)", with: [])
            }
        }
    }
}

extension String {
    /// Returns the entry of a folder through which this absolute path leads; nil if it does not lie below the folder.
    func entry(in folder: String) -> String? {
        guard isBelow(folder), let name = dropFirst(folder.count).split(separator: "/").first,
            name != ".", name != ".."
        else { return nil }
        return "\(folder)/\(name)"
    }
}
