/// The encoding of a text, as its first bytes show it. Notepad and PowerShell write byte order marks and UTF-16.
package struct TextEncoding: Sendable {
    private enum Form: CaseIterable {
        case utf8, utf16LittleEndian, utf16BigEndian

        var mark: [UInt8] {
            switch self {
            case .utf8: [0xEF, 0xBB, 0xBF]
            case .utf16LittleEndian: [0xFF, 0xFE]
            case .utf16BigEndian: [0xFE, 0xFF]
            }
        }
    }

    /// A byte that UTF-8 never contains. It stands for half a UTF-16 character.
    static let malformed: UInt8 = 0xFF

    private let form: Form
    /// The byte order mark at the start of the text; empty if there is none.
    let mark: [UInt8]

    /// Without a mark, the zero byte of a first character from ASCII gives UTF-16 away (YAML 1.2.2, section 5.2).
    package init(of text: [UInt8]) {
        if let marked = Form.allCases.first(where: { text.starts(with: $0.mark) }) {
            (form, mark) = (marked, marked.mark)
        } else if text.count >= 2, (text[0] == 0) != (text[1] == 0) {
            (form, mark) = (text[0] == 0 ? .utf16BigEndian : .utf16LittleEndian, [])
        } else {
            (form, mark) = (.utf8, [])
        }
    }

    package var isUTF16: Bool { form != .utf8 }

    /// Returns whether further bytes cannot change the encoding of a text that starts like this.
    static func isEvident(from start: [UInt8]) -> Bool {
        start.count >= (start.first == Form.utf8.mark.first ? 3 : 2)
    }

    /// Removes the bytes that can be converted already, and returns them as UTF-8.
    func takeUTF8(from bytes: inout [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        guard isUTF16 else {
            swap(&text, &bytes)
            return text
        }
        let (high, low) = form == .utf16BigEndian ? (0, 1) : (1, 0)
        var units = (0..<bytes.count / 2).map { UInt16(bytes[2 * $0 + high]) << 8 | UInt16(bytes[2 * $0 + low]) }
        if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
        bytes.removeFirst(2 * units.count)
        var (input, codec) = (units.makeIterator(), UTF16())
        while true {
            switch codec.decode(&input) {
            case .scalarValue(let scalar): UTF8.encode(scalar) { text.append($0) }
            case .error: text.append(Self.malformed)
            case .emptyInput: return text
            }
        }
    }
}
