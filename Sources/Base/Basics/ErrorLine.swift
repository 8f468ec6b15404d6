/// Finds the line that says what is wrong, in a log or in an answer.
package enum ErrorLine {
    /// How many lines at the end of a log may belong to an error and its trace.
    package static let searchedLines = 50
    private static let words = ["error", "exception", "panic", "fatal", "-err "]

    /// Returns the last line that speaks of an error and is no frame of a stack trace.
    package static func last(in lines: [String]) -> String? { place(in: lines).map { lines[$0] } }

    /// Returns the error if a stack trace follows it. Node.js, Java, Go and Rust print their reason above the trace.
    package static func aboveTrace(in lines: [String]) -> String? {
        guard let place = place(in: lines), lines[place...].suffix(5).contains(where: isIndented) else { return nil }
        return lines[place]
    }

    /// Returns the line that best says why a program has ended or hangs: the last one, unless that is a frame of a trace.
    package static func telling(in lines: [String]) -> String? { aboveTrace(in: lines) ?? lines.last }

    private static func place(in lines: [String]) -> Int? {
        lines.indices.last { index in
            // Go names each function without indentation, and its file in the next line.
            let isFrame = isIndented(lines[index]) || lines.dropFirst(index + 1).first?.hasPrefix("\t/") == true
            let line = lines[index].lowercased()[...]
            return !isFrame && words.contains { line.has($0) }
        }
    }

    private static func isIndented(_ line: String) -> Bool { line.first == " " || line.first == "\t" }
}
