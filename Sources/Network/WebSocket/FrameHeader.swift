/// The type of a frame (RFC 6455, section 5.2).
package enum Opcode: UInt8, Sendable {
    /// The next fragment of a message.
    case continuation = 0x0
    /// The first frame of a UTF-8 message.
    case text = 0x1
    /// The first frame of a binary message.
    case binary = 0x2
    /// The sender's last frame.
    case close = 0x8
    /// Requests a pong with the same payload.
    case ping = 0x9
    /// Answers a ping, or is an unsolicited heartbeat.
    case pong = 0xA

    /// Whether the frame is a control frame, which is never fragmented and carries 125 bytes at most (section 5.5).
    package var isControl: Bool { rawValue >= 0x8 }
}

/// The type of a message. Text is valid UTF-8.
package enum MessageKind: UInt8, Sendable {
    case text = 0x1
    case binary = 0x2

    /// Returns the kind of a message in a single frame from the frame's first byte; nil for any other frame.
    init?(wholeFrame first: UInt8) {
        switch first {
        case 0x81: self = .text
        case 0x82: self = .binary
        default: return nil
        }
    }

    /// The opcode of the message's first frame.
    package var opcode: Opcode {
        switch self {
        case .text: .text
        case .binary: .binary
        }
    }
}

/// The header of one frame (RFC 6455, section 5.2).
package struct FrameHeader: Equatable, Sendable {
    /// The longest header: two bytes, eight of length, four of mask.
    package static let maxBytes = 14

    /// The longest payload of a control frame (section 5.5).
    package static let maxControlBytes = 125

    /// Whether the frame is the last of its message.
    package var isFinal: Bool
    package var opcode: Opcode
    /// The payload's length in bytes.
    package var payloadBytes: UInt64
    /// The masking key, which only clients' frames have.
    package var mask: MaskingKey?

    package init(opcode: Opcode, isFinal: Bool = true, payloadBytes: UInt64, mask: MaskingKey? = nil) {
        self.opcode = opcode
        self.isFinal = isFinal
        self.payloadBytes = payloadBytes
        self.mask = mask
    }

    /// The size of the encoded header in bytes.
    package var encodedBytes: Int {
        2 + Self.bytesOfLongLength(payloadBytes) + (mask == nil ? 0 : 4)
    }

    /// Returns the size of the extended length field: 0, 2 or 8 bytes.
    static func bytesOfLongLength(_ length: UInt64) -> Int {
        length < 126 ? 0 : length <= 0xFFFF ? 2 : 8
    }
}

extension FrameHeader {
    /// Returns the size of the header that begins with these two bytes.
    static func encodedBytes(first: UInt8, second: UInt8) -> Int {
        let length = second & 0x7F
        return 2 + (length < 126 ? 0 : length == 126 ? 2 : 8) + (second & 0x80 == 0 ? 0 : 4)
    }

    /// Decodes a header of exactly ``encodedBytes(first:second:)`` bytes.
    ///
    /// - Parameter sender: the peer's side: only clients mask.
    init(decoding bytes: UnsafeRawBufferPointer, sender: WebSocketSide) throws(WebSocketError) {
        let second = bytes[1]
        opcode = try Self.opcode(first: bytes[0], second: second, sender: sender)
        isFinal = bytes[0] & 0x80 != 0
        payloadBytes = try Self.length(bytes, short: second & 0x7F)
        mask = second & 0x80 == 0 ? nil : bytes.baseAddress.map { MaskingKey(before: $0 + bytes.count) }
    }

    /// Checks the first two bytes, so that an invalid frame is refused before the rest arrives.
    @discardableResult
    static func opcode(first: UInt8, second: UInt8, sender: WebSocketSide) throws(WebSocketError) -> Opcode {
        // RSV1 to RSV3 belong to extensions, and the opening handshake agrees on none (section 5.2).
        guard first & 0x70 == 0 else { throw .reservedBits(first >> 4 & 0x7) }
        guard let opcode = Opcode(rawValue: first & 0x0F) else { throw .reservedOpcode(first & 0x0F) }
        guard (second & 0x80 != 0) == (sender == .client) else { throw sender == .client ? .unmasked : .masked }
        if opcode.isControl {
            // A control frame may interrupt a fragmented message, so it must be whole and short (section 5.5).
            guard first & 0x80 != 0 else { throw .fragmentedControl }
            guard second & 0x7F <= maxControlBytes else { throw .controlTooLong }
        }
        return opcode
    }

