import ClusterConfig
import YAML

/// The build, the working directory, and the paths that exist only in a container.
extension ComposeRole {
    /// A path in the container that a volume or a COPY fills.
    struct Mount {
        /// The absolute path on this machine; nil for a volume that Docker keeps.
        let source: String?
        let target: String
        /// The item of `volumes`, until the draft has accounted for it.
        var unreported: YAMLEntry?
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
        mounts += service.items("volumes").map(mount)
        let mounted = containerDirectory.flatMap { claimPlace(of: $0) }
        // A stock server writes its data into the working directory, so it stays in the node's own folder.
        directory = mounted ?? (stockImage == nil ? context : nil)
        if let entry = service["working_dir"], mounted == nil {
            addGap(entry, "set `directory` to the folder of this machine that stands for it")
        }
        guard let directory else { return }
        section.set("directory", YAMLText.scalar(Draft.literal(source.rebased(directory))))
    }

    /// Replaces a path that leads to a file of the project, also in `--option=PATH`. Any other absolute path is a gap.
    mutating func translatePaths(in text: String, of entry: YAMLEntry) -> String {
        let start = text.hasPrefix("-") ? text.firstIndex(of: "=").map(text.index(after:)) : nil
        let value = String(text[(start ?? text.startIndex)...])
        if value.hasPrefix("/"), value != "/", let place = claimPlace(of: value) {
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
            } else if stockImage != nil && directory == nil || mount.target.hasSuffix("/node_modules") {
                addComment(entry, "the working directory holds these files")
            } else {
                let own = directory == nil ? "." : pathForProgram("\(source.clusterDirectory)/{{name}}")
                addGap(entry, "nothing is mounted, so make the program use another folder; the node's own is `\(own)`")
            }
        }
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
        let contents = file.text(entry.value["dockerfile_inline"]).map { Array($0.utf8) } ?? source.read(path)
        dockerfile = Dockerfile(contents ?? [], target: file.text(entry.value["target"]))
        mounts = dockerfile.copies.map { copy in
            let place = DraftSource.path(of: "./\(copy.source)", in: context)
            // `COPY app.py .` puts a file into a folder.
            let entersFolder = source.read(place) != nil && ["/", dockerfile.workingDirectory].contains(copy.target)
            let name = entersFolder ? String(place.split(separator: "/").last ?? "") : "."
            return Mount(source: place, target: DraftSource.path(of: name, in: copy.target))
        }.filter { $0.source.map(source.exists) == true }
        if claims.dockerfiles.contains(path) {
            addComment(entry, "an earlier role has the same build, and sees the files that this one writes")
        } else {
            addGap(entry, "do the build steps of \(source.rebased(path)) on this machine, and check `command`")
        }
        claims.dockerfiles.insert(path)
        return context
    }

    private func mount(_ item: YAMLEntry) -> Mount {
        let parts =
            file.text(item.value)?.split(separator: ":").prefix(2).map(String.init)
            ?? ["source", "target"].compactMap { file.text(item.value[$0]) }
        let isBound =
            parts.count == 2 && ("./".contains(parts[0].first ?? " ") || file.text(item.value["type"]) == "bind")
        return Mount(
            source: isBound ? DraftSource.path(of: parts[0], in: source.folder) : nil,
            target: DraftSource.path(of: parts.last ?? "", in: "/"),
            unreported: item
        )
    }

    /// Returns the existing file or folder behind a path of the container. Its mount then needs no gap.
    private mutating func claimPlace(of path: String) -> String? {
        let covering = mounts.indices.filter {
            mounts[$0].target == "/" || "\(path)/".hasPrefix("\(mounts[$0].target)/")
        }
        // The deepest mount wins, and of equal ones the last, so a volume hides what the image has there.
        guard let index = covering.max(by: { (mounts[$0].target.count, $0) < (mounts[$1].target.count, $1) }),
            let folder = mounts[index].source
        else { return nil }
        let place = DraftSource.path(of: "./\(path.dropFirst(mounts[index].target.count))", in: folder)
        guard source.exists(place) else { return nil }
        mounts[index].unreported = nil
        return place
    }

    private func pathForProgram(_ place: String) -> String {
        let path = DraftSource.relativePath(to: place, from: directory ?? "\(source.clusterDirectory)/node-N")
        return path.contains("/") || path == "." || path == ".." ? path : "./\(path)"
    }
}
