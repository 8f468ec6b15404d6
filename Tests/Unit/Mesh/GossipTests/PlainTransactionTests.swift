import Hashing
import JSON
import Testing

@testable import Gossip

/// The JSON parser is the reference: the short way may decline any text, but must never judge one differently.
@Suite struct PlainTransactionTests {
    private static func text(from: String = "null", to: String = "04ab", amount: String = "57") -> [UInt8] {
        let hash = SHA256.hash(Array("\(from.filter { $0 != "\"" })\(to)\(amount)1700000000000".utf8))
        let head = #"{"fromAddress":\#(from),"toAddress":"\#(to)","amount":\#(amount),"#
        return Array(#"\#(head)"timeStamp":1700000000000,"hash":"\#(hash)"}"#.utf8)
    }

    /// Returns the verdict on a message, or nil if it is not plain.
    private func verdict(on message: [UInt8]) throws -> Result<TransactionID, Rejection>? {
        try message.withUnsafeBytes { bytes in
            var inspector = TransactionInspector(limits: GossipLimits())
            guard let plain = PlainTransaction(message: bytes), inspector.admit(plain) else { return nil }
            var reader = MessageReader(limits: GossipLimits())
            guard case .transaction(let data, isMissed: false) = try reader.read(bytes) else {
                throw Rejection.notAnObject
            }
            try inspector.admit(data, on: reader.tape)
            let results = inspector.identifyAdmitted()
            #expect(results[0] == results[1] && Array(plain.text) == Array(bytes[data.range]), "\(message)")
            return results[0]
        }
    }

    private func message(_ text: [UInt8]) -> [UInt8] {
        MessageEncoder.transactionHead + text + [MessageEncoder.transactionTail]
    }

    @Test(arguments: ["null", #""""#, #""04cd""#, #""a, b: {}""#, "999999999999999"])
    func theUsualTransactionsArePlainAtEveryLength(from: String) throws {
        for count in 0...130 {
            let text = Self.text(from: from, to: String(repeating: "a", count: count))
            #expect(try verdict(on: message(text))?.get() != nil)
        }
    }

    @Test(arguments: ["057", "-0", "1.0", "1e2", "9007199254740993", #""\u0041""#, "[1]", " 1", ""])
    func otherValuesAreLeftToTheParser(amount: String) throws {
        #expect(try verdict(on: message(Self.text(amount: amount))) == nil)
    }

    @Test func aTransactionThatIsTooLargeIsLeftToTheParser() throws {
        let text = Self.text(to: String(repeating: "a", count: GossipLimits().transactionBytes))
        #expect(try verdict(on: message(text)) == nil)
    }

    @Test func noChangeOfOneByteMakesTheTwoDisagree() throws {
        let whole = message(Self.text())
        var plain = 0
        for index in whole.indices {
            let (before, after) = (Array(whole[..<index]), Array(whole[(index + 1)...]))
            #expect(try verdict(on: before) == nil)
            for middle in [[]] + (UInt8.min...UInt8.max).flatMap({ [[$0], [whole[index], $0]] }) {
                if try verdict(on: before + middle + after) != nil { plain += 1 }
            }
        }
        #expect(plain > 1_000)
    }
}
