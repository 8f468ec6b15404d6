import Basics

/// Converts between node numbers and names: 3 and `node-3`.
package enum NodeName {
    /// The command of `run --client-faults`, which has links like a node.
    package static let client = "client"
    package static let clientNumber = 0
    package static let maxNumber = 1_000

    package static func name(of number: Int) -> String { "node-\(number)" }

    /// Returns the name of a node or of the client.
    package static func member(_ number: Int) -> String { number == clientNumber ? client : name(of: number) }

    /// Returns the number in `node-3` or `3`; nil for any other text, and for a number outside 1 to 1000.
    package static func number(in text: String) -> Int? {
        number(ofName: text) ?? number(ofDigits: text[...])
    }

    /// Returns the number in `node-3`, but not in `3`.
    package static func number(ofName name: String) -> Int? {
        guard name.hasPrefix("node-") else { return nil }
        return number(ofDigits: name.dropFirst(5))
    }

    /// Names nodes in a sentence, with runs of three or more as `node-1 to node-3`.
    package static func text(of names: [String]) -> String {
        ReadableText.few(words(for: names) { "\(name(of: $0)) to \(name(of: $1))" })
    }

    /// Returns the nodes as operands of a command. A long list uses ranges such as `1-3`.
    package static func operands(for names: [String]) -> String {
        (names.count <= maxOperands ? names : words(for: names) { "\($0)-\($1)" }).joined(separator: " ")
    }

    private static let maxOperands = 10

    private static func words(for names: [String], run: (_ first: Int, _ last: Int) -> String) -> [String] {
        var runs: [[Int]] = []
        for number in names.compactMap(number(ofName:)).sorted() {
            if runs.last?.last == number - 1 { runs[runs.count - 1].append(number) } else { runs.append([number]) }
        }
        return runs.flatMap { $0.count < 3 ? $0.map(name) : [run($0[0], $0[$0.count - 1])] }
    }

    /// Accepts neither a sign nor a leading zero.
    private static func number(ofDigits digits: Substring) -> Int? {
        guard let number = Int(digits), String(number) == digits else { return nil }
        return (1...maxNumber).contains(number) ? number : nil
    }
}
