extension String {
    /// Converts an absolute path to a path relative to `directory`, such as `src/main.c` or `../lib`. The path stays
    /// absolute if the root is the only common ancestor.
    package func relative(to directory: String) -> String {
        let (own, other) = (directory.split(separator: "/"), split(separator: "/"))
        let shared = zip(own, other).prefix { $0 == $1 }.count
        if shared == 0 { return self }
        let parts = own.dropFirst(shared).map { _ in ".." } + other.dropFirst(shared)
        return parts.isEmpty ? "." : parts.joined(separator: "/")
    }
}
