/// The code of a Close frame (RFC 6455, section 7.4).
package struct CloseCode: RawRepresentable, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) {
        self.rawValue = rawValue
    }

    /// The purpose of the connection is fulfilled.
    package static let normal = CloseCode(rawValue: 1000)
    /// The endpoint is shutting down.
    package static let goingAway = CloseCode(rawValue: 1001)
    /// The peer broke the protocol.
    package static let protocolError = CloseCode(rawValue: 1002)
    /// The peer sent a type of message that this endpoint does not support.
    package static let unsupportedData = CloseCode(rawValue: 1003)
    /// The payload does not fit its type: text that is not UTF-8.
    package static let invalidPayload = CloseCode(rawValue: 1007)
    /// A message breaks a rule that has no code of its own.
    package static let policyViolation = CloseCode(rawValue: 1008)
    /// A message exceeds the limit of this endpoint.
    package static let messageTooBig = CloseCode(rawValue: 1009)
    /// The endpoint is overloaded, or the peer reads too slowly; it may dial again later.
    package static let tryAgainLater = CloseCode(rawValue: 1013)

    /// Whether the code is allowed in a Close frame. 1004, 1005, 1006 and 1015 are reserved and never sent (section
    /// 7.4.1); libraries and applications may use 3000 to 4999.
    package var mayBeSent: Bool {
        switch rawValue {
        case 1000...1003, 1007...1014, 3000...4999: true
        default: false
        }
    }
}

/// The body of a Close frame (RFC 6455, section 5.5.1): nothing, or a code and a reason in UTF-8.
struct ClosePayload {
    let code: CloseCode?
    let reason: UnsafeRawBufferPointer

    init(decoding payload: UnsafeRawBufferPointer) throws(WebSocketError) {
        guard payload.count > 0 else {
            code = nil
            reason = payload
            return
        }
        guard payload.count >= 2 else { throw .truncatedCloseCode }
        let code = CloseCode(rawValue: UInt16(bigEndian: payload.loadUnaligned(as: UInt16.self)))
        guard code.mayBeSent else { throw .invalidCloseCode(code.rawValue) }
        self.code = code
        reason = UnsafeRawBufferPointer(rebasing: payload.dropFirst(2))
        guard UTF8Validator.isValid(reason) else { throw .invalidUTF8 }
    }

    /// Encodes `code` and as many whole characters of `reason` as fit; empty without a code.
    static func encode(_ code: CloseCode?, reason: String) -> [UInt8] {
        guard let code else { return [] }
        var bytes = [UInt8(code.rawValue >> 8), UInt8(code.rawValue & 0xFF)]
        for scalar in reason.unicodeScalars {
            let encoded = UTF8.encode(scalar)
            guard let encoded, bytes.count + encoded.count <= FrameHeader.maxControlBytes else { break }
            bytes.append(contentsOf: encoded)
        }
        return bytes
    }
}
