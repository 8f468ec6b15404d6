extension Sequence {
    /// Sorts the elements by a key, the smallest first. Elements with equal keys keep their order.
    package func sorted<Key: Comparable>(on key: (Element) -> Key) -> [Element] { sorted(on: key, by: <) }

    /// Sorts the elements by a key that `isBefore` compares. Calls `key` once for each element.
    ///
    /// All callers share one compiled copy of this function, which shortens the build. The standard `sorted(by:)` runs
    /// faster, so use it in code that runs for each message.
    package func sorted<Key>(on key: (Element) -> Key, by isBefore: (Key, Key) -> Bool) -> [Element] {
        let elements = Array(self)
        let keys = elements.map(key)
        return keys.indices.sorted { isBefore(keys[$0], keys[$1]) }.map { elements[$0] }
    }
}
