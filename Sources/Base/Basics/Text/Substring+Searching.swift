/// Searches by bytes. The standard library's search would link its regular expressions into every node.
extension Substring {
    /// Returns the text before and after the first `separator`; nil if there is none.
    package func cut(at separator: String) -> (before: Substring, after: Substring)? {
        var rest = utf8
        while let first = separator.utf8.first, let start = rest.firstIndex(of: first) {
            if rest[start...].starts(with: separator.utf8) {
                return (Substring(utf8[..<start]), Substring(rest[start...].dropFirst(separator.utf8.count)))
            }
            rest = rest[start...].dropFirst()
        }
        return nil
    }

    package func has(_ part: String) -> Bool { cut(at: part) != nil }

    /// Returns the rest of a text that begins with `prefix`; nil if it does not.
    package func behind(_ prefix: String) -> Substring? {
        utf8.starts(with: prefix.utf8) ? Substring(utf8.dropFirst(prefix.utf8.count)) : nil
    }

    package var isIndented: Bool { first?.isWhitespace == true }
    package var unindented: Substring { drop(while: \.isWhitespace) }
}
