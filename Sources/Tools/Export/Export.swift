import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision
import YAML

// `export` turns cluster.yaml into a Deployment, and writes that in the format of an Engine.
//
//     NodeExporter                    fills in each node's command and variables with the hosts and ports of a Place
//     Deployment                      the resulting nodes, with notes on what the export leaves to the user (Omissions)
//     TargetVariables                 the `${NAME}` that the target fills in; PodSecrets and SystemdVariables say how
//     FillCommand                     has `supervisor` give a node the files of its template
//     ExportTopic                     says for each setting and Engine whether it is exported, noted or refused
//     KubernetesManifest              writes a StatefulSet or Jobs for each NodeSet; VolumeClaims keeps each on its volume
//     ComposeManifest, SystemdUnits   write a service for each node

extension Verb {
    package static let export = Verb(
        name: "export",
        summary: "translate the cluster for Kubernetes, Docker Compose or systemd",
        operands: "kubernetes|compose|systemd",
        operandCount: 1...1,
        options: Export.options,
        details: """
            Reads cluster.yaml, and prints the files that run the same nodes on the other system. The cluster does not
            have to be running, and it is not changed. Notes on standard error list the settings that could not be
            translated, and anything that you have to add.

            If the built-in nodes use secrets, such as a token, these are left out of the output. Comments in the output
            explain how to create them.

            The output does not contain the value of a ${NAME} in a command or under `env`. It refers to the variable,
            and a comment explains how to supply the value on the other system.
            """,
        examples: [
            ("export kubernetes | kubectl apply -f -", "run the cluster in the current Kubernetes namespace"),
            ("export compose > compose.yaml", "write a compose file for one machine"),
            ("export systemd --output units", "write systemd units for this machine"),
            (
                "export systemd --hosts a.example,b.example,c.example --output units",
                "write systemd units for three hosts, with one node on each"
            ),
        ],
        run: Export.run
    )
}

enum Export {
    static let image = CommandOption(
        "image",
        value: "IMAGE",
        "the container image of the nodes (default: \(NodeImages.builtIn))"
    )
    static let namespace = CommandOption(
        "namespace",
        value: "NAME",
        "the Kubernetes namespace (default: the current one)"
    )
    static let volumes = CommandOption(
        "volumes",
        value: "NAMES",
        "for Kubernetes: the volumes of the deployment, as `kubectl get pvc --output name` prints them, or `none`. "
            + "Each node keeps its volume. You need this if the nodes have different settings"
    )
    static let hosts = CommandOption(
        "hosts",
        value: "A,B,…",
        "for systemd: the host of each node (default: this machine)"
    )
    static let output = CommandOption(
        "output",
        value: "DIR",
        "for systemd: write the unit files into this folder instead of printing them"
    )

    static let options = [image, namespace, volumes, hosts, output]

    private static func options(of engine: Engine) -> [CommandOption] {
        switch engine {
        case .kubernetes: [image, namespace, volumes]
        case .compose: [image]
        case .systemd: [hosts, output]
        }
    }

    struct Output {
        let text: String
        /// The same as separate files; nil for the other engines.
        var units: SystemdUnits?
        var notes: [String]
    }

    @Sendable static func run(_ invocation: Invocation) throws(Failure) {
        var export = try translate(invocation, shell: CurrentProcess.environment())
        if let units = export.units, let folder = invocation.arguments[output] {
            try write(units.files, to: folder, invocation)
            export.notes += try notesOnEarlierExports(of: units, in: folder)
        } else {
            try invocation.console.write(export.text.utf8)
        }
        for note in export.notes { invocation.console.note(note) }
    }

    /// Reads the project and returns its export. Writes nothing.
    static func translate(_ invocation: Invocation, shell: [String: String]) throws(Failure) -> Output {
        let name = invocation.arguments.operands[0]
        guard let engine = Engine(rawValue: name) else {
            let suggestion = NearestName.find(name, in: Engine.allCases.map(\.rawValue)).map { "; did you mean \($0)?" }
            throw .usage("cannot export to \"\(name)\"" + (suggestion ?? ""), of: invocation.verb)
        }
        if let option = options.first(where: { invocation.arguments.has($0) && !options(of: engine).contains($0) }) {
            throw .usage("--\(option.name) has no meaning for \(name)", of: invocation.verb)
        }
        let layout = try invocation.layout()
        let deferred = DeferredVariables()
        let plan = try layout.loadPlanForOtherCluster(shell: shell, deferring: deferred)
        try ExportTopic.requireExportable(plan, to: engine)
        try requireHostNames(ofRolesIn: plan)
        var files = ProgramFiles(directory: layout.directory, shell: shell, deferred: deferred)
        try readFiles(of: plan, layout, into: &files)
        var export: Output
        switch engine {
        case .kubernetes:
            let images = try NodeImages(plan, deferred, invocation)
            var claims: VolumeClaims?
            if let names = invocation.arguments[volumes] { claims = try VolumeClaims(names, of: plan) }
            let manifest = try KubernetesManifest(
                plan,
                files,
                images,
                namespace: try namespace(invocation),
                claims: claims
            )
            export = Output(text: manifest.text, notes: manifest.notes)
        case .compose:
            let manifest = try ComposeManifest(plan, files, try NodeImages(plan, deferred, invocation))
            export = Output(text: manifest.text, notes: manifest.notes)
        case .systemd:
            let units = try SystemdUnits(plan, files, hosts: try hosts(plan, invocation))
            let text = units.files.map { "# \($0.path)\n\($0.text)\n" }.joined()
            export = Output(text: text, units: units, notes: units.notes)
        }
        export.notes = try (export.notes + notesOnUnsetVariables(of: plan, layout, files)).map(deferred.written)
        return export
    }

