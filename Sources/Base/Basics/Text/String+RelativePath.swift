extension String {
    /// Returns this absolute path as seen from a folder, such as `src/main.c` or `../lib`. A path that shares no folder
    /// with that one stays as it is.
    package func relative(to directory: String) -> String {
        let (own, other) = (directory.split(separator: "/"), split(separator: "/"))
        let shared = zip(own, other).prefix { $0 == $1 }.count
        if shared == 0 { return self }
        let parts = own.dropFirst(shared).map { _ in ".." } + other.dropFirst(shared)
        return parts.isEmpty ? "." : parts.joined(separator: "/")
    }
}
