import Basics
import ClusterConfig
import Posix
import YAML

/// What a Dockerfile says about running its image. Whatever its base image adds is unknown.
struct Dockerfile {
    private struct Instruction {
        let keyword: String
        let argument: String

        var text: String { "\(keyword) \(argument)" }
    }

    /// One source of a COPY or an ADD.
    struct Copy {
        enum Origin {
            case context
            /// An earlier stage of the same Dockerfile, which `--from` names.
            indirect case stage(Dockerfile)
        }

        let origin: Origin
        /// The path as it is written. It may have wildcards.
        let source: String
        /// The absolute path in the image.
        let target: String
        /// Whether the target is a folder that a file goes into, and not the file's new name.
        let entersFolder: Bool

        /// Whether an earlier stage has made the source with `mkdir`, as an image without a shell needs for its data.
        var isOfEmptyFolder: Bool {
            guard case .stage(let stage) = origin else { return false }
            let path = File.absolutePath(of: source, in: "/")
            let isFilled = path == stage.workingDirectory || stage.copies.contains { $0.target.isWithin(path) }
            return stage.folders.contains(path) && !isFilled && !stage.pathsInBuildSteps.contains { $0.isBelow(path) }
        }
    }

    /// Bounds the growth of a value that repeats earlier ones. A longer one stays unexpanded.
    private static let maxValueLength = 4096
    /// The folders that nearly every base image has (Filesystem Hierarchy Standard).
    private static let systemFolders = [
        "/bin", "/etc", "/home", "/lib", "/mnt", "/opt", "/root", "/run", "/sbin", "/srv", "/tmp",
        "/usr/bin", "/usr/lib", "/usr/sbin", "/usr/share", "/usr/src", "/var/lib", "/var/log", "/var/tmp",
        "/usr/local/bin", "/usr/local/etc", "/usr/local/lib", "/usr/local/sbin", "/usr/local/share", "/usr/local/src",
    ]
    /// The options of COPY and ADD that are translated, or that change nothing for a node.
    private static let knownOptions = ["--chown", "--from", "--link"]
    /// ADD unpacks such files.
    private static let archiveEndings = [".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tbz2", ".tar.xz", ".txz", ".tar.zst"]

    private(set) var base = ""
    /// The base images of this stage, and of the stages that it copies from.
    private(set) var allBases: [String] = []
    private(set) var shell = ["sh", "-c"]
    private(set) var entrypoint: [String] = []
    private(set) var command: [String] = []
    /// The command of HEALTHCHECK; empty if there is none.
    private(set) var healthCheck: [String] = []
    private(set) var stopSignal: String?
    private(set) var workingDirectory: String?
    /// The values of all WORKDIR instructions so far, each of which has created its folder.
    private var enteredFolders: [String] = []
    /// The home folder of the USER, as `useradd` would make it.
    private(set) var home = "/root"
    private(set) var ports: [Int] = []
    private(set) var environment: [String: String] = [:]
    /// The names whose values use a variable that only the base image or the build knows.
    private(set) var unresolved: Set<String> = []
    private(set) var copies: [Copy] = []
    /// The absolute paths of the folders that VOLUME and `RUN mkdir` create.
    private(set) var folders: [String] = []
    /// Whether the stage has a RUN, which may create files.
    private(set) var hasBuildSteps = false
    /// The absolute paths that those instructions mention.
    private var pathsInBuildSteps: [String] = []
    /// The instructions that a program usually runs without.
    private(set) var leftOut: [String] = []
    /// The instructions whose effect is unknown.
    private(set) var unread: [String] = []
    /// The instructions COPY and ADD that ``copies`` does not follow, each with what the user has to do.
    private(set) var untranslated: [(line: String, advice: String)] = []
    private var arguments: [String: String] = [:]
    private var inheritsCommand = false

    init() {}

    /// Returns nil if the file has no such stage.
    ///
    /// - Parameters:
    ///   - target: the stage to read; nil for the last one.
    ///   - given: the values for ARG. One that contains `$` counts as unknown.
    init?(_ contents: [UInt8], target: String?, arguments given: [String: String]) {
        var preamble = Dockerfile()
        var stages: [(name: String, image: Dockerfile)] = []
        for instruction in Self.instructions(in: contents) {
            if instruction.keyword == "FROM" {
                let words = preamble.words(of: instruction).filter { !$0.hasPrefix("--") }.map { $0.lowercased() }
                var image = stages.last { $0.name == words.first }?.image ?? Dockerfile()
                if image.base.isEmpty {
                    image.base = words.first ?? ""
                    image.allBases = [image.base]
                }
                image.inheritsCommand = true
                stages.append((words.count == 3 ? words[2] : "", image))
            } else if stages.isEmpty {
                preamble.apply(instruction, given: given, global: [:])
            } else if ["COPY", "ADD"].contains(instruction.keyword) {
                let earlier = Array(stages.dropLast())
                stages[stages.count - 1].image.readCopy(instruction, after: earlier)
            } else {
                stages[stages.count - 1].image.apply(instruction, given: given, global: preamble.arguments)
            }
        }
        guard let stage = stages.last(where: { target == nil || $0.name == target?.lowercased() }) else { return nil }
        self = stage.image
        unread += preamble.unread
    }

