import ClusterConfig
import YAML

/// What a Dockerfile says about running its image. Whatever its base image adds is unknown.
struct Dockerfile {
    private(set) var base = ""
    private(set) var entrypoint: [String] = []
    private(set) var command: [String] = []
    private(set) var workingDirectory: String?
    private(set) var ports: [Int] = []
    private(set) var environment: [String: String] = [:]
    /// The first source and the destination of each COPY from the build context.
    private(set) var copies: [(source: String, target: String)] = []

    init() {}

    /// - Parameter target: the stage to read; nil for the last one.
    init(_ contents: [UInt8], target: String?) {
        var stages: [String: Dockerfile] = [:]
        var stage = ""
        let text = DraftSource.lines(of: contents).filter { !$0.isEmpty && !$0.hasPrefix("#") }.joined(separator: "\n")
        for line in text.replacing("\\\n", with: " ").split(separator: "\n") {
            let keyword = line.prefix { !$0.isWhitespace }
            let argument = String(line.dropFirst(keyword.count).drop(while: \.isWhitespace))
            guard keyword.uppercased() == "FROM" else {
                apply(keyword.uppercased(), argument)
                continue
            }
            if stage == target?.lowercased() { return }
            let words = argument.lowercased().split(separator: " ").filter { !$0.hasPrefix("--") }.map(String.init)
            stages[stage] = self
            self = stages[words.first ?? ""] ?? Dockerfile()
            if base.isEmpty { base = words.first ?? "" }
            stage = words.count == 3 ? words[2] : ""
        }
    }

    private mutating func apply(_ keyword: String, _ argument: String) {
        let list = argument.hasPrefix("[") ? (try? YAMLNode.parse(argument))?.items?.compactMap(\.scalarText) : nil
        // Variables of ARG and of the base image are unknown, and stay as they are.
        let words = (list ?? ComposeVariables.words(of: argument) ?? []).map { word in
            let isKnown = ComposeVariables.references(in: word).allSatisfy {
                environment[$0.name]?.contains("$") == false
            }
            return isKnown && keyword != "ENV" ? ComposeVariables(values: environment).resolved(word) : word
        }
        let destination = DraftSource.path(of: words.last ?? "", in: workingDirectory ?? "/")
        switch keyword {
        case "ENTRYPOINT": entrypoint = list ?? ["sh", "-c", argument]
        case "CMD": command = list ?? ["sh", "-c", argument]
        case "WORKDIR": workingDirectory = destination
        case "EXPOSE": ports += words.compactMap { ComposePort.range($0.prefix { $0 != "/" })?.first }
        case "COPY", "ADD":
            guard !argument.contains("--from"), let source = words.first(where: { !$0.hasPrefix("--") }) else { return }
            copies.append((source, destination))
        case "ENV" where words.first?.contains("=") == false:
            environment[words[0]] = words.dropFirst().joined(separator: " ")
        case "ENV":
            for word in words {
                let name = String(word.prefix { $0 != "=" })
                environment[name] = String(word.dropFirst(name.count + 1))
            }
        default: return
        }
    }
}
