/// A JSON number that keeps its original text, so that no digit is lost.
package struct JSONNumber: Sendable, Hashable {
    /// The original text (RFC 8259, section 6). Numbers are equal if their texts are.
    package let text: String

    package init(_ integer: some BinaryInteger) {
        text = String(integer)
    }

    /// Formats a double as ECMAScript does; nil for infinity and NaN, which JSON does not have.
    package init?(_ double: Double) {
        guard double.isFinite else { return nil }
        var bytes: [UInt8] = []
        ECMAScriptNumber.append(double, to: &bytes)
        text = String(decoding: bytes, as: UTF8.self)
    }

    /// Returns nil if the text is not a JSON number.
    package init?(text: String) {
        var tape = JSONTape()
        guard let entry = try? tape.parse(text), entry.kind == .number, entry.range.count == text.utf8.count else {
            return nil
        }
        self.text = text
    }

    init(verbatim text: UnsafeRawBufferPointer) {
        self.text = String(decoding: text, as: UTF8.self)
    }

    /// The value if it is an integer that fits 64 bits, in any notation (`1e2` is 100).
    package var integer: Int64? {
        withDecimal { decimal, _ in decimal.integer }
    }

    /// The nearest double; nil beyond the range of doubles.
    package var double: Double? {
        withDecimal { decimal, text in decimal.double(text: text) }
    }

    /// Returns whether both numbers have exactly the same value, in any notation and with any number of digits.
    package func hasValue(of other: JSONNumber) -> Bool {
        let scale = { (decimal: DecimalNumber, _: UnsafeRawBufferPointer) in (decimal.isNegative, decimal.exponent) }
        let digits = DecimalNumber.significantDigits(of: text.utf8)
        guard digits == DecimalNumber.significantDigits(of: other.text.utf8) else { return false }
        return digits.isEmpty || withDecimal(scale) == other.withDecimal(scale)
    }

    private func withDecimal<Result>(_ body: (DecimalNumber, UnsafeRawBufferPointer) -> Result) -> Result {
        var text = text
        return text.withUTF8 { utf8 in
            let bytes = UnsafeRawBufferPointer(utf8)
            return body(DecimalNumber(bytes), bytes)
        }
    }
}

/// A JSON number's value: significand × 10^exponent, the significand without trailing zeros.
struct DecimalNumber {
    private(set) var isNegative = false
    private(set) var significand: UInt64 = 0
    private(set) var exponent = 0
    /// Whether all digits fit the significand.
    private(set) var isExact = true
    /// The number of zeros read that belong to the significand only if another digit follows.
    private var pendingZeros = 0

    /// - Parameter text: a number by the grammar of RFC 8259 section 6.
    init(_ text: UnsafeRawBufferPointer) {
        var isFraction = false
        let mantissa = text.prefix { $0 | 0x20 != UInt8(ascii: "e") }
        for byte in mantissa {
            switch byte {
            case UInt8(ascii: "-"):
                isNegative = true
            case UInt8(ascii: "."):
                isFraction = true
            default:
                append(digit: UInt64(byte & 0x0F))
                if isFraction { exponent -= 1 }
            }
        }
        exponent += pendingZeros + Self.exponent(text[mantissa.endIndex...].dropFirst())
    }

    /// Returns the digits before a number's exponent, without leading and trailing zeros.
    static func significantDigits(of text: some Sequence<UInt8>) -> [UInt8] {
        let zero = UInt8(ascii: "0")
        var digits: [UInt8] = []
        for byte in text {
            if byte | 0x20 == UInt8(ascii: "e") { break }
            if byte > zero || byte == zero && !digits.isEmpty { digits.append(byte) }
        }
        while digits.last == zero { digits.removeLast() }
        return digits
    }

    /// The value if it is an integer that fits 64 bits.
    var integer: Int64? {
        guard significand != 0 else { return 0 }
        guard isExact, (0..<20).contains(exponent) else { return nil }
        var magnitude = significand
        for _ in 0..<exponent {
            let (product, overflow) = magnitude.multipliedReportingOverflow(by: 10)
            guard !overflow else { return nil }
            magnitude = product
        }
        guard isNegative else { return Int64(exactly: magnitude) }
        return magnitude <= Int64.min.magnitude ? Int64(truncatingIfNeeded: 0 &- magnitude) : nil
    }

