/// Translates the notation of Perl, Python and JavaScript into an extended regular expression.
///
/// The C library would accept `\d` and `[\w-]`, and silently match something else.
struct PerlNotation {
    private static let classes: [Character: String] = ["d": "0-9", "w": "[:alnum:]_", "s": "[:space:]"]
    private static let controls: [Character: String] = ["n": "\n", "r": "\r", "t": "\t"]

    private(set) var extended = ""
    /// The number of the first group that is not written `(?:…)`.
    private(set) var firstCapture: Int?
    /// Whether a carriage return or a line feed stands in the expression, other than in a set of what not to match.
    private(set) var namesLineEnd = false
    private var groups = 0
    private var rest: Substring

    init(_ text: String) throws(InvalidExpression) {
        rest = text[...]
        while let character = rest.popFirst() {
            if "*+?}".contains(character), rest.first == "?" {
                throw InvalidExpression(reason: "\(character)? is not supported; name what may repeat, as in [^,]*")
            }
            let (start, isExclusion) = (extended.utf8.count, character == "[" && rest.first == "^")
            switch character {
            case "\\": try readEscape()
            case "[": try readSet()
            case "(": try openGroup()
            case "{" where rest.first == "," && rest.dropFirst().first?.isNumber == true: extended += "{0"
            case "{" where rest.first?.isNumber != true: extended += "\\{"
            default: extended.append(character)
            }
            if !isExclusion, extended.utf8.dropFirst(start).contains(where: "\r\n".utf8.contains) {
                namesLineEnd = true
            }
        }
    }

    private mutating func skip(_ prefix: String) -> Bool {
        guard rest.hasPrefix(prefix) else { return false }
        rest.removeFirst(prefix.count)
        return true
    }

    private mutating func openGroup() throws(InvalidExpression) {
        groups += 1
        extended += "("
        if skip("?:") { return }
        if skip("?") { throw InvalidExpression(reason: "only (…) and (?:…) are supported") }
        firstCapture = firstCapture ?? groups
    }

    private mutating func readEscape() throws(InvalidExpression) {
        guard let letter = rest.popFirst() else { throw InvalidExpression(reason: "it ends with a backslash") }
        switch letter {
        case "d": extended += "[0-9]"
        case "D": extended += "[^0-9]"
        case _ where #"wWsSbB.[(){*+?|^$\"#.contains(letter): extended += "\\\(letter)"
        default: extended += try Self.literal(escaped: letter)
        }
    }

    private static func literal(escaped letter: Character) throws(InvalidExpression) -> String {
        if let control = controls[letter] { return control }
        if letter.isLetter || letter.isNumber { throw InvalidExpression(reason: "\\\(letter) is not supported here") }
        return String(letter)
    }

    /// Reads up to the closing bracket. POSIX has no escapes in a set, but `[.-.]` stands for the character itself.
    private mutating func readSet() throws(InvalidExpression) {
        extended += "["
        for start in ["^", "]"] where skip(start) { extended += start }
        var isInClassName = false
        while let character = rest.popFirst() {
            if character == "\\", let letter = rest.popFirst() {
                if let members = Self.classes[letter] {
                    extended += members
                } else {
                    extended += "[.\(try Self.literal(escaped: letter)).]"
                }
                continue
            }
            extended.append(character)
            if character == "[", rest.first == ":" { isInClassName = true }
            if character == "]" {
                guard isInClassName else { return }
                isInClassName = false
            }
        }
    }
}
