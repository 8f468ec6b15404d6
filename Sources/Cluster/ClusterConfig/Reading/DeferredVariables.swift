/// Collects the variables of cluster.yaml whose values an export leaves to its target.
///
/// In the plan, a character for private use stands for each such variable. The character passes through placeholders and
/// quoting like any other, and the export finally replaces it by the target's own syntax.
package final class DeferredVariables {
    package struct Reference: Hashable, Sendable {
        package let name: String
        /// `:-` or `-` if there is a ``fallback``; otherwise empty.
        package let operation: String
        /// The default, which contains neither variables nor placeholders; nil if the variable has to be set.
        package let fallback: String?

        package init(name: String, operation: String = "", fallback: String? = nil) {
            self.name = name
            self.operation = operation
            self.fallback = fallback
        }

        /// The reference as cluster.yaml and a shell write it.
        package var text: String { "${\(name)\(operation)\(fallback ?? "")}" }
    }

    /// The upper part of Unicode's plane 15. Fonts with icons use the lower part.
    private static let marks: ClosedRange<UInt32> = 0xF_4000...0xF_FFFD

    package private(set) var all: [Reference] = []
    private var indices: [Reference: Int] = [:]

    package init() {}

    /// Returns the character that stands for a reference; nil if all characters are in use.
    package func mark(for reference: Reference) -> String? {
        let index = indices[reference] ?? all.count
        guard index < Self.marks.count, let scalar = Unicode.Scalar(Self.marks.lowerBound + UInt32(index)) else {
            return nil
        }
        if index == all.count {
            indices[reference] = index
            all.append(reference)
        }
        return String(scalar)
    }

    package func reference(_ scalar: Unicode.Scalar) -> Reference? {
        guard Self.marks.contains(scalar.value) else { return nil }
        return all.dropFirst(Int(scalar.value - Self.marks.lowerBound)).first
    }

    package func references(in text: String) -> [Reference] {
        all.isEmpty ? [] : text.unicodeScalars.compactMap(reference)
    }

    /// Returns the reference if the text consists of nothing else.
    package func whole(_ text: String) -> Reference? {
        text.unicodeScalars.count == 1 ? references(in: text).first : nil
    }

    package func replacing(in text: String, by spell: (Reference) -> String) -> String {
        all.isEmpty ? text : text.unicodeScalars.map { reference($0).map(spell) ?? String($0) }.joined()
    }
}
