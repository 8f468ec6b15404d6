import Posix

/// The folders that all programs of the user write to without being told. Those that exist have their canonical paths here.
struct SharedFolders: Sendable {
    static let memory = "/dev/shm"
    /// The caches of compilers and package managers, relative to the home folder. Go's telemetry folder is among them,
    /// because every `go` command writes to it.
    private static let cachesAtHome = [
        ".cache", ".cargo", ".config/go/telemetry", ".gradle", ".m2", ".npm", ".nuget", "go/pkg",
    ]
    private static let cacheVariables = ["XDG_CACHE_HOME", "GOCACHE", "GOMODCACHE", "CARGO_HOME"]

    let temporary: [String]
    /// None lies within another.
    let caches: [String]

    init() {
        func existing(_ paths: [String]) -> [String] {
            let all = Set(paths.filter { $0.hasPrefix("/") }.compactMap { try? Directory.canonicalPath($0) })
            return all.filter { $0 != "/" && !all.contains(where: $0.isBelow) }.sorted()
        }
        let variables = CurrentProcess.environment()
        let atHome = variables["HOME"].map { home in Self.cachesAtHome.map { "\(home)/\($0)" } } ?? []
        temporary = existing(["/tmp", "/var/tmp", Self.memory] + [variables["XDG_RUNTIME_DIR"]].compactMap(\.self))
        caches = existing(atHome + Self.cacheVariables.compactMap { variables[$0] }).filter { [temporary] in
            !temporary.contains($0)
        }
    }
}
