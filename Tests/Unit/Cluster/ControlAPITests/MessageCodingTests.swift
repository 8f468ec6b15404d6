import ControlAPI
import JSON
import Testing

@Suite struct MessageCodingTests {
    enum Order: Codable, Equatable {
        case end
        case sync(request: Int, note: String? = nil)
        case carry(Parcel)
    }

    struct Parcel: Codable, Equatable {
        var type = "a member with the name of the case's key"
        var sizes: [String: UInt64] = ["type": .max, "": 0]
        var ports: [Int: UInt16] = [80: 8_080]
        var gaps: [Int?] = [nil, -1]
        var wait = Duration.nanoseconds(1_500_000_001)
        var share = 0.25
        var plan: JSONValue = ["latency": [1, nil]]
        var orders: [Order] = [.end]
    }

    @Test(arguments: [Order.end, .sync(request: 3), .sync(request: .min, note: "é\n"), .carry(Parcel())])
    func aMessageIsReadAsItWasWritten(order: Order) throws {
        #expect(try Order(decodingText: order.encoded.bytes()) == order)
    }

    @Test func theCaseAndItsValuesShareOneObject() {
        #expect(Order.sync(request: 3).encoded.text() == #"{"type":"sync","request":3}"#)
    }

    @Test(arguments: [
        "", "[]", "{}", #"{"type":"unknown"}"#, #"{"type":"sync"}"#, #"{"type":"sync","request":"3"}"#,
        #"{"type":"sync","request":1.5}"#, #"{"type":"sync","request":9223372036854775808}"#,
        #"{"type":"carry","_0":null}"#,
    ])
    func nonsenseIsRefused(text: String) {
        #expect(throws: DocumentError.self) { try Order(decodingText: text.utf8) }
    }
}
