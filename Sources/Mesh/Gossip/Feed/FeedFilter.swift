import JSON

/// Selects the transactions whose top-level fields have certain values. Values are compared in their canonical form, so
/// `57` matches `57.0`, but not `"57"`.
package struct FeedFilter: Equatable, Sendable {
    /// Tests transactions. Reuse it, because it keeps its scratch memory.
    package struct Matcher {
        private let fields: [Field]
        private var tape = JSONTape()
        private var value: [UInt8] = []

        package init(_ filter: FeedFilter) {
            fields = filter.fields
        }

        /// - Parameter transaction: the text of a stored transaction, which is valid.
        package mutating func matches(_ transaction: UnsafeRawBufferPointer) -> Bool {
            guard let root = try? tape.parse(transaction) else { return false }
            for field in fields {
                guard let entry = tape.member(named: field.name, of: root) else { return false }
                value.removeAll(keepingCapacity: true)
                guard (try? tape.appendCanonicalText(of: entry, to: &value)) != nil, value == field.value else {
                    return false
                }
            }
            return true
        }
    }

    fileprivate struct Field: Equatable, Sendable {
        let name: String
        let value: [UInt8]
    }

    private static let maxBytes = 2048
    package static let expectation = #"a JSON object of up to \#(maxBytes) bytes, such as {"kind":"payment"}"#

    /// The object as it was written.
    package let text: String
    private let fields: [Field]

    /// Returns nil unless the text is as ``expectation`` says.
    package init?(_ text: String) {
        var tape = JSONTape()
        guard text.utf8.count <= Self.maxBytes, let members = (try? tape.parse(text)).flatMap(tape.members(of:)) else {
            return nil
        }
        var fields: [Field] = []
        for (key, entry) in members {
            var value: [UInt8] = []
            guard let name = tape.string(of: key), (try? tape.appendCanonicalText(of: entry, to: &value)) != nil else {
                return nil
            }
            fields.append(Field(name: name, value: value))
        }
        self.text = text
        self.fields = fields
    }
}
