import Basics

/// A line in a log that reports a bug, although the node's main process may keep running or exit with 0.
package struct BugReport: Equatable, Sendable {
    /// What shells print if a signal has killed their child.
    private static let fatalSignals = [
        "Segmentation fault", "Bus error", "Illegal instruction", "Floating point exception", "Aborted",
    ]

    package let summary: String
    /// True for a panic or a child's fatal signal, and false for a sanitizer's report. A program may abort on purpose
    /// after an injected disk error, so such a fault excuses only the first kind.
    package let isDeath: Bool

    /// Returns nil for all lines but one of each report.
    package init?(line: String) {
        let death = Self.panic(in: line) ?? Self.deathOfChild(in: line[...])
        guard let summary = death ?? Self.sanitizerReport(in: line) else { return nil }
        self.summary = summary
        isDeath = death != nil
    }

    /// Recognises the panics that a process survives: of a handler in Go's HTTP server, and of a thread in Rust.
    private static func panic(in line: String) -> String? {
        if let cause = line[...].cut(at: "http: panic serving ")?.after.cut(at: ": ")?.after {
            return "panic: \(cause)"
        }
        guard line.hasPrefix("thread '"), let place = line[...].cut(at: " panicked at ")?.after else { return nil }
        return "panic at \(place.hasSuffix(":") ? place.dropLast() : place)"
    }

    /// Recognises dash's `Segmentation fault`, and Bash's `start.sh: line 3:  4711 Segmentation fault   ./server`.
    private static func deathOfChild(in line: Substring) -> String? {
        guard let job = line.cut(at: ": line ")?.after.cut(at: ": ")?.after.drop(while: \.isWhitespace) else {
            // A database may print just this word for a transaction.
            if line == "Aborted" { return nil }
            return fatalSignals.first {
                line.hasPrefix($0) && ["", " (core dumped)"].contains(line.dropFirst($0.count))
            }
        }
        guard let (pid, rest) = job.cut(at: " "), Int(pid) != nil else { return nil }
        return fatalSignals.first(where: rest.hasPrefix)
    }

    /// Recognises the reports of the tools that check for errors of memory, races and undefined behaviour.
    private static func sanitizerReport(in line: String) -> String? {
        if !line[...].has("SUMMARY: "), !line[...].has(": runtime error: "), line != "WARNING: DATA RACE" { return nil }
        let text = ColouredText(line).plain[...]
        // Go's race detector.
        if text == "WARNING: DATA RACE" { return "data race" }
        // Valgrind.
        if let count = text.cut(at: "== ERROR SUMMARY: ")?.after { return count.hasPrefix("0 ") ? nil : String(count) }
        // The sanitizers of Clang and GCC. Only Clang's adds a summary to undefined behaviour.
        if let summary = text.cut(at: "SUMMARY: ")?.after, summary.has("Sanitizer: ") {
            return summary.hasPrefix("UndefinedBehaviorSanitizer: undefined-behavior") ? nil : String(summary)
        }
        // `node.c:12:5: runtime error: …`. Go's panics have no column before these words.
        guard let place = text.cut(at: ": runtime error: ")?.before.split(separator: ":"), place.count >= 3,
            place.suffix(2).allSatisfy({ Int($0) != nil })
        else { return nil }
        return String(text)
    }
}
