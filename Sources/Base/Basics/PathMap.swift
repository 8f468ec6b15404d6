/// A dictionary whose keys are paths, which are compared byte by byte.
///
/// To Swift, `é` and `e` with a combining accent are the same `String`. To Linux, they are the names of two files.
/// A template has thousands of paths, so the look-ups are inlinable, and other modules get specialised code.
@usableFromInline
package struct PathMap<Value>: Sequence {
    @usableFromInline struct Key: Hashable, Sendable {
        @usableFromInline let path: String

        @inlinable init(path: String) { self.path = path }

        @usableFromInline static func == (left: Key, right: Key) -> Bool {
            left.path.utf8.elementsEqual(right.path.utf8)
        }

        @usableFromInline func hash(into hasher: inout Hasher) {
            var path = path
            path.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        }
    }

    @usableFromInline var storage: [Key: Value] = [:]

    package init() {}

    package init(_ values: some Sequence<Value>, by path: (Value) -> String) {
        for value in values { self[path(value)] = value }
    }

    @inlinable package subscript(path: String) -> Value? {
        get { storage[Key(path: path)] }
        set { storage[Key(path: path)] = newValue }
    }

    package var isEmpty: Bool { storage.isEmpty }
    package var paths: [String] { storage.keys.map(\.path) }

    /// Whether the map has an entry for a relative path, or for a folder that contains it.
    package func hasEntry(atOrAbove path: String) -> Bool {
        let slashes = path.utf8.indices.lazy.filter { path.utf8[$0] == UInt8(ascii: "/") }
        return self[path] != nil || slashes.contains { self[String(Substring(path.utf8[..<$0]))] != nil }
    }

    @inlinable package func makeIterator() -> some IteratorProtocol<(path: String, value: Value)> {
        storage.lazy.map { (path: $0.key.path, value: $0.value) }.makeIterator()
    }
}

extension PathMap: Equatable where Value: Equatable {}
extension PathMap: Sendable where Value: Sendable {}
