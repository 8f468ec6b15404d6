import Glibc

/// An extended regular expression (POSIX.1-2017, section 9.4), as `grep -E` takes it. It matches bytes.
package final class RegularExpression {
    private var compiled = regex_t()
    /// The group that ``captures(in:)`` returns; 0 is the whole match.
    private let group: Int
    /// Whether the expression asks for a carriage return or a line feed. Only ``init(perlStyle:)`` finds that out.
    package private(set) var namesLineEnd = false

    /// - Throws: the reason why the text is no expression.
    package convenience init(_ text: String) throws(InvalidExpression) {
        try self.init(ExpressionTranslation(text, isPerlStyle: false).extended, flags: REG_NOSUB, group: 0)
    }

    /// Compiles an expression that may also contain `\d` and `(?:…)`. `^` and `$` match at the ends of each line.
    package convenience init(perlStyle text: String) throws(InvalidExpression) {
        let notation = try ExpressionTranslation(text, isPerlStyle: true)
        try self.init(notation.extended, flags: REG_NEWLINE, group: notation.firstCapture ?? 0)
        namesLineEnd = notation.namesLineEnd
    }

    private init(_ text: String, flags: Int32, group: Int) throws(InvalidExpression) {
        self.group = group
        let code = regcomp(&compiled, text, REG_EXTENDED | flags)
        guard code == 0 else {
            let reason = withUnsafeTemporaryAllocation(of: CChar.self, capacity: 256) { buffer in
                _ = regerror(code, &compiled, buffer.baseAddress, buffer.count)
                return buffer.baseAddress.map { String(cString: $0) } ?? ""
            }
            throw InvalidExpression(reason: reason)
        }
    }

    deinit {
        regfree(&compiled)
    }

    /// Returns whether the expression matches any part of the text.
    package func matches(_ text: String) -> Bool {
        // Without these bounds, a null byte would end the text.
        var bounds = regmatch_t(rm_so: 0, rm_eo: regoff_t(clamping: text.utf8.count))
        return regexec(&compiled, text, 0, &bounds, REG_STARTEND) == 0
    }

    /// Returns whether the expression matches in the text, or in one of its lines taken alone.
    package func matchesTextOrLine(_ text: String) -> Bool {
        matches(text)
            || text.utf8.contains(0x0A) && text.split(whereSeparator: \.isNewline).contains { matches(String($0)) }
    }

    /// Returns the first group of each match, or the whole match if there is no group. Omits empty ones.
    ///
    /// Requires an expression from ``init(perlStyle:)``.
    package func captures(in text: String) -> [String] {
        let bytes = Array(text.utf8)
        var found: [String] = []
        var places = [regmatch_t](repeating: regmatch_t(), count: group + 1)
        var start: regoff_t = 0
        while start < bytes.count {
            places[0] = regmatch_t(rm_so: start, rm_eo: regoff_t(bytes.count))
            guard regexec(&compiled, text, places.count, &places, REG_STARTEND) == 0 else { break }
            let range = Int(places[group].rm_so)..<Int(places[group].rm_eo)
            if !range.isEmpty { found.append(String(decoding: bytes[range], as: UTF8.self)) }
            start = max(places[0].rm_eo, start + 1)
        }
        return found
    }
}

/// A text is no regular expression.
package struct InvalidExpression: Error, Equatable {
    /// The explanation of the C library, such as `Unmatched ( or \(`.
    package let reason: String
}
