import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import JSON
import Posix

extension Verb {
    static let config = Verb(
        name: "config",
        summary: "check cluster.yaml and print all its settings",
        options: [Config.showSecrets, Config.schema],
        details: """
            Prints every key with its value from cluster.yaml, or with its default if the file does not set it. The
            output is itself a valid cluster.yaml. Passwords and other secrets that come from ${NAME} appear as ***,
            unless you add --show-secrets.

            If the file has errors, the command reports each one with its line and column, and exits with code 4.
            """,
        examples: [
            ("config", "check cluster.yaml in the current directory"),
            ("config --file other.yaml", "check another file"),
        ],
        run: Config.run
    )
}

enum Config {
    static let showSecrets = CommandOption("show-secrets", "print the values of secrets instead of ***")
    static let schema = CommandOption("schema", "print the JSON Schema of cluster.yaml, for editors")

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        if invocation.arguments.has(schema) { return try invocation.console.print(ClusterPlan.schema.text(.pretty)) }
        let layout = try invocation.announcedLayout()
        let secrets = invocation.console.secrets
        if !invocation.arguments.has(showSecrets) { secrets.add(from: layout, shell: layout.clusterVariables()) }
        let plan = try layout.loadPlan()
        invocation.noteUnused(by: plan, in: layout)
        // There may be no file; any other problem with it was reported above.
        if let text = try? File.read(layout.configFile, limitInBytes: .max - 1), TextEncoding(of: text).isUTF16 {
            invocation.console.note(
                "\(layout.configName) was read as UTF-16; save it as UTF-8, so that git and grep can read it, too"
            )
        }
        for warning in plan.warnings + problemsOfTemplates(plan, layout) { invocation.console.note(warning) }
        let document = secrets.masked(settings: plan.json)
        if document != plan.json { invocation.console.note("secrets appear as ***; to print them, add --show-secrets") }
        let text = invocation.wantsJSON ? document.text(.pretty) + "\n" : plan.yaml(after: secrets.masked(settings:))
        try invocation.console.write(text.utf8)
    }

    /// Returns what each template leaves out, and what `up` would refuse in it. These are only warnings, because a build
    /// may yet make the files.
    private static func problemsOfTemplates(_ plan: ClusterPlan, _ layout: Layout) -> [String] {
        let nodes = plan.nodeNames.map(plan.node)
        let samples = nodes.filter { $0.role?.index ?? $0.name.number == 1 }
        var problems: [String] = []
        for template in samples.map(\.template).distinct {
            do throws(APIError) {
                let folder = try TemplateFolder.load(template, layout)
                problems += folder.listing?.omissions ?? []
                for node in samples where node.template == template {
                    _ = try folder.renderTexts(node.values(among: nodes))
                }
            } catch {
                problems.append(error.message.plain)
            }
        }
        return problems.distinct
    }
}
