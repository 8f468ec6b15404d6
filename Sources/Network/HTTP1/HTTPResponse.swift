/// A response with a body of known length.
package struct HTTPResponse: Equatable, Sendable {
    /// The status line and all fields, including Content-Length and Connection.
    package let head: HTTPResponseHead

    package let body: [UInt8]

    /// Creates a response with these fields, followed by Content-Length and Connection.
    ///
    /// Traps if `fields` set the length or the transfer coding, or if the status allows no body (1xx, 204, 304) and
    /// there is one.
    package init(
        status: Int,
        fields: HTTPFields = HTTPFields(),
        body: [UInt8] = [],
        keepsAlive: Bool = true
    ) {
        precondition(
            fields["Content-Length"] == nil && fields["Transfer-Encoding"] == nil,
            "the length of a response is that of its body"
        )
        var fields = fields
        if status >= 200 && status != 204 && status != 304 {
            fields.add("Content-Length", String(body.count))
        } else {
            precondition(body.isEmpty, "a response with status \(status) has no body")
        }
        fields.add("Connection", keepsAlive ? "keep-alive" : "close")
        head = HTTPResponseHead(status: status, fields: fields)
        self.body = body
    }

    /// Appends the response to `output`. The answer to HEAD omits the body but keeps its length.
    package func serialize(into output: inout [UInt8], dateLine: [UInt8] = [], omittingBody: Bool = false) {
        head.serialize(into: &output, dateLine: dateLine)
        if !omittingBody { output.append(contentsOf: body) }
    }
}

/// Writes a body in the chunked transfer coding (RFC 9112, section 7.1).
package enum HTTPChunk {
    /// Passes the parts of a chunk to `output`, in order. Does nothing for no bytes, since an empty chunk would end the
    /// body.
    package static func write(_ bytes: UnsafeRawBufferPointer, to output: (UnsafeRawBufferPointer) -> Void) {
        if bytes.isEmpty { return }
        var size = String(bytes.count, radix: 16)
        let lineEnd: StaticString = "\r\n"
        size.withUTF8 { output(UnsafeRawBufferPointer($0)) }
        lineEnd.withUTF8Buffer { output(UnsafeRawBufferPointer($0)) }
        output(bytes)
        lineEnd.withUTF8Buffer { output(UnsafeRawBufferPointer($0)) }
    }

    /// Appends a chunk to `output`. Does nothing for no bytes, since an empty chunk would end the body.
    package static func append(_ bytes: [UInt8], to output: inout [UInt8]) {
        bytes.withUnsafeBytes { bytes in write(bytes) { output.append(contentsOf: $0) } }
    }

    /// Appends the chunk that ends the body, without trailers.
    package static func appendLast(to output: inout [UInt8]) {
        output.append(contentsOf: "0\r\n\r\n".utf8)
    }
}

/// The status line and fields of a response (RFC 9112, sections 4 and 5).
package struct HTTPResponseHead: Equatable, Sendable {
    /// The status code, 100...599.
    package var status: Int

    /// The reason phrase; it may be empty.
    package var reason: String

    /// The digit behind `HTTP/1.`: 0 or 1.
    package var minorVersion: Int

    /// The header fields.
    package var fields: HTTPFields

    /// - Parameter reason: by default the usual one for the status.
    package init(status: Int, reason: String? = nil, minorVersion: Int = 1, fields: HTTPFields = HTTPFields()) {
        self.status = status
        self.reason = reason ?? HTTPResponseHead.usualReason(for: status)
        self.minorVersion = minorVersion
        self.fields = fields
    }

    /// Whether the connection stays open after this response (RFC 9112, section 9.3).
    package var keepsAlive: Bool { fields.keepAlive(minorVersion: minorVersion) }
}

extension HTTPResponseHead {
    /// The reason phrase that RFC 9110, section 15 gives for a status, or an empty one.
    private static func usualReason(for status: Int) -> String {
        switch status {
        case 100: return "Continue"
        case 101: return "Switching Protocols"
        case 200: return "OK"
        case 204: return "No Content"
        case 304: return "Not Modified"
        case 400: return "Bad Request"
        case 401: return "Unauthorized"
        case 403: return "Forbidden"
        case 404: return "Not Found"
        case 405: return "Method Not Allowed"
        case 408: return "Request Timeout"
        case 409: return "Conflict"
        case 413: return "Content Too Large"
        case 414: return "URI Too Long"
        case 417: return "Expectation Failed"
        case 421: return "Misdirected Request"
        case 422: return "Unprocessable Content"
        case 426: return "Upgrade Required"
        case 431: return "Request Header Fields Too Large"
        case 500: return "Internal Server Error"
        case 501: return "Not Implemented"
        case 503: return "Service Unavailable"
        case 505: return "HTTP Version Not Supported"
        default: return ""
        }
    }
}

extension HTTPResponseHead {
    /// Reads a whole head (RFC 9112, section 4).
    init(_ head: UnsafeRawBufferPointer, limits: HTTPLimits) throws(HTTPError) {
        var lines = HeadLines(head)
        // The scanner accepts no head with an empty first line.
        let line = lines.next() ?? UnsafeRawBufferPointer(start: nil, count: 0)
        let (minorVersion, status, reason) = try HTTPResponseHead.parts(of: line)
        self.init(
            status: status,
            reason: reason,
            minorVersion: minorVersion,
            fields: try HTTPFields(&lines, limit: limits.fields)
        )
    }

    private static func parts(
        of line: UnsafeRawBufferPointer
    ) throws(HTTPError) -> (minorVersion: Int, status: Int, reason: String) {
        guard let minorVersion = try HTTPVersion.minor(UnsafeRawBufferPointer(rebasing: line.prefix(8))),
            line.count >= 12, line[8] == .space,
            let status = status(line[9..<12]),
            // Many servers omit the space together with the reason.
            line.count == 12 || line[12] == .space,
            let reason = String(validating: line.dropFirst(13), as: UTF8.self)
        else { throw .invalidStatusLine(line.excerpt) }
        return (minorVersion, status, reason)
    }

    private static func status(_ digits: Slice<UnsafeRawBufferPointer>) -> Int? {
        guard digits.allSatisfy(\.isDigit) else { return nil }
        let status = digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
        return (100...599).contains(status) ? status : nil
    }
}

extension HTTPResponseHead {
    /// Appends the head, the empty line included, to `output`.
    ///
    /// Traps if a part has characters that would change the message, such as a line break in a field value.
    ///
    /// - Parameter dateLine: the Date field with its line end, which a server formats once for many responses.
    package func serialize(into output: inout [UInt8], dateLine: [UInt8] = []) {
        precondition((100...599).contains(status), "a status is 100 to 599")
        precondition(reason.utf8.allSatisfy(\.isFieldContent), "a reason has no line break or control character")
        output.append(contentsOf: minorVersion == 0 ? "HTTP/1.0 ".utf8 : "HTTP/1.1 ".utf8)
        output.append(contentsOf: String(status).utf8)
        output.append(.space)
        output.append(contentsOf: reason.utf8)
        output.append(contentsOf: "\r\n".utf8)
        output.append(contentsOf: dateLine)
        fields.serialize(into: &output)
    }
}
