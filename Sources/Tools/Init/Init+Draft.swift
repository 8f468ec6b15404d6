import Basics
import ClusterFiles
import CommandKit
import JSON
import Posix
import YAML

extension Init {
    /// In the order in which Compose prefers them.
    private static let translatableFiles = [
        "compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml", "Procfile",
    ]
    private static let limitInBytes = 1 << 20

    /// Names a compose file or a Procfile in the cluster's directory, and the command that translates it.
    ///
    /// - Parameter offer: puts the purpose and the command into a sentence, with the step that makes room for the draft.
    package static func suggestDraft(
        in layout: Layout,
        _ console: Console,
        offer: (_ purpose: String, _ command: String) -> String
    ) {
        guard let name = translatableFiles.first(where: { kind(of: layout.path(of: $0)) == .regular }) else { return }
        // `supervisor export` has made such a file from this very cluster.
        let contents = try? File.read(layout.path(of: name), limitInBytes: limitInBytes)
        if contents?.starts(with: "# The cluster \"".utf8) == true { return }
        let parts = name == "Procfile" ? "processes" : "services"
        console.note(
            offer(
                "The supervisor does not use your \(name). Translate its \(parts) into roles in cluster.yaml",
                "supervisor init --from \(name)"
            )
        )
    }

    static func writeDraft(from file: String, _ invocation: Invocation) throws(Failure) {
        if file.isEmpty { throw .usage("--from takes the path of a file, not \"\"", of: invocation.verb) }
        if invocation.arguments[example] != nil || invocation.arguments.has(list) {
            throw .usage("--from cannot be combined with --example or --list", of: invocation.verb)
        }
        let layout = try invocation.exactLayout()
        let (source, draft) = try translate(file, in: layout)
        let advice = "Move it away, or write another file with: supervisor init --file draft.yaml --from "
        let written = try write(
            [("cluster.yaml", Array(draft.text.utf8))],
            layout,
            or: "\(advice)\(ReadableText.forShell(file))"
        )
        let console = invocation.console
        for folder in draft.missingFolders { try reporting(Directory.createParents(of: "\(folder)/.")) }
        if !draft.missingFolders.isEmpty {
            console.note(
                "created \(ReadableText.few(draft.missingFolders.map(source.rebased))), which \(source.name) mounts"
            )
        }
        for name in ComposeFile.fileVariables + [ComposeFile.profilesVariable]
        where !source.isProcfile && CurrentProcess.environment()[name] != nil {
            console.note("\(name) is set in your shell, but `init --from` has ignored that variable")
        }
        if invocation.wantsJSON {
            let gaps = draft.gaps.map { gap -> JSONValue in
                ["role": gap.role.map(JSONValue.string) ?? .null, "text": .string(gap.text)]
            }
            return try console.print([
                "created": .array(written.map(JSONValue.string)), "hunt": .null,
                "roles": .array(draft.roles.map { .string($0.name) }), "gaps": .array(gaps),
            ])
        }
        let counts = [
            ReadableText.count(draft.roles.count, "role"), ReadableText.count(draft.gaps.count, "`todo` item"),
        ]
        console.note("wrote \(layout.configFile) with \(ReadableText.list(counts))")
        for gap in draft.gaps { console.note("  " + (gap.role.map { "\($0): " } ?? "") + gap.text) }
        console.note(gitAdvice)
        let start =
            draft.gaps.isEmpty ? "Start" : "Do what each `todo` in the file says, and delete that `todo`. Then start"
        let option = layout.file.map { " --file \(ReadableText.forShell($0))" } ?? ""
        console.note("\(start) the cluster with: supervisor up\(option)")
    }

    /// Reads a file of the project and returns its draft. Writes nothing.
    static func translate(_ file: String, in layout: Layout) throws(Failure) -> (source: DraftInput, draft: Draft) {
        let path = layout.path(of: file)
        guard kind(of: path) == .regular else {
            throw Failure(.failed, "there is no file \(path)", advice: "--from takes a compose file or a Procfile")
        }
        let (folder, name) = File.split(path)
        let source = DraftInput(
            path: Directory.path(of: name, in: Directory.resolved(folder)),
            contents: try reporting(File.read(path, limitInBytes: limitInBytes)),
            clusterDirectory: layout.directory,
            read: { kind(of: $0) == .regular ? try? File.read($0, limitInBytes: limitInBytes) : nil },
            exists: { kind(of: $0) != nil },
            // `up` reports a template that cannot be read.
            copiedFiles: { (try? TemplateListing(.list($0), in: layout))?.sources ?? [:] }
        )
        do {
            return (source, try source.draft())
        } catch {
            let line = DraftInput.lines(of: source.contents).prefix(error.line).last ?? ""
            let cause = line.unicodeScalars.compactMap { Lookalike($0) }.first.map {
                " (the line has \($0); \($0.advice))"
            }
            throw Failure(.failed, "\(file):\(error)\(cause ?? "")")
        }
    }

    private static func kind(of path: String) -> FileInfo.Kind? {
        (try? FileInfo(at: path, followingLinks: true))?.kind
    }
}
