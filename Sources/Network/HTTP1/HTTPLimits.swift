/// Limits on the size of a message. A message that exceeds one is refused.
package struct HTTPLimits: Equatable, Sendable {
    /// Bytes of a head, from the start line to the empty line, all line ends included; also of a trailer section.
    package var headBytes: Int

    /// Field lines of a head.
    package var fields: Int

    /// Bytes of a request's target.
    package var targetBytes: Int

    /// Bytes of a body without its framing. `Int.max` means no limit, for streams.
    package var bodyBytes: Int

    /// Bytes of the line before a chunk, including its extensions but not its line end.
    package var chunkLineBytes: Int

    package init(
        headBytes: Int = 8 << 10,
        fields: Int = 64,
        targetBytes: Int = 4 << 10,
        bodyBytes: Int = 1 << 20,
        chunkLineBytes: Int = 256
    ) {
        self.headBytes = headBytes
        self.fields = fields
        self.targetBytes = targetBytes
        self.bodyBytes = bodyBytes
        self.chunkLineBytes = chunkLineBytes
    }
}
