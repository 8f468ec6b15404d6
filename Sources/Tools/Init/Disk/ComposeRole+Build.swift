import Basics
import ClusterConfig
import ClusterFiles
import JSON
import Posix
import YAML

/// The build of a service, and the files that it puts into the image.
extension ComposeRole {
    private static let packageManagers = ["npm", "yarn", "pnpm"]

    /// The folder that the service is built from; nil if it has no build, or if that is not a folder of this machine.
    var buildContext: String? {
        guard let entry = service["build"] else { return nil }
        let context = file.path(entry.value["context"] ?? entry.value) ?? source.folder
        return source.exists(context) ? context : nil
    }

    /// The entry of `template` that applies the build's `.dockerignore`; nil if there is no such file.
    var ignoreFile: TemplateEntry? {
        guard let context = buildContext else { return nil }
        // A file such as `Dockerfile.dockerignore` takes precedence. Its patterns begin at the context, too.
        let candidates = [dockerfilePath(in: context) + DockerIgnore.fileName, "\(context)/\(DockerIgnore.fileName)"]
        guard let path = candidates.first(where: source.exists) else { return nil }
        let paths = File.split(path).folder == context ? [path] : [path, context]
        return .exclusion(pattern: Draft.literal(paths.map(source.rebased).joined(separator: ":")))
    }

    /// Reads the Dockerfile, and records what it copies.
    mutating func readBuild() {
        guard let entry = service["build"] else { return }
        guard let context = buildContext else {
            return addGap(
                entry,
                "the build context is not a folder on this machine, so build the program yourself, and check `command`"
            )
        }
        let target = file.text(entry.value["target"]) ?? ""
        // Variables stay unresolved, so that no secret of `.env` reaches the draft through ARG and ENV.
        let arguments = Dictionary(service.buildArguments.map { ($0.name, $0.value ?? "$\($0.name)") }) { $1 }
        let inline = file.text(entry.value["dockerfile_inline"]).map { Array($0.utf8) }
        guard let contents = inline ?? source.read(dockerfilePath(in: context)) else {
            return copyWholeContext(context, because: "\(dockerfileName) cannot be read", entry)
        }
        guard let stage = Dockerfile(contents, target: target.isEmpty ? nil : target, arguments: arguments) else {
            let missing = target.isEmpty ? "FROM" : "stage \(target)"
            return copyWholeContext(context, because: "\(dockerfileName) has no \(missing)", entry)
        }
        dockerfile = stage
        disk.folders = stage.folders
        for copy in stage.copies {
            if copy.isOfEmptyFolder {
                disk.folders.append(copy.target)
            } else if let inProject = self.copy(copy, in: context) {
                add(inProject)
            }
        }
        for (line, advice) in stage.untranslated {
            section.addGap("the Dockerfile has `\(line.abridged)`: \(advice)")
        }
        section.addLeftOut(stage.leftOut.map { "`\($0)`" }, of: "the Dockerfile")
        for line in stage.unread {
            section.addGap(
                "the Dockerfile has `\(line.abridged)`: this line was left out of the new cluster.yaml, "
                    + "so check whether you need it"
            )
        }
    }

    /// Adds a copy of the Dockerfile. BuildKit may give a file that a wildcard matches the name of the target.
    private mutating func add(_ copy: ContainerDisk.Copy) {
        let isPattern = copy.source.contains(where: "*?[".contains) && !source.exists(copy.source)
        if isPattern, !copy.entersFolder, !TemplateEntry.isOneFile(copy.source, copiedTo: copy.target) {
            section.addGap(
                "the Dockerfile copies \(source.rebased(copy.source)) to \(copy.target), which becomes a folder in the "
                    + "node. If it has to be a file, replace the wildcard in `template` with the file's name"
            )
        }
        disk.copies.append(copy)
    }

    /// Asks the user to build the program, unless an earlier service has the same build.
    mutating func reportBuild() {
        guard let entry = service["build"], let context = buildContext, !dockerfile.base.isEmpty else { return }
        let others = (entry.value.entries ?? []).filter { !["context", "dockerfile"].contains($0.key) }
        let build = [context, dockerfilePath(in: context)] + others.map { "\($0.key): \($0.value.quotation)" }.sorted()
        if let other = claims.builds[build] {
            return addComment(entry, "the service \(other) has the same build", comparingWith: other)
        }
        claims.builds[build] = service.name
        var advice =
            "the supervisor does not build container images. "
            + "Run the build steps of your \(dockerfileName) on this machine, "
            + "and check that `command` starts the program"
        let bases = dockerfile.allBases.filter { $0 != "scratch" }.map { $0.contains(":") ? $0 : "\($0):latest" }
        if !bases.isEmpty { advice += ". The image is based on \(ReadableText.list(bases))" }
        let built = disk.copies.filter { $0.kind == .built }.map { source.rebased($0.source) }.distinct
        if !built.isEmpty {
            advice +=
                ". Your build has to create \(ReadableText.list(built.map { "`\($0)`" })), "
                + "which the supervisor copies into each node's folder (see `template` in the new cluster.yaml)"
        }
        addGap(entry, advice)
    }

