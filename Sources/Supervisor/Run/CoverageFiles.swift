import Basics
import ClusterConfig
import ClusterFiles
import Copies
import JSON
import Posix
import Supervision

/// Brings the coverage data that nodes have written in a copy to where their tools look for it.
///
/// A tool names a place in the user's directory, as in `GOCOVERDIR=$PWD/cover`, and the copy redirects that path like any
/// other. The known tools give each process a file of its own, so no file of the user's has to be replaced.
struct CoverageFiles {
    /// The beginnings and ends of the names that coverage.py, Go, Node and LLVM use.
    private static let names = [
        (".coverage.", ""), ("covmeta.", ""), ("covcounters.", ""), ("coverage-", ".json"), ("", ".profraw"),
    ]
    private static let pythonName = ".coverage"
    private static let maxNodeFileBytes = 256 << 20
    /// Renames the sources in files of coverage.py, which are databases of SQLite. Whoever has such files has Python.
    private static let renamingScript = """
        import json, sqlite3, sys
        for path in sys.argv[2:]:
            with sqlite3.connect(path) as data:
                data.executemany("UPDATE OR IGNORE file SET path = replace(path, ?, ?)", json.loads(sys.argv[1]))
        """

    private let mesh: TemporaryMesh
    private let original: Layout
    /// The user's plan, which names the folders from which the nodes get their files.
    private let plan: ClusterPlan

    init(of mesh: TemporaryMesh, for original: Layout, by plan: ClusterPlan) {
        self.mesh = mesh
        self.original = original
        self.plan = plan
    }

    /// Copies the files of the known tools. Call this when the nodes have stopped.
    ///
    /// - Returns: notes on the data that does not arrive.
    func deliver() -> [String] {
        let written = mesh.enclosure.originals.flatMap { mesh.files(in: mesh.enclosure.mirror + $0) }.filter(isWritten)
        var notes: [String] = []
        var others = filesInPrivateFolders
        var ofPython: [String] = []
        for (path, _) in written {
            guard let target = target(of: path) else {
                others.append(usersPath(of: path))
                continue
            }
            do {
                try deliver(path, to: target)
                if File.split(target).name.hasPrefix(Self.pythonName) { ofPython.append(target) }
            } catch {
                notes.append("cannot deliver the coverage data \(target): \(error)")
            }
        }
        if !ofPython.isEmpty, !renameSources(in: ofPython) {
            notes.append(
                "the coverage data \(ReadableText.few(ofPython)) names the sources in the copy, because python3 could "
                    + "not change it; map them to yours in the section [paths] of .coveragerc"
            )
        }
        return notes + loss(of: others)
    }

    /// The beginnings of the paths in the copy, each with its replacement. Python and Node name sources by their paths.
    private var renamings: [(old: String, new: String)] {
        // Without a list of the nodes, their sources keep the name of a node's folder.
        let nodes = (try? mesh.layout.nodesWithFolders()) ?? []
        return nodes.flatMap(renamings) + [(mesh.enclosure.mirror, "")]
    }

    private func renamings(inNode name: NodeName) -> [(old: String, new: String)] {
        let folder = mesh.layout.nodePath(name)
        let template = plan.node(name).template
        if let source = template.folder { return [(folder + "/", original.path(of: source) + "/")] }
        // If the list can no longer be read, the sources keep the name of the node's folder.
        let sources = (try? TemplateListing(template, in: original))?.sources.filter { $0.key.hasSuffix(".py") } ?? [:]
        // One pair serves all files of a subfolder. The longest path comes first, because it may begin with another.
        let pairs = sources.map { path, source in
            let (old, new) = (File.split("\(folder)/\(path)"), File.split(source))
            return old.name == new.name && path.contains("/")
                ? [old.folder + "/", new.folder + "/"] : ["\(folder)/\(path)", source]
        }
        return Set(pairs).sorted(on: \.[0].count, by: >).map { ($0[0], $0[1]) }
    }

