import Basics
import Glibc
import Hashing

/// Matches a secret in one encoding, such as plain text or base64. Any character may also appear as an escape sequence,
/// because encoders differ in what they escape.
struct SecretPattern {
    /// So many characters from the start of a secret are masked wherever they stand, because a program may cut it short.
    private static let tellingLength = 12
    /// The least length of an encoded form. A shorter one would occur by chance.
    private static let minEncodedLength = 8
    private static let ellipsis = Array("…".utf8)
    private static let namedEscapes: [Unicode.Scalar: [String]] = [
        "\"": ["&quot;", #"\\\""#], "'": ["&apos;", #"'\''"#, "''"], "&": ["&amp;"], "<": ["&lt;"], ">": ["&gt;"],
        "\\": [#"\\\\"#], " ": ["+"], "\n": [#"\n"#, " "], "\r": [#"\r"#], "\t": [#"\t"#, " "], "$": ["$$"],
    ]

    /// The spellings of each character.
    private let characters: [[[UInt8]]]
    /// Each match begins with one of these.
    private let anchors: [[UInt8]]
    /// How many characters have to match before the place at which a text was cut off.
    private let minCutLength: Int
    /// How many characters have to match anywhere else.
    private let minLength: Int

    /// The length of the longest match.
    var maxBytes: Int { characters.reduce(0) { $0 + ($1.map(\.count).max() ?? 0) } + Self.ellipsis.count }

    /// Returns the patterns for a secret as text, in hexadecimal and in base64.
    static func all(for secret: String) -> [SecretPattern] {
        let bytes = Array(secret.utf8)
        let hex = bytes.map { digits(UInt32($0), count: 2) }
        // In a longer text, a secret begins at any of three offsets. The characters at its ends depend on its neighbours.
        let base64 = (0..<3).map { offset in
            let text = Base64.encode([UInt8](repeating: 0, count: offset) + bytes)
            return String(text.prefix((offset + bytes.count) * 4 / 3).dropFirst((offset * 4 + 2) / 3))
        }
        let encoded = ([hex.joined(), hex.joined(separator: " ") + " "] + base64).filter {
            $0.count >= minEncodedLength
        }
        // The start of a value such as `https://example.org/…` is no secret, and may stand in other texts.
        let hasOrdinaryStart = SecretRule.isOrdinary(String(secret.prefix(tellingLength)))
        return [
            SecretPattern(
                secret,
                minCutLength: SecretRule.minLength,
                minLength: hasOrdinaryStart ? .max : tellingLength
            )
        ]
            + encoded.map { SecretPattern($0, minCutLength: minEncodedLength, minLength: .max) }
    }

    private init(_ text: String, minCutLength: Int, minLength: Int) {
        characters = text.unicodeScalars.map(Self.spellings)
        let start = characters.prefix(minCutLength).prefix { $0.count == 1 }.flatMap { $0[0] }
        anchors = start.isEmpty ? characters[0] : [start]
        self.minCutLength = minCutLength
        self.minLength = min(minLength, characters.count)
    }

    /// Returns the spellings of a character: itself, and its escapes in JSON, URLs, HTML, shells and string literals.
    private static func spellings(of scalar: Unicode.Scalar) -> [[UInt8]] {
        let character = Character(scalar)
        if character.isASCII, character.isLetter || character.isNumber { return [Array(character.utf8)] }
        let numeric = [false, true].flatMap { isUppercase -> [String] in
            let bytes = character.utf8.map { digits(UInt32($0), count: 2, isUppercase) }
            let units = character.utf16.map { digits(UInt32($0), count: 4, isUppercase) }
            let code = digits(scalar.value, count: 2, isUppercase)
            let bytewise = ["%", "%25", #"\x"#].map { prefix in bytes.map { prefix + $0 }.joined() }
            return bytewise + [units.map { #"\u"# + $0 }.joined(), "&#x\(code);"]
        }
        let others = ["\(scalar)", "\\\(scalar)", "&#\(scalar.value);", "&#0\(scalar.value);"]
        return (others + numeric + namedEscapes[scalar, default: []]).distinct.map { Array($0.utf8) }
    }

    private static func digits(_ value: UInt32, count: Int, _ isUppercase: Bool = false) -> String {
        let text = String(value, radix: 16, uppercase: isUppercase)
        return String(repeating: "0", count: max(0, count - text.count)) + text
    }

    /// - Parameter mayBeCut: whether the bytes may end in the middle of the secret. An ellipsis always marks such an end.
    func ranges(in bytes: [UInt8], mayBeCut: Bool) -> [Range<Int>] {
        var ranges: [Range<Int>] = []
        for anchor in anchors {
            var next = 0
            while let start = Self.find(anchor, in: bytes, from: next) {
                let end = end(ofMatchAt: start, in: bytes, mayBeCut: mayBeCut)
                if let end { ranges.append(start..<end) }
                next = end ?? start + 1
            }
        }
        return ranges
    }

    private static func find(_ anchor: [UInt8], in bytes: [UInt8], from start: Int) -> Int? {
        guard bytes.count - start >= anchor.count else { return nil }
        return bytes.withUnsafeBytes { buffer -> Int? in
            guard let base = buffer.baseAddress else { return nil }
            let lastStart = buffer.count - anchor.count
            var next = start
            while next <= lastStart, let found = memchr(base + next, Int32(anchor[0]), lastStart - next + 1) {
                let offset = UnsafeRawPointer(found) - base
                if memcmp(found, anchor, anchor.count) == 0 { return offset }
                next = offset + 1
            }
            return nil
        }
    }

    private func end(ofMatchAt start: Int, in bytes: [UInt8], mayBeCut: Bool) -> Int? {
        // A backslash may stand for itself or begin an escape, so several positions can be reached at once.
        var positions = [start]
        var matched = 0
        for spellings in characters {
            var reached: [Int] = []
            for position in positions {
                for spelling in spellings where bytes[position...].starts(with: spelling) {
                    if !reached.contains(position + spelling.count) { reached.append(position + spelling.count) }
                }
            }
            if reached.isEmpty { break }
            positions = reached
            matched += 1
        }
        guard let end = positions.max() else { return nil }
        let isAtCut = mayBeCut && end == bytes.count || bytes[end...].starts(with: Self.ellipsis)
        return matched >= minLength || isAtCut && matched >= minCutLength ? end : nil
    }
}
