extension Fault.Kind {
    /// Runs one of the `commands` of hunt.yaml, such as a compaction. The story goes on meanwhile, so that other faults can
    /// interrupt it.
    package static let command = Self(
        name: "command",
        noun: "command",
        isUsual: false,
        needs: [.commands],
        targets: .node,
        amount: nil,
        weight: { _ in 2 },
        effect: .command,
        beginning: { "an operator runs `\($0.fault.command ?? "")` at \($0.who)" },
        ending: nil
    )
}