    /// Adds the programs that the command names and that a build step creates, such as `./server` or `dist/main.js`.
    /// The other copies would miss them, for example because `.dockerignore` lists them.
    mutating func addBuiltPrograms(runningIn workingDirectory: String) {
        guard let context = buildContext, dockerfile.hasBuildSteps, let root = disk.root else { return }
        let provided = source.copiedFiles(disk.entries(ofCopies: .fromContext) + exclusions)
        for word in programsOfCommand {
            let path = File.absolutePath(of: word, in: workingDirectory)
            let isBuiltAlready = disk.copies.contains { $0.kind != .fromContext && disk.holds($0, path) }
            guard path.isBelow(root), !word.hasPrefix("/") || disk.ownsRoot, disk.mount(around: path) == nil,
                provided[disk.pathInNode(path)] == nil, !isBuiltAlready
            else { continue }
            // Source code needs the modules beside it, but an executable or a jar stands alone.
            let top = Directory.path(of: String(disk.pathInNode(path).prefix { $0 != "/" }), in: root)
            let needsFolder = NameHint(path) == .code || DependencyFolder(top)?.isInstallation == true
            let target = needsFolder ? top : path
            let inProject = pathInProject(of: target, among: dockerfile.copies, root: root, context: context)
            guard let inProject else { continue }
            disk.copies.append(ContainerDisk.Copy(source: inProject, target: target, entersFolder: false, kind: .built))
        }
    }

    /// The words of the service's command, with scripts split at their blanks.
    var wordsOfCommand: [String] {
        func words(_ key: String) -> [String]? {
            service[key].map { $0.value.items?.map(\.quotation) ?? [$0.value.quotation] }
        }
        let all = (words("entrypoint") ?? dockerfile.entrypoint) + (words("command") ?? dockerfile.command)
        return all.flatMap(Self.words(inScript:))
    }

    private static func words(inScript script: String) -> [String] {
        script.split { $0.isWhitespace || "'\";".contains($0) }.map(String.init)
    }

    /// The words of the command that name programs, including those in the script that `npm start` runs.
    private var programsOfCommand: [String] {
        var words = wordsOfCommand
        if Self.packageManagers.contains(words.first ?? ""), let context = buildContext,
            let contents = source.read("\(context)/package.json"),
            let scripts = (try? JSONValue(parsing: contents))?["scripts"]
        {
            words = words.compactMap { scripts[$0]?.string }.flatMap(Self.words(inScript:))
        }
        let calls = zip(["exec"] + words, words).filter { previous, word in
            let isCalled = ["exec", "-c", "&&"].contains(previous) && word.contains("/")
            return (isCalled || FileKind.isCode(word)) && !word.hasPrefix("-")
                && !word.contains(where: "$*:=".contains)
        }
        return calls.map(\.1)
    }

    private var dockerfileName: String {
        guard service["build"]?.value["dockerfile_inline"] == nil, let context = buildContext else {
            return "`dockerfile_inline`"
        }
        return source.rebased(dockerfilePath(in: context))
    }

    private func dockerfilePath(in context: String) -> String {
        File.absolutePath(of: file.text(service["build"]?.value["dockerfile"]) ?? "Dockerfile", in: context)
    }

    private mutating func copyWholeContext(_ context: String, because problem: String, _ entry: YAMLEntry) {
        let target = file.text(service["working_dir"]?.value).map { File.absolutePath(of: $0, in: "/") } ?? "/"
        disk.copies = [ContainerDisk.Copy(source: context, target: target, entersFolder: true, kind: .fromContext)]
        addGap(
            entry,
            "\(problem), so build the program yourself, and check `command` and `template` in the new cluster.yaml"
        )
    }

    /// Returns where the files of a COPY are in the project; nil for the files of another stage that no node needs.
    private func copy(_ copy: Dockerfile.Copy, in context: String) -> ContainerDisk.Copy? {
        guard case .stage(let stage) = copy.origin else {
            let path = File.absolutePath(of: "./\(copy.source)", in: context)
            // A missing source, such as target/app.jar, comes from a build that runs before Docker's.
            let isThere = source.exists(path) || path.contains(where: "*?[".contains)
            let kind: ContainerDisk.Copy.Kind = isThere ? .fromContext : .built
            return ContainerDisk.Copy(source: path, target: copy.target, entersFolder: copy.entersFolder, kind: kind)
        }
        let path = File.absolutePath(of: copy.source, in: "/")
        let name = File.split(path).name
        // An activated virtual environment serves the nodes, wherever it is.
        if DependencyFolder(path) == .pythonEnvironment { return nil }
        var inProject = pathInProject(of: path, among: stage.copies, root: stage.workingDirectory, context: context)
        // A program that was built elsewhere, as in /go/bin. Anything else there is a part of the system.
        let newName = copy.entersFolder ? name : File.split(copy.target).name
        if inProject == nil, wordsOfCommand.contains(where: { File.split($0).name == newName }) {
            inProject = "\(context)/\(name)"
        }
        guard let inProject else { return nil }
        // The whole working directory of another stage is the project, as far as `.dockerignore` admits it.
        let kind: ContainerDisk.Copy.Kind = context.isWithin(inProject) ? .fromContext : .built
        return ContainerDisk.Copy(source: inProject, target: copy.target, entersFolder: copy.entersFolder, kind: kind)
    }

    /// Returns where a file of the image appears when the user runs the build steps in the project; nil if we cannot tell.
    private func pathInProject(of path: String, among copies: [Dockerfile.Copy], root: String?, context: String)
        -> String?
    {
        for copy in copies.reversed() where path.isWithin(copy.target) {
            let folder = File.absolutePath(of: "./\(copy.source)", in: context)
            guard case .context = copy.origin, source.isFolder(folder) else { continue }
            return File.absolutePath(of: DraftInput.relativePath(below: copy.target, of: path), in: folder)
        }
        guard let root, path.isWithin(root) else { return nil }
        return File.absolutePath(of: DraftInput.relativePath(below: root, of: path), in: context)
    }
}
