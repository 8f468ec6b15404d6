/// Finds where the messages in a stream of text end: at the end of a line, or where a JSON object or array closes.
///
/// Many programs write JSON without a line end, and rely on each write arriving alone.
struct TextBoundary {
    private enum State {
        case start
        /// Behind the first bracket, which may also begin a line such as `[info] hello`.
        case opened
        case json
        case string
        case escape
        case line
    }

    private var state = State.start
    private var depth = 0
    /// Whether a line end has followed the first bracket. Otherwise a line end also ends JSON that is incomplete.
    private var spansLines = false

    /// Whether the current message has begun like JSON.
    var isInJSON: Bool { state != .start && state != .line }

    /// Returns the index of the byte that ends the current message; nil if the message goes on behind these bytes.
    mutating func end(in bytes: UnsafeRawBufferPointer) -> Int? {
        guard let end = bytes.firstIndex(where: { isLast(Unicode.Scalar($0)) }) else { return nil }
        self = TextBoundary()
        return end
    }

    private mutating func isLast(_ character: Unicode.Scalar) -> Bool {
        switch (state, character) {
        case (.opened, "\n"): spansLines = true
        case (.json, "\n"): return !spansLines
        case (_, "\n"): return true
        case (.start, " "), (.opened, " "), (.opened, "\t"), (.opened, "\r"): break
        case (.start, "{"), (.start, "["): (state, depth) = (.opened, 1)
        case (.opened, "{"), (.opened, "["), (.json, "{"), (.json, "["): (state, depth) = (.json, depth + 1)
        case (.opened, "}"), (.opened, "]"), (.json, "}"), (.json, "]"):
            depth -= 1
            return depth == 0
        case (.opened, "\""), (.json, "\""), (.escape, _): state = .string
        case (.string, "\""): state = .json
        case (.string, "\\"): state = .escape
        case (.start, _), (.opened, _): state = .line
        case (.json, _), (.string, _), (.line, _): break
        }
        return false
    }
}
