import ClusterConfig
import ClusterFiles
import Glibc
import JSON
import Planning
import Posix

/// Follows the names in one node's command to its programs, files and variables.
struct CommandWalk {
    /// A tool that finds its sources itself: the file that marks a project, and the ending of its sources.
    private typealias Compiler = (manifest: String, ending: String)

    private static let maxInputs = 5_000
    private static let maxBases = 8
    /// The longest chain of files that name each other, since each takes room on the stack.
    private static let maxDepth = 500
    private static let compilers: [String: Compiler] = ["go": ("go.mod", ".go"), "cargo": ("Cargo.toml", ".rs")]
    private static let packageManagers: Set<String> = ["npm", "yarn", "pnpm"]
    private static let workspaceOptions: Set<String> = ["-w", "--workspace", "workspace", "--filter"]
    /// A new version of the supervisor restarts no node.
    static let ours: Set<String> = ["supervisor", NodeProgram.builtInName]
    private static let kernelFolders = ["/proc", "/sys", "/dev"]
    /// The variables that differ between any two shells.
    private static let unrelated: Set<String> = ["PATH", "PWD", "OLDPWD", "SHLVL", "TERM", "_"]

    let folder: String
    /// Where the command starts: the node's folder, or its `directory`.
    private let start: String
    private(set) var inputs = ProgramInputs()
    /// The words of the command and its variables in which placeholders were filled.
    var ownWords: Set<String> = []
    /// The paths whose existence a script tests.
    private var optional: Set<String> = []
    private var depth = 0
    private let node: NodeSettings
    private let environment: [String: String]
    private let templatePaths: Set<String>
    private let links: [(place: String, source: String)]
    private let facts: FileFacts

    init(_ node: NodeSettings, _ environment: [String: String], templatePaths: Set<String>, _ facts: FileFacts) {
        self.node = node
        self.environment = environment
        self.templatePaths = templatePaths
        self.facts = facts
        links = node.links(in: facts.layout)
        folder = facts.layout.nodePath(node.name)
        start = node.workingPath(in: facts.layout)
    }

    /// Whether the node runs in its template's folder, as the user's own node-1 does.
    var isOriginal: Bool { node.name == .first && node.template.isOriginal }
    private var layout: Layout { facts.layout }
    private var directory: String { layout.directory }

    // MARK: Words

    mutating func readCommand() {
        read(ScriptWords(command: node.worker.command), in: [start])
        for (name, value) in node.environment where name != "PATH" { read(operand: value, in: [start], isValue: true) }
    }

    /// - Parameter bases: the possible working directories, against which relative paths are resolved. There are
    ///   several because a script may call `cd`.
    private mutating func read(_ script: ScriptWords, in bases: [String]) {
        var bases = bases
        for name in script.variables where !Self.unrelated.contains(name) && node.environment[name] == nil {
            guard !NodeSettings.reservedVariables.contains(name), let value = environment[name] else { continue }
            inputs.all[.variable(name)] = .init(state: .content(Fingerprint(of: Array(value.utf8))))
            read(operand: value, in: bases, isValue: true)
        }
        for call in script.calls {
            let tool = File.split(call.program).name
            if tool == "cd" {
                // The script is most likely in the last base.
                let word = call.operands.first ?? ""
                let places = paths(of: [word], in: bases)
                // A folder that the script makes first has to count already, or the next scan would find other files.
                guard let next = places.last(where: facts.isFolder) ?? (word.contains("$") ? nil : places.last) else {
                    continue
                }
                bases = bases.filter { $0 != next }.prefix(Self.maxBases - 1) + [next]
                continue
            }
            // Libraries such as dotenv read the `.env` of the working directory.
            if let base = bases.last, base != folder { add("\(base)/\(NodeTemplate.settingsFile)") }
            if ["[", "[[", "test"].contains(tool) { optional.formUnion(call.operands) }
            read(program: call.program, in: bases)
            for operand in call.operands { read(operand: operand, in: bases) }
            if call.operands.contains("run"), let compiler = Self.compilers[tool] {
                addProject(of: call, in: bases, for: compiler)
            } else if Self.packageManagers.contains(tool) {
                readPackage(of: call, in: bases)
            } else if tool == "node" {
                for path in paths(of: call.operands, in: bases).compactMap({ Imports.file(at: $0, facts) }) {
                    add(path)
                }
            } else {
                addModules(of: call, in: bases)
            }
        }
    }

