import Basics
import ClusterConfig
import ClusterFiles
import Copies
import Glibc
import Posix

/// Copies the folders of a life's nodes, because a rare breach may not come again, and their files are its evidence.
struct KeptFolders {
    /// The limit for all kept files together. Small files are preferred, and blocks of zeros do not count.
    static let maxBytes: Int64 = 64 << 20
    private static let maxFiles = 5_000
    private static let blockBytes: Int64 = 64 << 10
    /// This file marks a folder as ours, and says what it holds.
    private static let readme = "README.txt"
    private static let heading = "The folders of the nodes, when the hunt gave its verdict on this story:"
    private static let besideNodes = "beside-nodes"

    /// A file of the copy, and its name among the kept ones.
    private typealias Entry = (source: String, name: String, bytes: Int64)

    let path: String

    /// Replaces the copied folders. Returns false, and changes nothing, if the path belongs to the user.
    ///
    /// - Parameter story: the story's text, which goes into the folder's README.
    func save(from mesh: TemporaryMesh, story: String) throws(SystemCallError) -> Bool {
        try replace { () throws(SystemCallError) in try fill(from: mesh, story: story) }
    }

    /// Does the same with folders that were saved inside a temporary cluster. Their secrets are masked there, so that
    /// they never reach the user's project.
    func save(from other: KeptFolders, in mesh: TemporaryMesh, masking secrets: Secrets) throws(SystemCallError) -> Bool
    {
        try replace { () throws(SystemCallError) in
            for (source, _) in mesh.files(in: other.path) {
                let name = String(source.dropFirst(other.path.count + 1))
                if name != Self.readme { try secrets.mask(fileAt: source) }
                _ = try File.remove("\(path)/\(name)")
                _ = try copy(source, as: name, within: .max)
            }
        }
    }

    private func replace(by fill: () throws(SystemCallError) -> Void) throws(SystemCallError) -> Bool {
        guard try delete() else { return false }
        do {
            try Directory.createParents(of: "\(path)/\(Self.readme)")
            try File.create("\(path)/\(Self.readme)", with: Array(Self.heading.utf8))
            try File.create("\(path)/.gitignore", with: Array("*\n".utf8))
            try fill()
        } catch {
            // Half a copy would keep the disk full, and the shorter story needs room.
            try Tree.deleteAny(path)
            throw error
        }
        return true
    }

    private func fill(from mesh: TemporaryMesh, story: String) throws(SystemCallError) {
        let written = Self.writtenInWorkingDirectories(of: mesh)
        var files = written
        for node in try mesh.layout.nodesWithFolders() {
            for (source, info) in mesh.files(in: mesh.layout.nodePath(node)) {
                files.append((source, String(source.dropFirst(mesh.layout.directory.count + 1)), info.sizeInBytes))
            }
        }
        let limit = ReadableText.byteCount(Int(Self.maxBytes))
        var (room, omitted) = (Self.maxBytes, [String]())
        // Alternate between files inside and outside the nodes' folders, so that one group cannot use up the limit.
        let groups = Dictionary(grouping: files) { $0.name.hasPrefix(Self.besideNodes) }.values
        files = groups.flatMap { $0.sorted(on: \.bytes).enumerated() }.sorted(on: \.offset).map(\.element)
        for (index, (source, name, _)) in files.enumerated() {
            var reason = index < Self.maxFiles ? "over \(limit) in all" : "more than \(Self.maxFiles) files"
            do {
                if index < Self.maxFiles, let copied = try copy(source, as: name, within: room) {
                    room -= copied
                    continue
                }
            } catch {
                if error.isDiskFull { throw error }
                // The nodes still run, and may delete a file or cut it short at any time.
                reason = "\(error.about("copying"))"
            }
            _ = try File.remove("\(path)/\(name)")
            omitted.append("\(name) (\(reason))")
        }
        var legend = [
            "The hunt has copied only regular files. It has skipped symbolic links, sockets and empty folders.",
            "Secrets in the files are overwritten with asterisks, so a checksum over them no longer matches.",
        ]
        if written.contains(where: { $0.name.hasPrefix(Self.besideNodes) }) {
            legend.append(
                "\(Self.besideNodes) holds files that the nodes wrote outside their folders."
            )
        }
        if written.contains(where: { !$0.name.hasPrefix(Self.besideNodes) }) {
            legend.append(
                "node-N.directory has the new and changed files in that node's `directory`, which other nodes may share."
            )
        }
        let gap = omitted.isEmpty ? [] : ["", "Left out:"] + omitted
        let lines = [Self.heading, "", story] + legend + gap
        try File.replace("\(path)/\(Self.readme)", with: Array((lines.joined(separator: "\n") + "\n").utf8))
    }

