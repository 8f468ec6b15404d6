import Basics
import ClusterConfig
import ClusterFiles
import Posix
import YAML

/// The working directory, the mounts, and the keys `directory`, `keep_data` and `template`.
extension ComposeRole {
    /// PostgreSQL, MySQL and MongoDB run the scripts in this folder when they create a database.
    private static let folderOfSetupScripts = "/docker-entrypoint-initdb.d"

    /// The working directory in the container; nil if only the image knows it.
    private var containerDirectory: String? {
        let written = file.text(service["working_dir"]?.value).map { File.absolutePath(of: $0, in: "/") }
        return written ?? dockerfile.workingDirectory ?? stockImage?.workingDirectory ?? buildContext.map { _ in "/" }
    }

    /// What the copies from the project leave out: the files in `.dockerignore`, and the data of all services.
    var exclusions: [TemplateEntry] { [ignoreFile].compactMap(\.self) + exclusionsOfData }

    private var exclusionsOfData: [TemplateEntry] {
        let copied = disk.copies.filter { $0.kind != .built }.map(\.source)
        let data = file.dataFolders.filter { folder in copied.contains(where: folder.isBelow) }.map(source.rebased)
        let patterns = data.map { folder in
            // An added node gets a folder with the next number.
            let pattern = NumberedText(folder).literals.joined(separator: "[0-9]*")
            let hasSiblings = data.count { NumberedText($0).literals == NumberedText(folder).literals } > 1
            return (folder.hasPrefix("..") || folder.hasPrefix("/") ? "" : "./") + (hasSiblings ? pattern : folder)
        }
        return patterns.distinct.map { .exclusion(pattern: Draft.literal($0)) }
    }

    /// The PORT in the `.env` that the container has in its working directory; nil if there is none.
    var portInCopiedDotEnv: String? {
        let copies = disk.entries(ofCopies: .fromContext) + exclusions + disk.entries(ofCopies: .fromMount)
        guard !disk.copies.isEmpty, let path = source.copiedFiles(copies)[NodeTemplate.settingsFile] else { return nil }
        return source.variables(in: path)["PORT"]
    }

    /// Decides where the container's files are. The paths in the command and the variables can be translated afterwards.
    mutating func arrangeDisk() {
        readBuild()
        addHome()
        addMounts()
        chooseDirectory()
        translateKeptData()
        reportBuild()
    }

    /// Sets `template`, and reports the mounts that the program may not find. Call this after all paths are translated.
    mutating func translateTemplate() {
        let entries = disk.templateEntries(ignoreFile: ignoreFile, excluding: exclusionsOfData)
        section.set("template", list: entries.map(\.text), comment: "the files in each node's own folder")
        for mount in disk.mounts { report(mount) }
        reportFixedPaths()
    }

    /// Gives a built service a home folder in its node's folder. Otherwise all nodes would write to that of the user.
    private mutating func addHome() {
        // If an `env_file` sets HOME, the draft leaves that value as it is.
        guard buildContext != nil, variablesOfFiles["HOME"] == nil else { return }
        let written = environment["HOME"].map { $0.value ?? "" } ?? dockerfile.environment["HOME"] ?? dockerfile.home
        guard written.hasPrefix("/"), written != "/", !written.contains("$") else { return }
        let home = File.normalised(written)
        disk.home = home
        disk.folders.append(home)
    }

    // MARK: Mounts

    private mutating func addMounts() {
        for item in service.items("volumes") {
            let mount = ComposeMount(item, in: file)
            if let options = mount.volume.options, options != "ro" || mount.boundPath == nil {
                addComment(item, "`\(options)` is left out")
            }
            let name = File.split(mount.target).name
            let isAnonymous = mount.content == .volume(outlastsDown: false)
            // People put a volume on such a folder so that mounting the project does not hide what the image has
            // installed there. A named volume may hold data, so the draft ignores it only on node_modules.
            if mount.isVolume, let folder = DependencyFolder(name), isAnonymous || folder == .nodeModules {
                addComment(item, "this volume was left out, so the program uses \(name) from your project")
            } else if !isRepeatedByOtherMount(mount) {
                disk.mounts.append(mount)
            } else if disk.mount(around: mount.target)?.volume.isReadOnly == false {
                reportIfReadOnly(mount)
            }
        }
        for mount in disk.mounts { copyIfNotLinkable(mount) }
    }

