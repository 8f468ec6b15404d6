import Basics

/// Why a program has ended, in its own words.
///
/// The last lines of a log rarely tell: Node, Go, Java and Rust print the reason first and a long trace below it, and
/// Python prints the cause above the trace.
package struct CrashReason: Equatable, Sendable {
    /// Longer lines are cut, in characters.
    private static let maxLineLength = 300
    private typealias Lines = ArraySlice<Substring>

    /// `Error: Cannot find module 'ws'`.
    package let line: String
    /// The first error of a chain that ends with ``line``.
    package private(set) var cause: String?
    /// The innermost call in the program's own source; that of the cause, if it has one.
    package private(set) var source: SourceLine?
    /// The last line of the log, if it is no part of the error's report. The program may then have survived the error.
    package private(set) var laterLine: String?

    /// Finds the last error in a log; nil if there is none in a known form.
    package init?(log: [String]) {
        let lines = log.map { ColouredText($0).plain.prefix(Self.maxLineLength) }.filter { !$0.unindented.isEmpty }
        for index in lines.indices.reversed() where !lines[index].isIndented {
            let (above, line, below) = (lines[..<index], lines[index], lines[(index + 1)...])
            guard let found = Self.python(above, line) ?? Self.rust(line, below) ?? Self.thrown(above, line, below)
            else { continue }
            self = found
            if let last = below.last, !Self.endsReport(last), !found.line.hasSuffix(last) { laterLine = String(last) }
            return
        }
        return nil
    }

    private init(_ line: Substring, cause: Substring? = nil, at source: SourceLine?) {
        self.line = String(line)
        self.cause = cause.map(String.init)
        self.source = source
    }

    /// `RuntimeError: cannot pay, caused by KeyError: 'ann' (main.py:19)`.
    package var summary: String {
        line + (cause.map { ", caused by \($0)" } ?? "") + (source.map { " (\($0.text))" } ?? "")
    }

    /// Whether the log ends with a panic or an uncaught exception. Many programs also print `Error: …` before they exit on
    /// purpose, but without a trace.
    package var isPanic: Bool { laterLine == nil && (source != nil || line.hasPrefix("panic: ")) }

    private static func endsReport(_ line: Substring) -> Bool {
        line.isIndented
            || ["}", "Node.js v", "npm ", "Caused by: ", "exit status ", "note: "].contains(where: line.hasPrefix)
    }

    // MARK: Python

    private static func python(_ above: Lines, _ line: Substring) -> CrashReason? {
        var trace = traceback(ending: above)
        guard trace.contains(where: { $0.hasPrefix("  File \"") }) else { return nil }
        var reason = CrashReason(line, at: trace.compactMap(SourceLine.init(call:)).last)
        while true {
            // Above a chained traceback stand its heading, a sentence that links the two, and the cause.
            var earlier = above[..<trace.startIndex].dropLast()
            guard earlier.popLast()?.has("above exception") == true, let cause = earlier.popLast() else {
                return reason
            }
            trace = traceback(ending: earlier)
            reason.cause = String(cause)
            reason.source = trace.compactMap(SourceLine.init(call:)).last ?? reason.source
        }
    }

    private static func traceback(ending lines: Lines) -> Lines {
        lines.suffix(lines.reversed().prefix(while: \.isIndented).count)
    }

    // MARK: Rust

    private static func rust(_ line: Substring, _ below: Lines) -> CrashReason? {
        guard let rest = line.behind("thread '")?.cut(at: " panicked at ")?.after else { return nil }
        // Before Rust 1.73 the message stands in quotes in front of the place.
        let (message, place) = rest.behind("'")?.cut(at: "', ") ?? (below.first ?? "", rest)
        return CrashReason("panic: \(message)", at: SourceLine(place: place) ?? firstCall(in: below))
    }

    // MARK: Node, Java and Go

    private static func thrown(_ above: Lines, _ line: Substring, _ below: Lines) -> CrashReason? {
        let uncaught = line.behind("Exception in thread \"")?.cut(at: "\" ")?.after
        // Node begins with a place, the source there and a row of carets, also if the thrown value has no trace.
        let isMarked = above.last?.unindented.allSatisfy { $0 == "^" } == true
        let isValue = below.first?.hasPrefix("(Use `node --trace-uncaught") == true
        guard uncaught != nil || isValue || namesError(line) else { return nil }
        // At the end of a file, the source and the carets are blank.
        let place = isMarked ? above.dropLast(2).last : line.hasPrefix("SyntaxError") ? above.last : nil
        let marked = place.flatMap {
            isMarked || $0.hasPrefix("/") || $0.hasPrefix("file:") ? SourceLine(place: $0) : nil
        }
        let root = below.lastIndex { cause(in: $0) != nil }
        return CrashReason(
            uncaught ?? line,
            cause: root.flatMap { cause(in: below[$0]) },
            at: root.flatMap { firstCall(in: below[$0...]) } ?? marked ?? firstCall(in: below)
        )
    }

    private static func namesError(_ line: Substring) -> Bool {
        if ["panic: ", "fatal error: ", "fatal runtime error: ", "FATAL ERROR: "].contains(where: line.hasPrefix) {
            return true
        }
        let name = line.prefix { $0 != ":" && $0 != " " }
        let rest = line[name.endIndex...]
        return ["Error", "Exception"].contains(where: name.hasSuffix)
            && (rest.isEmpty || rest.hasPrefix(":") || rest.hasPrefix(" ["))
    }

    private static func cause(in line: Substring) -> Substring? {
        line.behind("Caused by: ") ?? line.unindented.behind("[cause]: ")
    }

    private static func firstCall(in lines: Lines) -> SourceLine? {
        lines.lazy.compactMap(SourceLine.init(call:)).first
    }
}
