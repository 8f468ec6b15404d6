import Basics
import Glibc
import Posix

/// The patterns of the `.gitignore` files that hold in a folder (gitignore(5)). They serve where git cannot be asked.
struct GitIgnore {
    private static let limitInBytes = 1 << 20

    private struct Pattern {
        /// The folder at which the pattern begins; nil for a bare name, which matches at any depth.
        let base: String?
        let glob: String
        let isNegated: Bool
        let needsFolder: Bool
    }

    private var patterns: [Pattern] = []

    init() {}

    /// Reads the user's global ignore file and the repository's `.git/info/exclude`. Both apply to the whole project.
    init(ofProject root: String) {
        let environment = CurrentProcess.environment()
        if let settings = environment["XDG_CONFIG_HOME"] ?? environment["HOME"].map({ "\($0)/.config" }) {
            read("\(settings)/git/ignore", for: root)
        }
        read("\(root)/.git/info/exclude", for: root)
    }

    /// Adds the patterns of a folder's own file.
    mutating func enter(_ folder: String) { read("\(folder)/.gitignore", for: folder) }

    private mutating func read(_ file: String, for folder: String) {
        // Git, too, goes on without a file that it cannot read.
        guard let bytes = try? File.read(file, limitInBytes: Self.limitInBytes) else { return }
        for var line in String(decoding: TextDecoder.decode(bytes), as: UTF8.self).split(whereSeparator: \.isNewline)
        where line.first != "#" {
            while line.last == " ", !line.hasSuffix("\\ ") { line.removeLast() }
            let (isNegated, needsFolder) = (line.first == "!", line.last == "/")
            line = line.dropFirst(isNegated ? 1 : 0).dropLast(needsFolder ? 1 : 0)
            let base = line.contains("/") ? folder : nil
            patterns.append(Pattern(base: base, glob: String(line), isNegated: isNegated, needsFolder: needsFolder))
        }
    }

    /// Whether git ignores a path, given that it does not ignore the folders above.
    func ignores(_ path: String, isFolder: Bool) -> Bool {
        let name = File.split(path).name
        let last = patterns.last { pattern in
            guard isFolder || !pattern.needsFolder else { return false }
            guard let base = pattern.base else { return fnmatch(pattern.glob, name, 0) == 0 }
            let parts = path.dropFirst(base.count).split(separator: "/")
            return Self.matches(pattern.glob.split(separator: "/")[...], parts[...])
        }
        return last?.isNegated == false
    }

    /// Whether the parts of a path match those of a pattern, in which `**` stands for any number of folders.
    static func matches(_ glob: ArraySlice<Substring>, _ parts: ArraySlice<Substring>) -> Bool {
        var (glob, parts) = (glob, parts)
        // On a mismatch, backtrack only to the most recent `**`. That finds every match, and avoids exponential time.
        var afterStars: (glob: ArraySlice<Substring>, parts: ArraySlice<Substring>)?
        while let part = parts.first {
            let pattern = glob.popFirst()
            if pattern == "**" {
                if glob.isEmpty { return true }
                afterStars = (glob, parts)
            } else if let pattern, fnmatch(String(pattern), String(part), 0) == 0 {
                parts.removeFirst()
            } else {
                guard let retry = afterStars else { return false }
                glob = retry.glob
                parts = retry.parts.dropFirst()
                afterStars = (glob, parts)
            }
        }
        return glob.isEmpty
    }
}