    /// Adds the modules of Python that a call names, as in `-m server`, `-A jobs`, `main:app` or `shop.wsgi`.
    private mutating func addModules(of call: ScriptWords.Call, in bases: [String]) {
        let words = call.optionsAndValues
        let modules = zip([""] + words, words).compactMap { option, word -> Substring? in
            let name = word.prefix { $0 != ":" }
            guard name.first?.isLetter == true, name.allSatisfy({ $0.isLetter || $0.isNumber || "_.".contains($0) })
            else { return nil }
            return ["-m", "-A", "--app"].contains(option) || word.contains(":") || word.contains(".") ? name : nil
        }
        if modules.isEmpty { return }
        // An option such as `--app-dir ..` names a further root.
        let search = value(of: "PYTHONPATH")?.split(separator: ":").map(String.init) ?? []
        let roots = bases + paths(of: search + words, in: bases).filter(facts.isFolder)
        // For a package, Python runs its `__main__`, and Celery its `celery`.
        let main = File.split(call.program).name == "celery" ? "celery" : "__main__"
        for module in modules {
            for path in Imports.files(ofModule: "\(module).\(main)", in: roots, facts) { add(path, root: roots) }
        }
    }

    /// Puts the files that `sources` names in the place of those that were found. The executable and variables stay.
    ///
    /// After a build, the other files stay too, unless they are excluded. A node that has started between a save and its
    /// build would otherwise count as up to date, with the old output.
    mutating func replaceGuesses(by sources: [String]) {
        let patterns = SourcePatterns(sources, in: directory)
        let (program, hasBuild, top) = (node.worker.command.first, node.hooks.build != nil, directory)
        let executable = paths(of: [program ?? ""], in: [start]).first
        let kept = inputs.all.filter { name, input in
            guard let path = input.path, name != program.map(InputName.file), path != executable else { return true }
            let base = path.isWithin(top) ? top : File.split(path).folder
            return hasBuild && !sources.isEmpty && input.kind != .unknown
                && patterns.includes(path, foundIn: base) != false
        }
        let named = facts.files(matching: sources)
        inputs = ProgramInputs()
        inputs.all = named.inputs.merging(kept) { declared, _ in declared }
        for path in named.pathsInNodes {
            if let name = name(of: path) { inputs.all[name] = facts.input(at: path, .declared) }
        }
    }

    private mutating func read(program: String, in bases: [String]) {
        if program.contains("/") || program.hasPrefix("$") { return read(operand: program, in: bases, isProgram: true) }
        guard !program.isEmpty, !Self.ours.contains(program), inputs.all[.file(program)] == nil,
            let path = facts.path(of: program, in: WorkerProgram.searchPath(of: node, inheriting: environment)),
            let input = facts.input(at: path, byContent: false, .executable)
        else { return }
        inputs.all[.file(program)] = input
        follow(path, isInProject: path.isWithin(directory) && !facts.isTool(path))
    }

    /// Reads a word that may be a path, or contain some, as `--config=../a.toml` and `../lib:../classes` do.
    ///
    /// - Parameter isValue: whether the operand is the value of an environment variable. Such a value may be a secret,
    ///   so the state file must not record it as the name of an input.
    private mutating func read(operand: String, in bases: [String], isProgram: Bool = false, isValue: Bool = false) {
        let evidence: FileEvidence = [.named, isProgram ? .executable : [], ownWords.contains(operand) ? .perNode : []]
        for part in operand.split(whereSeparator: { "=:,".contains($0) }).map(String.init) {
            let places = paths(of: [part], in: bases).filter { !Self.kernelFolders.contains(where: $0.isWithin) }
            var isFound = false
            for path in places where addNamed(path, evidence, mayHaveWildcard: part.contains("/")) { isFound = true }
            if isFound { continue }
            if part.contains(where: "$*?~@".contains) {
                let isPath = part.contains("/") && !operand.contains("://") || part.hasPrefix("@")
                let isUnknownProgram = isProgram && part != "$@" && value(of: String(part.dropFirst())) == nil
                if operand == "$" { inputs.unresolved.insert("$(…)") }
                if !isValue, operand != "$", isPath || isUnknownProgram { inputs.unresolved.insert(part) }
            } else if ["./", "../", directory].contains(where: part.hasPrefix)
                || !isValue && (part.contains("/") || bases != [folder]), let path = places.last
            {
                addAbsent(path, typedAs: part, evidence)
            }
        }
    }

