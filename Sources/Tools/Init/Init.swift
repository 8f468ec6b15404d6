import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix

extension Verb {
    package static let initialise = Verb(
        name: "init",
        summary: "create a cluster.yaml from the defaults, an example or a compose file",
        options: [Init.example, Init.list, Init.from],
        details: """
            Without options, writes cluster.yaml and the folder templates/node with the default settings, for you to
            edit. Existing files are never overwritten.

            --from translates a compose file or a Procfile. Each service in that file becomes a role in cluster.yaml.
            Numbered services such as node1, node2 and node3 become one role. Anything that you have to fill in yourself
            is listed in cluster.yaml under `todo`.
            """,
        examples: [
            ("init", "write the default files here"),
            ("-C demo init", "write them into the existing directory demo"),
            ("init --list", "list the examples"),
            ("init --example etcd", "set up a cluster of etcd servers"),
            ("init --from compose.yaml", "translate a compose file"),
        ],
        run: Init.run
    )
}

package enum Init {
    static let example = CommandOption(
        "example",
        value: "NAME",
        choices: Example.all.map(\.name),
        "write the files of this example; --list shows the names"
    )
    static let list = CommandOption("list", "list the examples, and the Debian packages that they need")
    static let from = CommandOption(
        "from",
        value: "FILE",
        "translate this compose file or Procfile into a draft of cluster.yaml"
    )

    static let gitAdvice = "Add these two lines to your .gitignore: /node-*/ and /\(Layout.failedRunsName)/"
    private static let huntFile = "hunt.yaml"
    private static let defaultFiles: [(path: String, contents: [UInt8])] =
        [("cluster.yaml", Array(DefaultConfiguration.text.utf8))]
        + DefaultTemplate.files.map { ("templates/node/\($0.path)", $0.contents) }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        if let file = invocation.arguments[from] { return try writeDraft(from: file, invocation) }
        if invocation.arguments.has(list) { return try printList(invocation) }
        let example = try chosenExample(invocation)
        let layout = try invocation.exactLayout()
        let files = example?.files ?? defaultFiles
        let written = try write(files.filter { $0.path != huntFile }, layout)
        // A cluster runs without hunt.yaml, so one that exists is no reason to refuse.
        let hunt = files.filter { $0.path == huntFile }
        let keepsHunt = try reporting(FileInfo.ifExists(at: layout.path(of: huntFile))) != nil && !hunt.isEmpty
        let huntPaths = keepsHunt ? [] : try write(hunt, layout)
        if invocation.wantsJSON {
            return try invocation.console.print([
                "created": .array(written.map(JSONValue.string)),
                "hunt": huntPaths.first.map(JSONValue.string) ?? .null,
            ])
        }
        for path in written + huntPaths { invocation.console.note("wrote \(path)") }
        if keepsHunt { invocation.console.note("kept the existing \(huntFile), which may not suit this example") }
        invocation.console.note(gitAdvice)
        for line in advice(example) { invocation.console.note(line) }
        if example == nil, layout.file == nil {
            suggestDraft(in: layout, invocation.console) { "\($0) with: rm cluster.yaml && \($1)" }
        }
    }

    /// Returns what to type next.
    private static func advice(_ example: Example?) -> [String] {
        let start = "Start the cluster with: supervisor up"
        guard let example else { return [start] }
        let other = example.otherInstallation
        let needs =
            example.packages.isEmpty
            ? "Debian has no package for the program that this example runs. Install the program with: \(other ?? "")"
            : "The example needs these Debian packages: \(example.packages)"
                + (other.map { "\nIf your system does not offer these packages, \($0)" } ?? "")
        let build = example.build.map { ["Build the program with: \($0)"] } ?? []
        return [needs] + build + [start, "Then try: \(example.trial)"]
    }

    private static func chosenExample(_ invocation: Invocation) throws(Failure) -> Example? {
        guard let name = invocation.arguments[example] else { return nil }
        if let example = Example.named(name) { return example }
        let names = Example.all.map(\.name)
        let suggestion = NearestName.find(name, in: names).map { "; did you mean \($0)?" } ?? ""
        throw Failure(
            .usage,
            "there is no example '\(name)'\(suggestion)",
            advice: "The examples are \(ReadableText.list(names)).\nRead about them with: supervisor init --list"
        )
    }

    /// Writes files into the cluster's directory, unless one of them exists, and returns their full paths.
    static func write(
        _ files: [(path: String, contents: [UInt8])],
        _ layout: Layout,
        or advice: Sentence =
            "Start a cluster with: supervisor up 3\nOr write to another directory with: supervisor -C DIR init"
    ) throws(Failure) -> [String] {
        // `--file` may have named another configuration.
        let paths = files.map { $0.path == "cluster.yaml" ? layout.configFile : "\(layout.directory)/\($0.path)" }
        var existing: [String] = []
        for path in paths where try reporting(FileInfo.ifExists(at: path)) != nil { existing.append(path) }
        guard existing.isEmpty else {
            throw Failure(
                .failed,
                "\(ReadableText.list(existing)) already exist\(existing.count == 1 ? "s" : ""); nothing was written",
                advice: advice
            )
        }
        for (path, file) in zip(paths, files) {
            try reporting(Directory.createParents(of: path))
            try reporting(
                File.create(path, with: file.contents, mode: file.contents.starts(with: "#!".utf8) ? 0o755 : 0o644)
            )
        }
        return paths
    }

    private static func printList(_ invocation: Invocation) throws(Failure) {
        if invocation.wantsJSON {
            let examples = Example.all.map { example -> JSONValue in
                let packages = example.packages.split(separator: " ").map { JSONValue.string(String($0)) }
                return [
                    "name": .string(example.name), "summary": .string(example.summary), "packages": .array(packages),
                ]
            }
            return try invocation.console.print(["examples": .array(examples)])
        }
        var table = Table([("EXAMPLE", .left), ("DEBIAN PACKAGES", .left), ("WHAT IT IS", .left)])
        for example in Example.all {
            table.append([.init(example.name, .cyan), .init(example.packages), .init(example.summary)])
        }
        let console = invocation.console
        try console.print(table.lines(console.style, width: console.width).joined(separator: "\n"))
        console.note("\nCreate the files of an example with: supervisor init --example \(Example.all[0].name)")
    }
}
