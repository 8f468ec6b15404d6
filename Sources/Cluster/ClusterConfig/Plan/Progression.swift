/// A number that grows by a fixed step from one node of a role to the next, such as `{{index * 10 + 7990}}`.
package struct Progression: Equatable, Sendable, CustomStringConvertible {
    /// The value for the role's first node.
    package let first: Int
    package let step: Int

    package init(first: Int, step: Int = 1) {
        self.first = first
        self.step = step
    }

    /// Reads `{{index * STEP + SHIFT}}`. The step and the shift are optional, and the shift may be subtracted.
    package init?(_ text: some StringProtocol) {
        var rest = Substring(String(text).filter { $0 != " " })
        guard rest.hasPrefix("{{index"), rest.hasSuffix("}}") else { return nil }
        rest = rest.dropFirst("{{index".count).dropLast(2)
        let factor = rest.prefix { $0 != "+" && $0 != "-" }
        rest = rest[factor.endIndex...]
        guard factor.isEmpty || factor.first == "*", let step = factor.isEmpty ? 1 : Int32(factor.dropFirst()),
            step > 0,
            let shift = rest.isEmpty ? 0 : Int32(rest)
        else { return nil }
        self.init(first: Int(step) + Int(shift), step: Int(step))
    }

    /// Returns nil unless the first value is a valid port.
    init?(ofPorts text: some StringProtocol) {
        self.init(text)
        guard (1...ConfigLimits.port).contains(first) else { return nil }
    }

    /// - Parameter index: the node's number within its role, from 1.
    package subscript(index: Int) -> Int { first + (index - 1) * step }

    package var description: String {
        let shift = self[0]
        return "{{index" + (step == 1 ? "" : " * \(step)")
            + (shift == 0 ? "" : shift > 0 ? " + \(shift)" : " - \(-shift)") + "}}"
    }
}
