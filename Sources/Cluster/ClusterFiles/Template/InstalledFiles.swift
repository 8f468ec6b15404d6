import Basics
import ClusterConfig
import Hashing
import Posix

/// What the supervisor has copied from the template into a node's folder.
///
/// So a later start knows which files have changed in the template, and which of the node's copies somebody has edited.
package struct InstalledFiles: Equatable, Sendable {
    /// Each node's folder stores the record in this file. It has a line `SOURCE CONTENT PATH` for each file, and a line for
    /// the roster. Earlier releases skip the roster's line, because it contains no space.
    static let fileName = NodeTemplate.filesRecord
    private static let rosterMark = "among\t"
    private static let limitInBytes = 64 << 20

    package struct File: Equatable, Sendable {
        /// The fingerprint of the file in the template, before its placeholders were replaced.
        package var source: Fingerprint
        /// The fingerprint of the copy in the node's folder, as the supervisor has written it.
        package var content: Fingerprint

        package init(source: Fingerprint, content: Fingerprint) {
            self.source = source
            self.content = content
        }
    }

    /// The files by their path in the node's folder.
    package var files: [String: File] = [:]
    /// The cluster had these nodes when the placeholders were filled. Records of earlier releases lack the roster.
    package var roster: NodeRoster?

    package init() {}

    /// Records that the node has got a file.
    package mutating func insert(_ file: NodeFile) {
        files[file.path] = file.record
        roster = file.roster ?? roster
    }

    /// Reads the record of a node's folder. Without a readable one no file counts as ours, and none is replaced.
    package init(in folder: String) {
        guard let bytes = try? Posix.File.read("\(folder)/\(Self.fileName)", limitInBytes: Self.limitInBytes) else {
            return
        }
        for line in bytes.split(separator: UInt8(ascii: "\n")) {
            let line = String(decoding: line, as: UTF8.self)
            if line.hasPrefix(Self.rosterMark) {
                roster = NodeRoster(text: String(line.dropFirst(Self.rosterMark.count)))
            }
            let parts = line.split(separator: " ", maxSplits: 2).map(String.init)
            guard parts.count == 3 else { continue }
            files[parts[2]] = File(source: Fingerprint(text: parts[0]), content: Fingerprint(text: parts[1]))
        }
    }

    /// Whether a node's folder has a record.
    package static func exist(in folder: String) -> Bool {
        (try? FileInfo(at: "\(folder)/\(fileName)")) != nil
    }

    /// Writes the record into a node's folder. It may be lost in a power cut; then the files stay as they are.
    package func write(in folder: String) throws(SystemCallError) {
        var text = roster.map { "\(Self.rosterMark)\($0.text)\n" } ?? ""
        for (path, file) in files.sorted(on: \.key) where !path.contains("\n") {
            text += "\(file.source.text) \(file.content.text) \(path)\n"
        }
        try Posix.File.replace("\(folder)/\(Self.fileName)", with: Array(text.utf8), isDurable: false)
    }

    /// Whether the supervisor may replace the file: it is missing, or still as the supervisor has written it.
    ///
    /// - Parameter new: what is to be written. A file that has this content already loses nothing.
    package func mayReplace(_ path: String, in folder: String, by new: Fingerprint? = nil) throws(SystemCallError)
        -> Bool
    {
        // Never replace a file behind a symbolic link, which may lie outside the node's folder.
        var place = folder
        for part in path.split(separator: "/").dropLast() {
            place += "/\(part)"
            guard let info = try FileInfo.ifExists(at: place) else { return true }
            guard info.kind == .folder else { return false }
        }
        guard let info = try FileInfo.ifExists(at: "\(folder)/\(path)") else { return true }
        let present: Fingerprint
        if info.kind == .symbolicLink {
            present = Fingerprint(ofLinkTo: try Directory.linkTarget("\(folder)/\(path)"))
        } else if info.kind == .regular, info.sizeInBytes <= TemplateWalk.maxBytes {
            present = Fingerprint(of: try Posix.File.read("\(folder)/\(path)", limitInBytes: .max - 1))
        } else {
            return false
        }
        return present == files[path]?.content || present == new
    }
}

/// Tells contents of files apart: the first half of their SHA-256.
package struct Fingerprint: Hashable, Sendable {
    package let text: String

    package init(text: String) {
        self.text = text
    }

    package init(of contents: [UInt8]) {
        let digest = SHA256.hash(contents)
        text = String(UInt128(digest.word0) << 64 | UInt128(digest.word1), radix: 36)
    }

    /// Creates the fingerprint of a symbolic link, which differs from that of any file.
    init(ofLinkTo target: String) {
        text = "link-" + Fingerprint(of: Array(target.utf8)).text
    }
}
