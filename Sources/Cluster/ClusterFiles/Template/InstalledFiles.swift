import Basics
import ClusterConfig
import Hashing
import Posix

/// What the supervisor has copied from the template into a node's folder.
///
/// So a later start knows which files have changed in the template, and which of the node's copies somebody has edited.
package struct InstalledFiles: Equatable, Sendable {
    /// Each node's folder stores the record in this file. It has a line `SOURCE CONTENT PATH` for each file, and a line for
    /// the roster. During a copy, it also has such a line with ``plannedMark`` for each file that is about to change.
    /// A line break in a path is written as a zero byte, which no path contains.
    static let fileName = NodeTemplate.filesRecord
    private static let rosterMark = "among\t"
    private static let plannedMark = "next\t"
    /// The name under which a file is written before it replaces the old one, in the same folder.
    private static let temporaryName = ".supervisor.tmp"
    /// The planned version of a file that is about to be deleted.
    private static let absent = NodeFile.Record(source: Fingerprint(text: "-"))
    private static let limitInBytes = 64 << 20

    /// The files, folders and links by their path in the node's folder.
    package var files = PathMap<NodeFile.Record>()
    /// The cluster had these nodes when the placeholders were filled. Records of earlier releases lack the roster.
    package var roster: NodeRoster?
    /// The fingerprints of the files that are about to be written, by path. Cleared when the copy is complete.
    private var planned = PathMap<NodeFile.Record>()

    /// Whether the last copy from the template was interrupted, so that the folder may contain both old and new files.
    package var isUnfinished: Bool { !planned.isEmpty }

    package init() {}

    /// Records that the node has got a file.
    package mutating func insert(_ file: NodeFile) {
        files[file.path] = file.record
        roster = file.roster ?? roster
    }

    /// Reads the record of a node's folder. Without a readable one no file counts as ours, and none is replaced.
    package init(in folder: String) {
        guard let bytes = try? File.read("\(folder)/\(Self.fileName)", limitInBytes: Self.limitInBytes) else {
            return
        }
        for line in bytes.split(separator: UInt8(ascii: "\n")) {
            if line.starts(with: Self.rosterMark.utf8) {
                roster = NodeRoster(text: String(decoding: line.dropFirst(Self.rosterMark.count), as: UTF8.self))
            }
            let isPlanned = line.starts(with: Self.plannedMark.utf8)
            let parts = line.dropFirst(isPlanned ? Self.plannedMark.count : 0)
                .split(separator: UInt8(ascii: " "), maxSplits: 2, omittingEmptySubsequences: false)
                .map { String(decoding: $0.map { $0 == 0 ? UInt8(ascii: "\n") : $0 }, as: UTF8.self) }
            guard parts.count == 3 else { continue }
            let file = NodeFile.Record(source: Fingerprint(text: parts[0]), content: Fingerprint(text: parts[1]))
            if isPlanned { planned[parts[2]] = file } else { files[parts[2]] = file }
        }
        // After an interrupted copy, check which of the planned files were written.
        for (path, file) in planned {
            switch try? Self.occupant(of: path, in: folder) {
            case .nothing: files[path] = nil
            case .content(file.content): files[path] = file
            case .content(.folder) where file == Self.absent, .other where file == Self.absent: files[path] = nil
            case .content, .other, nil: break
            }
        }
    }

    /// Whether a node's folder has a record.
    package static func exist(in folder: String) -> Bool {
        (try? FileInfo(at: "\(folder)/\(fileName)")) != nil
    }

    /// Writes the record into a node's folder. It may be lost in a power cut; then the files stay as they are.
    package func write(in folder: String) throws(SystemCallError) {
        var bytes = roster.map { Array("\(Self.rosterMark)\($0.text)\n".utf8) } ?? []
        for (mark, entries) in [("", files), (Self.plannedMark, planned)] {
            for (path, file) in entries.sorted(on: \.path) {
                bytes += "\(mark)\(file.source.text) \(file.content.text) ".utf8
                bytes += path.utf8.map { $0 == UInt8(ascii: "\n") ? 0 : $0 } + [UInt8(ascii: "\n")]
            }
        }
        try File.replace("\(folder)/\(Self.fileName)", with: bytes, isDurable: false, through: Self.temporaryName)
    }

    // MARK: Changing a folder

    /// Writes the files into an empty folder, and records them.
    package static func fill(_ folder: String, with files: [NodeFile]) throws(SystemCallError) {
        var record = InstalledFiles()
        for file in files {
            if let written = try file.create(in: folder) { record.insert(written) }
        }
        try record.write(in: folder)
    }

    /// Deletes some files of a node's folder, writes others, and records both.
    ///
    /// The new fingerprints are saved before the first file changes. Otherwise, after a crash or a full disk, the files
    /// that were already written would be mistaken for files that the node has modified.
    ///
    /// - Parameters:
    ///   - emptied: the folders to remove after their files are deleted.
    ///   - spared: the files to keep in the folder, but to remove from the record.
    ///   - completesCopy: whether these changes complete an interrupted copy. Otherwise that copy stays unfinished.
    package static func install(
        _ files: [NodeFile],
        deleting deleted: [String] = [],
        emptying emptied: [String] = [],
        sparing spared: [String] = [],
        completesCopy: Bool = false,
        in folder: String
    ) throws(SystemCallError) {
        var record = InstalledFiles(in: folder)
        try record.removeTemporaryFiles(in: folder)
        if completesCopy { record.planned = PathMap() }
        let unfinished = record.planned
        for path in spared { record.files[path] = nil }
        for path in deleted { record.planned[path] = absent }
        for file in files where file.record != nil { record.planned[file.path] = file.record }
        try record.write(in: folder)

        for path in deleted {
            try File.remove("\(folder)/\(path)")
            record.files[path] = nil
        }
        for path in emptied { try Tree.deleteEmptyFolders(at: "\(folder)/\(path)") }
        let removed = PathMap(emptied, by: \.self)
        for path in removed.isEmpty ? [] : record.files.paths where removed.hasEntry(atOrAbove: path) {
            record.files[path] = nil
        }
        for listed in files {
            guard let file = try listed.loaded() else { continue }
            if file.record != listed.record {
                record.planned[file.path] = file.record
                try record.write(in: folder)
            }
            try file.replace(in: folder, through: temporaryName)
            record.insert(file)
        }
        record.planned = unfinished
        try record.write(in: folder)
    }

    /// Removes the temporary files that an interrupted copy has left.
    package func removeTemporaryFiles(in folder: String) throws(SystemCallError) {
        for place in PathMap(["."] + planned.paths.map { File.split($0).folder }, by: \.self).paths {
            let path = "\(place)/\(Self.temporaryName)"
            if case .content = try Self.occupant(of: path, in: folder) { try File.remove("\(folder)/\(path)") }
        }
    }

    /// Whether the supervisor may replace the file: it is missing, or still as the supervisor has written it.
    ///
    /// - Parameter new: what is to be written. A file that has this content already loses nothing.
    package func mayReplace(_ path: String, in folder: String, by new: Fingerprint? = nil) throws(SystemCallError)
        -> Bool
    {
        switch try Self.occupant(of: path, in: folder) {
        case .nothing: true
        case .content(.folder): new == .folder
        case .content(let present): present == files[path]?.content || present == new
        case .other: false
        }
    }

    private enum Occupant {
        case nothing
        case content(Fingerprint)
        /// A huge or special file, or a path behind a symbolic link, which may lead out of the node's folder.
        case other
    }

    private static func occupant(of path: String, in folder: String) throws(SystemCallError) -> Occupant {
        var place = folder
        for part in path.utf8.split(separator: UInt8(ascii: "/")).dropLast() {
            place += "/\(Substring(part))"
            guard let info = try FileInfo.ifExists(at: place) else { return .nothing }
            guard info.kind == .folder else { return .other }
        }
        place = "\(folder)/\(path)"
        guard let info = try FileInfo.ifExists(at: place) else { return .nothing }
        if info.kind == .folder { return .content(.folder) }
        if info.kind == .symbolicLink { return .content(Fingerprint(ofLinkTo: try Directory.linkTarget(place))) }
        guard info.kind == .regular, info.sizeInBytes <= TemplateListing.maxBytes else { return .other }
        return .content(Fingerprint(of: try File.read(place, limitInBytes: .max - 1)))
    }
}

extension Fingerprint {
    package static let folder = Fingerprint(text: "folder")
    /// Stands for a file that has not been read yet. Copying the file replaces it.
    static let pending = Fingerprint(text: "pending")

    package init(of contents: [UInt8]) {
        let digest = SHA256.hash(contents)
        self.init(text: String(UInt128(digest.word0) << 64 | UInt128(digest.word1), radix: 36))
    }

    /// Creates the fingerprint of a symbolic link, which differs from that of any file.
    init(ofLinkTo target: String) {
        self.init(text: "link-" + Fingerprint(of: Array(target.utf8)).text)
    }
}
