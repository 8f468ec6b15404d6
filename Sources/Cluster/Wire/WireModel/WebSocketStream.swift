import ControlAPI
import WebSocket

/// Walks over the frames that one side of a WebSocket connection sends, without changing or checking their payload.
///
/// The stream is cut into units: a message with all its fragments, or a control frame between messages. Control frames
/// inside a fragmented message (RFC 6455, 5.4) belong to its unit.
struct WebSocketStream {
    /// A piece of the input, up to the end of a unit or of the input.
    struct Piece {
        /// The bytes as they were sent, headers included.
        let bytes: UnsafeMutableRawBufferPointer
        /// Whether the unit begins with these bytes, and whether it ends with them.
        let isFirst: Bool
        let isLast: Bool
    }

    private let sender: WebSocketSide
    private var header = PartialHeader()
    /// The frame whose payload is being read, and how much of it has arrived.
    private var frame: FrameHeader?
    private var frameBytes: UInt64 = 0
    private var isInUnit = false

    /// The unmasked beginning of the current message's payload; empty for control frames.
    private(set) var text = MessageText()
    /// Whether the current unit is a message, not a control frame.
    private(set) var isMessage = false

    /// - Parameter sender: the side that sends the frames.
    init(sender: WebSocketSide) {
        self.sender = sender
    }

    /// Consumes input up to the end of a unit. ``text`` describes that unit until the next call.
    ///
    /// - Throws: if the bytes are no frames. The stream cannot be read any further then.
    mutating func next(_ input: inout UnsafeMutableRawBufferPointer) throws(WebSocketError) -> Piece {
        let whole = input
        let isFirst = !isInUnit
        if isFirst {
            (isInUnit, isMessage, text.isReadable) = (true, false, false)
            text.removeAll()
        }
        while !input.isEmpty {
            if frame == nil {
                guard let next = try header.take(from: &input, sender: sender) else { break }
                begin(next)
            }
            if let current = frame, takePayload(of: current, &input) {
                let bytes = UnsafeMutableRawBufferPointer(rebasing: whole[..<(whole.count - input.count)])
                isInUnit = false
                return Piece(bytes: bytes, isFirst: isFirst, isLast: true)
            }
        }
        return Piece(bytes: whole, isFirst: isFirst, isLast: false)
    }

    private mutating func begin(_ next: FrameHeader) {
        frame = next
        frameBytes = 0
        guard !next.opcode.isControl else { return }
        isMessage = true
        text.isReadable = next.opcode == .text || next.opcode == .continuation && text.isReadable
    }

    /// Consumes the payload; returns whether the unit has ended.
    private mutating func takePayload(of current: FrameHeader, _ input: inout UnsafeMutableRawBufferPointer) -> Bool {
        let count = Int(min(current.payloadBytes - frameBytes, UInt64(input.count)))
        if !current.opcode.isControl {
            let payload = UnsafeRawBufferPointer(rebasing: input[..<count])
            text.append(payload, mask: current.mask, phase: Int(truncatingIfNeeded: frameBytes))
        }
        frameBytes += UInt64(count)
        input = UnsafeMutableRawBufferPointer(rebasing: input[count...])
        guard frameBytes == current.payloadBytes else { return false }
        frame = nil
        // A control frame ends the unit only if no fragmented message surrounds it.
        return current.opcode.isControl ? !isMessage : current.isFinal
    }
}

/// The beginning of a message, as far as it is looked at.
struct MessageText {
    /// How much of a message is kept to find its type, which usually comes first.
    private static let maxKeptBytes = 16 << 10

    /// Whether the message is text.
    var isReadable = true
    /// The size of the whole message so far.
    private(set) var byteCount = 0
    private(set) var bytes: [UInt8] = []

    var isBlank: Bool { bytes.allSatisfy { $0 == UInt8(ascii: "\r") || $0 == UInt8(ascii: " ") } }

    /// Begins a new message in the memory of the last one.
    mutating func removeAll() {
        byteCount = 0
        bytes.removeAll(keepingCapacity: bytes.capacity <= Self.maxKeptBytes)
    }

    mutating func append(_ piece: UnsafeRawBufferPointer, mask: MaskingKey? = nil, phase: Int = 0) {
        byteCount += piece.count
        let wanted = min(piece.count, (isReadable ? Self.maxKeptBytes : MessageBatch.maxBinaryBytes) - bytes.count)
        guard wanted > 0, let source = piece.baseAddress else { return }
        let start = bytes.count
        bytes.append(contentsOf: UnsafeRawBufferPointer(start: source, count: wanted))
        guard let mask else { return }
        bytes.withUnsafeMutableBytes { all in
            mask.apply(to: UnsafeMutableRawBufferPointer(rebasing: all[start...]), phase: phase)
        }
    }
}
