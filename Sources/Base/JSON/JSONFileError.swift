/// An error in a file of JSON that is read in parts.
package struct JSONFileError: Error, Equatable, CustomStringConvertible {
    package let position: JSONPosition
    package let message: String

    package init(_ message: String, at position: JSONPosition) {
        self.position = position
        self.message = message
    }

    /// Explains why the value at `start` was refused: by its syntax error if it has one, otherwise by `message`.
    ///
    /// - Parameter value: its text. Of one that is too long, as after a missing quote, the beginning is enough.
    package init(_ message: String, about value: [UInt8], at start: JSONPosition) {
        self.init(message, at: start)
        var tape = JSONTape(limits: JSONLimits(bytes: value.count))
        do {
            try tape.parse(value)
        } catch {
            guard error.offset < JSONLimits.standard.bytes else { return }
            self = JSONFileError(error.message(in: value), at: start.advanced(over: value[..<error.offset]))
        }
    }

    package var description: String { "\(position): \(message)" }

    /// Returns `file:line:column: message`.
    package func description(in file: String) -> String { "\(file):\(position.line):\(position.column): \(message)" }
}

/// A line and column of a text.
package struct JSONPosition: Sendable, Equatable, CustomStringConvertible {
    package static let start = JSONPosition(line: 1, column: 1)

    /// The line, from 1; lines end with a line feed.
    package let line: Int
    /// The column in Unicode scalars, from 1.
    package let column: Int

    package init(line: Int, column: Int) {
        self.line = line
        self.column = column
    }

    /// Returns the position behind a text that starts here. The text may contain invalid UTF-8.
    func advanced(over text: ArraySlice<UInt8>) -> JSONPosition {
        let lineFeed = UInt8(ascii: "\n")
        let lines = text.reduce(0) { $0 &+ ($1 == lineFeed ? 1 : 0) }
        let columns = text.reversed().prefix { $0 != lineFeed }.count { !UTF8.isContinuation($0) }
        return JSONPosition(line: line + lines, column: (lines == 0 ? column : 1) + columns)
    }

    /// For example `line 3, column 14`.
    package var description: String { "line \(line), column \(column)" }
}