    /// Joins continued lines, and skips comments and the bodies of here-documents.
    private static func instructions(in contents: [UInt8]) -> [Instruction] {
        var result: [Instruction] = []
        // The directive "# escape=`" only looks like a comment. It stays, and is reported as unread.
        let text = String(decoding: TextDecoder.decode(contents), as: UTF8.self)
        var lines = text.split(whereSeparator: \.isNewline).map {
            String($0.reversed().drop(while: \.isWhitespace).reversed())
        }.filter { line in
            !line.isEmpty
                && (line[...].unindented.first != "#" || line.lowercased().replacing(" ", with: "") == "#escape=`")
        }[...]
        while var line = lines.popFirst() {
            // Docker adds no blank between the lines, and keeps the indentation of the second.
            while line.hasSuffix("\\") { line = line.dropLast() + (lines.popFirst() ?? "") }
            for opening in line.split(separator: "<<").dropFirst() {
                let marker = opening.drop { "-'\"".contains($0) }.prefix { !$0.isWhitespace && !"'\">".contains($0) }
                if let end = lines.firstIndex(where: { $0[...].unindented == marker }) { lines = lines[(end + 1)...] }
            }
            result.append(instruction(String(line[...].unindented)))
        }
        return result
    }

    private static func instruction(_ line: String) -> Instruction {
        let keyword = line.prefix { !$0.isWhitespace }
        let argument = line.dropFirst(keyword.count).drop(while: \.isWhitespace)
        return Instruction(keyword: keyword.uppercased(), argument: String(argument))
    }

    /// Parses a Dockerfile argument in exec form, which is a JSON array of strings. Returns nil for the shell form.
    private static func list(_ argument: String) -> [String]? {
        let start = argument.filter { !$0.isWhitespace }.prefix(2)
        return start == "[\"" || start == "[]" ? (try? YAMLNode.parse(argument))?.items?.compactMap(\.scalarText) : nil
    }

    private func commandLine(_ argument: String) -> [String] { Self.list(argument) ?? shell + [argument] }

    /// Returns the words of an argument, with their quotes and variables as they are written.
    private static func rawWords(of argument: String) -> [String] {
        ShellLexer.Dialect.dockerfile.words(in: argument) { String($0.source) } ?? []
    }

    private func words(of instruction: Instruction) -> [String] {
        (Self.list(instruction.argument) ?? Self.rawWords(of: instruction.argument)).map { expanded($0) ?? $0 }
    }

    /// Unquotes an argument and expands its variables, as Docker does. Returns nil if a variable cannot be resolved,
    /// for example because only the base image defines it.
    private func expanded(_ text: String) -> String? {
        var result = ""
        for token in ShellLexer.Dialect.dockerfile.tokens(in: text) {
            guard let reference = token.reference else {
                result += token.text
                continue
            }
            guard reference.isSupported, !unresolved.contains(reference.name),
                let found = environment[reference.name] ?? arguments[reference.name],
                let argument = expanded(reference.argument),
                let value = reference.value(given: found, expand: { _ in argument }),
                result.utf8.count + value.utf8.count <= Self.maxValueLength
            else { return nil }
            result += value
        }
        return result
    }

    /// Reads `NAME=VALUE …`, or the older `NAME VALUE`, whose value is the rest of the line.
    private mutating func readVariables(_ argument: String) {
        let name = argument.prefix { !$0.isWhitespace }
        let pairs =
            name.contains("=") ? Self.rawWords(of: argument) : ["\(name)=\(argument[name.endIndex...].unindented)"]
        // All values of one instruction see the variables as they were before it.
        for (raw, pair) in zip(pairs, pairs.map(expanded)) {
            let (name, value) = ComposeVariables.assignment(pair ?? raw)
            environment[name] = value
            if pair == nil { unresolved.insert(name) } else { unresolved.remove(name) }
        }
    }

    private mutating func apply(_ instruction: Instruction, given: [String: String], global: [String: String]) {
        let argument = instruction.argument
        let words = words(of: instruction)
        let destination = File.absolutePath(of: words.last ?? "", in: workingDirectory ?? "/")
        switch instruction.keyword {
        case "ENTRYPOINT":
            entrypoint = commandLine(argument)
            if inheritsCommand { command = [] }
        case "CMD":
            command = commandLine(argument)
            inheritsCommand = false
        case "SHELL": shell = Self.list(argument) ?? shell
        case "HEALTHCHECK": readHealthCheck(argument)
        case "STOPSIGNAL": stopSignal = words.first ?? argument
        case "WORKDIR":
            workingDirectory = destination
            enteredFolders.append(destination)
        case "EXPOSE":
            let numbers = words.compactMap { ComposePort.range($0.prefix { $0 != "/" })?.first }
            ports += numbers
            if numbers.count < words.count { leftOut.append(instruction.text) }
        case "ARG":
            for (name, value) in words.map(ComposeVariables.assignment) {
                let chosen = given[name] ?? value ?? global[name] ?? arguments[name]
                arguments[name] = chosen?.contains("$") == true ? nil : chosen
            }
        case "ENV" where !words.isEmpty: readVariables(argument)
        case "USER":
            let user = (words.first ?? "").prefix { $0.isLetter || $0.isNumber || "-_".contains($0) }
            home = ["root", "0"].contains(user) ? "/root" : File.normalised("/home/\(user)")
            leftOut.append(instruction.text)
        case "VOLUME": addFolders(words)
        case "RUN":
            // The gap of each build covers the other commands.
            hasBuildSteps = true
            pathsInBuildSteps += words.filter { $0.hasPrefix("/") }
            addFolders(Self.operandsOfMkdir(in: words))
        case "LABEL", "MAINTAINER": return
        default: unread.append(instruction.text)
        }
    }

