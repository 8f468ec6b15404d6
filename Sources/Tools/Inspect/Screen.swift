import CommandKit
import Posix

/// Text that changes: a terminal redraws it in place, other output gets one version below the other.
struct Screen {
    private let console: Console
    private var isEmpty = true

    init(_ console: Console) {
        self.console = console
    }

    /// How many lines fit; nil for no limit. The last line of the window is for the cursor.
    var lineLimit: Int? { console.window.map { $0.rows - 1 } }

    /// Replaces the text. Cuts off what does not fit, because it would make the terminal scroll.
    mutating func draw(_ text: String) throws(Failure) {
        defer { isEmpty = false }
        guard let window = console.window else { return try console.print(isEmpty ? text : "\n" + text) }
        try console.write(((isEmpty ? "\u{1B}[2J" : "") + Self.frame(text, in: window)).utf8)
    }

    /// Returns the escape sequences that draw a text over the previous one. They clear the rest of each line after drawing it;
    /// clearing the window first would flicker.
    static func frame(_ text: String, in window: Terminal.Size) -> String {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).prefix(window.rows - 1)
        return "\u{1B}[H" + lines.map { fit($0, in: window.columns) + "\n" }.joined() + "\u{1B}[J"
    }

    /// Cuts a line to the width of the window, but keeps all escape sequences, since the last one ends the colour.
    static func fit(_ line: some StringProtocol, in columns: Int) -> String {
        var text = ""
        var count = 0
        var isColour = false
        for character in line {
            if character == "\u{1B}" { isColour = true }
            if isColour {
                text.append(character)
                if character == "m" { isColour = false }
            } else if count < columns {
                text.append(character)
                count += 1
            }
        }
        // After a full line the cursor is still on the last column, so clearing would erase a character.
        return count < columns ? text + "\u{1B}[K" : text
    }
}
