/// What the name of a file suggests. This is the only table of such names.
package enum NameHint: Sendable {
    case code, compiled, settings
    /// A format such as YAML, XML, HTML or SQL. Such a file is usually written by hand, but a program may generate it.
    case markup
    case json, output
    /// Editors, interpreters and the supervisor leave such a file beside the user's files.
    case litter
    case other

    private static let endings: KeyValuePairs<NameHint, String> = [
        .code: "js mjs cjs jsx ts mts cts tsx py rb php pl lua sh ex exs erl java kt kts scala clj scm jl dart",
        .code: "go rs c h cc hh cpp hpp cxx s zig nim swift cs hs ml proto gradle cmake mk",
        .compiled: "class jar so",
        .settings: "env conf config cfg ini toml properties hcl template",
        .markup: "yaml yml xml html css sql mod sum",
        .json: "json",
        .output: "log out pid sock tmp db sqlite sqlite3 db-wal db-shm db-journal wal rdb aof ledger",
        .output: "o a d pyc gcda tsbuildinfo",
        .litter: "swp swo swx kate-swp DS_Store",
    ]
    private static let byEnding: [Substring: NameHint] = Dictionary(
        uniqueKeysWithValues: endings.flatMap { hint, words in words.split(separator: " ").map { ($0, hint) } }
    )

    package init(_ path: String) {
        let name = Self.name(of: path)
        let ending = name.utf8.lastIndex(of: UInt8(ascii: ".")).map { name[$0...].dropFirst() } ?? ""
        if name == "__pycache__" || name.hasPrefix(".#")
            || name.hasPrefix("#") && name.hasSuffix("#")
            || ["~", "___jb_tmp___", "___jb_old___"].contains(where: name.hasSuffix)
        {
            self = .litter
        } else if NodeTemplate.isWrittenByNodes(name) {
            self = .output
        } else if ["json", "yaml", "yml", "xml"].contains(ending),
            ["conf", "setting", "package"].contains(where: { name.contains($0) })
        {
            self = .settings
        } else {
            self = name == "Makefile" ? .code : Self.byEnding[ending] ?? .other
        }
    }

    package var isHandWritten: Bool { self == .code || self == .settings || self == .markup }

    /// Whether a job ignores the file, unless `sources` names it. A job may seed a JSON file that the servers then
    /// write to.
    package static func isIgnoredByJobs(_ path: String) -> Bool { path.hasSuffix(".json") }

    package static func isDatabase(_ path: String) -> Bool {
        [".db", ".sqlite", ".sqlite3"].contains(where: path.hasSuffix)
    }

    package static func isLog(_ path: String) -> Bool { path.hasSuffix(".log") }

    /// Whether a file only records the run of some program, so that no other program needs its latest version.
    package static func isTransient(_ path: String) -> Bool {
        [".log", ".out", ".pid", ".tmp"].contains(where: path.hasSuffix)
    }

    static func name(of path: String) -> String {
        path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[path.utf8.index(after: $0)...]) } ?? path
    }
}
