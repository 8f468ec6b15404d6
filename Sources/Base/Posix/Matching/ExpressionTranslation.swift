/// Translates an expression of `grep -E` for the C library, and optionally the notation of Perl, Python and JavaScript.
///
/// The C library would refuse `{"a"`. It would accept `[:digit:]`, `\d` and `[\w-]`, and silently match something else.
struct ExpressionTranslation {
    private static let classes: [Character: String] = ["d": "0-9", "w": "[:alnum:]_", "s": "[:space:]"]
    private static let controls: [Character: String] = ["n": "\n", "r": "\r", "t": "\t"]

    private(set) var extended = ""
    /// The number of the first group that is not written `(?:…)`.
    private(set) var firstCapture: Int?
    /// Whether a carriage return or a line feed stands in the expression, other than in a set of what not to match.
    private(set) var namesLineEnd = false
    private var groups = 0
    private var rest: Substring
    private let isPerlStyle: Bool
    private let anchors: [Character: String]

    init(_ text: String, isPerlStyle: Bool) throws(InvalidExpression) {
        self.isPerlStyle = isPerlStyle
        rest = text[...]
        anchors = Self.anchors(in: text)
        while let character = rest.popFirst() {
            if isPerlStyle, "*+?}".contains(character), rest.first == "?" {
                throw InvalidExpression(
                    reason: "\(character)? is not supported, "
                        + "because there is no non-greedy matching. Say which characters may match instead. "
                        + "For example, [^,]* matches up to the next comma"
                )
            }
            let (start, isExclusion) = (extended.utf8.count, character == "[" && rest.first == "^")
            switch character {
            case "\\": try readEscape()
            case "[": try readSet()
            case "(" where isPerlStyle: try openGroup()
            case "{" where !isAtInterval: extended += "\\{"
            case "\n" where !isPerlStyle: extended += "|"
            default: extended.append(character)
            }
            if !isExclusion, extended.utf8.dropFirst(start).contains(where: "\r\n".utf8.contains) {
                namesLineEnd = true
            }
        }
    }

    /// Returns the translations of the escaped signs that grep reads as anchors, and Perl as the signs themselves.
    ///
    /// Omits those that could not match as anchors, as in `\<b\>v1\</b\>` and `\'v1\'`.
    private static func anchors(in text: String) -> [Character: String] {
        var anchors: [Character: String] = ["<": "\\<", ">": "\\>", "`": "^", "'": "$"]
        let padded = Array("(\(text)))")
        for index in padded.indices where padded[index] == "\\" {
            switch padded[index + 1] {
            case "<" where padded[(index + 2)...].first(where: { $0 != "\\" }) == "/":
                (anchors["<"], anchors[">"]) = (nil, nil)
            case "`" where !"(|".contains(padded[index - 1]): anchors["`"] = nil
            case "'" where !")|".contains(padded[index + 2]): anchors["'"] = nil
            default: break
            }
        }
        return anchors
    }

    /// Whether the brace that was just read opens a count, such as `{2,3}`.
    private var isAtInterval: Bool { rest.first != "}" && rest.first { !"0123456789,".contains($0) } == "}" }

    private mutating func skip(_ prefix: String) -> Bool {
        guard rest.hasPrefix(prefix) else { return false }
        rest.removeFirst(prefix.count)
        return true
    }

    private mutating func openGroup() throws(InvalidExpression) {
        groups += 1
        extended += "("
        if skip("?:") { return }
        if skip("?") {
            throw InvalidExpression(
                reason: "it uses syntax that is not supported, such as a lookahead (?=…) or a flag (?i). "
                    + "Use only groups of the form (…) or (?:…)"
            )
        }
        firstCapture = firstCapture ?? groups
    }

    private mutating func readEscape() throws(InvalidExpression) {
        guard let letter = rest.popFirst() else { throw InvalidExpression(reason: "it ends with a backslash") }
        switch letter {
        case _ where !isPerlStyle: extended += "\\\(letter)"
        case "d": extended += "[0-9]"
        case "D": extended += "[^0-9]"
        case _ where #"wWsSbB.[(){*+?|^$\"#.contains(letter): extended += "\\\(letter)"
        default:
            let literal = try Self.literal(escaped: letter)
            extended += anchors[letter] ?? literal
        }
    }

    private static func literal(escaped letter: Character) throws(InvalidExpression) -> String {
        if let control = controls[letter] { return control }
        if letter.isLetter || letter.isNumber { throw InvalidExpression(reason: "\\\(letter) is not supported here") }
        return String(letter)
    }

    /// Reads up to the closing bracket. POSIX has no escapes in a set, but `[.-.]` stands for the character itself.
    private mutating func readSet() throws(InvalidExpression) {
        let name = rest.prefix { $0 != "]" }
        if name.count > 2, name.first == ":", name.last == ":", name.dropFirst().dropLast().allSatisfy(\.isLetter) {
            throw InvalidExpression(reason: "a class needs two pairs of brackets: [[\(name)]]")
        }
        extended += "["
        for start in ["^", "]"] where skip(start) { extended += start }
        while let character = rest.popFirst() {
            if isPerlStyle, character == "\\", let letter = rest.popFirst() {
                if let members = Self.classes[letter] {
                    extended += members
                } else {
                    extended += "[.\(try Self.literal(escaped: letter)).]"
                }
                continue
            }
            extended.append(character)
            if character == "]" { return }
            // The brackets of [:alpha:], [=a=] and [.].] do not close the set.
            guard character == "[", let mark = rest.first, ":=.".contains(mark) else { continue }
            repeat { extended.append(rest.removeFirst()) } while !rest.isEmpty && !skip("\(mark)]")
            extended += "\(mark)]"
        }
        throw InvalidExpression(reason: "Unmatched [" + (isPerlStyle ? #"; in a set, write a backslash as \\"# : ""))
    }
}
