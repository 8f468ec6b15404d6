import Basics
import ClusterConfig
import Hashing

/// A file that `env_file` names. It often holds secrets, so an export refers to it instead of copying its values.
struct VariableFile: Hashable, Sendable {
    /// The path in cluster.yaml.
    let path: String
    /// The variables, with `${NAME}` as it is written.
    let values: [String: String]
    private let lines: Set<String>

    init(path: String, contents: [UInt8]) {
        self.path = path
        values = DotEnv(contents).values
        lines = Set(String(decoding: contents, as: UTF8.self).split(whereSeparator: \.isNewline).map { String($0) })
    }

    /// The name of its Secret, or of its copy in /etc. It stays the same when other files are added.
    var name: String { "env-\(SHA256.hash(Array(path.utf8)).description.prefix(6))" }

    /// Returns what the user has to check before an engine reads the file. No note contains a value.
    ///
    /// - Parameter nodes: the nodes that get the file.
    func notes(for nodes: [ExportedNode], at place: Place) -> [String] {
        let misread = note(Self.syntax(of: place.engine)) { name, value in
            let isPlain = lines.contains("\(name)=\(value)") && !value.contains("\\")
            return value.contains("$") || place.engine != .compose && !isPlain
        }
        let local = note("the export does not rewrite addresses in this file; move such a variable to `env`") {
            _,
            value in
            let namesNode = nodes[0].role != nil && value.contains("node-")
            return place.host != nil && (namesNode || NodeExporter.loopbacks.contains { value.contains($0) })
        }
        let overriding = note("systemd prefers this file to the unit's value; delete the line from your copy") {
            name,
            value in
            place.engine == .systemd && nodes.contains { ($0.variables[name] ?? value) != value }
        }
        let dropper = place.engine == .systemd ? "systemd drops" : "a shell in front of the program may drop"
        let dropped = note("\(dropper) such a name; use only letters, digits and '_'") { name, _ in
            !EnvironmentName.isValid(name)
        }
        return [misread, local, overriding, dropped].compactMap(\.self)
    }

    private func note(_ text: String, where applies: (String, String) -> Bool) -> String? {
        let names = values.filter { applies($0.key, $0.value) }.keys.sorted()
        return names.isEmpty ? nil : "\(ReadableText.list(names)) in \(path): \(text)"
    }

    private static func syntax(of engine: Engine) -> String {
        switch engine {
        case .kubernetes: "kubectl takes quotes, comments and ${NAME} literally; give it plain NAME=value lines"
        case .compose: "Compose also replaces $NAME without braces; put a value with a literal $ in single quotes"
        case .systemd:
            "systemd knows no `export`, ${NAME} or comment after a value, and has its own escapes; check your copy"
        }
    }
}

extension [VariableFile] {
    func sets(_ name: String) -> Bool { contains { $0.values[name] != nil } }
}
