import Basics
import Posix

/// The key `sources`: paths and patterns, relative to the cluster's directory. The last one that matches a file decides.
package struct SourcePatterns {
    private struct Pattern {
        let text: String
        let isExclusion: Bool
        /// The part before the first wildcard, as an absolute path; nil for a name that is excluded everywhere.
        let base: String?
        let rest: [Substring]

        init(_ text: String, in directory: String) {
            self.text = text
            isExclusion = text.hasPrefix("!")
            let glob = text.dropFirst(isExclusion ? 1 : 0)
            let parts = glob.split(separator: "/")
            let fixed = parts.prefix { !$0.contains { "*?[\\".contains($0) } }
            let isName = parts.count == 1 && !glob.hasPrefix("/") && ![".", ".."].contains(parts[0])
            if isName, isExclusion || fixed.isEmpty {
                base = isExclusion ? nil : directory
                rest = ["**"] + parts
            } else {
                base = File.normalised("\(glob.hasPrefix("/") ? "" : directory)/\(fixed.joined(separator: "/"))")
                rest = Array(parts.dropFirst(fixed.count))
            }
        }

        /// Whether the pattern names the path, or a folder above it.
        ///
        /// - Parameter top: the folder below which a pattern without a base applies.
        func matches(_ path: String, below top: String) -> Bool {
            let base = base ?? top
            guard path.isWithin(base) else { return false }
            if rest.isEmpty || rest == ["**"] { return true }
            let parts = path.utf8.dropFirst(base.utf8.count).split(separator: UInt8(ascii: "/")).map { Substring($0) }
            return parts.indices.contains { GitIgnore.matches(rest[...], parts[...$0]) }
        }
    }

    private let patterns: [Pattern]

    package init(_ texts: [String], in directory: String) {
        patterns = texts.map { Pattern($0, in: directory) }
    }

    var isEmpty: Bool { patterns.isEmpty }

    /// The files and folders that hold all matches.
    package var bases: [String] { patterns.filter { !$0.isExclusion }.compactMap(\.base).distinct }

    /// Returns whether a path is included or excluded; nil if no pattern matches it.
    ///
    /// - Parameter base: the folder in which the path was found.
    package func includes(_ path: String, foundIn base: String) -> Bool? {
        patterns.last { $0.matches(path, below: base) }.map { !$0.isExclusion }
    }

    /// Whether a folder need not be searched, because it is excluded and no later pattern includes anything.
    func rulesOut(_ folder: String, foundIn base: String) -> Bool {
        patterns.reversed().prefix(while: \.isExclusion).contains { $0.matches(folder, below: base) }
    }

    /// Returns the patterns that were meant to include files, and match none of these.
    package func unmatched(among files: some Collection<String>) -> [String] {
        let inclusions = patterns.filter { !$0.isExclusion }
        return inclusions.filter { pattern in !files.contains { pattern.matches($0, below: "/") } }.map(\.text)
    }
}
