import Basics
import ClusterConfig
import Posix
import YAML

/// The file that `init --from` translates, and the files around it. Paths are absolute unless a name says otherwise.
struct DraftInput {
    /// The most services or processes of a file.
    static let maxRoles = 100

    let path: String
    let contents: [UInt8]
    let clusterDirectory: String
    /// Returns nil for anything but a readable file.
    let read: (String) -> [UInt8]?
    let exists: (String) -> Bool
    /// Returns the project's files that a template would copy, by their paths in a node's folder.
    var copiedFiles: ([TemplateEntry]) -> [String: String] = { _ in [:] }

    var name: String { File.split(path).name }
    var folder: String { File.split(path).folder }
    var dotEnvPath: String { File.absolutePath(of: ".env", in: folder) }
    var isProcfile: Bool {
        name.lowercased().contains("procfile") && !name.hasSuffix(".yaml") && !name.hasSuffix(".yml")
    }

    func hasNeighbour(_ name: String) -> Bool { exists(File.absolutePath(of: name, in: folder)) }

    func isInProject(_ path: String) -> Bool { path.isWithin(folder) || path.isWithin(clusterDirectory) }

    func isFolder(_ path: String) -> Bool { exists(path) && read(path) == nil && exists("\(path)/.") }

    func draft() throws(YAMLError) -> Draft {
        isProcfile ? try Procfile(self).draft : try ComposeFile(self).draft
    }

    /// Returns the variables in a file such as `.env`, or none if it is missing.
    func variables(in path: String) -> [String: String] { DotEnv(read(path) ?? []).values }

    /// Returns the variables of `.env` as an `env_file` has them, together with the given ones.
    func expandedDotEnv(over variables: [String: String]) throws(YAMLError) -> [String: String] {
        do {
            return try EnvironmentFile(read(dotEnvPath) ?? [], path: ".env", variables: variables).known
        } catch {
            throw YAMLError("\(error)", at: .start)
        }
    }

    /// Returns a path as cluster.yaml names it.
    func rebased(_ path: String) -> String { path.relative(to: clusterDirectory) }

    /// Returns the part of a path that follows a folder which contains it, or `.` for the folder itself.
    static func relativePath(below folder: String, of path: String) -> String {
        path == folder ? "." : String(path.dropFirst(folder.count).drop { $0 == "/" })
    }

    /// Returns the lines of a file without the blanks around them.
    static func lines(of contents: [UInt8]) -> [String] {
        TextDecoder.decode(contents).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            var line = String(decoding: $0, as: UTF8.self).drop(while: \.isWhitespace)
            while line.last?.isWhitespace == true { line.removeLast() }
            return String(line)
        }
    }
}
