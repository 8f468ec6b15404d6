import Basics

/// Recognises the lines in which a program that may keep running reports a bug: the panic of a thread in Rust, and the
/// reports of the tools that check for errors of memory, races and undefined behaviour.
package enum BugReport {
    /// Returns what a line of a log says about such an error; nil for all lines but one of each report.
    package static func summary(in line: String) -> String? {
        if line.hasPrefix("thread '"), let place = line[...].cut(at: " panicked at ")?.after {
            return "panic at \(place.hasSuffix(":") ? place.dropLast() : place)"
        }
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
