/// A question to a name server, and its answers (RFC 1035, section 4.1).
package struct NameQuery: Equatable, Sendable {
    private static let headerBytes = 12
    private static let maxNameBytes = 255
    private static let maxLabelBytes = 63
    private static let addressType: [UInt8] = [0, 1]
    private static let pointerType: [UInt8] = [0, 12]
    private static let internetClass: [UInt8] = [0, 1]
    /// How long an answer may be kept, in seconds.
    private static let lifetime: [UInt8] = [0, 0, 0, 60]

    /// The parts of the name, in lower case.
    package let labels: [String]
    /// The header and the question as they were sent.
    private let start: [UInt8]

    /// Reads a datagram; nil unless it is a standard query with one question. Whatever follows the question is ignored.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count > Self.headerBytes, bytes[2] & 0xF8 == 0, bytes[4] == 0, bytes[5] == 1 else { return nil }
        var labels: [String] = []
        var rest = bytes.dropFirst(Self.headerBytes).prefix(Self.maxNameBytes)
        while true {
            // A greater length would be a pointer to an earlier name, and a question has none.
            guard let length = rest.popFirst().map(Int.init), length <= min(Self.maxLabelBytes, rest.count) else {
                return nil
            }
            if length == 0 { break }
            labels.append(String(decoding: rest.prefix(length), as: UTF8.self).lowercased())
            rest = rest.dropFirst(length)
        }
        let end = rest.startIndex + 4
        guard end <= bytes.count, bytes[end - 2..<end].elementsEqual(Self.internetClass) else { return nil }
        self.labels = labels
        start = Array(bytes[..<end])
    }

    /// The IPv4 address whose name is asked for; nil for any other question.
    package var reversedAddress: UInt32? {
        let bytes = labels.dropLast(2).compactMap { UInt8($0) }
        guard labels.count == 6, labels.suffix(2) == ["in-addr", "arpa"], bytes.count == 4 else { return nil }
        return bytes.reversed().reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// Returns the answer that the name has this IPv4 address, and nothing else.
    package func answer(address: UInt32) -> [UInt8] {
        answer(Self.addressType, [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: address >> $0) })
    }

    /// Returns the answer that the address has this name of one label.
    package func answer(name: String) -> [UInt8] {
        let label = name.utf8.prefix(Self.maxLabelBytes)
        return answer(Self.pointerType, [UInt8(label.count)] + label + [0])
    }

    /// Returns an answer with one record if the question asks for its type, and otherwise with none.
    private func answer(_ type: [UInt8], _ data: [UInt8]) -> [UInt8] {
        let isAsked = start.suffix(4).starts(with: type)
        // An authoritative response that repeats whether recursion was desired, and offers it.
        let flags: [UInt8] = [0x84 | start[2] & 1, 0x80]
        let counts: [UInt8] = [0, 1, 0, isAsked ? 1 : 0, 0, 0, 0, 0]
        var message = Array(start.prefix(2)) + flags + counts
        message += start.dropFirst(Self.headerBytes)
        guard isAsked else { return message }
        let nameOfQuestion: [UInt8] = [0xC0, UInt8(Self.headerBytes)]
        for part in [nameOfQuestion, type, Self.internetClass, Self.lifetime, [0, UInt8(data.count)], data] {
            message += part
        }
        return message
    }
}
