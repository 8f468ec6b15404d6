/// Removes the framing of a body.
struct BodyDecoder {
    private enum State {
        case counted(remaining: Int)
        case chunked(ChunkDecoder)
        case untilClose(byteCount: Int)
    }

    enum Output {
        case bytes(UnsafeRawBufferPointer)
        case end
    }

    private var state: State
    private let limit: Int

    /// Throws if the announced length exceeds the limit.
    init(_ framing: BodyFraming, limits: HTTPLimits) throws(HTTPError) {
        limit = limits.bodyBytes
        switch framing {
        case .none:
            state = .counted(remaining: 0)
        case .length(let length):
            // Int.max stands for all larger numbers.
            guard length <= limit, length < Int.max else { throw .bodyTooLarge(bytes: length, limit: limit) }
            state = .counted(remaining: length)
        case .chunked:
            state = .chunked(ChunkDecoder(limits: limits))
        case .untilClose:
            state = .untilClose(byteCount: 0)
        }
    }

    /// Whether the body lasts until the connection closes.
    var endsWithConnection: Bool {
        switch state {
        case .untilClose: return true
        case .counted, .chunked: return false
        }
    }

    /// Consumes input up to the next piece of the body or its end; nil if all is used up.
    mutating func next(_ input: inout UnsafeRawBufferPointer) throws(HTTPError) -> Output? {
        switch state {
        case .counted(let remaining):
            if remaining == 0 { return .end }
            if input.isEmpty { return nil }
            let bytes = input.takeFirst(remaining)
            state = .counted(remaining: remaining - bytes.count)
            return .bytes(bytes)
        case .chunked(var decoder):
            let output = try decoder.next(&input)
            state = .chunked(decoder)
            return output
        case .untilClose(let byteCount):
            if input.isEmpty { return nil }
            let bytes = input.takeFirst(input.count)
            guard bytes.count <= limit - byteCount else {
                throw .bodyTooLarge(bytes: byteCount + bytes.count, limit: limit)
            }
            state = .untilClose(byteCount: byteCount + bytes.count)
            return .bytes(bytes)
        }
    }
}

/// How the length of a body is determined (RFC 9112, section 6.3).
enum BodyFraming: Equatable {
    case none
    case length(Int)
    case chunked
    case untilClose

    /// The framing of a request: without a length there is no body.
    init(of head: HTTPRequestHead) throws(HTTPError) {
        self = try BodyFraming(declaredIn: head.fields, minorVersion: head.minorVersion) ?? .none
    }

    /// The framing of a response to a request with `method`: without a length the body lasts until the connection
    /// closes.
    init(of head: HTTPResponseHead, to method: String) throws(HTTPError) {
        let declared = try BodyFraming(declaredIn: head.fields, minorVersion: head.minorVersion)
        let hasNoBody = method == "HEAD" || head.status < 200 || head.status == 204 || head.status == 304
        self = hasNoBody ? .none : declared ?? .untilClose
    }

    /// Returns the framing that the fields specify; nil if they specify none. Refuses everything that two parsers could
    /// read differently, even if RFC 9112 allows it, because that enables request smuggling (section 11.2).
    private init?(declaredIn fields: HTTPFields, minorVersion: Int) throws(HTTPError) {
        let codings = fields.values("Transfer-Encoding")
        let lengths = fields.values("Content-Length")
        guard codings.isEmpty else {
            if minorVersion == 0 { throw .transferEncodingInHTTP10 }
            if !lengths.isEmpty { throw .contentLengthWithTransferEncoding }
            let coding = codings.joined(separator: ", ")
            guard coding.equalsIgnoringASCIICase("chunked") else { throw .unsupportedTransferCoding(coding) }
            self = .chunked
            return
        }
        guard let length = lengths.first else { return nil }
        guard lengths.count == 1 else { throw .repeatedContentLength(lengths.joined(separator: ", ")) }
        self = .length(try BodyFraming.length(length))
    }

    /// Parses a Content-Length. A number beyond the range of Int becomes `Int.max`, which exceeds every limit.
    private static func length(_ text: String) throws(HTTPError) -> Int {
        let isList = text.utf8.contains(UInt8(ascii: ","))
        guard !text.isEmpty, text.utf8.allSatisfy(\.isDigit) else {
            throw isList ? .repeatedContentLength(text) : .invalidContentLength(text)
        }
        return Int(text) ?? .max
    }
}

/// Decodes the chunked transfer coding (RFC 9112, section 7.1). Checks and discards extensions and trailers.
struct ChunkDecoder {
    private enum State {
        /// Before the first digit of the size.
        case sizeStart
        case size
        /// In spaces and tabs behind the size.
        case padding
        case `extension`
        case sizeLineFeed
        case data
        case dataCarriageReturn
        case dataLineFeed
        case trailerStart
        case trailerName
        case trailerValue
        case trailerLineFeed
        case lastLineFeed
        case end
    }

