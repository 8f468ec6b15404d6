import ClusterConfig

/// Guesses which role has replaced an old one, by comparing their commands. The guess is needed when the user renames a
/// role, or adds roles to a cluster that had none, because the old nodes may hold data.
package struct RoleMatch {
    /// The candidates whose command is most similar to the old command. Empty if none runs the same program.
    package let closest: [NodeSettings]
    /// Whether the closest candidates have exactly the old command.
    package let isExact: Bool

    /// - Parameter candidates: the old node as each of the possible roles would configure it.
    package init(for command: [String], among candidates: [NodeSettings]) {
        let likeness = { (node: NodeSettings) -> Int? in
            let new = node.worker.command
            if new == command { return .max }
            return new.program == command.program ? zip(new, command).prefix { $0 == $1 }.count : nil
        }
        let best = candidates.compactMap(likeness).max()
        closest = best == nil ? [] : candidates.filter { likeness($0) == best }
        isExact = best == .max
    }
}

extension [String] {
    /// These words identify the program: those before the first option or placeholder, and the name of any script.
    fileprivate var program: [String] {
        let start = prefix { !$0.hasPrefix("-") && !$0.contains("{{") }
        let scripts = zip(self, dropFirst()).dropFirst(Swift.max(0, start.count - 1)).filter { previous, word in
            let isFile = word.contains(".") && word.last?.isLetter == true && !word.contains { ":={".contains($0) }
            return isFile || ["-c", "-ec", "-e", "-m"].contains(previous)
        }
        return start + scripts.map(\.1)
    }
}