    /// Returns whether an earlier bind mount has the same files at the same place, as `.:/app` has for `./src:/app/src`.
    private func isRepeatedByOtherMount(_ mount: ComposeMount) -> Bool {
        guard let outer = disk.mount(around: mount.target), let folder = outer.boundPath else { return false }
        return mount.boundPath == File.normalised(folder + "/" + mount.target.dropFirst(outer.target.count))
    }

    /// Turns a bind mount into a copy if no link can stand for it.
    private mutating func copyIfNotLinkable(_ mount: ComposeMount) {
        guard let path = mount.boundPath, !mount.holdsData, source.exists(path) else { return }
        // The supervisor writes each node's PORT into its `.env`.
        let isDotEnv = mount.target == containerDirectory.map { Directory.path(of: NodeTemplate.settingsFile, in: $0) }
        let inner = disk.mounts.filter { $0.target.isBelow(mount.target) }.map(\.target)
        let isProtectedDirectory = mount.isCopied && containerDirectory?.isWithin(mount.target) == true
        guard isDotEnv || isProtectedDirectory || !inner.isEmpty else { return }
        disk.mounts.removeAll { $0.target == mount.target }
        disk.copies = disk.copies.filter { !disk.fullTarget(of: $0).isWithin(mount.target) }
        disk.copies.append(
            ContainerDisk.Copy(source: path, target: mount.target, entersFolder: false, kind: .fromMount)
        )
        if isDotEnv || mount.volume.isReadOnly { return }
        addGap(
            mount.entry,
            "another volume is mounted inside this one, at \(inner[0]). "
                + "To make that work, the supervisor gives each node a private copy of your folder. "
                + "Files that a node writes into that copy are deleted with the node. "
                + "Check that the program writes its data to a volume instead (\(ReadableText.few(inner)))"
        )
    }

    /// Reports a read-only mount whose files the nodes use directly.
    private mutating func reportIfReadOnly(_ mount: ComposeMount) {
        guard mount.volume.isReadOnly, mount.boundPath != nil else { return }
        addGap(
            mount.entry,
            "the supervisor cannot make this mount read-only, so check that the program does not write to it"
        )
    }

    private mutating func report(_ mount: ComposeMount) {
        if !mount.isCopied || !disk.isLinked(mount) { reportIfReadOnly(mount) }
        if let path = mount.boundPath, let reason = mount.reasonForOwnFolder {
            addGap(
                mount.entry,
                "\(reason) the folder \(source.rebased(path)), which starts empty. "
                    + "`down --volumes` does not delete it, so delete it yourself when you want a fresh start"
            )
        }
        if mount.isInNodeFolder {
            addGap(
                mount.entry,
                "the node will start without these files, because the supervisor reserves folder names such as "
                    + "node-1 for itself. To use the files, rename your folder on disk and in \(source.name), "
                    + "delete the new cluster.yaml, and run `init --from` again. "
                    + "Otherwise, the node starts empty, and `down --volumes` deletes its data"
            )
        }
        if mount.isDataFile, disk.isLinked(mount) {
            addGap(
                mount.entry,
                "each node gets a symbolic link to this file. A program that saves by replacing the whole file breaks "
                    + "the link, so its changes no longer reach your own file. "
                    + "If that matters, mount the file's folder in \(source.name) instead. "
                    + "Then delete the new cluster.yaml, and run `init --from` again"
            )
        }
        if mount.target.isWithin(Self.folderOfSetupScripts) {
            return addGap(
                mount.entry,
                "the container image runs the setup scripts that are mounted here, but the supervisor does not. "
                    + "To run them, add a role with `job: once` to the new cluster.yaml"
            )
        }
        // The program may reach these mounts by relative paths.
        let isNearby = disk.isInRoot(mount.target) && disk.ownsRoot || disk.isInHome(mount.target)
        let isFound = isNearby && (mount.isVolume || disk.isLinked(mount))
        if isFound || disk.usedTargets.contains(mount.target) || mount.boundPath == mount.target { return }
        let advice: String
        if mount.isVolume {
            let folder = pathForProgram(.inNode("."))
            advice = "store this volume's files in " + (folder == "." ? "its working directory" : folder)
        } else if let place = disk.place(of: mount.target, in: mount) {
            advice = "use \(pathForProgram(place)) instead"
        } else {
            advice = "use that path instead"
        }
        let danger =
            mount.volume.isReadOnly
            ? ""
            : ". If you change nothing and the program stores files in the volume, all nodes write to the same "
                + "\(mount.target) on this machine, and may overwrite each other's files"
        addGap(
            mount.entry,
            "the supervisor does not mount volumes, so make the program \(Self.withPlaceholder(advice))\(danger)"
        )
    }

