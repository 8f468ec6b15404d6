/// Decodes frames from received bytes into complete messages and control frames (RFC 6455, sections 5 and 8.1).
///
/// A read may end anywhere in a frame, and a sender may split a message into fragments, with control frames between
/// them (section 5.4). Both are rare, and a node has many idle links, so the decoder pays for a buffer only then.
///
/// A message in one frame that lies completely in the input is unmasked there and returned as a pointer into it,
/// without allocation or copy. Messages split between reads or fragments go through a ``FrameAssembly``, which is
/// released after delivery, so the decoder owns no memory between messages. Text is checked on arrival, and refused at
/// the first invalid byte.
package struct FrameDecoder: ~Copyable {
    /// A message or control frame. The pointers are valid until the next call of ``next(_:)``, and until the input is
    /// reused.
    package enum Event {
        case message(MessageKind, UnsafeRawBufferPointer)
        /// A ping, to be answered with the same payload.
        case ping(UnsafeRawBufferPointer)
        case pong(UnsafeRawBufferPointer)
        /// The last event: bytes behind a Close frame are ignored. The code is nil if the frame had no payload.
        case close(CloseCode?, reason: UnsafeRawBufferPointer)
    }

    private let limits: SharedLimits
    private let sender: WebSocketSide
    private var isFinished = false
    /// The message or frame that has arrived in part; nil between messages.
    private var assembly: Owned<FrameAssembly>?

    /// Creates a decoder for the stream behind the opening handshake.
    ///
    /// - Parameter side: the receiving end: a server expects masked frames, a client unmasked ones.
    package init(side: WebSocketSide, limits: WebSocketLimits = WebSocketLimits()) {
        self.init(side: side, sharing: SharedLimits(limits))
    }

    init(side: WebSocketSide, sharing limits: SharedLimits) {
        self.limits = limits
        sender = side == .server ? .client : .server
    }

    /// The number of bytes allocated for a partial message.
    package var allocatedBytes: Int {
        switch assembly {
        case .some(let assembly): assembly.pointer.pointee.allocatedBytes
        case nil: 0
        }
    }

    /// Consumes bytes from the front of `input` up to the next event; nil once all are used up. Unmasks them in place.
    ///
    /// After an error all further input is ignored: frames have no marker by which to find the next one.
    package mutating func next(
        _ input: inout UnsafeMutableRawBufferPointer
    ) throws(WebSocketError) -> Event? {
        guard !isFinished else {
            input = UnsafeMutableRawBufferPointer(start: nil, count: 0)
            return nil
        }
        do {
            // The previous event may point into the assembly, so its memory could not be freed before this call.
            if assembly != nil { releaseDelivered() }
            if assembly == nil, let event = try takeWholeMessage(&input) { return event }
            return try takeFrames(&input)
        } catch {
            isFinished = true
            throw error
        }
    }

    /// The fast path for nearly all input: a message of less than 64 KiB in one frame, completely in the input. Returns
    /// nil for anything else, including invalid headers, which ``takeFrames(_:)`` handles.
    private mutating func takeWholeMessage(
        _ input: inout UnsafeMutableRawBufferPointer
    ) throws(WebSocketError) -> Event? {
        // The top bit of the second byte is MASK, which a client must set and a server must not (section 5.1).
        guard input.count >= 2, let base = input.baseAddress,
            let kind = MessageKind(wholeFrame: input[0]), (input[1] & 0x80 != 0) == (sender == .client)
        else { return nil }
        // The other seven bits are the length up to 125. 126 announces a length of 16 bits, and 127 one of 64 bits,
        // which only a payload of 64 KiB or more may have (section 5.2).
        var count = Int(input[1] & 0x7F)
        let headerBytes = FrameHeader.encodedBytes(first: input[0], second: input[1])
        guard count != 127, input.count >= headerBytes else { return nil }
        if count == 126 {
            count = Int(UInt16(bigEndian: input.loadUnaligned(fromByteOffset: 2, as: UInt16.self)))
            // A length must have its shortest form. The general path reports the error.
            guard count >= 126 else { return nil }
        }
        guard count <= limits.values.messageBytes, input.count - headerBytes >= count else { return nil }
        // Unmasking changes the input, so every reason to fall back to the general path comes before it.
        let payload = UnsafeMutableRawBufferPointer(start: base + headerBytes, count: count)
        if sender == .client { MaskingKey(before: base + headerBytes).apply(to: payload) }
        if kind == .text, !UTF8Validator.isValid(UnsafeRawBufferPointer(payload)) { throw .invalidUTF8 }
        let end = headerBytes + count
        input = UnsafeMutableRawBufferPointer(start: base + end, count: input.count - end)
        return .message(kind, UnsafeRawBufferPointer(payload))
    }

    /// The general path: handles any frame, complete or not.
    private mutating func takeFrames(
        _ input: inout UnsafeMutableRawBufferPointer
    ) throws(WebSocketError) -> Event? {
        guard !input.isEmpty else { return nil }
        if assembly == nil { assembly = Owned(FrameAssembly(sender: sender)) }
        let event = try assembly?.pointer.pointee.next(&input, limits: limits.values)
        if case .close = event { isFinished = true }
        return event
    }

    /// Frees the memory of the last event.
    private mutating func releaseDelivered() {
        if assembly?.pointer.pointee.isBetweenMessages == true {
            assembly = nil
        } else {
            assembly?.pointer.pointee.releaseControl()
        }
    }
}

/// One end of a connection. The side decides who masks frames and who closes the transport first.
package enum WebSocketSide: Sendable {
    /// Accepted the connection: receives masked frames, sends unmasked ones, closes the transport first.
    case server

    /// Dialled the connection: sends masked frames, receives unmasked ones, leaves closing the transport to the server.
    case client
}
