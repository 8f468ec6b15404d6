/// A character that looks like a space, like a quote or like nothing, and means something else to a parser.
///
/// Such characters come with text that is copied from web pages, slides and chats. A message has to name them, since
/// the line looks right.
package struct Lookalike: Equatable, Sendable, CustomStringConvertible {
    package enum Kind: Sendable {
        case space, invisible, quote
    }

    package let scalar: Unicode.Scalar
    package let kind: Kind
    /// For example `a no-break space (U+00A0)`.
    package let description: String

    /// Returns nil for an ordinary character.
    package init?(_ scalar: Unicode.Scalar) {
        let name: String
        switch scalar.value {
        case 0xA0, 0x2007, 0x202F: (kind, name) = (.space, "a no-break space")
        case 0x2000...0x200A, 0x205F, 0x3000: (kind, name) = (.space, "a typographic space")
        case 0xFEFF: (kind, name) = (.invisible, "a byte order mark")
        case 0xAD, 0x200B, 0x200E, 0x200F, 0x202A...0x202E, 0x2060:
            (kind, name) = (.invisible, "an invisible character")
        case 0x2018...0x201F: (kind, name) = (.quote, "a typographic quote")
        default: return nil
        }
        description = "\(name) (\(scalar.notation))"
        self.scalar = scalar
    }

    /// Returns nil unless the UTF-8 text starts with such a character.
    package init?(startOf text: ArraySlice<UInt8>) {
        var (bytes, codec) = (text.makeIterator(), UTF8())
        guard case .scalarValue(let scalar) = codec.decode(&bytes) else { return nil }
        self.init(scalar)
    }

    /// What to do about the character.
    package var advice: String {
        switch kind {
        case .space: "type an ordinary space"
        case .invisible: "delete it"
        case .quote: "type a straight quote"
        }
    }
}

extension Unicode.Scalar {
    /// For example `U+00A0`.
    package var notation: String {
        let digits = String(value, radix: 16, uppercase: true)
        return "U+" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
    }
}