    // MARK: The working directory

    private mutating func chooseDirectory() {
        guard let inContainer = containerDirectory else { return }
        let mount = disk.mount(around: inContainer)
        if let mount, let folder = mount.boundPath {
            let path = File.normalised(folder + "/" + inContainer.dropFirst(mount.target.count))
            return work(in: path, mountedBy: mount, at: inContainer)
        }
        if let context = buildContext, let name = uncopiedFile(in: context, runningIn: inContainer) {
            return work(inUncopiedContext: context, becauseOf: name)
        }
        // With `COPY . /app` and `WORKDIR /app/server`, the program may need `../shared`.
        let outerFolders =
            disk.copies.filter { source.isFolder($0.source) }.map(\.target) + [mount?.target].compactMap(\.self)
        let root = outerFolders.filter(inContainer.isBelow).min { $0.count < $1.count } ?? inContainer
        disk.root = root
        let isKnownImage = buildContext != nil || stockImage != nil || disk.copies.contains { $0.target == root }
        disk.ownsRoot = root != "/" && isKnownImage
        addBuiltPrograms(runningIn: inContainer)
        guard root != inContainer else { return }
        disk.folders.append(inContainer)
        directory = .inNode(disk.pathInNode(inContainer))
        section.set("directory", text: "{{name}}/\(Draft.literal(disk.pathInNode(inContainer)))")
    }

    /// Returns a file of the project that the command names, although neither a COPY nor a mount provides it.
    private func uncopiedFile(in context: String, runningIn inContainer: String) -> String? {
        let hasMountInside = inContainer != "/" && disk.mounts.contains { $0.target.isBelow(inContainer) }
        guard disk.copies.isEmpty, !hasMountInside else { return nil }
        return wordsOfCommand.first { word in
            let isMounted = disk.mount(around: File.absolutePath(of: word, in: inContainer)) != nil
            return !isMounted && source.read(File.absolutePath(of: "./\(word)", in: context)) != nil
        }
    }

    /// Runs the role in a bind-mounted folder. All containers with that mount share it, and so do the nodes.
    private mutating func work(in path: String, mountedBy mount: ComposeMount, at inContainer: String) {
        directory = .onMachine(path)
        // Through its link, the supervisor creates a data folder for each new node, and an export keeps it in a volume.
        let isLinked = disk.isLinked(mount) && inContainer == mount.target
        let text =
            isLinked ? "{{name}}/\(Draft.literal(disk.pathInNode(inContainer)))" : Draft.literal(source.rebased(path))
        section.set("directory", text: text)
        disk.workingMount = mount.target
        _ = disk.use(inContainer)
        if let other = claims.directories[path] {
            section.addComment(
                "The service \(other) has the same `directory`, and sees the files that this one writes.",
                comparingWith: other
            )
        } else {
            claims.directories[path] = service.name
        }
    }

    /// Runs the role in the project, although its image would not have the project's files.
    private mutating func work(inUncopiedContext context: String, becauseOf name: String) {
        guard let entry = service["build"] else { return }
        let path = Draft.literal(source.rebased(context))
        directory = .onMachine(context)
        section.set("directory", text: path)
        addGap(
            entry,
            "your Dockerfile copies no files into the image, so this role runs in your project's folder, where "
                + "\(name) is. "
                + "All nodes therefore write to the same folder, and `down` does not delete what they write. "
                + "To give each node its own copy of the project, edit the new cluster.yaml, and replace the role's "
                + "`directory` line with `template: [\"\(path):.\"]`"
        )
    }

    // MARK: Kept data

    private mutating func translateKeptData() {
        if disk.mounts.contains(where: { $0.content == .volume(outlastsDown: true) || $0.isVolumeInProject }) {
            return section.set(
                "keep_data",
                "true",
                comment: "the service has a volume, so `down` keeps the node's folder"
            )
        }
        if disk.mounts.contains(where: { $0.isDataFile && disk.isLinked($0) }) {
            return section.set(
                "keep_data",
                "true",
                comment: "the mounted file may end up in the node's folder, so `down` keeps that folder"
            )
        }
        // A mounted folder outlasts `down` anyway, but an image may store further data beside it. The key would also keep
        // the files that Compose deletes, so a service that is built from the project does not get it.
        if !isJob, service["build"] == nil, disk.mounts.contains(where: \.holdsData) {
            section.set(
                "keep_data",
                "true",
                comment: "the service stores data in a mounted folder, so `down` keeps the node's folder"
            )
        }
    }
}
