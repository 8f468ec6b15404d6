extension Sequence {
    /// Returns the elements in the ascending order of their keys. Elements with equal keys keep their order.
    package func sorted<Key: Comparable>(on key: (Element) -> Key) -> [Element] { sorted(on: key, by: <) }

    /// Returns the elements in the given order of their keys, which are computed once each.
    ///
    /// This sort is compiled once, whereas the optimiser compiles `sorted(by:)` anew for each caller. Comparisons cost more
    /// here, so code that runs for each message should use that one.
    package func sorted<Key>(on key: (Element) -> Key, by isBefore: (Key, Key) -> Bool) -> [Element] {
        let elements = Array(self)
        let keys = elements.map(key)
        return keys.indices.sorted { isBefore(keys[$0], keys[$1]) }.map { elements[$0] }
    }
}
