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
    /// A value that contains `$` could not be expanded.
    private(set) var environment: [String: String] = [:]
    /// The first source and the destination of each COPY from the build context.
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
        var lines = DraftSource.lines(of: contents).filter { line in
            !line.isEmpty && (!line.hasPrefix("#") || line.lowercased().replacing(" ", with: "") == "#escape=`")
        }[...]
        while var line = lines.popFirst() {
            while line.hasSuffix("\\") {
                line.removeLast()
                line += " " + (lines.popFirst() ?? "")
            }
            for opening in line.split(separator: "<<").dropFirst() {
                let marker = opening.drop { "-'\"".contains($0) }.prefix { !$0.isWhitespace && !"'\">".contains($0) }
                if let end = lines.firstIndex(of: String(marker)) { lines = lines[(end + 1)...] }
            }
            result.append(instruction(line))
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

    /// Splits the argument, and expands each word whose variables are all known.
    private func words(of instruction: Instruction) -> [String] {
        let argument = instruction.argument
        let words = Self.list(argument) ?? ComposeVariables.words(of: argument) ?? []
        // Splitting has removed the quotes and backslashes that make a `$` literal.
        if !argument.contains("$") || ["'", "\\$", "$$"].contains(where: { argument.contains($0) }) { return words }
        return words.map { word in
            var values: [String: String] = [:]
            for name in ComposeVariables.references(in: word).map(\.name) {
                guard let value = environment[name] ?? arguments[name], !value.contains("$") else { return word }
                values[name] = value
            }
            let expanded = ComposeVariables(values: values).resolved(word)
            return expanded.utf8.count <= Self.maxValueLength ? expanded : word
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
            copies.append((source, destination))
        case "ARG":
            for (name, value) in words.map(ComposeVariables.assignment) {
                arguments[name] = given[name] ?? value ?? global[name] ?? arguments[name]
            }
        case "ENV" where words.first?.contains("=") == false:
            environment[words[0]] = words.dropFirst().joined(separator: " ")
        case "ENV" where !words.isEmpty:
            for (name, value) in words.map(ComposeVariables.assignment) { environment[name] = value }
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
