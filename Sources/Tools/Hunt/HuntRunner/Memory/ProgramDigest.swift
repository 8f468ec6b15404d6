import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Hashing
import JSON
import Posix

/// A fingerprint of the program and its configuration. The hunt discards a saved ledger with a different fingerprint,
/// because its results belong to another version.
///
/// It goes by the contents of files, because each checkout in CI gives them new times.
struct ProgramDigest {
    /// Once so much has been read, the remaining files count by their size and time. The smallest are read first.
    private static let maxBytes: Int64 = 64 << 20

    private let parts: [(name: String, digest: String)]

    /// - Parameter processes: those of the running nodes, whose executables a start script may have chosen.
    init(_ setup: HuntSetup, processes: [Int]) {
        let layout = setup.layout
        let executables = processes.compactMap { try? Directory.linkTarget("/proc/\($0)/exe") }
        let own = [layout.configFile, layout.path(of: "hunt.yaml")]
        let files = Self.files(of: setup).union(executables).filter {
            !own.contains($0) && !$0.isWithin(layout.path(of: "hunt")) && !$0.isWithin(layout.stateFolder)
        }
        let known = setup.plan.known.map { StoryFile(namedInPlan: $0, in: layout).path }
        let root = ProjectSources.root(around: layout.directory)
        parts =
            [
                ("cluster.yaml or the number of nodes", String(setup.cluster.json.text().stableHash)),
                ("hunt.yaml", Self.digest(of: [own[1]], in: root)),
                ("the old version", String((setup.oldVersion?.command ?? []).joined(separator: "\n").stableHash)),
                ("the program", Self.digest(of: files, in: root)),
            ] + (known.isEmpty ? [] : [("a story in `known`", Self.digest(of: Set(known), in: root))])
    }

    /// The whole digest as one word.
    var word: String { String(String(json.text().stableHash, radix: 16).suffix(8)) }

    var json: JSONValue { parts.reduce([:]) { $0.adding($1.name, .string($1.digest)) } }

    /// Returns the name of a part that differs from the ``json`` of an earlier digest.
    func change(since earlier: FieldReader) throws(DocumentError) -> String? {
        for (name, digest) in parts where try earlier.optional(name, earlier.string) != digest { return name }
        return nil
    }

    /// Returns the templates, the files that commands name, and the `sources`. Without that key, these are the project's
    /// source files, its configuration files, and the files that git tracks. The saved output of a hunt is ignored.
    private static func files(of setup: HuntSetup) -> Set<String> {
        let (cluster, layout) = (setup.cluster, setup.layout)
        var tree = SourceTree()
        for template in cluster.templateFolders {
            tree.addTemplate(at: layout.path(of: template), isNode: cluster.original != nil, below: layout.directory)
        }
        for texts in cluster.allRoles.compactMap(\.sources) {
            tree.merge(SourceTree(SourcePatterns(texts, in: layout.directory)))
        }
        var files = Array(tree.files.keys)
        for template in cluster.templates where template.folder == nil {
            // The start of the first copy reports a list that cannot be read.
            let listed = (try? TemplateListing(template, in: layout))?.sources.map(\.value) ?? []
            files += listed.filter { FileKind.isCodeOrSettings($0) || File.beginsLikeProgram($0) }
        }
        if cluster.guessesSources {
            let project = ProjectSources(around: layout.directory)
            files += project.tree.files.keys.filter {
                project.tracked.contains($0) || [.code, .settings].contains(NameHint($0))
            }
        }
        let named = NamedPaths(of: cluster, in: layout)
        files += named.absolute.union(named.relative).filter { !$0.isWithin("/proc") && !$0.isWithin("/dev") }
        files += cluster.foundingMembers.flatMap(\.worker.environmentFiles).map { layout.path(of: $0) }
        let commands = cluster.foundingMembers.flatMap(\.program.command) + (setup.oldVersion?.command ?? [])
        let folders =
            (CurrentProcess.environment()["PATH"] ?? "").split(separator: ":") + [layout.path(of: "node-0")[...]]
        for word in Set(commands.flatMap { $0.split(whereSeparator: \.isWhitespace) }) where !word.hasPrefix("/dev/") {
            files += word.hasPrefix("/") ? [String(word)] : folders.map { "\($0)/\(word)" }
        }
        return Set(files.map(File.normalised))
    }

    /// Hashes the contents and names of files. A file inside the project is named by its relative path. A file outside
    /// is named only by its base name, so that moving the checkout or a temporary copy does not change the digest.
    private static func digest(of paths: Set<String>, in project: String) -> String {
        let files = Set(paths.map(Directory.resolved)).compactMap { path -> (path: String, info: FileInfo)? in
            guard let info = try? FileInfo(at: path), info.kind == .regular else { return nil }
            return (path, info)
        }
        var room = maxBytes
        var digests: Set<String> = []
        for (path, info) in files.sorted(on: { ($0.info.sizeInBytes, $0.path) }, by: <) {
            room -= info.sizeInBytes
            let bytes = room < 0 ? nil : try? File.read(path, limitInBytes: Int(maxBytes))
            let contents =
                bytes.map { SHA256.hash($0).description } ?? "\(info.sizeInBytes) \(info.modifiedMilliseconds)"
            let name = path.isBelow(project) ? String(path.dropFirst(project.count + 1)) : File.split(path).name
            digests.insert("\(name) \(contents)")
        }
        return String(digests.reduce(0) { $0 &+ $1.fingerprint })
    }
}
