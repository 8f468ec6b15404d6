import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Planning
import Posix
import Supervision

/// Caches what scans learn about files. Most nodes run the same program, and most files stay the same between scans.
///
/// A file that cannot be read counts as absent: starting the node reports the error.
final class FileFacts {
    typealias Listing = (paths: [String], isComplete: Bool)

    /// The modules, programs and files that a file refers to.
    struct References {
        /// The program that `#!/usr/bin/env` looks up.
        var interpreter: String?
        var script: ScriptWords?
        var imports: Imports?
    }

    /// A larger file is known by its size and time, because hashing it would delay the start.
    private static let maxHashedBytes = 64 << 20
    private static let maxSourceBytes = 1 << 20
    private static let maxTreeEntries = 10_000
    private static let maxCachedFiles = 2 * SourceTree.maxFiles
    private static let maxCachedPatterns = 64
    private static let toolFolders = ["/usr", "/bin", "/sbin", "/opt", "/nix", "/snap"]

    /// The cluster's paths as of the latest scan. Its directory may be moved between scans.
    private(set) var layout: Layout
    private let loop: EventLoop
    private var nodeFolder = ""
    /// The turn of the loop in which `infos`, `programs` and `trees` were filled.
    private var turn: Instant?
    private var infos: [String: FileInfo?] = [:]
    private var programs: [[String]: String?] = [:]
    private var trees: [String: Listing] = [:]
    private var named: [[String]: DeclaredSources] = [:]
    private var fingerprints: [String: (info: FileInfo, value: Fingerprint)] = [:]
    private var sources: [String: (FileInfo, References)] = [:]

    init(_ layout: Layout, _ loop: EventLoop) {
        self.layout = layout
        self.loop = loop
    }

    func beginScan(of node: NodeName, in directory: String) {
        layout = Layout(directory: directory)
        nodeFolder = layout.nodePath(node)
        guard exchange(&turn, with: loop.now) != loop.now else { return }
        infos = [:]
        programs = [:]
        trees = [:]
        if named.count > Self.maxCachedPatterns { named = [:] }
        if fingerprints.count > Self.maxCachedFiles { fingerprints = [:] }
        if sources.count > Self.maxCachedFiles { sources = [:] }
    }

    func info(of path: String) -> FileInfo? {
        // An update may have written a file in the node's folder earlier in this turn.
        if path.utf8.starts(with: nodeFolder.utf8) { return try? FileInfo(at: path, followingLinks: true) }
        if let known = infos[path] { return known }
        let info = try? FileInfo(at: path, followingLinks: true)
        infos[path] = .some(info)
        return info
    }

    /// Drops the cached metadata of a file, because a listing later in this turn may have seen a newer version.
    func forgetInfo(of path: String) { infos[path] = nil }

    func isFolder(_ path: String) -> Bool { info(of: path)?.kind == .folder }

    /// Whether a file was installed with the system or into a virtual environment, and is not the user's own work.
    /// The cluster's directory is excepted, because containers often have it below /usr/src or /opt.
    func isTool(_ path: String) -> Bool {
        let folder = File.split(path).folder
        guard folder.hasSuffix("bin") else { return false }
        return !path.isWithin(layout.directory) && Self.toolFolders.contains(where: path.isWithin)
            || info(of: "\(folder)/../\(DependencyFolder.environmentMark)") != nil
    }

    /// Returns the file that a PATH has for a name, so that `/bin` and `/usr/bin` give the same.
    func path(of name: String, in searchPath: String) -> String? {
        if let known = programs[[name, searchPath]] { return known }
        let found = WorkerProgram.path(of: name, in: searchPath).map {
            "\(Directory.resolved(File.split($0).folder))/\(name)"
        }
        programs[[name, searchPath]] = .some(found)
        return found
    }

    /// - Parameter byContent: whether a file that was written again with the same bytes counts as unchanged.
    func input(at path: String, byContent: Bool = true, _ evidence: FileEvidence = []) -> ProgramInputs.Input? {
        guard let info = info(of: path), info.kind == .regular else { return nil }
        if fingerprints[path]?.info != info {
            let isHashed = byContent && info.sizeInBytes <= Self.maxHashedBytes
            let content = isHashed ? try? File.read(path, limitInBytes: Self.maxHashedBytes) : nil
            let bytes = content ?? Array("\(path) \(info.sizeInBytes) \(info.modifiedMilliseconds)".utf8)
            fingerprints[path] = (info, Fingerprint(of: bytes))
        }
        return fingerprints[path].map {
            .init(state: .content($1), path: path, modifiedMilliseconds: $0.modifiedMilliseconds, evidence: evidence)
        }
    }

    func text(of path: String) -> String? {
        guard let info = info(of: path), info.kind == .regular, info.sizeInBytes <= Self.maxSourceBytes,
            let bytes = try? File.read(path, limitInBytes: Self.maxSourceBytes)
        else { return nil }
        return String(validating: bytes, as: UTF8.self)
    }

    func references(in path: String) -> References {
        guard let info = info(of: path), info.mode & 0o111 != 0 || Imports.areRead(in: path) || path.hasSuffix(".sh")
        else { return References() }
        if let (known, source) = sources[path], known == info { return source }
        var source = References()
        if let text = text(of: path) {
            let line = text.hasPrefix("#!") ? ScriptWords(String(text.dropFirst(2).prefix { !$0.isNewline })) : nil
            let runner = line?.calls.last?.program ?? ""
            if !runner.isEmpty, !runner.contains("/") { source.interpreter = runner }
            let language = File.split(runner).name
            if path.hasSuffix(".sh") || ShellScript.shells.contains(language[...]) {
                source.script = ScriptWords(text)
            } else {
                source.imports = Imports(in: text, of: path, runBy: language)
            }
        }
        sources[path] = (info, source)
        return source
    }

    /// Returns the files that patterns such as those of `sources` name.
    func files(matching patterns: [String]) -> DeclaredSources {
        let key = patterns + [layout.directory]
        var found = named.removeValue(forKey: key) ?? DeclaredSources()
        found.refresh(patterns, at: loop.now, self)
        named[key] = found
        return found
    }

    /// Lists the files below a folder, without hidden ones and those of nodes. Gives up after ``maxTreeEntries``.
    func files(below root: String) -> Listing {
        if let known = trees[root] { return known }
        var (files, folders, count) = ([String](), [root], 0)
        while count < Self.maxTreeEntries, let folder = folders.popLast() {
            let names = ((try? Directory.list(folder)) ?? []).filter { !$0.hasPrefix(".") }
            count += names.count
            for name in names where !NameHint.mayBeForeign(folder: name) && NodeName(text: name) == nil {
                let path = "\(folder)/\(name)"
                // A name with an ending is taken for a file, which saves a call for each.
                let isFolder = !name.contains(".") && (try? FileInfo(at: path))?.kind == .folder
                if isFolder { folders.append(path) } else { files.append(path) }
            }
        }
        let listing = (paths: files, isComplete: folders.isEmpty)
        trees[root] = listing
        return listing
    }
}
