import JSON
import TestSupport
import Testing

@Suite("RFC 8785, canonical form")
struct CanonicalTests {
    /// RFC 8785, sections 3.2.2 and 3.2.3.
    @Test func theSerialisationExampleOfTheRFCMatches() throws {
        let text = #"""
            {
              "numbers": [333333333.33333329, 1E30, 4.50, 2e-3, 0.000000000000000000000000001],
              "string": "\u20ac$\u000F\u000aA'\u0042\u0022\u005c\\\"\/",
              "literals": [null, true, false]
            }
            """#
        let expected =
            #"{"literals":[null,true,false],"numbers":[333333333.3333333,1e+30,4.5,0.002,1e-27],"#
            + #""string":"€$\u000f\nA'B\"\\\\\"/"}"#
        #expect(try canonical(text) == expected)
    }

    /// RFC 8785, section 3.2.3.
    @Test func theSortingExampleOfTheRFCMatches() throws {
        let text = #"""
            {
              "\u20ac": "Euro Sign",
              "\r": "Carriage Return",
              "\ufb33": "Hebrew Letter Dalet With Dagesh",
              "1": "One",
              "\ud83d\ude00": "Emoji: Grinning Face",
              "\u0080": "Control",
              "\u00f6": "Latin Small Letter O With Diaeresis"
            }
            """#
        let expected =
            "{\"\\r\":\"Carriage Return\",\"1\":\"One\",\"\u{80}\":\"Control\","
            + "\"ö\":\"Latin Small Letter O With Diaeresis\",\"€\":\"Euro Sign\","
            + "\"😀\":\"Emoji: Grinning Face\",\"\u{FB33}\":\"Hebrew Letter Dalet With Dagesh\"}"
        #expect(try canonical(text) == expected)
    }

    @Test(arguments: [7, 8] as [UInt64])
    func keysSortByUTF16CodeUnitsEscapedOrNot(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let alphabet: [Unicode.Scalar] = [
            "a", "\u{7F}", "é", "\u{D7FF}", "\u{E000}", "\u{FFFF}", "\u{10000}", "\u{10FFFF}",
        ]
        for _ in 0..<200 {
            var keys: Set<String> = []
            for _ in 0..<Int.random(in: 0...40, using: &generator) {
                var key = String.UnicodeScalarView()
                for _ in 0..<Int.random(in: 0...3, using: &generator) {
                    key.append(alphabet.randomElement(using: &generator) ?? "a")
                }
                keys.insert(String(key))
            }
            let members = keys.map { "\(Bool.random(using: &generator) ? quoted($0) : escaped($0)):0" }
            let sorted = keys.sorted { $0.utf16.lexicographicallyPrecedes($1.utf16) }
            let expected = "{" + sorted.map { quoted($0) + ":0" }.joined(separator: ",") + "}"
            #expect(try canonical("{" + members.joined(separator: ",") + "}") == expected, "seed \(seed)")
        }
    }

    @Test(arguments: [2, 3, 5, 16, 17, 40], [21, 22] as [UInt64])
    func keysThatBeginAlikeAreComparedToTheirEnds(count: Int, seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        for _ in 0..<50 {
            let beginnings = ["", "down", "down_silent", "down_silently", "partition"]
            var keys: Set<String> = []
            while keys.count < count {
                keys.insert((beginnings.randomElement(using: &generator) ?? "") + "\(generator.next() % 100)")
            }
            let expected = "{" + keys.sorted().map { "\"\($0)\":0" }.joined(separator: ",") + "}"
            #expect(
                try canonical("{" + keys.map { "\"\($0)\":0" }.joined(separator: ",") + "}") == expected,
                "seed \(seed)"
            )
        }
    }

    @Test func nestedObjectsAreSortedEachOnItsOwn() throws {
        let text = #"{"b":[{"z":1,"y":{"d":1,"c":2}},[],{}],"a":{"k":-0,"j":1.0}}"#
        #expect(try canonical(text) == #"{"a":{"j":1,"k":0},"b":[{"y":{"c":2,"d":1},"z":1},[],{}]}"#)
    }

    @Test(arguments: [11, 12] as [UInt64])
    func canonicalFormIsAFixedPointAndLayoutAndEscapesDoNotMatter(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        for _ in 0..<300 {
            let value = randomValue(depth: 3, using: &generator)
            let form = try canonical(value.text())
            #expect(try canonical(form) == form, "seed \(seed)")
            #expect(try canonical(value.text(.pretty)) == form, "seed \(seed)")
        }
    }

    @Test(arguments: [
        ("1234567890123456789", "1234567890123456789"), ("-1.23456789012345678900e18", "-1234567890123456789"),
        ("9007199254740993", "9007199254740993"), ("9007199254740992.0", "9007199254740992"),
        ("1152921504606846976", "1152921504606846976"), ("1152921504606847000", "1152921504606847000"),
        ("1000000000000000000000", "1e+21"), ("1000000000000000000001e2", "100000000000000000000100"),
        ("9007199254740992.5", "9007199254740992"),
    ])
    func aWholeNumberKeepsItsValue(text: String, expected: String) throws {
        #expect(try canonical(text) == expected)
    }

    @Test func aNumberBeyondTheDoublesHasNoCanonicalForm() {
        #expect(throws: JSONError.numberOutOfRange(offset: 5)) { try canonical(#"{"a":1e400}"#) }
        #expect(throws: JSONError.numberOutOfRange(offset: 1)) { try canonical("[-1e309]") }
    }

    private func quoted(_ string: String) -> String {
        JSONValue.string(string).text()
    }

    private func escaped(_ string: String) -> String {
        let units = string.utf16.map { unit in
            let digits = String(unit, radix: 16)
            return "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
        }
        return "\"" + units.joined() + "\""
    }
}
