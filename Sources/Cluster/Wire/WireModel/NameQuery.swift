/// A question to a name server, and its answers (RFC 1035, section 4.1).
package struct NameQuery: Equatable, Sendable {
    private static let headerBytes = 12
    private static let maxNameBytes = 255
    private static let maxLabelBytes = 63
    private static let addressType: [UInt8] = [0, 1]
    private static let pointerType: [UInt8] = [0, 12]
    private static let internetClass: [UInt8] = [0, 1]
    /// How long an answer may be kept, in seconds. A role gains and loses nodes.
    private static let lifetime: [UInt8] = [0, 0, 0, 5]
    /// The limit for an answer over UDP, and the size of a record with an IPv4 address.
    private static let maxAnswerBytes = 512
    private static let addressRecordBytes = 16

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

    /// Returns the answer that the name has these IPv4 addresses, or as many of them as fit.
    package func answer(addresses: [UInt32]) -> [UInt8] {
        let fitting = addresses.prefix((Self.maxAnswerBytes - start.count) / Self.addressRecordBytes)
        return answer(Self.addressType, fitting.map { withUnsafeBytes(of: $0.bigEndian, Array.init) })
    }

    /// Returns the answer that the address has this name.
    package func answer(name: String) -> [UInt8] {
        let labels = name.utf8.prefix(Self.maxLabelBytes).split(separator: UInt8(ascii: "."))
        return answer(Self.pointerType, [labels.flatMap { [UInt8($0.count)] + $0 } + [0]])
    }

    /// Returns an answer with these records if the question asks for their type, and otherwise with none.
    private func answer(_ type: [UInt8], _ records: [[UInt8]]) -> [UInt8] {
        let isAsked = start.suffix(4).starts(with: type)
        // An authoritative response that repeats whether recursion was desired, and offers it.
        let flags: [UInt8] = [0x84 | start[2] & 1, 0x80]
        let counts: [UInt8] = [0, 1, 0, isAsked ? UInt8(records.count) : 0, 0, 0, 0, 0]
        var message = Array(start.prefix(2)) + flags + counts
        message += start.dropFirst(Self.headerBytes)
        guard isAsked else { return message }
        let nameOfQuestion: [UInt8] = [0xC0, UInt8(Self.headerBytes)]
        for data in records {
            message += [nameOfQuestion, type, Self.internetClass, Self.lifetime, [0, UInt8(data.count)], data].joined()
        }
        return message
    }
}
