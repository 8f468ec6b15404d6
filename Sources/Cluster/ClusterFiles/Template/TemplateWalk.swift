import ClusterConfig
import ControlAPI
import Glibc
import Posix

/// Reads a template's folder recursively. Follows symbolic links, so that templates can share files; those of a node stay
/// links, because programs such as npm's commands find their files by them.
struct TemplateWalk {
    private static let maxDepth = 32
    static let maxFiles = 10_000
    static let maxBytes = 256 << 20
    private static let ending = ".template"

    /// A file of the template, before it is read.
    struct Entry: Equatable, Sendable {
        let path: String
        let info: FileInfo
    }

    private let root: String
    /// Whether a node runs in the folder. Its log is not part of the template, and its files may come and go.
    let isNode: Bool
    /// The folder's name in the configuration, for error messages.
    private let name: String
    private(set) var entries: [Entry] = []
    private(set) var files: [TemplateFile] = []
    /// The folders, and the links that are not followed; each folder before its contents.
    private(set) var structure: [NodeFile] = []
    /// The permission bits by path in a node's folder.
    private(set) var modes: [String: UInt32] = [:]
    private var bytes = 0

    init(_ name: String, in layout: Layout) {
        root = layout.path(of: name)
        self.name = name
        isNode = name.split(separator: "/").last { $0 != "." } == "node-1"
    }

    func exists() throws(APIError) -> Bool {
        try reading { () throws(SystemCallError) in try FileInfo.ifExists(at: root, followingLinks: true) != nil }
    }

    /// Finds all files.
    mutating func list() throws(APIError) {
        let info = try reading { () throws(SystemCallError) in try FileInfo.ifExists(at: root, followingLinks: true) }
        guard info?.kind == .folder else {
            let what = info == nil ? "no such folder" : "not a folder"
            let advice =
                name == TemplatePlan.usualFolder
                ? "create one with: supervisor init" : "correct `template` in cluster.yaml"
            throw APIError(.configuration, "cannot read the template `\(name)`: \(what) at \(root); \(advice)")
        }
        try list(folder: "", level: 0)
    }

    /// Reads the files that were found.
    mutating func readAll() throws(APIError) {
        for entry in entries { try read(file: entry.path, mode: entry.info.mode) }
    }

    private mutating func list(folder: String, level: Int) throws(APIError) {
        guard level <= Self.maxDepth else {
            throw problem(
                folder,
                "folders are nested deeper than \(Self.maxDepth) levels; check for a symbolic link to a parent folder"
            )
        }
        let names = try reading { () throws(SystemCallError) in try Directory.list("\(root)/\(folder)") }
        for name in names where NameHint(name) != .litter {
            let path = folder.isEmpty ? name : "\(folder)/\(name)"
            if isNode, NodeTemplate.isLog(path) { continue }
            if let target = keptLink(at: path) {
                structure.append(NodeFile(path: path, contents: [], kind: .link(to: target)))
                continue
            }
            let info = try reading { () throws(SystemCallError) in
                isNode
                    ? try FileInfo.ifExists(at: "\(root)/\(path)", followingLinks: true)
                    : try FileInfo(at: "\(root)/\(path)", followingLinks: true)
            }
            guard let info else { continue }
            switch info.kind {
            case .folder:
                // Give the owner all rights to the folder, so that it can be filled and deleted.
                structure.append(NodeFile(path: path, contents: [], kind: .folder, mode: info.mode & 0o777 | 0o700))
                try list(folder: path, level: level + 1)
            case .regular: entries.append(Entry(path: path, info: info))
            case .special, .symbolicLink:
                if isNode { continue }
                throw problem(path, "expected a file or a folder, not a socket, pipe or device")
            }
            guard entries.count <= Self.maxFiles else {
                throw problem(path, "the template has more than \(Self.maxFiles) files")
            }
        }
    }

    /// Returns the target that a link has in the copy; nil if the path is no link, or each node needs a file of its own.
    private func keptLink(at path: String) -> String? {
        guard isNode, path != NodeTemplate.settingsFile, !NodeTemplate.isWrittenByNodes(path),
            !path.hasSuffix(Self.ending),
            let target = try? Directory.linkTarget("\(root)/\(path)")
        else { return nil }
        if leadsToOutsideData(path) { return nil }
        // An absolute path into the original would make the clones write there.
        guard target.hasPrefix("\(root)/") else { return target }
        return String(repeating: "../", count: path.count { $0 == "/" }) + target.dropFirst(root.count + 1)
    }

    /// Whether a link leaves the node's folder for something other than programs and modules. All clones, and those of
    /// `check`, would write to that one place.
    private func leadsToOutsideData(_ path: String) -> Bool {
        guard let place = try? Directory.canonicalPath("\(root)/\(path)"), let info = try? FileInfo(at: place),
            let inside = try? Directory.canonicalPath(root), !"\(place)/".hasPrefix("\(inside)/"),
            !NameHint.isInPackage(path)
        else { return false }
        return switch info.kind {
        case .regular: !FileKind.isCode(path, mode: info.mode)
        case .folder: !DependencyFolder.isVirtualEnvironment(place)
        case .special, .symbolicLink: false
        }
    }

    private mutating func read(file path: String, mode: UInt32) throws(APIError) {
        let contents: [UInt8]
        do throws(SystemCallError) {
            contents = try File.read("\(root)/\(path)", limitInBytes: Self.maxBytes)
        } catch {
            if isNode, error.code == ENOENT { return }
            throw unreadable(error)
        }
        bytes += contents.count
        let file = TemplateFile(path: path, contents: contents)
        files.append(file)
        guard bytes <= Self.maxBytes else {
            throw problem(path, "the template has more than \(Self.maxBytes >> 20) MiB")
        }
        modes[file.outputPath] = mode & 0o777 | (isNode ? 0 : 0o600)
    }

    private func problem(_ path: String, _ message: String) -> APIError {
        APIError(.configuration, "\(name)/\(path): \(message)")
    }

    private func reading<Result>(_ body: () throws(SystemCallError) -> Result) throws(APIError) -> Result {
        do {
            return try body()
        } catch {
            throw unreadable(error)
        }
    }

    private func unreadable(_ error: SystemCallError) -> APIError {
        APIError(.configuration, "cannot read the template `\(name)`: \(error)")
    }
}
