/// A key of the keyboard.
enum Key: Hashable, Sendable {
    case character(Character)
    case enter, escape, backspace
    case up, down, pageUp, pageDown, home, end
}

/// Turns the bytes that a terminal sends into keys.
///
/// Keys without a character arrive as several bytes, of which the first is ESC. That is also what the Escape key sends, so a
/// lone ESC counts as the key only if nothing follows within ``timeout``.
struct KeyReader {
    static let timeout: Duration = .milliseconds(50)
    private static let escape: UInt8 = 0x1B

    private var pending: [UInt8] = []

    /// Whether the last bytes may be the beginning of a key.
    var isWaiting: Bool { !pending.isEmpty }

    /// Returns the keys that these bytes complete.
    mutating func take(_ bytes: some Sequence<UInt8>) -> [Key] {
        pending += bytes
        var keys: [Key] = []
        while let (key, count) = next() {
            pending.removeFirst(count)
            if let key { keys.append(key) }
        }
        return keys
    }

    /// Returns the last key, after which nothing has arrived for ``timeout``.
    mutating func timeUp() -> Key? {
        defer { pending = [] }
        return pending == [Self.escape] ? .escape : nil
    }

    /// Returns the next key, nil if it has no use here, and its size; nil if the bytes end before it does.
    private func next() -> (key: Key?, count: Int)? {
        guard let first = pending.first else { return nil }
        guard first == Self.escape else { return (Self.key(first), 1) }
        guard pending.count > 1 else { return nil }
        // Alt and a character send ESC and the character, which must not count as the character alone.
        guard pending[1] == UInt8(ascii: "[") || pending[1] == UInt8(ascii: "O") else { return (nil, 2) }
        guard let end = pending[2...].firstIndex(where: { (0x40...0x7E).contains($0) }) else { return nil }
        return (Self.key(parameters: pending[2..<end], final: pending[end]), end + 1)
    }

    private static func key(_ byte: UInt8) -> Key? {
        switch byte {
        case 0x0A, 0x0D: .enter
        case 0x08, 0x7F: .backspace
        case 0x20..<0x7F: .character(Character(Unicode.Scalar(byte)))
        default: nil
        }
    }

    private static func key(parameters: ArraySlice<UInt8>, final: UInt8) -> Key? {
        switch (String(decoding: parameters, as: UTF8.self), Unicode.Scalar(final)) {
        case ("", "A"): .up
        case ("", "B"): .down
        case ("", "H"), ("1", "~"), ("7", "~"): .home
        case ("", "F"), ("4", "~"), ("8", "~"): .end
        case ("5", "~"): .pageUp
        case ("6", "~"): .pageDown
        default: nil
        }
    }
}
