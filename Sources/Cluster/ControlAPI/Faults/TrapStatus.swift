import Basics

/// A trap that a client has set and not released: an element of `traps` in the status.
package struct TrapStatus: Equatable, Sendable {
    package private(set) var name: String
    /// Whether the trap has caught a message or a call on a file. Otherwise it is still waiting for one.
    package private(set) var isHolding: Bool

    package init(name: String, isHolding: Bool) {
        self.name = name
        self.isHolding = isHolding
    }

    package var text: String { "trap \(ReadableText.onOneLine(name)): \(isHolding ? "holding" : "waiting")" }
}

extension TrapStatus: APIDocument {
    package static var blank: Self { TrapStatus(name: "", isHolding: false) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .text)
        fields.required("holding", &isHolding, .flag)
    }
}
