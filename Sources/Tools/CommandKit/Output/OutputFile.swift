import ClusterConfig
import ClusterFiles
import Glibc
import Posix

/// A path that the user has told a command to write. It is checked before the work begins.
///
/// It never replaces a file of a cluster. Links are followed, and pipes and devices get the bytes as from a shell's `>`.
package struct OutputFile {
    /// The path as the user has typed it.
    package let path: String
    /// What is there now; nil if nothing is.
    package let existing: FileInfo?
    private let target: String

    /// - Parameter layout: the cluster of the command, which need not exist.
    package init(_ path: String, beside layout: Layout) throws(Failure) {
        if path.isEmpty { throw Failure(.usage, "the name of the file to write is empty") }
        self.path = path
        target = Directory.resolved(path)
        existing = try reporting(FileInfo.ifExists(at: path, followingLinks: true))
        if existing?.kind == .folder || path.hasSuffix("/") {
            throw Failure(.failed, "\(path) is a folder", advice: "Name a file in it")
        }
        if let purpose = purpose(in: layout) {
            throw Failure(
                .usage,
                "refusing to write to \(path), because it is \(purpose)",
                advice: "Choose another file"
            )
        }
        let folder = File.split(target).folder
        if !isStream, try reporting(FileInfo.ifExists(at: folder))?.kind != .folder {
            throw Failure(.failed, "there is no folder \(folder) to save \(path) in", advice: "Create it first")
        }
        for place in (existing == nil ? [] : [path]) + (isStream ? [] : [folder]) where access(place, W_OK) != 0 {
            throw Failure(.failed, "cannot save \(path): \(SystemCallError("write to", place))")
        }
    }

    /// Writes the bytes. If the disk is full, what a regular file held before stays.
    ///
    /// - Parameter mode: the permissions of a regular file.
    package func write(_ bytes: [UInt8], mode: UInt32) throws(Failure) {
        guard isStream else { return try reporting(File.replace(target, with: bytes, mode: mode)) }
        do throws(SystemCallError) {
            let file =
                if let descriptor { try FileDescriptor.duplicate(of: descriptor, atLeast: 0) } else {
                    try File.open(path, .writingThrough)
                }
            try file.writeAll(bytes)
        } catch {
            throw Failure(error.about(path))
        }
    }

    /// Whether the bytes go to whatever is there, instead of replacing it.
    package var isStream: Bool { existing?.kind == .special || descriptor != nil }

    /// The descriptor of this process that the path stands for, as /dev/stdout does. Replacing its file would cut off
    /// whatever else is written there.
    private var descriptor: Int32? {
        guard let existing else { return nil }
        let (folder, name) = File.split(path)
        let named = ["/dev/fd", "/proc/self/fd"].contains(folder) ? Int32(name) : nil
        return named
            ?? [STDOUT_FILENO, STDERR_FILENO].first {
                (try? FileInfo(at: "/proc/self/fd/\($0)", followingLinks: true))?.identity == existing.identity
            }
    }

    /// Returns what the file is to a cluster; nil if it is none of its files.
    private func purpose(in layout: Layout) -> String? {
        let (folder, name) = File.split(target)
        let names = [name, File.split(path).name]
        if names.contains(where: ["cluster.yaml", "hunt.yaml"].contains)
            || target == Directory.resolved(layout.configFile)
        {
            return "a configuration file of a cluster"
        }
        if names.contains(where: { $0.hasSuffix(".story") }) { return "a story of the hunt" }
        if folder.split(separator: "/").contains(".supervisor") { return "inside a .supervisor folder" }
        guard let existing, existing.kind == .regular else { return nil }
        // `hunt again` saves further evidence for 1.story as 1.2.html.
        let stems = [name.dropLast(".html".count), name.prefix { $0 != "." }]
        if name.hasSuffix(".html") || name.hasSuffix(".json"),
            stems.contains(where: { Self.exists("\(folder)/\($0).story") })
        {
            return "a file that the hunt saved for a story"
        }
        if Self.isInNode(folder) || target.isWithin(Directory.resolved(layout.nodePath(.first))) {
            return "a file of a node"
        }
        // A configuration with mistakes names no files.
        let plan = (try? ClusterPlan.load(layout)) ?? ClusterPlan()
        if plan.templateFolders.contains(where: { target.isWithin(Directory.resolved(layout.path(of: $0))) }) {
            return "a file of the nodes' template"
        }
        if NamedPaths(of: plan, in: layout).contains(target) { return "named in the cluster's configuration" }
        return FileKind.isCode(name) || name == ".env" || File.beginsLikeProgram(target)
            ? "probably part of a program (its code, executable or settings)" : nil
    }

    /// Returns whether the folder is in a node's folder, judged by its marker files. A hand-made node-1 may lack them.
    private static func isInNode(_ folder: String) -> Bool {
        [NodeTemplate.idFile, NodeTemplate.filesRecord].contains { exists("\(folder)/\($0)") }
            || folder != "/" && isInNode(File.split(folder).folder)
    }

    private static func exists(_ path: String) -> Bool { (try? FileInfo(at: path)) != nil }
}
