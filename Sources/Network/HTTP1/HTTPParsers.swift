// HTTP/1.1 without input and output: callers pass bytes in, and get events or bytes back.
//
//     HTTPRequestParser, HTTPResponseParser   turn bytes into events: a head, pieces of the body, the end
//     HeadReader, BodyDecoder                 do the work of both parsers, within HTTPLimits
//     HTTPRequestHead, HTTPResponse           the messages with their HTTPFields, which also write themselves
//     ServerSentEvent                         an event of a streamed response, with its own parser

/// An event of a parser. Each message is a head, any number of pieces of the body, and the end.
package enum HTTPEvent<Head> {
    /// The start line and all fields.
    case head(Head)

    /// The next bytes of the body, without framing and never empty. They point into the input.
    case body(UnsafeRawBufferPointer)

    /// The end of the message. The bytes behind it are still in the input.
    case end
}

/// Parses the requests of one connection, one after the other (RFC 9112).
///
/// Pass the received bytes, in pieces of any size, and call ``next(_:)`` until it returns nil. The parser stops at the
/// end of each request, so that the request can be answered before the next is read. It owns no memory between
/// requests. Where RFC 9112 leaves the choice, it refuses ambiguous messages. After an error the connection has to be
/// closed.
package struct HTTPRequestParser {
    private var reader = HTTPMessageReader<HTTPRequestHead>()
    private let limits: HTTPLimits

    package init(limits: HTTPLimits = HTTPLimits()) {
        self.limits = limits
    }

    /// Whether no part of a request has arrived.
    package var isIdle: Bool { reader.isIdle }

    /// Consumes bytes from the front of `input` up to the next event; nil if all are used up and more must come.
    ///
    /// After an upgrade, the rest of `input` belongs to the next protocol. After an error, every call throws it again.
    package mutating func next(
        _ input: inout UnsafeRawBufferPointer
    ) throws(HTTPError) -> HTTPEvent<HTTPRequestHead>? {
        let limits = limits
        return try reader.next(&input, limits: limits) { bytes throws(HTTPError) in
            let head = try HTTPRequestHead(bytes, limits: limits)
            return (head, try BodyFraming(of: head))
        }
    }
}

/// Parses the responses of one connection, one after the other (RFC 9112). Use it like ``HTTPRequestParser``.
///
/// Interim responses (1xx) are separate messages, each with a head and an end.
package struct HTTPResponseParser {
    private var reader = HTTPMessageReader<HTTPResponseHead>()
    private let limits: HTTPLimits
    private var method: String

    /// Creates a parser for responses to requests with this method. A response to HEAD has no body, whatever its fields
    /// say.
    ///
    /// For an endless stream, set `limits.bodyBytes` to `Int.max`.
    package init(limits: HTTPLimits = HTTPLimits(), method: String = "GET") {
        self.limits = limits
        self.method = method
    }

    /// Whether no part of a response has arrived.
    package var isIdle: Bool { reader.isIdle }

    /// Sets the method of the request that the next response answers; by default that of the last one.
    package mutating func requestSent(method: String) {
        self.method = method
    }

    /// Consumes bytes from the front of `input` up to the next event; nil if all are used up and more must come.
    ///
    /// After a head with status 101, the rest of `input` belongs to the next protocol. After an error, every call
    /// throws it again.
    package mutating func next(
        _ input: inout UnsafeRawBufferPointer
    ) throws(HTTPError) -> HTTPEvent<HTTPResponseHead>? {
        let limits = limits
        let method = method
        return try reader.next(&input, limits: limits) { bytes throws(HTTPError) in
            let head = try HTTPResponseHead(bytes, limits: limits)
            return (head, try BodyFraming(of: head, to: method))
        }
    }

    /// Handles the end of the connection: returns the end of a body without a length, or nil between two responses.
    ///
    /// Throws ``HTTPError/truncated`` anywhere else.
    package mutating func inputEnded() throws(HTTPError) -> HTTPEvent<HTTPResponseHead>? {
        try reader.inputEnded()
    }
}

/// Parses messages one after the other: the common part of the parsers for requests and responses.
struct HTTPMessageReader<Head> {
    private enum State {
        case head
        case body(BodyDecoder)
        case failed(HTTPError)
    }

    private var state = State.head
    private var headReader = HeadReader()

    var isIdle: Bool {
        switch state {
        case .head: return headReader.isIdle
        case .body, .failed: return false
        }
    }

    /// Consumes input up to the next event; nil if all is used up. `parse` reads a complete head and determines how its
    /// body is framed.
    mutating func next(
        _ input: inout UnsafeRawBufferPointer,
        limits: HTTPLimits,
        parse: (UnsafeRawBufferPointer) throws(HTTPError) -> (Head, BodyFraming)
    ) throws(HTTPError) -> HTTPEvent<Head>? {
        do throws(HTTPError) {
            switch state {
            case .head:
                guard let (head, framing) = try headReader.next(&input, limit: limits.headBytes, parse: parse) else {
                    return nil
                }
                state = .body(try BodyDecoder(framing, limits: limits))
                return .head(head)
            case .body(let body):
                return try next(&input, in: body)
            case .failed(let error):
                throw error
            }
        } catch {
            state = .failed(error)
            headReader = HeadReader()
            throw error
        }
    }

    mutating func inputEnded() throws(HTTPError) -> HTTPEvent<Head>? {
        switch state {
        case .head where headReader.isIdle:
            return nil
        case .body(let body) where body.endsWithConnection:
            state = .head
            return .end
        case .failed(let error):
            throw error
        case .head, .body:
            state = .failed(.truncated)
            throw .truncated
        }
    }

    private mutating func next(
        _ input: inout UnsafeRawBufferPointer,
        in body: BodyDecoder
    ) throws(HTTPError) -> HTTPEvent<Head>? {
        var body = body
        switch try body.next(&input) {
        case .bytes(let bytes):
            state = .body(body)
            return .body(bytes)
        case .end:
            state = .head
            return .end
        case nil:
            state = .body(body)
            return nil
        }
    }
}
