import Testing

@testable import Gossip

@Suite struct NumberConflictTests {
    private func conflict(_ submitted: String, _ stored: String) -> NumberConflict? {
        NumberConflict.find(
            in: Array(#"{"b":[{"c":\#(submitted)}],"a":1}"#.utf8)[...],
            stored: Array(#"{"a":1.0, "b":[{"c":\#(stored)}]}"#.utf8)
        )
    }

    @Test(arguments: [
        ("57", "5.7e1"), ("0", "-0.0e5"), ("100", "1E+2"), ("0.010", "1e-2"),
        ("123456789012345678901234567890", "1.2345678901234567890123456789e29"),
    ])
    func anotherNotationIsNoConflict(submitted: String, stored: String) {
        #expect(conflict(submitted, stored) == nil)
    }

    @Test(arguments: [
        ("1234567890123456790", "1234567890123456789"), ("9007199254740993", "9007199254740992"),
        ("0.1", "0.10000000000000000001"), ("1e-400", "0"), ("1e-400", "1e-401"), ("1e-400", "-1e-400"),
    ])
    func anotherValueIsOne(submitted: String, stored: String) {
        let found = conflict(submitted, stored)
        #expect(found?.submitted.text == submitted && found?.stored.text == stored)
    }
}
