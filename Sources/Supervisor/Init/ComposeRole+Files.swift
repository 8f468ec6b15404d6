import ClusterFiles
import Posix
import ClusterConfig
import YAML

/// The build, the working directory, and the paths that exist only in a container.
extension ComposeRole {
    /// A path in the container that a volume or a COPY fills.
    struct Mount {
        /// The absolute path on this machine; nil for a volume that Docker keeps, or a path that begins with `~`.
        let source: String?
        let target: String
        /// The item of `volumes`, until the draft has accounted for it.
        var unreported: YAMLEntry?
        /// Whether the mount is a bind mount of a folder in the project. `init` creates that folder if it is missing.
        var isFolder = false
    }

    /// The beginnings of paths that any machine has, and of libp2p's addresses, which only look like paths.
    private static let portablePaths = [
        "/dev/", "/proc/", "/bin/sh", "/bin/bash", "/usr/bin/env", "/ip4/", "/ip6/", "/dns",
    ]

    private var containerDirectory: String? {
        file.text(service["working_dir"]?.value).map { DraftSource.path(of: $0, in: "/") }
            ?? dockerfile.workingDirectory
    }

    mutating func translateFolders() {
        let context = readBuild()
        for item in service.items("volumes") { addMount(item) }
        if !file.volumeNames(of: service).isEmpty {
            section.set("keep_data", "true", comment: "like a named volume, the node's folder outlasts `down`")
        } else if mounts.contains(where: { $0.unreported != nil && $0.source.map(isInNodeFolder) == true }) {
            section.set("keep_data", "true", comment: "the mounted folder is a node's own, which `down` would delete")
        }
        let mounted = containerDirectory.flatMap { claimPlace(of: $0) }
        // A stock server writes its data into the working directory, so it stays in the node's own folder.
        directory = mounted ?? (stockImage == nil ? context : nil)
        if let entry = service["working_dir"], mounted == nil {
            addGap(entry, "set `directory` to the folder of this machine that stands for it")
        }
        guard let directory else { return }
        section.set("directory", text: Draft.literal(source.rebased(directory)))
        if let other = claims.directories[directory] {
            section.addComment(
                "The service \(other) has the same `directory`, and sees the files that this one writes."
            )
        } else {
            claims.directories[directory] = service.name
        }
    }

    /// Replaces a path that leads to a file of the project, also in `--option=PATH`. Any other absolute path is a gap.
    mutating func translatePaths(in text: String, of entry: YAMLEntry) -> String {
        let start = text.hasPrefix("-") ? text.firstIndex(of: "=").map(text.index(after:)) : nil
        let value = String(text[(start ?? text.startIndex)...])
        // A list of paths, a script or a path with a variable needs more than a new beginning.
        let isOnePath = !value.contains { $0.isWhitespace || ",;:$".contains($0) }
        if value.hasPrefix("/"), value != "/", let place = claimPlace(of: value, mayBeNew: isOnePath) {
            if !source.exists(place) { section.addComment("The draft takes \(value) for a path in a mounted folder.") }
            return String(text.dropLast(value.count)) + pathForProgram(place).replacing("$", with: "$$")
                + (value.hasSuffix("/") ? "/" : "")
        }
        // Without the values of `.env`, because a gap must not quote a secret.
        let words = ComposeVariables(values: [:]).resolved(text.replacing("}/", with: "}./"))
            .split { $0.isWhitespace || "=,;:'\"()<>".contains($0) }
        for word in words where word.hasPrefix("/") && word.contains(where: \.isLetter) {
            let isURL = word.hasPrefix("//") && !word.hasPrefix("///")
            if isURL || Self.portablePaths.contains(where: { word.hasPrefix($0) }) { continue }
            let other = claimPlace(of: String(word)).map(pathForProgram) ?? "a path of this machine"
            addGap(entry, "if \(word) is a path in the container, replace it with \(other)")
        }
        return text
    }

    mutating func reportMounts() {
        for mount in mounts {
            guard let entry = mount.unreported else { continue }
            if let place = mount.source {
                // Such a mount only keeps the image's copy of the code up to date.
                if let directory, let inside = containerDirectory,
                    DraftSource.relativePath(to: mount.target, from: inside)
                        == DraftSource.relativePath(to: place, from: directory)
                {
                    continue
                }
                addGap(entry, "nothing is mounted, so make the program use \(pathForProgram(place)) instead")
            } else {
                reportVolume(entry)
            }
        }
    }

    private mutating func reportVolume(_ entry: YAMLEntry) {
        let volume = ComposeVolume(entry.value, in: file)
        if volume.isBound { return addGap(entry, "nothing is mounted, so make the program use that path instead") }
        if directory != nil, volume.target.hasSuffix("/node_modules") {
            return addComment(entry, "the program uses the node_modules of this machine")
        }
        let users = file.services.filter { file.volumeNames(of: $0).contains(volume.name ?? "") }
        let own = directory == nil ? "." : pathForProgram("\(source.clusterDirectory)/{{name}}")
        let advice =
            users.count > 1 || volume.name != nil && nodeCount > 1
            ? "give all nodes of \(users.map(\.role).joined(separator: ", ")) one folder for these files"
            : "make sure that the program keeps these files in the node's own folder, `\(own)`"
        addGap(entry, "nothing is mounted, so \(advice)" + (volume.name == nil ? "" : " (\(ComposeFile.dataWarning))"))
    }

