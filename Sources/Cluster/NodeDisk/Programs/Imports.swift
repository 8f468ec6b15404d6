import ClusterConfig
import JSON
import Posix

/// The modules that a source file of Python, JavaScript, TypeScript, Ruby or PHP names. Those that are no files beside it,
/// such as libraries, are left out when they are resolved. For Go, these are the embedded files.
struct Imports {
    private static let endings = ["js", "mjs", "cjs", "ts", "mts", "cts", "jsx", "tsx", "rb", "php", "json"]

    /// Python's dotted names; leading dots make one relative.
    private var modules: [String] = []
    /// The quoted paths of the other languages.
    private var paths: [String] = []
    /// The patterns of `//go:embed`.
    private var embedded: [String] = []

    static func areRead(in path: String) -> Bool {
        path.hasSuffix(".py") || path.hasSuffix(".go")
            || !path.hasSuffix(".json") && endings.contains { path.hasSuffix(".\($0)") }
    }

    init(in text: String, of path: String, runBy interpreter: String) {
        let isGo = path.hasSuffix(".go")
        let isPython = path.hasSuffix(".py") || interpreter.hasPrefix("python")
        // The lines of an import whose parenthesis is still open.
        var open = ""
        for bytes in text.utf8.split(separator: UInt8(ascii: "\n")) {
            // Most lines are no imports, and comparing bytes is much faster than splitting characters.
            let start = bytes.drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
            if isGo {
                guard start.starts(with: "//go:embed ".utf8) else { continue }
                let words = Substring(start).split { $0.isWhitespace || "\"`".contains($0) }
                embedded += words.dropFirst().map { String($0.trimmingPrefix("all:")) }
            } else if isPython {
                if open.isEmpty, !start.starts(with: "import ".utf8), !start.starts(with: "from ".utf8) { continue }
                let line = Substring(start).prefix { $0 != "#" }
                let goesOn = (!open.isEmpty || line.contains("(")) && !line.contains(")")
                open += line + " "
                if !goesOn { read(python: exchange(&open, with: "")[...]) }
            } else if start.contains(UInt8(ascii: "\"")) || start.contains(UInt8(ascii: "'")) {
                read(line: Substring(start))
            }
        }
    }

    private mutating func read(python line: Substring) {
        let words = line.split { $0.isWhitespace || ",();".contains($0) }.map(String.init)
        guard words.first == "from", words.count > 2 else { return modules += words.dropFirst() }
        // In `from package import name`, the name may be a module.
        let package = words[1].hasSuffix(".") ? words[1] : words[1] + "."
        modules += [words[1]] + words.dropFirst(3).map { package + $0 }
    }

    private mutating func read(line: Substring) {
        let parts = line.split(omittingEmptySubsequences: false) { $0 == "\"" || $0 == "'" }
        for index in stride(from: 1, to: parts.count - 1, by: 2) {
            let before = parts[index - 1].split { !$0.isLetter && $0 != "_" }.last ?? ""
            if ["import", "from", "include"].contains(before) || before.hasPrefix("require") {
                paths.append(String(parts[index]))
            }
        }
    }

    /// Returns the files that exist.
    ///
    /// - Parameters:
    ///   - home: the folder of the source file.
    ///   - roots: where Python looks for absolute names.
    func files(besides home: String, roots: [String], _ facts: FileFacts) -> [String] {
        let named: [String] = paths.flatMap { name in
            Self.file(at: File.normalised("\(home)/\(name)"), facts).map { [$0] }
                ?? Self.files(ofPackage: name, from: home, facts)
        }
        let patterns = embedded.map { "\(home)/\($0)" }
        let matched = patterns.isEmpty ? [] : facts.files(matching: patterns).tree.files.keys.sorted()
        let imported = modules.flatMap { module -> [String] in
            let dots = module.prefix { $0 == "." }.count
            let above = File.normalised(home + String(repeating: "/..", count: max(0, dots - 1)))
            return Self.files(ofModule: module, in: dots == 0 ? roots : [above], facts)
        }
        return named + matched + imported
    }

    /// Returns the source folder of a package in an npm workspace; nil for an installed dependency. npm represents a
    /// workspace package by a symbolic link in node_modules whose target lies outside node_modules.
    static func folder(ofPackage name: String, from home: String, _ facts: FileFacts) -> String? {
        guard name.first?.isLetter == true || name.first == "@" else { return nil }
        let link = File.ancestry(of: home).lazy.map { "\($0)/node_modules/\(name)" }.first(where: facts.isFolder)
        return link.map(Directory.resolved).flatMap { NameHint.isInPackage($0) ? nil : $0 }
    }

    /// Returns the file that an import such as `@shop/shared` or `shared/prices` leads to in a workspace, and the
    /// package.json that decides this.
    private static func files(ofPackage name: String, from home: String, _ facts: FileFacts) -> [String] {
        let parts = name.split(separator: "/")
        let length = name.hasPrefix("@") ? 2 : 1
        guard let root = folder(ofPackage: parts.prefix(length).joined(separator: "/"), from: home, facts) else {
            return []
        }
        let inner = (["."] + parts.dropFirst(length)).joined(separator: "/")
        let exports = manifest(in: root, facts)?["exports"]
        var target = exports?[inner] ?? (inner == "." ? exports : nil)
        // In an entry such as `"./*": "./src/*.js"`, both stars stand for the same text.
        let pattern = exports?.object?.members.filter { $0.key.hasSuffix("*") && inner.hasPrefix($0.key.dropLast()) }
            .max { $0.key.count < $1.key.count }
        let star = inner.dropFirst(pattern?.key.dropLast().count ?? 0)
        target = target ?? pattern?.value
        while let conditions = target?.object {
            target = conditions.members.first { ["node", "import", "require", "default"].contains($0.key) }?.value
        }
        let path = target?.string?.replacing("*", with: star)
        return file(at: File.normalised("\(root)/\(path ?? inner)"), facts).map { [$0, "\(root)/package.json"] } ?? []
    }

    /// Returns the file that a path without its ending stands for, or the main file of a folder.
    static func file(at path: String, _ facts: FileFacts) -> String? {
        let isFile = { (path: String) in facts.info(of: path)?.kind == .regular }
        // TypeScript names a module by the file that it is compiled to.
        if path.hasSuffix(".js") { return [path, path.dropLast(2) + "ts"].first(where: isFile) }
        if FileKind.isCode(path) || path.hasSuffix(".json") { return isFile(path) ? path : nil }
        let main = manifest(in: path, facts)?["main"]?.string.map { [$0, "\($0).js"] } ?? []
        let inside = (main + ["index.js", "index.ts"]).map { File.normalised("\(path)/\($0)") }
        return (endings.map { "\(path).\($0)" } + inside).first(where: isFile)
    }

    /// Returns nil for a package.json with an error, which Node.js reports itself.
    static func manifest(in folder: String, _ facts: FileFacts) -> JSONValue? {
        facts.text(of: "\(folder)/package.json").flatMap { try? JSONValue(parsing: $0) }
    }

    /// Returns the files that Python loads for `import a.b`: the module's file, and each package's `__init__.py`.
    static func files(ofModule name: String, in roots: [String], _ facts: FileFacts) -> [String] {
        roots.flatMap { root in
            var (path, found) = (root, [String]())
            for part in name.split(separator: ".") {
                path += "/\(part)"
                found += ["\(path).py", "\(path)/__init__.py"].filter { facts.info(of: $0)?.kind == .regular }
                if !facts.isFolder(path) { break }
            }
            return found
        }
    }
}
