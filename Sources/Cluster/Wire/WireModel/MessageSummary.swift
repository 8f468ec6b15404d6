import Basics

// Makes the ``TrappedMessage/summary`` of a message from its size and its beginning.

extension UnsafeRawBufferPointer {
    private static var maxSummarisedBytes: Int { 8 }
    private static var maxSummarisedCharacters: Int { 24 }

    /// Returns `message of 4 bytes (00 ff 01 fe)` or `datagram of 4 bytes ("ping")` for a message that begins with these
    /// bytes.
    ///
    /// - Parameter byteCount: the size of the whole message, if these bytes are only a part of it.
    func summary(as noun: String = "message", ofBytes byteCount: Int? = nil, isText: Bool) -> String {
        let byteCount = byteCount ?? count
        let size = "\(noun) of \(ReadableText.count(byteCount, "byte"))"
        if isEmpty { return size }
        guard isText else {
            let shown = prefix(Self.maxSummarisedBytes).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
            return "\(size) (\(shown.joined(separator: " "))\(shown.count < byteCount ? " …" : ""))"
        }
        // UTF-8 needs up to four bytes for a character.
        let start = String(decoding: prefix(4 * Self.maxSummarisedCharacters), as: UTF8.self)
        let line = start.prefix(Self.maxSummarisedCharacters).prefix { !$0.isNewline }
        let isWhole = count == byteCount && dropFirst(line.utf8.count).allSatisfy { $0 == 0x0A || $0 == 0x0D }
        return "\(size) (\"\(line)\(isWhole ? "" : "…")\")"
    }
}

extension MessageText {
    var summary: String { bytes.withUnsafeBytes { $0.summary(ofBytes: byteCount, isText: isReadable) } }
}
