import Glibc
import Posix

/// A file of cases, each with the files of a project, some commands, and their expected output.
///
/// Tests/README.md describes the format, and how to rewrite the expected output.
package struct Transcript: Sendable, CustomStringConvertible {
    /// A line such as `$ COUNT=2 supervisor export compose`.
    package struct Command {
        /// The project's folder.
        package let folder: String
        package let variables: [String: String]
        /// The words after `supervisor`.
        package let arguments: [String]
    }

    /// A line that begins a case, a file or a command, and the lines up to the next such line.
    private struct Section {
        let title: String
        var lines: [String] = []
    }

    private static let (caseMark, fileMark, commandMark) = ("### ", "==> ", "$ ")
    private static let isRewriting = getenv("REWRITE_EXPECTED").map { String(cString: $0) } == "1"

    private let path: String
    package var description: String { File.split(path).name }

    /// Returns the transcripts in the folder `Cases` beside the caller's source file.
    package static func all(beside source: String = #filePath) throws -> [Transcript] {
        let folder = "\(File.split(source).folder)/Cases"
        return try Directory.list(folder).filter { $0.hasSuffix(".txt") }.map { Transcript(path: "\(folder)/\($0)") }
    }

    /// Runs all commands, and returns a report for each one whose output is not as expected.
    package func mismatches(running run: (Command) throws -> String) throws -> [String] {
        var sections = try read()
        var reports: [String] = []
        try withTemporaryFolder { root in
            var (folder, caseTitle) = (root, "")
            for (index, section) in sections.enumerated() {
                if section.title.hasPrefix(Self.caseMark) {
                    (folder, caseTitle) = ("\(root)/\(index)", section.title)
                    try Directory.create(folder, mode: 0o700)
                } else if section.title.hasPrefix(Self.fileMark) {
                    try Self.write(section.lines, to: "\(folder)/\(section.title.dropFirst(Self.fileMark.count))")
                } else {
                    let lines = try Self.output(of: section.title, in: folder, run)
                    sections[index].lines = lines
                    guard let problem = Self.problem(with: lines, expected: section.lines) else { continue }
                    reports.append("\(caseTitle)\n\(section.title)\n\(problem)")
                }
            }
        }
        if Self.isRewriting {
            try Self.write(sections.flatMap { [$0.title] + $0.lines + [""] }.dropLast(), to: path)
        }
        return reports
    }

    private static func problem(with lines: [String], expected: [String]) -> String? {
        // Otherwise a reworded note would escape its `grep`, and the rewritten case would check nothing.
        if lines.isEmpty { return "the command has no output" }
        if lines == expected || isRewriting { return nil }
        let changes = lines.difference(from: expected).map { change in
            switch change {
            case .remove(_, let line, _): "- \(line)"
            case .insert(_, let line, _): "+ \(line)"
            }
        }
        return (changes + ["If this is intended, run the test with REWRITE_EXPECTED=1"]).joined(separator: "\n")
    }

    private static func output(of title: String, in folder: String, _ run: (Command) throws -> String) throws
        -> [String]
    {
        let pipeline = title.dropFirst(commandMark.count).split(separator: " | grep ")
        let words = pipeline[0].split(separator: " ").map(String.init)
        let assignments = words.prefix { $0 != "supervisor" }.map { $0.split(separator: "=").map(String.init) }
        let command = Command(
            folder: folder,
            variables: Dictionary(uniqueKeysWithValues: assignments.map { ($0[0], $0[1]) }),
            arguments: Array(words.dropFirst(assignments.count + 1))
        )
        let lines = withoutFinalBlanks(lines(of: try run(command)))
        guard pipeline.count > 1 else { return lines }
        let phrases = pipeline[1].dropFirst().dropLast().split(separator: "|")
        return lines.filter { line in phrases.contains { line.contains($0) } }
    }

    private func read() throws -> [Section] {
        var sections: [Section] = []
        for line in Self.lines(of: String(decoding: try File.read(path, limitInBytes: 1 << 20), as: UTF8.self)) {
            if [Self.caseMark, Self.fileMark, Self.commandMark].contains(where: line.hasPrefix) {
                sections.append(Section(title: line))
            } else {
                precondition(!sections.isEmpty, "\(path) has to begin with the title of a case")
                sections[sections.count - 1].lines.append(line)
            }
        }
        return sections.map { Section(title: $0.title, lines: Self.withoutFinalBlanks($0.lines)) }
    }

    private static func write(_ lines: [String], to path: String) throws {
        try Directory.createParents(of: path)
        try File.remove(path)
        try File.create(path, with: lines.flatMap { ($0 + "\n").utf8 })
    }

    private static func lines(of text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    }

    private static func withoutFinalBlanks(_ lines: [String]) -> [String] {
        lines.reversed().drop(while: \.isEmpty).reversed()
    }
}
