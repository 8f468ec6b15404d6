import ClusterConfig

/// A text of a draft, split at its numbers. The digits in a variable or a placeholder are no numbers.
struct NumberedText {
    /// The texts before, between and after the ``numbers``.
    private(set) var literals = [""]
    private(set) var numbers: [String] = []

    init(_ text: String) {
        for token in ShellLexer.Dialect.draft.tokens(in: text) {
            if !token.source.allSatisfy({ $0.isASCII && $0.isNumber }) {
                literals[numbers.count] += token.source
            } else if !numbers.isEmpty, literals[numbers.count].isEmpty {
                numbers[numbers.count - 1] += token.source
            } else {
                numbers.append(String(token.source))
                literals.append("")
            }
        }
    }

    var text: String { text(beforeLiteral: numbers.count) + literals[numbers.count] }

    func text(beforeLiteral position: Int) -> String { zip(literals, numbers.prefix(position)).map(+).joined() }

    func replacingNumber(at position: Int, with other: String) -> String {
        var copy = self
        copy.numbers[position] = other
        return copy.text
    }

    /// Returns some of the numbers, with other texts before and after them.
    func slice(_ range: Range<Int>, head: String, tail: String) -> NumberedText {
        var part = self
        part.numbers = Array(numbers[range])
        part.literals = [head] + literals[range.dropFirst()] + [tail]
        return part
    }

    /// Returns a template that expands to the first text for index 1, to the second for index 2, and so on. For
    /// example, `n1` and `n2` give `n{{index}}`. Returns nil if no such template exists.
    static func pattern(of texts: [NumberedText]) -> String? { Series(texts, from: 1)?.pattern }

    /// A sequence of texts such as `n1:8010`, `n2:8020` and `n3:8030`, in which each number is constant or grows by a
    /// fixed step.
    struct Series {
        private let literals: [String]
        /// For each number, the digits that all texts share, and then the part that grows.
        private var columns: [(digits: String, growth: Progression?)] = []

        /// - Parameter firstIndex: the index of the first text.
        init?(_ texts: [NumberedText], from firstIndex: Int) {
            literals = texts[0].literals
            guard texts.allSatisfy({ $0.literals == texts[0].literals }) else { return nil }
            for position in texts[0].numbers.indices {
                let written = texts.map { $0.numbers[position] }
                if Set(written).count == 1 {
                    columns.append((written[0], nil))
                    continue
                }
                guard let first = Int32(written[0]).map(Int.init), let second = Int32(written[1]).map(Int.init),
                    second > first
                else { return nil }
                let step = second - first
                // Any two numbers have a fixed step, so two texts need a step such as 1, 10 or 100.
                if texts.count == 2, String(step).filter({ $0 != "0" }) != "1" { return nil }
                let zeros = String(written[0].dropLast(String(first).count))
                columns.append((zeros, Progression(first: first + (1 - firstIndex) * step, step: step)))
            }
            for (index, text) in zip(firstIndex..., texts) where self[index] != text.text { return nil }
        }

        var varies: Bool { columns.contains { $0.growth != nil } }
        var head: String { literals[0] }
        var pattern: String { text(\.description) }

        subscript(index: Int) -> String { text { String($0[index]) } }

        private func text(_ spell: (Progression) -> String) -> String {
            head + zip(columns, literals.dropFirst()).map { $0.digits + ($0.growth.map(spell) ?? "") + $1 }.joined()
        }
    }
}
