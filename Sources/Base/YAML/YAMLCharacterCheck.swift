import Basics

/// Checks the characters of a document before it is parsed.
enum YAMLCharacterCheck {
    /// Returns the document as valid UTF-8, without byte order mark, with LF as the only line end.
    ///
    /// - Throws: if the document is too long or malformed, or has a character that YAML does not allow unescaped (YAML
    ///   1.2.2, section 5.1) or that only some parsers treat as a line break.
    static func validated(_ bytes: Span<UInt8>, limits: YAMLLimits) throws(YAMLError) -> [UInt8] {
        guard bytes.count <= limits.documentBytes else {
            throw YAMLError("the document is longer than \(limits.documentBytes) bytes", at: .start)
        }
        let text = TextDecoder.decode(bytes.withUnsafeBufferPointer { Array($0) })
        var (input, codec) = (text.makeIterator(), UTF8())
        var position = YAMLPosition.start
        while true {
            switch codec.decode(&input) {
            case .emptyInput: return text
            case .error: throw YAMLError("the text is not valid UTF-8; save the file as UTF-8", at: position)
            case .scalarValue(let scalar):
                if let problem = problem(with: scalar) { throw YAMLError(problem, at: position) }
                position = scalar == "\n" ? YAMLPosition(line: position.line + 1, column: 1) : position.next
            }
        }
    }

    private static func problem(with scalar: Unicode.Scalar) -> String? {
        switch scalar.value {
        case 0x09, 0x0A, 0x20..<0x7F: nil
        case 0xFEFF: "a byte order mark is allowed at the start of the document only"
        case 0x2028, 0x2029, 0x85: "\(scalar.notation) is a line break to some readers; \(advice)"
        case 0x00..<0x20, 0x7F..<0xA0, 0xFFFE, 0xFFFF: "control character \(scalar.notation); \(advice)"
        default: nil
        }
    }

    private static let advice = "write it as an escape in double quotes"
}

extension YAMLPosition {
    fileprivate var next: YAMLPosition { YAMLPosition(line: line, column: column + 1) }
}

/// A position in a validated document, with its line and column.
struct YAMLCursor {
    private let bytes: [UInt8]
    private(set) var offset = 0
    private(set) var position = YAMLPosition.start

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// The byte under the cursor, nil at the end.
    var byte: UInt8? { byte(ahead: 0) }

    /// The document from the cursor on.
    var rest: ArraySlice<UInt8> { bytes[offset...] }

    var isAtEnd: Bool { offset == bytes.count }

    /// Whether the line, and perhaps the document, ends here.
    var isAtLineEnd: Bool { byte == nil || byte == .lineFeed }

    /// Whether the cursor is behind a blank or line break, or at the start of the document.
    var isAfterBlank: Bool {
        guard offset > 0 else { return true }
        return bytes[offset - 1].isBlank || bytes[offset - 1] == .lineFeed
    }

    /// Whether the cursor is at the start of a line other than the first.
    var isAfterLineFeed: Bool { offset > 0 && bytes[offset - 1] == .lineFeed }

    /// Whether the cursor is at a `---` or `...` at the start of a line.
    var isAtDocumentMarker: Bool {
        guard position.column == 1, let first = byte, first == UInt8(ascii: "-") || first == UInt8(ascii: ".") else {
            return false
        }
        return byte(ahead: 1) == first && byte(ahead: 2) == first && isSeparator(ahead: 3)
    }

    /// Returns the byte `distance` places after the cursor; nil beyond the end.
    func byte(ahead distance: Int) -> UInt8? {
        offset + distance < bytes.count ? bytes[offset + distance] : nil
    }

    /// Whether there is a blank, a line break or the end `distance` places after the cursor.
    func isSeparator(ahead distance: Int) -> Bool {
        guard let byte = byte(ahead: distance) else { return true }
        return byte.isBlank || byte == .lineFeed
    }

    /// Whether the cursor is at an indicator followed by a separator: `- `, `? `, `: `.
    func isAtIndicator(_ indicator: Unicode.Scalar) -> Bool {
        byte == UInt8(ascii: indicator) && isSeparator(ahead: 1)
    }

    /// Skips one byte, if there is one.
    mutating func advance() {
        guard offset < bytes.count else { return }
        let byte = bytes[offset]
        offset += 1
        if byte == .lineFeed {
            position = YAMLPosition(line: position.line + 1, column: 1)
        } else if !UTF8.isContinuation(byte) {
            position.column += 1
        }
    }

    /// Skips bytes while the condition holds, and returns their number.
    @discardableResult
    mutating func skip(while condition: (UInt8) -> Bool) -> Int {
        let start = offset
        while let byte, condition(byte) { advance() }
        return offset - start
    }

    mutating func skipToLineEnd() {
        skip { $0 != .lineFeed }
    }

    func text(_ range: Range<Int>) -> String {
        String(decoding: bytes[range], as: UTF8.self)
    }

    func bytes(_ range: Range<Int>) -> ArraySlice<UInt8> {
        bytes[range]
    }
}

/// A line and column of a document, both counted from 1, the column in Unicode scalars.
package struct YAMLPosition: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var line: Int
    package var column: Int

    package init(line: Int, column: Int) {
        self.line = line
        self.column = column
    }

    package static let start = YAMLPosition(line: 1, column: 1)

    package static func < (left: YAMLPosition, right: YAMLPosition) -> Bool {
        (left.line, left.column) < (right.line, right.column)
    }

    package var description: String { "\(line):\(column)" }

    /// The number of characters before this one on its line.
    var indent: Int { column - 1 }
}

extension UInt8 {
    static let lineFeed = UInt8(ascii: "\n")
    static let tab = UInt8(ascii: "\t")
    static let space = UInt8(ascii: " ")

    /// A space or a tab.
    var isBlank: Bool { self == .space || self == .tab }

    /// `0` to `9`.
    var isDigit: Bool { self >= UInt8(ascii: "0") && self <= UInt8(ascii: "9") }

    /// The characters that structure flow collections: `,` `[` `]` `{` `}`.
    var isFlowIndicator: Bool {
        switch self {
        case UInt8(ascii: ","), UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"), UInt8(ascii: "}"): true
        default: false
        }
    }

    /// The value of a hexadecimal digit.
    var digitValue: Int? {
        if isDigit { return Int(self - UInt8(ascii: "0")) }
        let lower = self | 0x20
        guard lower >= UInt8(ascii: "a"), lower <= UInt8(ascii: "f") else { return nil }
        return Int(lower - UInt8(ascii: "a")) + 10
    }
}
