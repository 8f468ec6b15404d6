/// Assembles frames that arrive in several reads, and messages of several fragments.
struct FrameAssembly: ~Copyable {
    private enum Stage {
        case header
        case payload
    }

    private let sender: WebSocketSide
    private var stage = Stage.header
    private var header = PartialHeader()
    private var frame = FrameHeader(opcode: .binary, payloadBytes: 0)
    /// The number of payload bytes received of the current frame.
    private var received = 0
    private var message = MessageAssembly()
    /// Separate from the message, since a control frame may arrive between its fragments (RFC 6455, section 5.4).
    private var control = AssemblyBuffer()

    init(sender: WebSocketSide) {
        self.sender = sender
    }

    /// Whether neither a frame nor a message is incomplete.
    var isBetweenMessages: Bool { stage == .header && header.isEmpty && message.kind == nil }

    var allocatedBytes: Int { message.capacity + control.capacity }

    /// Consumes bytes from the front of `input` up to the next event; nil once all are used up. Unmasks them in place.
    /// Must not be called again after an error or a Close frame.
    mutating func next(
        _ input: inout UnsafeMutableRawBufferPointer,
        limits: borrowing WebSocketLimits
    ) throws(WebSocketError) -> FrameDecoder.Event? {
        while true {
            if stage == .header, try !takeHeader(&input, limits: limits) { return nil }
            if let event = try takePayload(&input) { return event }
            if stage == .payload { return nil }
        }
    }

    /// Frees the memory of a control frame that was delivered between the fragments of a message.
    mutating func releaseControl() {
        if stage == .header { control.release() }
    }

    /// - Returns: whether the header is complete.
    private mutating func takeHeader(
        _ input: inout UnsafeMutableRawBufferPointer,
        limits: borrowing WebSocketLimits
    ) throws(WebSocketError) -> Bool {
        if let whole = try wholeHeader(&input) {
            frame = whole
        } else if let completed = try header.take(from: &input, sender: sender) {
            frame = completed
        } else {
            return false
        }
        if !frame.opcode.isControl { try message.begin(frame, limits: limits) }
        received = 0
        stage = .payload
        return true
    }

    /// Consumes the header if all of it is in `input`.
    private mutating func wholeHeader(
        _ input: inout UnsafeMutableRawBufferPointer
    ) throws(WebSocketError) -> FrameHeader? {
        guard header.isEmpty, input.count >= 2, let base = input.baseAddress else { return nil }
        let bytes = FrameHeader.encodedBytes(first: input[0], second: input[1])
        guard input.count >= bytes else { return nil }
        input = UnsafeMutableRawBufferPointer(start: base + bytes, count: input.count - bytes)
        return try FrameHeader(decoding: UnsafeRawBufferPointer(start: base, count: bytes), sender: sender)
    }

    private mutating func takePayload(
        _ input: inout UnsafeMutableRawBufferPointer
    ) throws(WebSocketError) -> FrameDecoder.Event? {
        let missing = Int(frame.payloadBytes) - received
        let chunk = UnsafeMutableRawBufferPointer(start: input.baseAddress, count: min(missing, input.count))
        input = UnsafeMutableRawBufferPointer(
            start: input.baseAddress?.advanced(by: chunk.count),
            count: input.count - chunk.count
        )
        frame.mask?.apply(to: chunk, phase: received)
        received += chunk.count
        let following = missing - chunk.count
        if following == 0 { stage = .header }
        let bytes = UnsafeRawBufferPointer(chunk)
        return frame.opcode.isControl
            ? try takeControl(bytes, following: following) : try takeData(bytes, following: following)
    }

    /// - Parameter following: bytes of the payload that are to come.
    private mutating func takeData(
        _ chunk: UnsafeRawBufferPointer,
        following: Int
    ) throws(WebSocketError) -> FrameDecoder.Event? {
        guard following == 0, frame.isFinal, let kind = message.kind else {
            try message.append(chunk, following: following)
            return nil
        }
        return .message(kind, try message.finish(chunk, kind: kind))
    }

    /// - Parameter following: bytes of the payload that are to come.
    private mutating func takeControl(
        _ chunk: UnsafeRawBufferPointer,
        following: Int
    ) throws(WebSocketError) -> FrameDecoder.Event? {
        guard following == 0, control.count == 0 else {
            control.append(chunk, following: following)
            guard following == 0 else { return nil }
            return try controlEvent(control.bytes)
        }
        return try controlEvent(chunk)
    }

    private mutating func controlEvent(_ payload: UnsafeRawBufferPointer) throws(WebSocketError) -> FrameDecoder.Event {
        switch frame.opcode {
        case .ping:
            return .ping(payload)
        case .pong:
            return .pong(payload)
        case .close, .continuation, .text, .binary:
            let close = try ClosePayload(decoding: payload)
            return .close(close.code, reason: close.reason)
        }
    }
}

