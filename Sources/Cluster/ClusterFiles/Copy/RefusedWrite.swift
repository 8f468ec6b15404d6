import Basics
import ClusterConfig
import Posix

/// A write that a seal has refused, as far as a program's output tells: the text of the error, and a path on the same line.
///
/// This finds the writes of the processes whose calls on files are not intercepted.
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
    /// Nil if the line names no file, as with SQLite and Rust.
    package let refusal: SealRefusal?
    /// Whether the line is surely about a file.
    package let isCertain: Bool

    /// Returns the first refusal with a path, or else the first without one; nil if the lines tell of none.
    ///
    /// - Parameter folder: where relative paths begin.
    package init?(in lines: [String], of writer: String, workingIn folder: String, behind seal: Seal) {
        guard let kind = seal.kind else { return nil }
        let phrases = Self.phrases[kind, default: []] + Self.coveragePhrases
        let suspects = lines.filter { phrases.contains(where: $0.lowercased()[...].has) }
            .map { line in (line: line, paths: Self.paths(in: line, from: folder)) }
        let named = suspects.lazy.compactMap { line, paths in
            // A word such as /values is more often the path of a URL than that of a file.
            let refusals = paths.filter { File.split($0).folder != "/" && !Self.isProgram($0) }.compactMap {
                seal.refusal(ofWriteTo: $0, .newFile, by: writer)
            }
            return refusals.first.map { (line, Optional($0)) }
        }
        // A line that names another file is about something else.
        let unnamed = suspects.first { !$0.line.contains("/") }.map { ($0.line, SealRefusal?.none) }
        guard let (line, refusal) = named.first(where: { _ in true }) ?? unnamed else { return nil }
        self.writer = writer
        self.line = ReadableText.onOneLine(String(line.drop(while: \.isWhitespace).prefix(Self.maxQuoteLength)))
        self.refusal = refusal
        isCertain =
            refusal != nil || phrases.contains { !Self.vaguePhrases.contains($0) && line.lowercased().contains($0) }
    }

    /// An error message often begins with the path of the program that prints it, or of its script.
    private static func isProgram(_ path: String) -> Bool {
        guard let info = try? FileInfo(at: path, followingLinks: true), info.kind == .regular else { return false }
        return FileKind.isCode(path, mode: info.mode)
    }

    /// Returns the possible paths in a line of output. Quoted texts come first, because a quoted path may contain
    /// spaces.
    private static func paths(in line: String, from folder: String) -> [String] {
        let quoted = line.split { "'\"`‘’".contains($0) }.dropFirst()
        let words = line.split { $0.isWhitespace || "'\"`‘’:,()[]=".contains($0) }
        return (quoted + words).map { $0.hasPrefix("/") ? String($0) : "\(folder)/\($0)" }
    }
}