    /// Returns a note for each bare name in `env` that the user's shell has not set. The parser drops such names from
    /// the plan, so we read cluster.yaml again.
    private static func notesOnUnsetVariables(of plan: ClusterPlan, _ layout: Layout, _ files: ProgramFiles)
        throws(Failure) -> [String]
    {
        guard try reporting(FileInfo.ifExists(at: layout.configFile)) != nil else { return [] }
        let bytes = try reporting(File.read(layout.configFile, limitInBytes: .max - 1))
        // Loading the plan has reported any mistake in the file.
        guard let root = try? YAMLNode.parse(bytes.span) else { return [] }
        let names = plan.allRoles.flatMap { role in
            let overrides = root["overrides"]?.entries?.filter {
                NodeName(typed: $0.key).flatMap(plan.role(of:))?.name == role.name
            }
            let sections = [root["worker"], root["roles"]?[role.name ?? ""]] + (overrides ?? []).map(\.value)
            let ownFiles = role.worker.environmentFiles.compactMap { files.variableFiles[$0] }
            return sections.flatMap { $0?["env"]?.items ?? [] }.compactMap(\.scalarText).filter {
                EnvironmentName.isValid($0) && files.shell[$0] == nil && !ownFiles.sets($0)
            }
        }
        return names.distinct.map {
            "\($0): not exported, because it is unset in your shell; set it on the machines that run the nodes"
        }
    }

    private static func readFiles(of plan: ClusterPlan, _ layout: Layout, into files: inout ProgramFiles)
        throws(Failure)
    {
        do {
            for template in plan.templates {
                if template.folder == nil {
                    files.listings[template] = try TemplateListing(template, in: layout)
                } else {
                    files.templates[template] = try TemplateFolder.load(template, layout)
                }
            }
        } catch {
            throw Failure(error)
        }
        for path in plan.allRoles.flatMap(\.worker.environmentFiles).distinct {
            // Loading the plan has refused an unreadable file, unless a hook may yet write it.
            let contents = try? File.read(layout.path(of: path), limitInBytes: DotEnv.limitInBytes)
            files.variableFiles[path] = VariableFile(path: path, contents: contents ?? [])
        }
    }

    private static func requireHostNames(ofRolesIn plan: ClusterPlan) throws(Failure) {
        var taken = Set([plan.name] + plan.nodeNames.map(plan.exportedName))
        for role in plan.roleNames where !isHostName(role.asHostName) || !taken.insert(role.asHostName).inserted {
            throw Failure(
                .configuration,
                "the role \(role) cannot be exported: \(role.asHostName) is "
                    + (isHostName(role.asHostName)
                        ? "also the name of the cluster, a node or another role" : "no host name"),
                advice: "Rename the role in cluster.yaml"
            )
        }
    }

    private static func namespace(_ invocation: Invocation) throws(Failure) -> String? {
        guard let name = invocation.arguments[namespace] else { return nil }
        guard (1...63).contains(name.utf8.count), isHostName(name), !name.contains(".") else {
            throw .usage("--namespace takes lowercase letters, digits and '-', not \"\(name)\"", of: invocation.verb)
        }
        return name
    }

    /// Returns the host of each node; nil without `--hosts`.
    private static func hosts(_ plan: ClusterPlan, _ invocation: Invocation) throws(Failure) -> [String]? {
        guard let text = invocation.arguments[hosts] else { return nil }
        let names = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        if let wrong = names.first(where: { !isHostName($0) }) {
            throw .usage("--hosts takes names such as a.example,b.example, not \"\(wrong)\"", of: invocation.verb)
        }
        guard names.count == plan.nodes else {
            let (hosts, nodes) = (ReadableText.count(names.count, "host"), ReadableText.count(plan.nodes, "node"))
            throw .usage(
                "--hosts names \(hosts), but cluster.yaml has \(nodes); name one for each",
                of: invocation.verb
            )
        }
        return names
    }