    private func renameSources(in files: [String]) -> Bool {
        let pairs = JSONValue.array(renamings.map { [.string($0.old), .string($0.new)] }).text()
        let request = SpawnRequest(
            command: "python3",
            arguments: ["-IS", "-c", Self.renamingScript, pairs] + files,
            environment: CurrentProcess.environment()
        )
        return (try? request.spawn().waitForEnd()) == .ended(.code(0))
    }

    private func usersPath(of path: String) -> String { String(path.dropFirst(mesh.enclosure.mirror.count)) }

    /// Whether a file is not merely the copy of the user's, which has the same time.
    private func isWritten(_ path: String, _ info: FileInfo) -> Bool {
        (try? FileInfo(at: usersPath(of: path)))?.modifiedMilliseconds != info.modifiedMilliseconds
    }

    /// Returns nil for a file that is no coverage data. A node's folder is the user's own node, so its data goes into the
    /// cluster's directory.
    private func target(of path: String) -> String? {
        var (folder, name) = File.split(usersPath(of: path))
        let isShared = name == Self.pythonName || name == "default.profraw"
        guard isShared || Self.names.contains(where: { name.hasPrefix($0) && name.hasSuffix($1) }) else { return nil }
        let steps =
            folder.isBelow(original.directory) ? folder.dropFirst(original.directory.count).split(separator: "/") : []
        if let first = steps.first, CopyContents.isClustersOwn(String(first)) {
            folder = ([original.directory[...]] + steps.dropFirst()).joined(separator: "/")
        }
        let mark = String(UInt64.random(in: .min ... .max), radix: 36)
        if isShared { name = name == Self.pythonName ? "\(name).\(mark)" : "\(mark).profraw" }
        return "\(folder)/\(name)"
    }

    private func deliver(_ path: String, to target: String) throws(SystemCallError) {
        // Go's description of a program is named after its contents, so an earlier one is the same.
        if File.split(target).name.hasPrefix("covmeta."), try FileInfo.ifExists(at: target) != nil { return }
        try Directory.createParents(of: target)
        guard path.hasSuffix(".json") else { return try File.copy(path, to: target) }
        let text = String(decoding: try File.read(path, limitInBytes: Self.maxNodeFileBytes), as: UTF8.self)
        let renamed = renamings.reduce(text) { text, renaming in
            var (done, rest) = ("", text[...])
            while let (before, after) = rest.cut(at: renaming.old) {
                done += before + renaming.new
                rest = after
            }
            return done + rest
        }
        try File.create(target, with: Array(renamed.utf8))
    }

    /// The files in the nodes' private /tmp and its like, by the paths that the nodes know.
    private var filesInPrivateFolders: [String] {
        guard let seal = mesh.enclosure.seal else { return [] }
        let paths = seal.replacements.flatMap { shared, own in
            mesh.files(in: own).map { shared + $0.path.dropFirst(own.count) }
        }
        return paths.filter { !seal.isReadOnly($0) }
    }

    /// Returns a note for each variable of the user's that names a place where nodes have written one of these files.
    private func loss(of paths: [String]) -> [String] {
        let configuration = mesh.plan.yaml
        return CurrentProcess.environment().sorted(on: \.key).compactMap { name, value in
            // Variables such as PWD name the whole directory, and cluster.yaml names the nodes' ordinary data.
            guard value.hasPrefix("/"), !["PWD", "OLDPWD"].contains(name), !configuration[...].has(value) else {
                return nil
            }
            let place = Directory.resolved(value)
            guard !original.directory.isWithin(place), mesh.enclosure.seal?.replacements[place] == nil,
                let path = paths.first(where: { $0.hasPrefix(place) && !$0[...].has("/__pycache__/") })
            else { return nil }
            return "\(path) is lost, because the nodes have written it in the temporary cluster\n"
                + "To get it, let \(name) lead into a folder that cluster.yaml opens, as in: allow_outside: [./results]"
        }
    }
}
