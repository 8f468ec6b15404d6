import Basics
import Posix

/// The patterns of a `.dockerignore` file (Docker's manual, "Build context").
///
/// Unlike in `.gitignore`, every pattern begins at the build context, and `!` can bring a file back although its folder
/// is ignored.
package struct DockerIgnore {
    package static let fileName = ".dockerignore"
    private static let limitInBytes = 1 << 20

    private let context: String
    /// The absolute path of the ignore file; empty if the caller passed the contents directly.
    private(set) var path = ""
    private var rules: [(pattern: DockerPattern, isException: Bool)] = []

    /// Reads the ignore file of the template entry `"!FILE"` or `"!FILE:CONTEXT"`. Returns nil for any other exclusion.
    ///
    /// The patterns are relative to CONTEXT, which defaults to the folder of FILE. A missing file has no patterns.
    init?(namedBy exclusion: String, in layout: Layout) throws(SystemCallError) {
        guard let (file, context) = Self.paths(in: exclusion) else { return nil }
        let path = File.normalised(layout.path(of: file))
        let exists = try FileInfo.ifExists(at: path, followingLinks: true) != nil
        self.init(
            exists ? try File.read(path, limitInBytes: Self.limitInBytes) : [],
            in: context.map { File.normalised(layout.path(of: $0)) } ?? File.split(path).folder
        )
        self.path = path
    }

    private static func paths(in exclusion: String) -> (file: String, context: String?)? {
        if exclusion.hasSuffix(fileName) { return (exclusion, nil) }
        guard let colon = exclusion.lastIndex(of: ":"), exclusion[..<colon].hasSuffix(fileName) else { return nil }
        return (String(exclusion[..<colon]), String(exclusion[colon...].dropFirst()))
    }

    package init(_ contents: [UInt8], in context: String) {
        self.context = context
        let text = String(decoding: TextDecoder.decode(contents), as: UTF8.self)
        for line in text.split(whereSeparator: \.isNewline) where line.first != "#" {
            let trimmed = Self.trimmed(line)
            let isException = trimmed.first == "!"
            let glob = Self.trimmed(trimmed.dropFirst(isException ? 1 : 0))
            let pattern = relativePath(of: File.normalised("\(context)/\(glob)"))
            if !pattern.isEmpty { rules.append((DockerPattern(pattern), isException)) }
        }
    }

    /// Returns whether Docker leaves out an absolute path. The last pattern that matches it, or a folder above it, decides.
    package func ignores(_ path: String) -> Bool {
        let path = relativePath(of: path)
        return !path.isEmpty && rules.last { $0.pattern.matchesPathOrParent(path) }?.isException == false
    }

    /// Returns whether an exception may bring back something in an ignored folder.
    package func hasException(below folder: String) -> Bool {
        let start = relativePath(of: folder) + ["/"]
        return rules.contains { $0.isException && $0.pattern.mayMatchPath(beginningWith: start) }
    }

    /// Returns the part of a path that follows the context; nothing for a path outside of it.
    private func relativePath(of path: String) -> [Unicode.Scalar] {
        guard path.isBelow(context) else { return [] }
        return Array(path.unicodeScalars.dropFirst(context.unicodeScalars.count).drop { $0 == "/" })
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var rest = text.drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return rest
    }
}