    private static func isHostName(_ text: String) -> Bool {
        text.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            !label.isEmpty && label.first != "-" && label.last != "-"
                && label.utf8.allSatisfy { byte in
                    switch Unicode.Scalar(byte) {
                    case "a"..."z", "0"..."9", "-": true
                    default: false
                    }
                }
        }
    }

    private static func write(_ files: [(path: String, text: String)], to folder: String, _ invocation: Invocation)
        throws(Failure)
    {
        if folder.isEmpty { throw .usage("--output takes the path of a folder, not \"\"", of: invocation.verb) }
        for file in files where try reporting(FileInfo.ifExists(at: "\(folder)/\(file.path)")) != nil {
            throw Failure(
                .failed,
                "\(folder)/\(file.path) already exists; nothing was written",
                advice: "Delete it, or name another folder with --output"
            )
        }
        for file in files {
            try reporting(Directory.createParents(of: "\(folder)/\(file.path)"))
            try reporting(File.create("\(folder)/\(file.path)", with: Array(file.text.utf8)))
        }
        invocation.console.note("wrote \(ReadableText.count(files.count, "file")) to \(folder)")
    }

    /// Returns a note if the folder of `--output` still holds an earlier export of this cluster for other hosts.
    private static func notesOnEarlierExports(of units: SystemdUnits, in folder: String) throws(Failure) -> [String] {
        let targets = [units.target] + (try reporting(Directory.list(folder))).sorted().map { "\($0)/\(units.target)" }
        let written = Set(units.files.map(\.path))
        let earlier = targets.filter { !written.contains($0) }.map { "\(folder)/\($0)" }.filter {
            (try? FileInfo(at: $0)) != nil
        }
        if earlier.isEmpty { return [] }
        return ["\(ReadableText.few(earlier)): left from an earlier export, with its services; do not copy these"]
    }
}

/// The container images of a cluster's nodes.
struct NodeImages: Sendable {
    static let builtIn = "node-worker:\(Version.current)"

    /// The image that the user has named; nil for the default.
    private let named: String?
    private let runsOwnPrograms: Bool

    /// - Throws: if the nodes run a program whose image only the user knows.
    init(_ plan: ClusterPlan, _ deferred: DeferredVariables, _ invocation: Invocation) throws(Failure) {
        named = invocation.arguments[Export.image]
        runsOwnPrograms = plan.runsOwnPrograms || plan.mesh.validator != nil
        if let named, named.isEmpty || named.hasPrefix("-") || named.contains(where: \.isWhitespace) {
            throw .usage("--image takes a name such as registry.example/node:1, not \"\(named)\"", of: invocation.verb)
        }
        let validator = plan.mesh.validator.map { NodeProgram(command: $0, key: MeshPolicy.validatorKey) }
        let own = plan.nodeNames.map { plan.node($0).program }.first { !$0.isBuiltIn } ?? validator
        guard named == nil, let own else { return }
        let command = deferred.written(own.command.joined(separator: " "))
        throw Failure(
            .usage,
            "\(own.key) is \"\(command)\", which needs a container image of your own",
            advice: "Build one, then name it with: supervisor export \(invocation.arguments.operands[0]) --image IMAGE"
        )
    }

    /// Returns what the user has to know if `--image` does not serve all nodes, or serves several programs.
    func notes(on nodes: [ExportedNode]) -> [String] {
        let builtIn = nodes.filter { !$0.runsUsersCode }.map(\.name)
        let programs = nodes.filter { !$0.isBuiltIn }.map(\.command[0]).distinct
        var notes = programs.count > 1 ? ["--image has to contain \(ReadableText.few(programs))"] : []
        if runsOwnPrograms, !builtIn.isEmpty {
            notes.append(
                "\(ReadableText.few(builtIn)): no registry has the built-in node's image \(Self.builtIn); "
                    + "make it with Packaging/image, and load it on each machine or replace its name in the output"
            )
        }
        if nodes.contains(where: { $0.isBuiltIn && $0.runsUsersCode }) {
            let path = ExportedNode.builtInPath
            notes.append(
                "\(MeshPolicy.validatorKey): the built-in nodes run in --image, because they need your validator. Make "
                    + "\(Self.builtIn) with Packaging/image, and add this line to your Dockerfile: "
                    + "COPY --from=\(Self.builtIn) \(path) \(path)"
            )
        }
        return notes
    }

    /// Returns a comment with the command that adds our executable to the user's image; no lines if no node needs it.
    func commentOnSupervisor(in deployment: Deployment) -> [String] {
        guard let image = named.map(ReadableText.forShell), deployment.copiesFiles else { return [] }
        let folder = #""$(dirname "$(realpath "$(command -v supervisor)")")""#
        return [
            #"printf 'FROM %s\nCOPY supervisor /usr/local/bin/\n' \#(image) | docker build --tag \#(image) --file - \#(folder)"#
        ]
        .commented("supervisor copies the template's files into the volumes. Add it after each build of your image:")
    }

    /// `--image` is for the user's own programs if there are any, otherwise for the built-in node.
    func image(of node: ExportedNode) -> String {
        let own = runsOwnPrograms && !node.runsUsersCode ? nil : named
        return own ?? Self.builtIn
    }
}
