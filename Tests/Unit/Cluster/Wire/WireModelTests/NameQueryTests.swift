import Testing

@testable import WireModel

@Suite struct NameQueryTests {
    private func question(_ name: String, type: UInt8 = 1) -> [UInt8] {
        let labels = name.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + $0.utf8 }
        return [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + labels + [0, 0, type, 0, 1]
    }

    private func read(_ bytes: [UInt8]) -> NameQuery? { bytes.withUnsafeBytes(NameQuery.init) }

    @Test func anAddressFollowsTheQuestionAsItWasSpelt() throws {
        let asked = question("Node-2")
        let withOptions = asked + [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]
        let query = try #require(read(withOptions))
        #expect(query.labels == ["node-2"])
        let head: [UInt8] = [0x12, 0x34, 0x85, 0x80, 0, 1, 0, 1, 0, 0, 0, 0]
        let record: [UInt8] = [0xC0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, 127, 77, 0, 2]
        #expect(query.answer(addresses: [0x7F4D_0002]) == head + asked.dropFirst(12) + record)
    }

    @Test func aQuestionForIPv6GetsAnAnswerWithoutRecords() throws {
        let asked = question("node-2", type: 28)
        let answer = try #require(read(asked)).answer(addresses: [1])
        #expect(answer.count == asked.count)
        #expect(answer[3] == 0x80 && answer[7] == 0)
    }

    @Test func aReversedNameIsAnAddress() throws {
        let query = try #require(read(question("2.0.77.127.in-addr.arpa", type: 12)))
        #expect(query.reversedAddress == 0x7F4D_0002)
        #expect(query.answer(name: "node-2").suffix(8) == [6] + "node-2".utf8 + [0])
        for other in ["256.0.77.127.in-addr.arpa", "0.77.127.in-addr.arpa", "2.0.77.127.example.org"] {
            #expect(try #require(read(question(other, type: 12))).reversedAddress == nil)
        }
    }

    @Test func whatIsNoSimpleQuestionIsNotRead() {
        let asked = question("node-1")
        for count in 0..<asked.count { #expect(read(Array(asked.prefix(count))) == nil) }
        // A response, two questions, a pointer in place of a label, and another class.
        for (index, byte) in [(2, 0x81), (5, 2), (12, 0xC0), (asked.count - 1, 3)] as [(Int, UInt8)] {
            var changed = asked
            changed[index] = byte
            #expect(read(changed) == nil)
        }
        #expect(read(question(String(repeating: "a.", count: 128))) == nil)
    }
}