    /// Reads the Dockerfile, and returns the build's context if that is a folder of this machine.
    private mutating func readBuild() -> String? {
        guard let entry = service["build"] else { return nil }
        let context = file.path(entry.value["context"] ?? entry.value) ?? source.folder
        guard source.exists(context) else {
            addGap(entry, "there is no such folder, so fetch and build the program, and set `directory`")
            return nil
        }
        let path = DraftSource.path(of: file.text(entry.value["dockerfile"]) ?? "Dockerfile", in: context)
        let inline = file.text(entry.value["dockerfile_inline"])
        let name = inline == nil ? source.rebased(path) : "`dockerfile_inline`"
        let target = file.text(entry.value["target"]) ?? ""
        // Variables stay unresolved, so that no secret of `.env` reaches the draft through ARG and ENV.
        let arguments = Dictionary(service.buildArguments.map { ($0.name, $0.value ?? "$\($0.name)") }) { $1 }
        guard let contents = inline.map({ Array($0.utf8) }) ?? source.read(path) else {
            addGap(entry, "\(name) cannot be read, so build the program, and check `command`")
            return context
        }
        guard let stage = Dockerfile(contents, target: target.isEmpty ? nil : target, arguments: arguments) else {
            let missing = target.isEmpty ? "FROM" : "stage \(target)"
            addGap(entry, "\(name) has no \(missing), so build the program, and check `command`")
            return context
        }
        adopt(stage, context: context)
        let others = (entry.value.entries ?? []).filter { !["context", "dockerfile"].contains($0.key) }
        let build = [context, path] + others.map { "\($0.key): \($0.value.quotation)" }.sorted()
        if let other = claims.builds[build] {
            addComment(entry, "the service \(other) has the same build")
        } else {
            claims.builds[build] = service.name
            addGap(entry, "do the build steps of \(name) on this machine, and check `command`")
        }
        return context
    }

    private mutating func adopt(_ stage: Dockerfile, context: String) {
        dockerfile = stage
        section.addLeftOut(stage.leftOut.map { "`\($0)`" }, of: "the Dockerfile")
        for line in stage.unread {
            section.addGap(
                "the Dockerfile has `\(line.abridged)`: this is not translated, so check whether you need it"
            )
        }
        mounts = dockerfile.copies.map { copy in
            let place = DraftSource.path(of: "./\(copy.source)", in: context)
            // `COPY app.py .` puts a file into a folder.
            let entersFolder =
                source.read(place) != nil && (copy.target.hasSuffix("/") || copy.target == dockerfile.workingDirectory)
            let name = entersFolder ? String(place.split(separator: "/").last ?? "") : "."
            return Mount(source: place, target: DraftSource.path(of: name, in: copy.target))
        }.filter { $0.source.map(source.exists) == true }
    }

    var mountedFolders: [String] { mounts.filter(\.isFolder).compactMap(\.source) }

    /// Whether a path is a folder of the project, or may be created as one. A missing path with a name such as `app.conf`
    /// is a file that the user has to supply, and `node-N` beside cluster.yaml belongs to the supervisor.
    private func isUsableFolder(_ path: String) -> Bool {
        guard [source.folder, source.clusterDirectory].contains(where: path.isWithin), source.read(path) == nil,
            !isInNodeFolder(path)
        else { return false }
        return source.exists("\(path)/.") || !source.exists(path) && !File.split(path).name.dropFirst().contains(".")
    }

    private func isInNodeFolder(_ path: String) -> Bool {
        NodeName.number(ofName: String(source.rebased(path).prefix { $0 != "/" })) != nil
    }

    /// Reports the variables of a file that lead into a mounted folder, because the draft cannot rewrite that file.
    mutating func reportMountedPaths(inFile path: String) {
        for (name, value) in source.variables(in: path).sorted(by: <) {
            guard let mount = mounts.last(where: { $0.isFolder && value.isWithin($0.target) }), let place = mount.source
            else { continue }
            section.addGap(
                "\(name) in \(source.rebased(path)) leads into \(mount.target): replace that part with \(pathForProgram(place))"
            )
        }
    }

    private mutating func addMount(_ item: YAMLEntry) {
        let volume = ComposeVolume(item.value, in: file)
        var place: String?
        if volume.isBound, let path = volume.source, !path.hasPrefix("~") {
            place = DraftSource.path(of: path, in: source.folder)
        }
        mounts.append(
            Mount(source: place, target: volume.target, unreported: item, isFolder: place.map(isUsableFolder) == true)
        )
        if let options = volume.options { addComment(item, "`\(options)` is left out") }
    }

    /// Returns the file or folder behind a path of the container. Its mount then needs no gap.
    private mutating func claimPlace(of path: String, mayBeNew: Bool = true) -> String? {
        let covering = mounts.indices.filter {
            mounts[$0].target == "/" || "\(path)/".hasPrefix("\(mounts[$0].target)/")
        }
        // The deepest mount wins, and of equal ones the last, so a volume hides what the image has there.
        guard let index = covering.max(by: { (mounts[$0].target.count, $0) < (mounts[$1].target.count, $1) }),
            let folder = mounts[index].source
        else { return nil }
        let place = DraftSource.path(of: "./\(path.dropFirst(mounts[index].target.count))", in: folder)
        guard mayBeNew && mounts[index].isFolder || source.exists(place) else { return nil }
        mounts[index].unreported = nil
        return place
    }

    func pathForProgram(_ place: String) -> String {
        let path = DraftSource.relativePath(to: place, from: directory ?? "\(source.clusterDirectory)/node-N")
        return path.contains("/") || path == "." || path == ".." ? path : "./\(path)"
    }
}
