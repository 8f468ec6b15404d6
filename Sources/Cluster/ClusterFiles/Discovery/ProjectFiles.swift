import ClusterConfig
import Posix

/// Recognises a project of the user's own by the names of its files, so that nobody takes the built-in node for it.
enum ProjectFiles {
    /// The files that say how to build or start a program, the most telling first.
    private static let descriptions = [
        "compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", "Procfile", "Dockerfile",
        "package.json", "go.mod", "Cargo.toml", "pyproject.toml", "pom.xml", "build.gradle", "build.gradle.kts",
        "mix.exs", "Gemfile", "CMakeLists.txt",
    ]
    /// What people call the main file of a server, without its ending.
    private static let mainNames: Set<String> = ["app", "index", "main", "node", "peer", "server"]
    /// The endings of source files, with the interpreter if there is one.
    private static let languages: [Substring: String?] = [
        "py": "python3", "js": "node", "mjs": "node", "cjs": "node", "rb": "ruby", "ts": nil, "go": nil, "rs": nil,
        "java": nil, "cpp": nil,
    ]
    /// The most folders that are searched; each of them delays `up`.
    private static let maxFolders = 50
    /// The size of the largest folder that is listed, as `stat` gives it. A larger one holds data.
    private static let maxFolderBytes = 64 << 10
    /// How much of a compose file is read to see whether `supervisor export` has written it.
    private static let maxComposeBytes = 1 << 20

    /// Returns a sentence that names the project's files and the way to run it; nil if there are none.
    ///
    /// - Parameters:
    ///   - names: the entries of the cluster's directory.
    ///   - folders: those of them that may hold a program.
    static func note(in layout: Layout, names: [String], folders: [String]) -> String? {
        let places: [(prefix: String, names: [String])] =
            [(prefix: "", names: names)] + folders.prefix(maxFolders).map { ("\($0)/", list(layout.path(of: $0))) }
        let description = places.lazy.flatMap { place in
            descriptions.filter(place.names.contains).map { place.prefix + $0 }
        }
        .first { !isExport(layout.path(of: $0)) }
        let source = places.lazy.flatMap { place in place.names.filter(isMain).map { place.prefix + $0 } }.first
        let found = [description, source].compactMap(\.self)
        if found.isEmpty { return nil }
        let command = source.flatMap(command) ?? "PROGRAM, ARGUMENT"
        return
            "the nodes run the built-in program, not your project (\(found.joined(separator: " and "))). To run your "
            + "program, delete any existing nodes with `supervisor down`, and write "
            + "`worker: {command: [\(command)]}` into cluster.yaml"
    }

    private static func isMain(_ name: String) -> Bool {
        let parts = name.split(separator: ".")
        return parts.count == 2 && mainNames.contains(parts[0].lowercased()) && languages[parts[1]] != nil
    }

    /// Returns the items of the command that runs a script from a node's folder; nil for a file that has to be compiled.
    private static func command(for source: String) -> String? {
        guard let ending = source.split(separator: ".").last, case let interpreter?? = languages[ending] else {
            return nil
        }
        return "\(interpreter), \(YAMLText.scalar("../\(source)"))"
    }

    /// A folder that cannot be read has no program that the user could mean.
    private static func list(_ folder: String) -> [String] {
        guard let info = try? FileInfo(at: folder), info.sizeInBytes <= maxFolderBytes else { return [] }
        return (try? Directory.list(folder)) ?? []
    }

    /// Whether the file runs the built-in node, too. One that cannot be read counts as the user's own.
    private static func isExport(_ path: String) -> Bool {
        guard File.split(path).name.contains("compose."),
            (try? FileInfo(at: path, followingLinks: true))?.kind == .regular,
            let bytes = try? File.read(path, limitInBytes: maxComposeBytes)
        else { return false }
        return bytes.starts(with: "# The cluster \"".utf8)
    }
}
