extension Sequence where Element: Hashable {
    /// The elements in their order, each once.
    package var distinct: [Element] {
        var seen: Set<Element> = []
        return filter { seen.insert($0).inserted }
    }
}

extension Sequence {
    /// Returns the elements in their order, without those whose key occurs again later.
    package func keepingLast<Key: Hashable>(ofEach key: (Element) -> Key) -> [Element] {
        var seen: Set<Key> = []
        return reversed().filter { seen.insert(key($0)).inserted }.reversed()
    }
}
