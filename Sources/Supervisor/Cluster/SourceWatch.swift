import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import Posix

/// Notices when the user saves a file from which the nodes are made: one of the template, or one that a command names, such as
/// `../node.js`.
package struct SourceWatch {
    /// How long to wait after a change for further ones, since editors and compilers write several files in a row.
    private static let pause: Duration = .milliseconds(30)
    /// The most pauses in a row, since a program may write without end.
    private static let maxPauses = 20
    private static let maxDepth = 32
    private static let maxFiles = 10_000

    private let layout: Layout
    private let plan: ClusterPlan
    private let watch: FileWatch
    /// The watched files at the last check, by the names that messages use.
    private var files: [String: FileInfo] = [:]

    /// - Throws: if there is nothing to watch.
    package init(_ layout: Layout) throws(Failure) {
        self.layout = layout
        plan = try layout.loadPlan()
        watch = try reporting(FileWatch())
        files = try scan()
        if files.isEmpty {
            throw Failure(
                .failed,
                "there is no program to watch: the nodes run \(plan.worker.command.joined(separator: " ")), and there is "
                    + "no template in \(layout.path(of: plan.template))",
                advice: "Leave out --watch, or write a template with: supervisor init"
            )
        }
    }

    /// Readable when it is time for ``changes()``.
    package var descriptor: Int32 { watch.rawValue }

    /// Returns the names of the files that have changed since the last call.
    package mutating func changes() throws(Failure) -> [String] {
        if try reporting(watch.changes(where: isRelevant)).isEmpty { return [] }
        for _ in 0..<Self.maxPauses {
            _ = try reporting(watch.changes())
            guard try reporting(Readable.wait(for: [descriptor], until: MonotonicClock.now() + Self.pause)) else {
                break
            }
        }
        let now = try scan()
        defer { files = now }
        return now.filter { $0.value != files[$0.key] }.keys.sorted()
    }

    /// Returns the relevant files that exist now, and watches new folders.
    private func scan() throws(Failure) -> [String: FileInfo] {
        var found: [String: FileInfo] = [:]
        try reporting(read(layout.path(of: plan.template), as: "", level: 0, into: &found))
        for path in namedFiles {
            guard let info = try reporting(FileInfo.ifExists(at: path, followingLinks: true)) else { continue }
            try reporting(watch.addSaves(in: String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)])))
            if info.kind == .regular { found[path] = info }
        }
        return found
    }

    /// The files outside the nodes' folders that their commands name, such as `../node.js`.
    private var namedFiles: Set<String> {
        let commands = [plan.worker.command] + plan.overrides.values.compactMap(\.command)
        let paths = commands.joined().filter { $0.hasPrefix("../") || $0.hasPrefix("/") }
        return Set(paths.map { $0.hasPrefix("/") ? $0 : layout.path(of: String($0.dropFirst(3))) })
    }

    private func read(
        _ folder: String,
        as name: String,
        level: Int,
        into found: inout [String: FileInfo]
    ) throws(SystemCallError) {
        guard level < Self.maxDepth, try FileInfo.ifExists(at: folder, followingLinks: true)?.kind == .folder else {
            return
        }
        try watch.addSaves(in: folder)
        for entry in try Directory.list(folder) where isRelevant(entry) && found.count < Self.maxFiles {
            let path = name.isEmpty ? entry : "\(name)/\(entry)"
            guard !NodeTemplate.isWrittenByNodes(path),
                let info = try FileInfo.ifExists(at: "\(folder)/\(entry)", followingLinks: true)
            else { continue }
            switch info.kind {
            case .folder: try read("\(folder)/\(entry)", as: path, level: level + 1, into: &found)
            case .regular:
                if plan.original == nil || NodeTemplate.isCode(entry) || info.mode & 0o111 != 0 {
                    found[path] = info
                }
            case .symbolicLink, .special: continue
            }
        }
    }

    /// Whether a user may edit a file of this name, or a folder may have it. Editors, compilers and package managers leave
    /// others, and so does a running node: of the user's own node-1 only the program counts.
    private func isRelevant(_ name: String) -> Bool {
        if name.hasPrefix(".") || name.hasSuffix("~") || name == "node_modules" || name == "__pycache__" {
            return false
        }
        return plan.original == nil || NodeTemplate.isCode(name) || !name.contains(".")
    }
}
