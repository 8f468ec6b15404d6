import Basics
import Glibc
import Posix

/// A write that the barrier of a copy has refused.
///
/// The kernel tells only the program, so this is read from what the program prints: the text of the error, and a path on the
/// same line.
package struct RefusedWrite: Equatable, Sendable {
    private static let maxQuoteLength = 300
    private static let phrases: [WriteBarrier.Kind: [String]] = [
        .mounts: ["read-only file system", "erofs", "readonly database"],
        .landlock: ["eacces", "os error 13", "os { code: 13", "errno 13", "readonly database"] + vaguePhrases,
    ]

    /// What gcov and coverage.py say instead, whatever the barrier.
    private static let coveragePhrases = [".gcda:cannot open", "couldn't use data file"]

    /// Phrases that may not be about a file: programs also use them when they refuse a client.
    private static let vaguePhrases = ["permission denied", "accessdenied"]

    /// Who has printed the line, such as `node-2`.
    package let writer: String
    package let line: String
    /// The user's file; nil if the line names none, as with SQLite and Rust.
    package let path: String?
    /// Whether the line is surely about a file.
    package let isCertain: Bool

    /// Returns the first refusal with a path, or else the first without one; nil if the lines tell of none.
    ///
    /// - Parameter folder: where relative paths begin.
    package init?(in lines: [String], of writer: String, workingIn folder: String, behind barrier: WriteBarrier) {
        let phrases = Self.phrases[barrier.kind, default: []] + Self.coveragePhrases
        let suspects = lines.filter { phrases.contains(where: $0.lowercased()[...].has) }
            .map { line in (line: line, paths: Self.paths(in: line, from: folder)) }
        let named = suspects.lazy.compactMap { line, paths in
            paths.first { Self.isRefused($0, by: barrier) }.map { (line, Optional($0)) }
        }
        // A line that names another file is about something else.
        let unnamed = suspects.first { !$0.line.contains("/") }.map { ($0.line, String?.none) }
        guard let (line, path) = named.first(where: { _ in true }) ?? unnamed else { return nil }
        self.writer = writer
        self.line = ReadableText.onOneLine(String(line.drop(while: \.isWhitespace).prefix(Self.maxQuoteLength)))
        self.path = path
        isCertain =
            path != nil || phrases.contains { !Self.vaguePhrases.contains($0) && line.lowercased().contains($0) }
    }

    /// Returns the possible paths in a line of output. Quoted texts come first, because a quoted path may contain
    /// spaces.
    private static func paths(in line: String, from folder: String) -> [String] {
        let quoted = line.split { "'\"`‘’".contains($0) }.dropFirst()
        let words = line.split { $0.isWhitespace || "'\"`‘’:,()[]=".contains($0) }
        return (quoted + words).map { Directory.resolved($0.hasPrefix("/") ? String($0) : "\(folder)/\($0)") }
    }

    private static func isRefused(_ path: String, by barrier: WriteBarrier) -> Bool {
        let folder = File.split(path).folder
        // Ignore refused writes to caches: tools keep them among their libraries, and work without them.
        if path.split(separator: "/").map(String.init).contains(where: ["__pycache__", ".cache"].contains) {
            return false
        }
        if barrier.protects(path) { return true }
        // A word such as /values is more often the path of a URL than that of a file.
        return folder != "/" && barrier.refusesNewFiles(in: folder) && access(folder, W_OK) == 0
    }
}
