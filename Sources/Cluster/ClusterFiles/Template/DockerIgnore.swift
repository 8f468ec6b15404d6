import Basics
import Glibc
import Posix

/// The patterns of a `.dockerignore` file (Docker's manual, "Build context").
///
/// Unlike in `.gitignore`, every pattern begins at the file's folder, and `!` can bring a file back although its folder
/// is ignored.
package struct DockerIgnore {
    package static let fileName = ".dockerignore"
    private static let limitInBytes = 1 << 20

    private struct Pattern {
        let parts: [Substring]
        let isException: Bool
        /// The last part, which rules out most paths at little cost.
        let lastPart: String
    }

    private let folder: String
    private var patterns: [Pattern] = []

    /// Reads the file at an absolute path. A missing file has no patterns.
    init(at path: String) throws(SystemCallError) {
        let exists = try FileInfo.ifExists(at: path, followingLinks: true) != nil
        self.init(exists ? try File.read(path, limitInBytes: Self.limitInBytes) : [], in: File.split(path).folder)
    }

    package init(_ contents: [UInt8], in folder: String) {
        self.folder = folder
        let text = String(decoding: TextDecoder.decode(contents), as: UTF8.self)
        for line in text.split(whereSeparator: \.isNewline) where line.first != "#" {
            let trimmed = Self.trimmed(line)
            let isException = trimmed.first == "!"
            let glob = Self.trimmed(trimmed.dropFirst(isException ? 1 : 0))
            let parts = File.normalised("/\(glob)").split(separator: "/").flatMap(Self.withWholeWildcard)
            guard let last = parts.last else { continue }
            patterns.append(Pattern(parts: parts, isException: isException, lastPart: String(last)))
        }
    }

    /// Returns whether Docker leaves out an absolute path. The last pattern that matches it, or a folder above it, decides.
    package func ignores(_ path: String) -> Bool {
        let parts = parts(of: path)
        let names = parts.map(String.init)
        let last = patterns.last { pattern in
            names.indices.contains { index in
                fnmatch(pattern.lastPart, names[index], 0) == 0
                    && GitIgnore.matches(pattern.parts[...], parts[...index])
            }
        }
        return last?.isException == false
    }

    /// Returns whether an exception may bring back something in an ignored folder.
    func hasException(below path: String) -> Bool {
        let parts = parts(of: path)
        return patterns.filter(\.isException).contains { pattern in
            let start = pattern.parts.prefix(parts.count)
            return start.contains("**") || pattern.parts.count > parts.count && GitIgnore.matches(start, parts[...])
        }
    }

    private func parts(of path: String) -> [Substring] {
        path.isBelow(folder) ? path.dropFirst(folder.count).split(separator: "/") : []
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var rest = text.drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return rest
    }

    /// Turns `**.log`, which matches at any depth, into `**` and `*.log`.
    private static func withWholeWildcard(_ part: Substring) -> [Substring] {
        part.hasPrefix("**") && part.count > 2 ? ["**", part.dropFirst()] : [part]
    }
}