/// The incomplete data message: checks the order and size of its fragments, and collects their bytes.
struct MessageAssembly: ~Copyable {
    /// The kind of the incomplete message; nil between messages.
    private(set) var kind: MessageKind?
    private var fragments = 0
    private var text = UTF8Validator()
    private var buffer = AssemblyBuffer()

    var capacity: Int { buffer.capacity }

    /// Starts a message with the header of a data frame, or continues the incomplete one.
    mutating func begin(_ frame: FrameHeader, limits: borrowing WebSocketLimits) throws(WebSocketError) {
        if frame.opcode == .continuation {
            guard kind != nil else { throw .nothingToContinue }
        } else {
            guard kind == nil else { throw .messageInterrupted }
            kind = MessageKind(rawValue: frame.opcode.rawValue)
            fragments = 0
            text = UTF8Validator()
        }
        // Fragments may be empty, so the limit on bytes alone would allow an endless message.
        fragments += 1
        guard fragments <= limits.fragments else { throw .tooManyFragments(limit: limits.fragments) }
        let bytes = UInt64(buffer.count) + frame.payloadBytes
        guard bytes <= UInt64(limits.messageBytes) else {
            throw .messageTooLarge(bytes: bytes, limit: limits.messageBytes)
        }
    }

    /// Adds unmasked payload that is not the last of the message.
    ///
    /// - Parameter following: the number of bytes that are missing from the frame.
    mutating func append(_ chunk: UnsafeRawBufferPointer, following: Int) throws(WebSocketError) {
        try check(chunk)
        buffer.append(chunk, following: following)
    }

    /// Adds the last payload and returns the complete message: `chunk` itself, without a copy, if it is all there is.
    mutating func finish(
        _ chunk: UnsafeRawBufferPointer,
        kind: MessageKind
    ) throws(WebSocketError) -> UnsafeRawBufferPointer {
        try check(chunk)
        // A fragment may end within a character, but the message may not (RFC 6455, section 5.6).
        guard kind == .binary || text.isComplete else { throw .invalidUTF8 }
        self.kind = nil
        guard buffer.count > 0 else { return chunk }
        buffer.append(chunk, following: 0)
        return buffer.bytes
    }

    private mutating func check(_ chunk: UnsafeRawBufferPointer) throws(WebSocketError) {
        guard kind != .text || text.accept(chunk) else { throw .invalidUTF8 }
    }
}

/// A buffer for bytes that arrive in pieces.
///
/// The capacity is at most four times the number of bytes received, so a peer cannot cause a large allocation by
/// announcing a large frame.
struct AssemblyBuffer: ~Copyable {
    private var storage: UnsafeMutableRawBufferPointer?
    private(set) var count = 0

    deinit {
        storage?.deallocate()
    }

    /// The bytes so far, valid until the next mutation.
    var bytes: UnsafeRawBufferPointer {
        guard let storage else { return UnsafeRawBufferPointer(start: nil, count: 0) }
        return UnsafeRawBufferPointer(rebasing: storage[..<count])
    }

    var capacity: Int { storage?.count ?? 0 }

    /// Appends a copy of `bytes`.
    ///
    /// - Parameter following: the number of bytes announced behind these, for which room is reserved within bounds.
    mutating func append(_ bytes: UnsafeRawBufferPointer, following: Int) {
        guard !bytes.isEmpty else { return }
        let target = reserve(count + bytes.count, following: following)
        UnsafeMutableRawBufferPointer(rebasing: target[count...]).copyMemory(from: bytes)
        count += bytes.count
    }

    mutating func release() {
        storage?.deallocate()
        storage = nil
        count = 0
    }

    private mutating func reserve(_ wanted: Int, following: Int) -> UnsafeMutableRawBufferPointer {
        if let storage, storage.count >= wanted { return storage }
        let larger = UnsafeMutableRawBufferPointer.allocate(
            byteCount: max(2 * capacity, wanted + min(following, 3 * wanted)),
            alignment: 8
        )
        larger.copyMemory(from: bytes)
        storage?.deallocate()
        storage = larger
        return larger
    }
}

/// Owns a value on the heap. An optional owner takes one word, however large the value is.
package struct Owned<Value: ~Copyable>: ~Copyable {
    /// The value, valid as long as this owner lives.
    package let pointer: UnsafeMutablePointer<Value>

    /// Moves a value to the heap.
    package init(_ value: consuming Value) {
        pointer = .allocate(capacity: 1)
        pointer.initialize(to: value)
    }

    deinit {
        pointer.deinitialize(count: 1)
        pointer.deallocate()
    }
}
