import Testing

@testable import Hashing

@Suite struct DigestDigitsTests {
    @Test func everyDigitIsRightAtEveryPlace() {
        for digit in 0..<16 {
            for place in 0..<64 {
                var words: [UInt64] = [0x0123_4567_89AB_CDEF, 0xFEDC_BA98_7654_3210, 0, .max]
                let shift = UInt64(60 - place % 16 * 4)
                words[place / 16] = words[place / 16] & ~(15 << shift) | UInt64(digit) << shift
                let digest = Digest256(words[0], words[1], words[2], words[3])
                let expected = words.map { word in
                    let digits = String(word, radix: 16)
                    return String(repeating: "0", count: 16 - digits.count) + digits
                }
                #expect(digest.description == expected.joined())
                #expect(Digest256(hexadecimal: expected.joined()) == digest)
                #expect(Digest256(hexadecimal: expected.joined().uppercased()) == digest)
                for other in ["g", "/", ":", "@", "`", " ", "\0"] {
                    let text = digest.description
                    let index = text.index(text.startIndex, offsetBy: place)
                    #expect(Digest256(hexadecimal: text.replacingCharacters(in: index, with: other)) == nil)
                }
            }
        }
    }

    @Test(arguments: [0, 1, 0xA, 0x10, UInt128(UInt64.max), UInt128(UInt64.max) + 1, .max])
    func numbersAreWrittenWithoutLeadingZerosAndReadBack(number: UInt128) {
        var digits: [UInt8] = []
        Hexadecimal.append(number, to: &digits)
        #expect(String(decoding: digits, as: UTF8.self) == String(number, radix: 16))
        #expect(digits.withUnsafeBytes(Hexadecimal.number) == number)
    }

    @Test(arguments: ["", "g", "-1", "+1", " 1", "123456789012345678901234567890123"])
    func otherTextsAreNoNumbers(text: String) {
        #expect(Array(text.utf8).withUnsafeBytes(Hexadecimal.number) == nil)
    }
}

extension String {
    fileprivate func replacingCharacters(in index: Index, with other: String) -> String {
        String(self[..<index]) + other + String(self[self.index(after: index)...])
    }
}