    /// Deletes the copied folders. Returns false, and deletes nothing, if the path belongs to the user.
    func delete() throws(SystemCallError) -> Bool {
        guard try FileInfo.ifExists(at: path) != nil else { return true }
        let mark = try? File.read("\(path)/\(Self.readme)", limitInBytes: Int(Self.maxBytes))
        guard mark?.starts(with: Self.heading.utf8) == true else { return false }
        try Tree.deleteAny(path)
        return true
    }

    /// Returns the new and changed files in each `directory`, and beside the nodes' folders. The other files there are
    /// the user's project.
    private static func writtenInWorkingDirectories(of mesh: TemporaryMesh) -> [Entry] {
        let (layout, enclosure) = (mesh.layout, mesh.enclosure)
        var owners: [String: String] = [:]
        for node in mesh.plan.nodeNames.map(mesh.node).sorted(on: { $0.isJob ? Int.max : $0.name.number }) {
            let folder = mesh.workingPath(of: node)
            guard folder.isWithin(enclosure.mirror), !layout.isInNodeFolder(folder) else { continue }
            owners[folder] = owners[folder] ?? "\(node.name).directory"
        }
        owners[layout.directory] = owners[layout.directory] ?? besideNodes
        var entries: [String: Entry] = [:]
        // If one working directory contains another, a file belongs to the inner one, which comes later.
        for (folder, name) in owners.sorted(on: \.key) {
            for (source, info) in mesh.files(in: folder) {
                let isOurs =
                    layout.isInNodeFolder(source) || source.isBelow(layout.stateFolder) || source == layout.configFile
                if isOurs || source[...].has("/__pycache__/") { continue }
                if isUnchanged(source, info, from: enclosure.snapshot + source.dropFirst(enclosure.mirror.count)) {
                    continue
                }
                entries[source] = (source, name + source.dropFirst(folder.count), info.sizeInBytes)
            }
        }
        return Array(entries.values)
    }

    /// Returns whether a file is still the same as in the project's snapshot. Equal size and modification time are not
    /// enough, because a node may have renamed another file over it, and a rename preserves the modification time.
    private static func isUnchanged(_ path: String, _ info: FileInfo, from original: String) -> Bool {
        guard let old = try? FileInfo(at: original), old.modifiedMilliseconds == info.modifiedMilliseconds,
            old.sizeInBytes == info.sizeInBytes
        else { return false }
        let contents = { try? File.read($0, limitInBytes: Int(maxBytes)) }
        return info.sizeInBytes > maxBytes || contents(path) == contents(original)
    }

    /// Copies a file without its zeros, of which preallocated logs are full. Returns the bytes used; nil if they do not fit.
    private func copy(_ original: String, as name: String, within room: Int64) throws(SystemCallError) -> Int64? {
        let source = try File.open(original, .reading)
        let size = try FileInfo(of: source, path: name).sizeInBytes
        try Directory.createParents(of: "\(path)/\(name)")
        let target = try File.open("\(path)/\(name)", .creating, mode: 0o600)
        try target.truncate(toBytes: size)
        let zeros = [UInt8](repeating: 0, count: Int(Self.blockBytes))
        var (next, used): (Int64, Int64) = (0, 0)
        while let start = try source.firstData(from: next), start < size {
            next = min(size, start + Self.blockBytes)
            let block = try source.read(start..<next)
            if memcmp(block, zeros, block.count) == 0 { continue }
            used += next - start
            guard used <= room else { return nil }
            try target.writeAll(block, at: start)
        }
        return used
    }
}
