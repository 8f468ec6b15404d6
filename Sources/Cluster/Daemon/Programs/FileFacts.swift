import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Posix

/// Caches what scans learn about files. Most nodes run the same program, and most files stay the same between scans.
///
/// A file that cannot be read counts as absent: starting the node reports the error.
final class FileFacts {
    /// What a file names.
    struct Source {
        /// The program that `#!/usr/bin/env` looks up.
        var interpreter: String?
        var script: ScriptWords?
        var imports = Imports()
    }

    /// A larger file is known by its size and time, because hashing it would delay the start.
    private static let maxHashedBytes = 64 << 20
    private static let maxSourceBytes = 1 << 20
    private static let maxTreeEntries = 10_000
    private static let maxCachedFiles = 2 * ProjectSources.maxFiles
    private static let maxCachedPatterns = 64
    private static let toolFolders = ["/usr", "/bin", "/sbin", "/opt", "/nix", "/snap"]

    private let loop: EventLoop
    private var nodeFolder = ""
    /// The turn of the loop in which `infos`, `programs` and `trees` were filled.
    private var turn: Instant?
    private var infos: [String: FileInfo?] = [:]
    private var programs: [[String]: String?] = [:]
    private var trees: [String: [String]] = [:]
    private var named: [[String]: NamedSources] = [:]
    private var fingerprints: [String: (FileInfo, Fingerprint)] = [:]
    private var sources: [String: (FileInfo, Source)] = [:]

    init(_ loop: EventLoop) {
        self.loop = loop
    }

    func beginScan(ofNodeIn folder: String) {
        nodeFolder = folder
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

    func isFolder(_ path: String) -> Bool { info(of: path)?.kind == .folder }

    /// Whether a file was installed with the system or into a virtual environment, and is not the user's own work.
    ///
    /// - Parameter project: the cluster's directory, which containers often have below /usr/src or /opt.
    func isTool(_ path: String, besides project: String) -> Bool {
        let folder = File.split(path).folder
        guard folder.hasSuffix("bin") else { return false }
        return !path.isWithin(project) && Self.toolFolders.contains(where: path.isWithin)
            || info(of: "\(folder)/../pyvenv.cfg") != nil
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
    func input(at path: String, byContent: Bool, _ evidence: FileEvidence = []) -> ProgramInputs.Input? {
        guard let info = info(of: path), info.kind == .regular else { return nil }
        var fingerprint = fingerprints[path].flatMap { $0.0 == info ? $0.1 : nil }
        if fingerprint == nil {
            let isHashed = byContent && info.sizeInBytes <= Self.maxHashedBytes
            let content = isHashed ? try? File.read(path, limitInBytes: Self.maxHashedBytes) : nil
            fingerprint = Fingerprint(
                of: content ?? Array("\(path) \(info.sizeInBytes) \(info.modifiedMilliseconds)".utf8)
            )
            fingerprints[path] = fingerprint.map { (info, $0) }
        }
        return fingerprint.map {
            .init(state: .content($0), path: path, modifiedMilliseconds: info.modifiedMilliseconds, evidence: evidence)
        }
    }

    func text(of path: String) -> String? {
        guard let info = info(of: path), info.kind == .regular, info.sizeInBytes <= Self.maxSourceBytes else {
            return nil
        }
        return (try? File.read(path, limitInBytes: Self.maxSourceBytes)).flatMap {
            String(validating: $0, as: UTF8.self)
        }
    }

    func source(at path: String) -> Source {
        guard let info = info(of: path), info.mode & 0o111 != 0 || Imports.areRead(in: path) || path.hasSuffix(".sh")
        else { return Source() }
        if let (known, source) = sources[path], known == info { return source }
        var source = Source()
        if let text = text(of: path) {
            let line = text.hasPrefix("#!") ? ScriptWords(String(text.dropFirst(2).prefix { !$0.isNewline })) : nil
            let runner = line?.calls.last?.program ?? ""
            if !runner.isEmpty, !runner.contains("/") { source.interpreter = runner }
            let language = File.split(runner).name
            if path.hasSuffix(".sh") || ShellScript.shells.contains(language[...]) {
                source.script = ScriptWords(text)
            } else if path.hasSuffix(".go") {
                source.imports = Imports(inGo: text)
            } else {
                source.imports = Imports(in: text, isPython: path.hasSuffix(".py") || language.hasPrefix("python"))
            }
        }
        sources[path] = (info, source)
        return source
    }

    /// Returns the files that the key `sources` names.
    func files(matching patterns: [String], in directory: String) -> NamedSources {
        var found = named.removeValue(forKey: patterns + [directory]) ?? NamedSources()
        found.refresh(patterns, in: Layout(directory: directory), at: loop.now) { path in
            infos[path] = nil
            return input(at: path, byContent: true, .declared)
        }
        named[patterns + [directory]] = found
        return found
    }

    /// Returns the paths of the files below a folder, without hidden ones and those of nodes.
    func files(below root: String) -> [String] {
        if let known = trees[root] { return known }
        var (files, folders, count) = ([String](), [root], 0)
        while let folder = folders.popLast(), count < Self.maxTreeEntries {
            for name in (try? Directory.list(folder)) ?? [] where !name.hasPrefix(".") {
                count += 1
                if NameHint.isInPackage(name) || NameHint.doubtfulFolders.contains(name)
                    || NodeName.number(ofName: name) != nil
                {
                    continue
                }
                let path = "\(folder)/\(name)"
                // A name with an ending is taken for a file, which saves a call for each.
                if !name.contains("."), (try? FileInfo(at: path))?.kind == .folder {
                    folders.append(path)
                } else {
                    files.append(path)
                }
            }
        }
        trees[root] = files
        return files
    }
}
