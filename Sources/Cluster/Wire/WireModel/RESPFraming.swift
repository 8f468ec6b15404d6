/// Finds the commands and replies of Redis's protocol, RESP 2 and 3, and turns each into a line such as `SET key value`.
struct RESPFraming {
    private enum State {
        case line
        /// In a string with so many bytes left, and the line end behind it.
        case string(missing: Int, trailer: Int)
        /// In a snapshot that ends with this mark.
        case snapshot(mark: [UInt8])
    }

    private static let maxLineBytes = 64 << 10
    private static let maxCount = 1 << 40
    private static let maxTypeBytes = 32

    private var state = State.line
    /// The current line, or the latest bytes of a snapshot.
    private var line: [UInt8] = []
    /// How many values the current message still needs.
    private var missingValues = 0
    /// Whether arrays are commands. A server's are replies, until it begins to feed a replica.
    private var sendsCommands: Bool
    /// Whether the next string is the snapshot for a replica, which has no line end.
    private var expectsSnapshot = false
    /// Whether the first word of the current message says what it is.
    private var isNamed = false

    init(isClient: Bool) {
        sendsCommands = isClient
    }

    /// Whether a client's first bytes are a command.
    static func begins(_ start: [UInt8]) -> Bool {
        let rest = start.dropFirst().drop { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        return start.first == UInt8(ascii: "*") && rest.startIndex > 1 && rest.starts(with: "\r\n".utf8)
    }

    /// Returns the type of the message that has just ended: the command, the status, or `REPLY`.
    func type(of text: MessageText) -> [UInt8] {
        let word = text.bytes.prefix(Self.maxTypeBytes).prefix { $0 != 0x20 }
        let isWord = !word.isEmpty && word.allSatisfy { (0x21...0x7E).contains($0) }
        return Array((isNamed && isWord ? String(decoding: word, as: UTF8.self).uppercased() : "REPLY").utf8)
    }

    /// Consumes bytes up to the end of a message, and returns whether that has come.
    ///
    /// - Throws: if the bytes are not RESP.
    mutating func read(_ rest: inout UnsafeRawBufferPointer, into text: inout MessageText) throws(BrokenFraming) -> Bool
    {
        while !rest.isEmpty {
            let hasValueEnded: Bool
            switch state {
            case .line: hasValueEnded = try readLine(&rest, into: &text)
            case .string(let missing, let trailer):
                let piece = rest.prefix(missing + trailer)
                if !expectsSnapshot { text.append(UnsafeRawBufferPointer(rebasing: piece.prefix(missing))) }
                rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(piece.count))
                state = .string(
                    missing: max(0, missing - piece.count),
                    trailer: trailer - max(0, piece.count - missing)
                )
                hasValueEnded = piece.count == missing + trailer
                if hasValueEnded { expectsSnapshot = false }
            case .snapshot(let mark): hasValueEnded = skipSnapshot(&rest, endingWith: mark)
            }
            guard hasValueEnded else { continue }
            state = .line
            missingValues -= 1
            if missingValues == 0 { return true }
        }
        return false
    }

    /// Returns whether a value has ended with the line.
    private mutating func readLine(_ rest: inout UnsafeRawBufferPointer, into text: inout MessageText)
        throws(BrokenFraming)
        -> Bool
    {
        let end = rest.firstIndex(of: UInt8(ascii: "\n"))
        line += rest[..<(end ?? rest.count)]
        rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(end.map { $0 + 1 } ?? rest.count))
        guard line.count <= Self.maxLineBytes else { throw BrokenFraming() }
        guard end != nil else { return false }
        let whole = exchange(&line, with: [])
        let content = whole.dropFirst().prefix { $0 != UInt8(ascii: "\r") }
        // Servers send empty lines to keep a replica waiting.
        guard let mark = whole.first.map(Unicode.Scalar.init), mark != "\r" else { return false }
        if missingValues == 0 { (missingValues, isNamed) = (1, "+-".unicodeScalars.contains(mark) || sendsCommands) }
        switch mark {
        case "*", "~", ">", "%": return try beginGroup(of: content, isMap: mark == "%")
        case "$", "=", "!": return try beginString(of: content, into: &text)
        case "+", "-", ":", ",", "#", "(", "_":
            expectsSnapshot = content.starts(with: "FULLRESYNC".utf8)
            if expectsSnapshot || content.starts(with: "CONTINUE".utf8) { sendsCommands = true }
            text.append(word: content)
            return true
        default: throw BrokenFraming()
        }
    }

    private mutating func beginGroup(of size: ArraySlice<UInt8>, isMap: Bool) throws(BrokenFraming) -> Bool {
        let count = try Self.number(size) * (isMap ? 2 : 1)
        guard missingValues < Self.maxCount else { throw BrokenFraming() }
        if count > 0 { missingValues += count - 1 }
        return count <= 0
    }

    private mutating func beginString(of size: ArraySlice<UInt8>, into text: inout MessageText) throws(BrokenFraming)
        -> Bool
    {
        text.append(word: expectsSnapshot ? Array("SNAPSHOT".utf8)[...] : [])
        if expectsSnapshot, size.starts(with: "EOF:".utf8), size.count > 4 {
            state = .snapshot(mark: Array(size.dropFirst(4)))
            return false
        }
        let count = try Self.number(size)
        if count < 0 { return true }
        state = .string(missing: count, trailer: expectsSnapshot ? 0 : 2)
        return false
    }

    private mutating func skipSnapshot(_ rest: inout UnsafeRawBufferPointer, endingWith mark: [UInt8]) -> Bool {
        for (index, byte) in rest.enumerated() where byte == mark.last {
            let latest = rest[...index].suffix(mark.count)
            guard latest.elementsEqual(mark.suffix(latest.count)),
                line.suffix(mark.count - latest.count).elementsEqual(mark.dropLast(latest.count))
            else { continue }
            (line, expectsSnapshot) = ([], false)
            rest = UnsafeRawBufferPointer(rebasing: rest[(index + 1)...])
            return true
        }
        line = Array((line + rest.suffix(mark.count)).suffix(mark.count))
        rest = .empty
        return false
    }

    private static func number(_ digits: ArraySlice<UInt8>) throws(BrokenFraming) -> Int {
        guard let number = Int(String(decoding: digits, as: UTF8.self)), (-1...maxCount).contains(number) else {
            throw BrokenFraming()
        }
        return number
    }
}

extension MessageText {
    /// Appends the beginning of a word, behind a space unless it is the first.
    fileprivate mutating func append(word: ArraySlice<UInt8>) {
        ((byteCount > 0 ? [0x20] : []) + word).withUnsafeBytes { append($0) }
    }
}