    /// Returns the nearest double; nil beyond the range of doubles.
    ///
    /// - Parameter text: the number's text, parsed again if the fast path would round twice.
    func double(text: UnsafeRawBufferPointer) -> Double? {
        if isExact, significand <= 1 << 53, (-22...22).contains(exponent) {
            // Both operands are exact, so the single operation rounds correctly (Clinger 1990).
            let scale = Self.powersOfTen[abs(exponent)]
            let magnitude = exponent < 0 ? Double(significand) / scale : Double(significand) * scale
            return isNegative ? -magnitude : magnitude
        }
        guard let value = Double(String(decoding: text, as: UTF8.self)), value.isFinite else { return nil }
        return value
    }

    private static let powersOfTen: [Double] = [
        1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11,
        1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
    ]

    private mutating func append(digit: UInt64) {
        guard digit != 0 else {
            if significand != 0 || !isExact { pendingZeros += 1 }
            return
        }
        for _ in 0..<min(pendingZeros, 20) { append(significantDigit: 0) }
        append(significantDigit: digit)
        pendingZeros = 0
    }

    private mutating func append(significantDigit digit: UInt64) {
        let (product, overflow) = significand.multipliedReportingOverflow(by: 10)
        let (sum, carry) = product.addingReportingOverflow(digit)
        guard isExact, !overflow, !carry else {
            isExact = false
            return
        }
        significand = sum
    }

    private static func exponent(_ text: Slice<UnsafeRawBufferPointer>) -> Int {
        // No text has enough digits to compensate an exponent of this size.
        let bound = 1 << 40
        var magnitude = 0
        for byte in text where byte >= UInt8(ascii: "0") {
            magnitude = min(magnitude * 10 + Int(byte & 0x0F), bound)
        }
        return text.first == UInt8(ascii: "-") ? -magnitude : magnitude
    }
}

/// Formats doubles as ECMAScript does: `Number::toString` with radix 10, which RFC 8785 section 3.2.2.3 builds on.
package enum ECMAScriptNumber {
    /// Appends the result of JavaScript's `String(value)`, including `NaN` and `Infinity`.
    package static func append(_ value: Double, to output: inout [UInt8]) {
        if value.magnitude < 0x1p53, Double(Int64(value)) == value {
            output.append(contentsOf: String(Int64(value)).utf8)
        } else if value.isFinite {
            if value < 0 { output.append(UInt8(ascii: "-")) }
            ShortestDecimal(value.magnitude).append(to: &output)
        } else {
            output.append(contentsOf: (value.isNaN ? "NaN" : value < 0 ? "-Infinity" : "Infinity").utf8)
        }
    }
}

/// The shortest decimal that reads back as a given double: 0.DIGITS × 10^pointPosition.
private struct ShortestDecimal {
    private var digits: [UInt8] = []
    private var pointPosition = 0

    /// - Parameter value: positive and finite.
    init(_ value: Double) {
        var hasPoint = false
        let description = value.description.utf8
        let mantissa = description.prefix { $0 != UInt8(ascii: "e") }
        for byte in mantissa {
            guard byte != UInt8(ascii: ".") else {
                hasPoint = true
                continue
            }
            if digits.isEmpty && byte == UInt8(ascii: "0") {
                if hasPoint { pointPosition -= 1 }
            } else {
                if !hasPoint { pointPosition += 1 }
                digits.append(byte)
            }
        }
        while digits.last == UInt8(ascii: "0") { digits.removeLast() }
        if let exponent = Int(Substring(description.dropFirst(mantissa.count + 1))) { pointPosition += exponent }
    }

    func append(to output: inout [UInt8]) {
        switch pointPosition {
        case digits.count...21 where digits.count <= 21:
            output.append(contentsOf: digits)
            appendZeros(pointPosition - digits.count, to: &output)
        case 1...21:
            output.append(contentsOf: digits[..<pointPosition])
            output.append(UInt8(ascii: "."))
            output.append(contentsOf: digits[pointPosition...])
        case -5...0:
            output.append(contentsOf: "0.".utf8)
            appendZeros(-pointPosition, to: &output)
            output.append(contentsOf: digits)
        default:
            appendScientific(to: &output)
        }
    }

    private func appendScientific(to output: inout [UInt8]) {
        output.append(digits[0])
        if digits.count > 1 {
            output.append(UInt8(ascii: "."))
            output.append(contentsOf: digits[1...])
        }
        let exponent = pointPosition - 1
        output.append(contentsOf: (exponent < 0 ? "e-" : "e+").utf8)
        output.append(contentsOf: String(exponent.magnitude).utf8)
    }

    private func appendZeros(_ count: Int, to output: inout [UInt8]) {
        output.append(contentsOf: repeatElement(UInt8(ascii: "0"), count: count))
    }
}