    /// Returns the payload's length. Section 5.2 demands the shortest of the three forms, and a top bit of zero.
    private static func length(_ bytes: UnsafeRawBufferPointer, short: UInt8) throws(WebSocketError) -> UInt64 {
        switch short {
        case 126:
            let length = UInt64(UInt16(bigEndian: bytes.loadUnaligned(fromByteOffset: 2, as: UInt16.self)))
            guard length >= 126 else { throw .lengthNotMinimal(length) }
            return length
        case 127:
            let length = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 2, as: UInt64.self))
            guard length <= UInt64(Int64.max) else { throw .lengthOutOfRange(length) }
            guard length > 0xFFFF else { throw .lengthNotMinimal(length) }
            return length
        default:
            return UInt64(short)
        }
    }
}

extension FrameHeader {
    /// Writes the header at `base`, where ``encodedBytes`` bytes are free, and returns its size.
    @discardableResult
    package func encode(to base: UnsafeMutableRawPointer) -> Int {
        base.storeBytes(of: (isFinal ? 0x80 : 0) | opcode.rawValue, as: UInt8.self)
        let maskBit: UInt8 = mask == nil ? 0 : 0x80
        var end = 2 + Self.bytesOfLongLength(payloadBytes)
        switch end {
        case 2:
            base.storeBytes(of: maskBit | UInt8(payloadBytes), toByteOffset: 1, as: UInt8.self)
        case 4:
            base.storeBytes(of: maskBit | 126, toByteOffset: 1, as: UInt8.self)
            base.storeBytes(of: UInt16(payloadBytes).bigEndian, toByteOffset: 2, as: UInt16.self)
        default:
            base.storeBytes(of: maskBit | 127, toByteOffset: 1, as: UInt8.self)
            base.storeBytes(of: payloadBytes.bigEndian, toByteOffset: 2, as: UInt64.self)
        }
        if let mask {
            base.storeBytes(of: mask.word.littleEndian, toByteOffset: end, as: UInt32.self)
            end += 4
        }
        return end
    }
}

/// A frame header that is split between reads.
package struct PartialHeader: Sendable {
    /// Room for the longest header: two bytes, a length of eight and a key of four.
    private var bytes = InlineArray<14, UInt8>(repeating: 0)
    private var count = 0

    package init() {}

    package var isEmpty: Bool { count == 0 }

    /// Consumes bytes of `input` until the header is complete; nil if more are needed. An invalid header is refused at
    /// its second byte.
    package mutating func take(
        from input: inout UnsafeMutableRawBufferPointer,
        sender: WebSocketSide
    ) throws(WebSocketError) -> FrameHeader? {
        while !input.isEmpty {
            bytes[count] = input[0]
            count += 1
            input = UnsafeMutableRawBufferPointer(rebasing: input.dropFirst())
            if count == 2 { try FrameHeader.opcode(first: bytes[0], second: bytes[1], sender: sender) }
            if count >= 2, count == FrameHeader.encodedBytes(first: bytes[0], second: bytes[1]) {
                defer { count = 0 }
                return try decode(sender: sender)
            }
        }
        return nil
    }

    private func decode(sender: WebSocketSide) throws(WebSocketError) -> FrameHeader {
        try withUnsafeBytes(of: bytes) { all throws(WebSocketError) in
            try FrameHeader(decoding: UnsafeRawBufferPointer(rebasing: all[..<count]), sender: sender)
        }
    }
}

/// Writes frames (RFC 6455, section 5.2).
package enum FrameEncoder {
    /// Appends a frame. The payload is masked while it is copied.
    package static func append(
        _ opcode: Opcode,
        isFinal: Bool = true,
        payload: UnsafeRawBufferPointer,
        mask: MaskingKey? = nil,
        to output: inout [UInt8]
    ) {
        let header = FrameHeader(
            opcode: opcode,
            isFinal: isFinal,
            payloadBytes: UInt64(payload.count),
            mask: mask
        )
        output.append(addingCapacity: header.encodedBytes + payload.count) { span in
            span.withUnsafeMutableBufferPointer { buffer, count in
                guard let base = buffer.baseAddress else { return }
                count += write(header, payload, to: base + count)
            }
        }
    }

    /// Writes a header and its payload to `base`, and returns their size.
    private static func write(
        _ header: FrameHeader,
        _ payload: UnsafeRawBufferPointer,
        to base: UnsafeMutableRawPointer
    ) -> Int {
        let headerBytes = header.encode(to: base)
        guard let source = payload.baseAddress else { return headerBytes }
        if let mask = header.mask {
            mask.apply(from: source, to: base + headerBytes, count: payload.count)
        } else {
            (base + headerBytes).copyMemory(from: source, byteCount: payload.count)
        }
        return headerBytes + payload.count
    }
}