    private func value(of variable: String) -> String? { node.environment[variable] ?? environment[variable] }

    /// Adds a file, the program in a folder such as a class path, or the matches of `lib/*`. Returns false if nothing
    /// is there.
    private mutating func addNamed(_ path: String, _ evidence: FileEvidence, mayHaveWildcard: Bool) -> Bool {
        if let info = facts.info(of: path) {
            if info.kind == .regular { add(path, evidence.union(info.mode & 0o111 != 0 ? .executable : [])) }
            // The cluster's own folder is more likely meant as a place for data.
            if info.kind == .folder, path.isBelow(directory), !layout.isInNodeFolder(path) {
                addFiles(in: path) { FileKind.isCode($0) }
            }
            return true
        }
        let (parent, pattern) = File.split(path)
        guard mayHaveWildcard, pattern.contains("*"), parent != "/", let names = try? Directory.list(parent) else {
            return false
        }
        let matches = names.filter { fnmatch(pattern, $0, FNM_PERIOD) == 0 }
        for name in matches where FileKind(name) != .unknown { add("\(parent)/\(name)", evidence) }
        if !layout.isInNodeFolder(parent) { inputs.watched.insert(parent) }
        return matches.allSatisfy { FileKind($0) != .unknown }
    }

    private mutating func addAbsent(_ path: String, typedAs word: String, _ evidence: FileEvidence) {
        guard let name = name(of: path), FileKind(path, evidence) != .data else { return }
        let isPlainPath = word.hasPrefix("../") || start != folder && word.hasPrefix("./")
        let isNeeded =
            isPlainPath && !optional.contains(word) && (evidence.contains(.executable) || FileKind.isCode(path))
        inputs.all[name] = .init(state: isNeeded ? .missing : .absent, path: path, evidence: evidence)
    }

    /// Returns the paths that words may mean. In `$DIR/server.py`, the variable may be any of the bases.
    private func paths(of words: [String], in bases: [String]) -> [String] {
        words.flatMap { word -> [String] in
            if word.hasPrefix("/") { return [File.normalised(word)] }
            let rest = word.hasPrefix("$") ? word.drop { $0 != "/" } : word[...]
            return rest.isEmpty || word.hasPrefix("-") ? [] : bases.map { File.normalised("\($0)/\(rest)") }
        }
    }

    // MARK: Tools

    private func nearest(_ name: String, above start: String) -> String? {
        File.ancestry(of: start).first { facts.info(of: "\($0)/\(name)") != nil }
    }

    private mutating func addProject(of call: ScriptWords.Call, in bases: [String], for compiler: Compiler) {
        let (manifest, ending) = compiler
        let start = paths(of: call.operands, in: bases).first { facts.info(of: $0) != nil } ?? bases.last ?? folder
        guard let root = nearest(manifest, above: start) ?? (facts.isFolder(start) ? start : nil) else { return }
        // Go's `replace … => ../lib` and Cargo's `path = "../lib"` name further projects.
        let words = facts.text(of: "\(root)/\(manifest)")?.split { $0.isWhitespace || $0 == "\"" } ?? []
        let others = words.filter { $0.hasPrefix("..") }.map { File.normalised("\(root)/\($0)") }
        for project in [root] + others.filter({ facts.info(of: "\($0)/\(manifest)") != nil }) {
            addFiles(in: project) { $0 == manifest || $0.hasSuffix(ending) && !$0.hasSuffix("_test.go") }
        }
    }