    private var state = State.sizeStart
    /// The number of bytes left in the chunk.
    private var remaining = 0
    /// The number of bytes left until the limit of the body.
    private var allowance: Int
    private var lineByteCount = 0
    private var trailerByteCount = 0
    private let limits: HTTPLimits

    init(limits: HTTPLimits) {
        self.limits = limits
        allowance = limits.bodyBytes
    }

    /// Consumes input up to the next piece of data or the end of the body; nil if all is used up.
    mutating func next(_ input: inout UnsafeRawBufferPointer) throws(HTTPError) -> BodyDecoder.Output? {
        while state != .end {
            if state == .data, !input.isEmpty {
                let bytes = input.takeFirst(remaining)
                remaining -= bytes.count
                if remaining == 0 { state = .dataCarriageReturn }
                return .bytes(bytes)
            }
            guard let byte = input.takeByte() else { return nil }
            state = try stateAfter(byte)
        }
        return .end
    }

    private mutating func stateAfter(_ byte: UInt8) throws(HTTPError) -> State {
        switch state {
        case .sizeStart, .size, .padding, .extension, .sizeLineFeed:
            return try stateAfterChunkLine(byte)
        case .dataCarriageReturn:
            guard byte == .carriageReturn else { throw .missingChunkEnd(byte: byte) }
            return .dataLineFeed
        case .dataLineFeed:
            guard byte == .lineFeed else { throw .missingChunkEnd(byte: byte) }
            return .sizeStart
        case .trailerStart, .trailerName, .trailerValue, .trailerLineFeed, .lastLineFeed:
            return try stateAfterTrailer(byte)
        case .data, .end:
            preconditionFailure("data is taken in pieces, and nothing is read behind the end")
        }
    }
}

extension ChunkDecoder {
    private mutating func stateAfterChunkLine(_ byte: UInt8) throws(HTTPError) -> State {
        if state == .sizeLineFeed {
            guard byte == .lineFeed else { throw .bareCarriageReturn }
            lineByteCount = 0
            return remaining > 0 ? .data : .trailerStart
        }
        if byte == .carriageReturn, state != .sizeStart {
            return try stateAfterSize()
        }
        lineByteCount += 1
        guard lineByteCount <= limits.chunkLineBytes else { throw .chunkLineTooLong(limit: limits.chunkLineBytes) }
        if state == .extension {
            guard byte.isFieldContent else { throw .invalidChunkLine(byte: byte) }
            return .extension
        }
        if byte == UInt8(ascii: ";"), state != .sizeStart { return .extension }
        if byte.isOptionalWhitespace, state != .sizeStart { return .padding }
        guard state != .padding, let digit = byte.hexadecimalValue else { throw .invalidChunkLine(byte: byte) }
        remaining = remaining > Int.max >> 4 ? .max : remaining << 4 | Int(digit)
        return .size
    }

    private mutating func stateAfterSize() throws(HTTPError) -> State {
        // Int.max stands for all larger numbers.
        guard remaining <= allowance, remaining < Int.max else {
            let (total, overflow) = (limits.bodyBytes - allowance).addingReportingOverflow(remaining)
            throw .bodyTooLarge(bytes: overflow ? .max : total, limit: limits.bodyBytes)
        }
        allowance -= remaining
        return .sizeLineFeed
    }
}

extension ChunkDecoder {
    private mutating func stateAfterTrailer(_ byte: UInt8) throws(HTTPError) -> State {
        trailerByteCount += 1
        guard trailerByteCount <= limits.headBytes else { throw .trailersTooLarge(limit: limits.headBytes) }
        switch state {
        case .trailerStart where byte == .carriageReturn:
            return .lastLineFeed
        case .trailerName where byte == .colon:
            return .trailerValue
        case .trailerValue where byte == .carriageReturn:
            return .trailerLineFeed
        case .trailerValue:
            guard byte.isFieldContent else { throw byte == .lineFeed ? .bareLineFeed : .controlCharacter(byte) }
            return .trailerValue
        case .trailerLineFeed, .lastLineFeed:
            guard byte == .lineFeed else { throw .bareCarriageReturn }
            return state == .lastLineFeed ? .end : .trailerStart
        case .trailerStart, .trailerName:
            guard byte.isTokenCharacter else { throw .invalidTrailer(byte: byte) }
            return .trailerName
        case .sizeStart, .size, .padding, .extension, .sizeLineFeed, .data, .dataCarriageReturn, .dataLineFeed, .end:
            preconditionFailure("trailers stand behind the last chunk")
        }
    }
}