    /// Reads `[OPTIONS] SOURCE… TARGET`.
    private mutating func readCopy(_ instruction: Instruction, after stages: [(name: String, image: Dockerfile)]) {
        func report(_ advice: String) { untranslated.append((instruction.text, advice)) }
        var options: [String] = []
        var rest = instruction.argument[...]
        while rest.hasPrefix("--") {
            let option = rest.prefix { !$0.isWhitespace }
            options.append(option.lowercased())
            rest = rest[option.endIndex...].drop(while: \.isWhitespace)
        }
        var origin = Copy.Origin.context
        if let name = options.lazy.compactMap({ $0[...].behind("--from=") }).first {
            guard let index = stages.indices.last(where: { stages[$0].name == name || String($0) == name }) else {
                return report("these files come from outside your Dockerfile, so install them if the nodes need them")
            }
            origin = .stage(stages[index].image)
            allBases = (stages[index].image.allBases + allBases).distinct
        }
        for name in options.map({ String($0.prefix { $0 != "=" }) }).distinct where !Self.knownOptions.contains(name) {
            report("the option \(name) was ignored, so check that `template` gives the nodes the right files")
        }
        var sources = words(of: Instruction(keyword: instruction.keyword, argument: String(rest)))
        guard let written = sources.popLast() else { return }
        let target = File.absolutePath(of: written, in: workingDirectory ?? "/")
        let entersFolder =
            ["", "."].contains(written.split(separator: "/", omittingEmptySubsequences: false).last)
            || sources.count > 1 || isFolder(target)
        for source in sources {
            if let step = Self.stepByHand(for: source, isAdded: instruction.keyword == "ADD") {
                report("\(step) in your project, and add the result to `template`")
            } else {
                copies.append(Copy(origin: origin, source: source, target: target, entersFolder: entersFolder))
            }
        }
    }

    /// Returns what the user has to do for a source that Docker does not simply copy; nil for any other source.
    private static func stepByHand(for source: String, isAdded: Bool) -> String? {
        if source.hasPrefix("<<") { return "save the here-document as a file" }
        if source.contains("://") || source.hasPrefix("git@") { return "download these files" }
        return isAdded && archiveEndings.contains(where: source.hasSuffix) ? "unpack this archive" : nil
    }

    /// Returns whether the image has a folder at this path by now, as far as the Dockerfile alone shows.
    private func isFolder(_ path: String) -> Bool {
        let known = Self.systemFolders + enteredFolders + folders + copies.filter(\.entersFolder).map(\.target)
        return known.contains { $0.isWithin(path) } || copies.contains { $0.target.isBelow(path) }
            || path.hasSuffix("/bin")
    }

    private mutating func addFolders(_ paths: [String]) {
        folders += paths.filter { !$0.contains(where: "${*~".contains) }
            .map { File.absolutePath(of: $0, in: workingDirectory ?? "/") }
    }

    /// Returns the folders that the `mkdir` commands of a script create, up to its first `cd`.
    private static func operandsOfMkdir(in words: [String]) -> [String] {
        let separated = words.flatMap { $0.hasSuffix(";") ? [String($0.dropLast()), ";"] : [$0] }
        let commands = separated.split(whereSeparator: ["&&", "||", ";"].contains).prefix { $0.first != "cd" }
        return commands.filter { $0.first == "mkdir" }.flatMap { command in
            // `-m` takes a value, which is a mode and not a folder.
            zip(command, command.dropFirst()).filter { $0 != "-m" && !$1.hasPrefix("-") && !$1.isEmpty }.map(\.1)
        }
    }

    /// Reads `[OPTIONS] CMD command` or `NONE`.
    private mutating func readHealthCheck(_ argument: String) {
        var rest = Self.instruction(argument)
        while rest.keyword.hasPrefix("--") {
            leftOut.append("HEALTHCHECK \(rest.keyword.lowercased())")
            rest = Self.instruction(rest.argument)
        }
        healthCheck = rest.keyword == "CMD" ? commandLine(rest.argument) : []
        if !["CMD", "NONE"].contains(rest.keyword) { unread.append("HEALTHCHECK \(argument)") }
    }
}
