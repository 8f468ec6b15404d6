/// Collects a head that arrives in pieces. A head that arrives in one piece is parsed in place, without a copy.
struct HeadReader {
    private var scanner = HeadScanner()
    private var pending: [UInt8] = []

    /// Whether no byte of a head has arrived.
    var isIdle: Bool { scanner.isIdle }

    /// Consumes the head, and returns the result of `parse`; nil if the head is still incomplete.
    mutating func next<Head>(
        _ input: inout UnsafeRawBufferPointer,
        limit: Int,
        parse: (UnsafeRawBufferPointer) throws(HTTPError) -> Head
    ) throws(HTTPError) -> Head? {
        let piece = try scanner.scan(&input, limit: limit)
        if scanner.isComplete, pending.isEmpty {
            self = HeadReader()
            return try parse(piece)
        }
        pending.append(contentsOf: piece)
        guard scanner.isComplete else { return nil }
        let head = pending
        self = HeadReader()
        return try head.withUnsafeBufferPointer { bytes throws(HTTPError) in
            try parse(UnsafeRawBufferPointer(bytes))
        }
    }
}

/// Finds the end of a head. Refuses lone carriage returns, lone line feeds and control characters, because readers
/// disagree on whether they end a line (RFC 9112, section 2.2).
struct HeadScanner {
    private enum State {
        /// Nothing has arrived, except perhaps an empty line.
        case start
        /// The line feed of an empty line in front of the head must follow.
        case leadingLineFeed
        case line
        /// The line feed of a line must follow.
        case lineFeed
        case lineStart
        /// The line feed of the empty line that ends the head must follow.
        case lastLineFeed
        case complete
    }

    private var state = State.start
    private var byteCount = 0
    private var hasSkippedLine = false
    private var isInFirstLine = true

    var isIdle: Bool { state == .start }

    /// Whether the empty line behind the head has arrived.
    var isComplete: Bool { state == .complete }

    /// Consumes bytes up to the end of the head, and returns those that belong to it.
    mutating func scan(_ input: inout UnsafeRawBufferPointer, limit: Int) throws(HTTPError) -> UnsafeRawBufferPointer {
        var position = 0
        var start = 0
        while position < input.count, state != .complete {
            if state == .line, input[position].isPlain {
                let end = endOfPlainText(in: input, from: position)
                byteCount += end - position
                position = end
            } else {
                position += 1
                if try consume(input[position - 1]) {
                    byteCount += 1
                } else {
                    start = position
                }
            }
            if byteCount > limit {
                throw isInFirstLine ? .startLineTooLong(limit: limit) : .headTooLarge(limit: limit)
            }
        }
        return UnsafeRawBufferPointer(rebasing: input.takeFirst(position).dropFirst(start))
    }

    private func endOfPlainText(in input: UnsafeRawBufferPointer, from start: Int) -> Int {
        var end = start
        while end < input.count, input[end].isPlain { end += 1 }
        return end
    }

    /// Advances by one byte; false for the bytes of the one empty line allowed before a head.
    private mutating func consume(_ byte: UInt8) throws(HTTPError) -> Bool {
        switch state {
        case .start where byte == .carriageReturn && !hasSkippedLine:
            state = .leadingLineFeed
            return false
        case .leadingLineFeed:
            try expectLineFeed(byte)
            hasSkippedLine = true
            state = .start
            return false
        case .start, .line:
            state = try stateAfterContent(byte)
        case .lineFeed:
            try expectLineFeed(byte)
            isInFirstLine = false
            state = .lineStart
        case .lineStart:
            state = byte == .carriageReturn ? .lastLineFeed : try stateAfterContent(byte)
        case .lastLineFeed:
            try expectLineFeed(byte)
            state = .complete
        case .complete:
            preconditionFailure("nothing is scanned behind the end of a head")
        }
        return true
    }

    private func stateAfterContent(_ byte: UInt8) throws(HTTPError) -> State {
        switch byte {
        case .carriageReturn: return .lineFeed
        case .lineFeed: throw .bareLineFeed
        case _ where byte.isFieldContent: return .line
        default: throw .controlCharacter(byte)
        }
    }

    private func expectLineFeed(_ byte: UInt8) throws(HTTPError) {
        guard byte == .lineFeed else { throw .bareCarriageReturn }
    }
}

extension UInt8 {
    /// Whether this is a space or visible ASCII, like nearly all bytes of a head.
    fileprivate var isPlain: Bool { self >= 0x20 && self < 0x7F }
}

/// The lines of a head accepted by ``HeadScanner``: each ends in CR LF, and the last is empty.
struct HeadLines {
    private var rest: UnsafeRawBufferPointer

    init(_ head: UnsafeRawBufferPointer) {
        rest = head
    }

    /// The next line without its end, or nil at the empty one.
    mutating func next() -> UnsafeRawBufferPointer? {
        guard let end = rest.firstIndex(of: .carriageReturn), end > 0 else { return nil }
        let line = rest.takeFirst(end)
        rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst(2))
        return line
    }
}
