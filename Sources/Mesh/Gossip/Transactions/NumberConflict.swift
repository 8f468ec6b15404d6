import JSON

/// Two different numbers that round to the same double, at the same place of two transactions.
///
/// An identity rounds fractions to doubles (RFC 8785), so `{"x":0.1}` and `{"x":0.10000000000000000001}` have the same
/// one. A pool can hold only the first, and must not acknowledge the second as a duplicate.
package struct NumberConflict: Equatable, Sendable, CustomStringConvertible {
    private static let maxShownCharacters = 60

    let submitted: JSONNumber
    let stored: JSONNumber

    /// Compares two valid texts with the same identity. Returns nil if they differ only in their notation.
    package static func find(in submitted: ArraySlice<UInt8>, stored: [UInt8]) -> NumberConflict? {
        guard submitted != stored[...], let submitted = try? JSONValue(parsing: Array(submitted)),
            let stored = try? JSONValue(parsing: stored)
        else { return nil }
        return zip(submitted.numbers, stored.numbers).first { !$0.hasValue(of: $1) }.map(NumberConflict.init)
    }

    package var description: String {
        "the transaction contains the number \(submitted.text.prefix(Self.maxShownCharacters)), "
            + "and an almost identical transaction is already stored with the number "
            + "\(stored.text.prefix(Self.maxShownCharacters)). "
            + "Nodes compare fractions as 64-bit floating-point values, so they cannot tell the two transactions apart. "
            + "Write such numbers as strings"
    }
}

extension JSONValue {
    /// All numbers in the value, in an order that does not depend on the order of members.
    fileprivate var numbers: [JSONNumber] {
        switch self {
        case .number(let number): [number]
        case .array(let elements): elements.flatMap(\.numbers)
        case .object(let object):
            object.members.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }.flatMap(\.value.numbers)
        case .null, .bool, .string: []
        }
    }
}