    /// Follows `npm start` and its like to the script in package.json.
    private mutating func readPackage(of call: ScriptWords.Call, in bases: [String]) {
        let words = call.optionsAndValues
        let start = paths(of: words, in: bases).first(where: facts.isFolder) ?? bases.last ?? folder
        guard var root = nearest("package.json", above: start) else { return }
        if let name = words.drop(while: { !Self.workspaceOptions.contains($0) }).dropFirst().first {
            let byPath = paths(of: [name], in: [root]).first(where: facts.isFolder)
            root = Imports.folder(ofPackage: name, from: root, facts) ?? byPath ?? root
        }
        guard add("\(root)/package.json"), let scripts = Imports.manifest(in: root, facts)?["scripts"] else { return }
        for script in call.operands.compactMap({ scripts[$0]?.string }) { read(ScriptWords(script), in: [root]) }
    }

    // MARK: Files

    /// Returns the name of a file among the inputs; nil for one that a node has made, which is data.
    private func name(of path: String) -> InputName? {
        if path.isBelow(folder) {
            let name = String(path.dropFirst(folder.count + 1))
            // Many servers rewrite their settings.
            let isProgram = FileKind.isCode(name, mode: facts.info(of: path)?.mode ?? 0)
            return templatePaths.contains(name) && (isProgram || isOriginal) ? .file(name) : nil
        }
        if layout.isInNodeFolder(path) { return nil }
        return InputName(ofFile: path, in: layout)
    }

    /// Adds a file and those that it names. Returns false if it was known already, or is no input.
    ///
    /// - Parameter root: where Python looks for modules, besides the file's own folder.
    @discardableResult
    mutating func add(_ named: String, _ evidence: FileEvidence = .imported, root: [String] = []) -> Bool {
        let path = sourceBehindLink(named, evidence) ?? named
        let isInProject = !facts.isTool(path)
        guard let name = name(of: path) else { return false }
        inputs.all[name]?.evidence.formUnion(evidence)
        if inputs.all.count >= Self.maxInputs { inputs.unresolved.insert("more than \(Self.maxInputs) files") }
        // Data is not hashed, because a database is large and changes all the time.
        guard inputs.all.count < Self.maxInputs, inputs.all[name] == nil, FileKind(path, evidence) != .data,
            let input = facts.input(at: path, byContent: isInProject, evidence)
        else { return false }
        inputs.all[name] = input
        follow(path, isInProject: isInProject, root: root)
        return true
    }

    /// Returns the project's file that a path leads to through a link of the template. Returns nil for any other path,
    /// and for a file that may be the node's data.
    private func sourceBehindLink(_ path: String, _ evidence: FileEvidence) -> String? {
        guard let link = links.first(where: { path.isWithin($0.place) }) else { return nil }
        guard NameHint(path).isHandWritten || FileKind.isCode(path) || evidence.contains(.executable) else {
            return nil
        }
        return link.source + path.dropFirst(link.place.count)
    }

    private mutating func follow(_ path: String, isInProject: Bool, root: [String] = []) {
        guard depth < Self.maxDepth else { return }
        depth += 1
        defer { depth -= 1 }
        let source = facts.references(in: path)
        let home = File.split(path).folder
        if let interpreter = source.interpreter { read(program: interpreter, in: [start]) }
        guard isInProject else { return }
        if let script = source.script { read(script, in: [home, start]) }
        let roots = root.isEmpty ? [home] : root
        for file in source.imports?.files(besides: home, roots: roots, facts) ?? [] { add(file, root: roots) }
    }

    private mutating func addFiles(in root: String, where isWanted: (String) -> Bool) {
        let listing = facts.files(below: root)
        if !listing.isComplete { inputs.unresolved.insert("the large folder \(root)") }
        let files = listing.paths.filter { isWanted(File.split($0).name) }
        for path in files { add(path) }
        inputs.watched.formUnion(files.map { File.split($0).folder }.filter { !layout.isInNodeFolder($0) })
    }
}
