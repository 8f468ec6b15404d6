import Basics
import ClusterConfig
import YAML

/// What a Dockerfile says about running its image. Whatever its base image adds is unknown.
struct Dockerfile {
    private struct Instruction {
        let keyword: String
        let argument: String

        var text: String { "\(keyword) \(argument)" }
    }

    /// Bounds the growth of a value that repeats earlier ones. A longer one stays unexpanded.
    private static let maxValueLength = 4096

    private(set) var base = ""
    private(set) var shell = ["sh", "-c"]
    private(set) var entrypoint: [String] = []
    private(set) var command: [String] = []
    /// The command of HEALTHCHECK; empty if there is none.
    private(set) var healthCheck: [String] = []
    private(set) var stopSignal: String?
    private(set) var workingDirectory: String?
    private(set) var ports: [Int] = []
    private(set) var environment: [String: String] = [:]
    /// The names whose values use a variable that only the base image or the build knows.
    private(set) var unresolved: Set<String> = []
    /// The first source and the destination of each COPY from the build context. A final slash is kept.
    private(set) var copies: [(source: String, target: String)] = []
    /// The instructions that a program usually runs without.
    private(set) var leftOut: [String] = []
    /// The instructions whose effect is unknown.
    private(set) var unread: [String] = []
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
                if image.base.isEmpty { image.base = words.first ?? "" }
                image.inheritsCommand = true
                stages.append((words.count == 3 ? words[2] : "", image))
            } else if stages.isEmpty {
                preamble.apply(instruction, given: given, global: [:])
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
        let destination = DraftSource.path(of: words.last ?? "", in: workingDirectory ?? "/")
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
        case "WORKDIR": workingDirectory = destination
        case "EXPOSE":
            let numbers = words.compactMap { ComposePort.range($0.prefix { $0 != "/" })?.first }
            ports += numbers
            if numbers.count < words.count { leftOut.append(instruction.text) }
        case "COPY", "ADD":
            guard !argument.contains("--from"), let source = words.first(where: { !$0.hasPrefix("--") }) else { return }
            copies.append((source, destination + (words.last?.hasSuffix("/") == true ? "/" : "")))
        case "ARG":
            for (name, value) in words.map(ComposeVariables.assignment) {
                let chosen = given[name] ?? value ?? global[name] ?? arguments[name]
                arguments[name] = chosen?.contains("$") == true ? nil : chosen
            }
        case "ENV" where !words.isEmpty: readVariables(argument)
        case "USER", "VOLUME": leftOut.append(instruction.text)
        // The gap of each build covers RUN, and the other two only describe the image.
        case "RUN", "LABEL", "MAINTAINER": return
        default: unread.append(instruction.text)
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
