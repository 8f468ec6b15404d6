import Hashing

/// One line of a feed: `{"cursor":"…","id":"…","data":{…}}`.
struct FeedEntry {
    /// Without the line feed.
    let line: ArraySlice<UInt8>
    let cursor: ArraySlice<UInt8>
    let id: Digest256
    /// The transaction, digit for digit as it is stored.
    let data: ArraySlice<UInt8>

    /// Returns nil unless the line has the three fields in this order, without white space, as a node writes them.
    init?(_ line: ArraySlice<UInt8>) {
        var rest = line
        guard let cursor = Self.takeString(after: #"{"cursor":""#, from: &rest),
            let digits = Self.takeString(after: #"","id":""#, from: &rest),
            let id = digits.withUnsafeBytes({ Digest256(hexadecimal: $0) }),
            Self.skip(#"","data":"#, in: &rest), rest.last == UInt8(ascii: "}")
        else { return nil }
        self.line = line
        self.cursor = cursor
        self.id = id
        data = rest.dropLast()
    }

    /// Returns the cursor of a line without a transaction, which follows those that a filter has left out.
    static func cursor(aloneIn line: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        var rest = line
        let cursor = takeString(after: #"{"cursor":""#, from: &rest)
        return rest.elementsEqual(#""}"#.utf8) ? cursor : nil
    }

    /// Takes a head, and the text after it up to the next quote.
    private static func takeString(after head: String, from rest: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard skip(head, in: &rest), let quote = rest.firstIndex(of: UInt8(ascii: "\"")) else { return nil }
        defer { rest = rest[quote...] }
        return rest[..<quote]
    }

    private static func skip(_ head: String, in rest: inout ArraySlice<UInt8>) -> Bool {
        guard rest.starts(with: head.utf8) else { return false }
        rest = rest.dropFirst(head.utf8.count)
        return true
    }
}
