/// Why a message is refused. The reader cannot know where the next message begins, so it has to close the connection.
package enum HTTPError: Error, Equatable, Sendable {
    /// The first line alone exceeds the limit of the head, in bytes.
    case startLineTooLong(limit: Int)
    /// The head exceeds the limit, in bytes.
    case headTooLarge(limit: Int)
    /// The head has more field lines than the limit.
    case tooManyFields(limit: Int)
    /// The request's target exceeds its limit.
    case targetTooLong(bytes: Int, limit: Int)
    /// The body has this many bytes or more; `Int.max` also stands for larger numbers.
    case bodyTooLarge(bytes: Int, limit: Int)
    /// The line in front of a chunk exceeds the limit, in bytes.
    case chunkLineTooLong(limit: Int)
    /// The trailer section exceeds the limit, in bytes.
    case trailersTooLarge(limit: Int)

    /// A carriage return without the line feed that belongs behind it.
    case bareCarriageReturn
    /// A line feed without the carriage return that belongs in front of it.
    case bareLineFeed
    /// A control character other than a tab stands in a head or a trailer.
    case controlCharacter(UInt8)

    /// The line is not a method, a target and a version with single spaces between them.
    case invalidRequestLine(String)
    /// The line is not a version, a status of 100 to 599 and a reason.
    case invalidStatusLine(String)
    /// The method is not a token.
    case invalidMethod(String)
    /// The target is neither a path nor, for OPTIONS, an asterisk.
    case invalidTarget(String)
    /// The version of HTTP is not 1.0 or 1.1.
    case unsupportedVersion(String)

    /// A line that goes on with the value of the one before it (RFC 9112, section 5.2).
    case foldedField(String)
    /// A field line has no colon.
    case missingColon(String)
    /// White space stands between a field's name and its colon (RFC 9112, section 5.1).
    case whitespaceBeforeColon(String)
    /// A field's name is not a token.
    case invalidFieldName(String)
    /// The value of the field with this name is not UTF-8.
    case invalidFieldValue(name: String)

    /// A request of HTTP/1.1 has no Host field (RFC 9112, section 3.2).
    case missingHost
    /// There is more than one Host field; these are their values.
    case repeatedHost(String)
    /// The Host field has a character that no host and port have.
    case invalidHost(String)
    /// The Expect field asks for something other than 100-continue.
    case unsupportedExpectation(String)

    /// The Content-Length field is not a number of bytes.
    case invalidContentLength(String)
    /// There is more than one length, the same or not; these are their values.
    case repeatedContentLength(String)
    /// A message gives its length in two ways (RFC 9112, section 6.3).
    case contentLengthWithTransferEncoding
    /// A message of HTTP/1.0 has a transfer coding, which that version lacks (RFC 9112, section 6.1).
    case transferEncodingInHTTP10
    /// The transfer coding is not `chunked` alone.
    case unsupportedTransferCoding(String)

    /// A byte that is no part of a chunk's size, extensions or line end.
    case invalidChunkLine(byte: UInt8)
    /// The byte behind a chunk's data where a line end belongs.
    case missingChunkEnd(byte: UInt8)
    /// A byte that is no part of a trailer's name.
    case invalidTrailer(byte: UInt8)

    /// The connection ended within a message.
    case truncated

    /// The status that a server answers with (RFC 9110, section 15.5).
    package var status: Int {
        switch self {
        case .startLineTooLong, .targetTooLong: return 414
        case .headTooLarge, .tooManyFields, .trailersTooLarge: return 431
        case .bodyTooLarge: return 413
        case .unsupportedExpectation: return 417
        case .unsupportedTransferCoding: return 501
        case .unsupportedVersion: return 505
        case .chunkLineTooLong, .bareCarriageReturn, .bareLineFeed, .controlCharacter, .invalidRequestLine,
            .invalidStatusLine, .invalidMethod, .invalidTarget, .foldedField, .missingColon, .whitespaceBeforeColon,
            .invalidFieldName, .invalidFieldValue, .missingHost, .repeatedHost, .invalidHost, .invalidContentLength,
            .repeatedContentLength, .contentLengthWithTransferEncoding, .transferEncodingInHTTP10,
            .invalidChunkLine, .missingChunkEnd, .invalidTrailer, .truncated:
            return 400
        }
    }
}

extension HTTPError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .startLineTooLong(let limit): return "the first line is longer than the limit of \(limit) bytes"
        case .headTooLarge(let limit): return "the head is larger than the limit of \(limit) bytes"
        case .tooManyFields(let limit): return "the head has more than the limit of \(limit) fields"
        case .targetTooLong(let bytes, let limit): return "the target has \(bytes) bytes, the limit is \(limit)"
        case .bodyTooLarge(let bytes, let limit): return "the body has \(bytes) bytes or more, the limit is \(limit)"
        case .chunkLineTooLong(let limit): return "the line before a chunk is longer than the limit of \(limit) bytes"
        case .trailersTooLarge(let limit): return "the trailers are larger than the limit of \(limit) bytes"
        case .bareCarriageReturn: return "a carriage return has no line feed behind it"
        case .bareLineFeed: return "a line feed has no carriage return in front of it"
        case .controlCharacter(let byte): return "the head contains the control character \(hexadecimal(byte))"
        case .invalidRequestLine(let line): return "\"\(line)\" is not a request line: METHOD /target HTTP/1.1"
        case .invalidStatusLine(let line): return "\"\(line)\" is not a status line: HTTP/1.1 200 OK"
        case .invalidMethod(let method): return "\"\(method)\" is not a method"
        case .invalidTarget(let target): return "the target \"\(target)\" is not a path: /path?query"
        case .unsupportedVersion(let version): return "the version \(version) is not HTTP/1.1 or HTTP/1.0"
        case .foldedField(let line): return "the line \"\(line)\" goes on with the field before it"
        case .missingColon(let line): return "the line \"\(line)\" is not a field: Name: value"
        case .whitespaceBeforeColon(let name): return "there is white space behind the field name \"\(name)\""
        case .invalidFieldName(let name): return "\"\(name)\" is not a field name"
        case .invalidFieldValue(let name): return "the value of the field \(name) is not UTF-8"
        case .missingHost: return "the field Host is missing"
        case .repeatedHost(let values): return "the field Host is there more than once: \(values)"
        case .invalidHost(let value): return "the Host \"\(value)\" is not host:port"
        case .unsupportedExpectation(let value): return "Expect is \"\(value)\", only 100-continue is known"
        case .invalidContentLength(let value): return "Content-Length is \"\(value)\", not a number of bytes"
        case .repeatedContentLength(let values): return "Content-Length is there more than once: \(values)"
        case .contentLengthWithTransferEncoding: return "there are both Content-Length and Transfer-Encoding"
        case .transferEncodingInHTTP10: return "Transfer-Encoding needs HTTP/1.1"
        case .unsupportedTransferCoding(let value): return "Transfer-Encoding is \"\(value)\", only chunked is known"
        case .invalidChunkLine(let byte): return "the line before a chunk contains \(hexadecimal(byte))"
        case .missingChunkEnd(let byte): return "expected a line end after a chunk's data, found \(hexadecimal(byte))"
        case .invalidTrailer(let byte): return "a trailer's name contains \(hexadecimal(byte))"
        case .truncated: return "the connection ended within a message"
        }
    }

    private func hexadecimal(_ byte: UInt8) -> String {
        let digits = String(byte, radix: 16, uppercase: true)
        return digits.count < 2 ? "0x0\(digits)" : "0x\(digits)"
    }
}
