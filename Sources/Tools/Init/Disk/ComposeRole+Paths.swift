import Basics
import ClusterConfig
import Glibc
import Posix
import YAML

/// The absolute paths of the container in commands, variables and source files.
extension ComposeRole {
    /// Stands for `{{name}}` in a text that has yet to be escaped. No text of the user contains this character.
    private static let nameOfNode = "\u{10FFFC}"
    /// The beginnings of paths that any machine has, and of libp2p's addresses, which only look like paths.
    private static let portablePaths = [
        "/dev/", "/proc/", "/bin/sh", "/bin/bash", "/usr/bin/env", "/ip4/", "/ip6/", "/dns",
    ]
    /// Each container has its own files below these paths, but the nodes would share them.
    private static let privatePaths = ["/data/", "/tmp/", "/var/lib/", "/var/log/", "/var/tmp/"]
    private static let maxSearchedFiles = 2000

    /// Returns a translated text with the placeholder for the node's own folder.
    static func withPlaceholder(_ text: String) -> String { text.replacing(nameOfNode, with: "{{name}}") }

    /// Replaces the paths of the container that have a place on this machine. Any other absolute path is a gap.
    ///
    /// - Parameter text: an argument or a value, with the variables of Compose.
    mutating func translatePaths(in text: String, of entry: YAMLEntry) -> String {
        // After a `cd`, a relative path would lead somewhere else.
        let changesDirectory = text.split { $0.isWhitespace || "(;&".contains($0) }.contains("cd")
        let result = changesDirectory ? text : replacingPaths(in: text)
        // Without the values of `.env`, because a gap must not quote a secret.
        let words = ComposeVariables(values: [:]).resolved(result.replacing("}/", with: "}./"))
            .split { $0.isWhitespace || "=,;:'\"()<>".contains($0) }
        for word in words where word.hasPrefix("/") && word.contains(where: \.isLetter) {
            let isURL = word.hasPrefix("//") && !word.hasPrefix("///")
            if isURL || Self.portablePaths.contains(where: { word.hasPrefix($0) }) { continue }
            let place = disk.use(File.normalised(String(word)))
            if place == .onMachine(String(word)) { continue }
            let other =
                place.map(pathForProgram) ?? "a relative path, or with a path on this machine if the nodes only read it"
            addGap(
                entry,
                "if \(word) is a path in the container, replace it with \(Self.withPlaceholder(other)). "
                    + "If you leave it, all nodes write to the same place"
            )
        }
        return result
    }

    /// Returns the path by which the program reaches a place from its working directory.
    func pathForProgram(_ place: ContainerDisk.Place) -> String {
        let path = absolutePath(of: place).relative(to: absolutePath(of: directory))
        return path.hasPrefix("/") || path == "." || path == ".." || path.hasPrefix("../") ? path : "./\(path)"
    }

    /// Returns the path of a program that the image has in its PATH, if the Dockerfile has copied it there.
    mutating func pathOfCopiedProgram(named name: String) -> String? {
        guard !name.contains("/") else { return nil }
        let path = disk.copies.map(disk.fullTarget).first { $0.hasSuffix("bin/\(name)") }
        return path.flatMap { disk.use($0) }.map { Self.withPlaceholder(pathForProgram($0)) }
    }

    /// Reports the variables of a file that lead into the container, because the draft cannot rewrite that file.
    mutating func reportContainerPaths(inFile path: String) {
        for (name, value) in source.variables(in: path).sorted(by: <) where value.hasPrefix("/") {
            guard environment[name]?.value?.contains("$") != false, let place = disk.use(File.normalised(value)) else {
                continue
            }
            section.addGap(
                "the variable \(name) in \(source.rebased(path)) is a path in the container. "
                    + "Without containers, all nodes would write to the same place. "
                    + "Under `env` in the new cluster.yaml, set \(name) to "
                    + "\(Self.withPlaceholder(pathForProgram(place)))"
            )
        }
    }

    /// Reports source files and settings that seem to contain a path of the container, which the draft cannot rewrite.
    mutating func reportFixedPaths() {
        guard let entry = service["build"] else { return }
        let copies = disk.entries(ofCopies: .fromContext) + disk.entries(ofCopies: .fromMount) + exclusions
        let ownFolders =
            (disk.ownsRoot ? [disk.root] : []).compactMap(\.self)
            + disk.folders.filter { !disk.usedTargets.contains($0) }
        // A mount that the program may not find has a gap of its own.
        let otherFolders = Self.privatePaths.filter { path in
            !(disk.usedTargets + disk.mounts.map(\.target)).contains { "\($0)/" == path }
        }
        let beginnings = (ownFolders.filter { $0 != "/" }.map { "\($0)/" } + otherFolders).distinct
        guard claims.searches.insert(copies.map(\.text) + beginnings).inserted else { return }
        let files = source.copiedFiles(copies).filter { path, _ in
            [.code, .settings].contains(NameHint(path)) && !path.contains("test") && !path.hasSuffix("Makefile")
        }
        let findings = files.values.sorted().prefix(Self.maxSearchedFiles).compactMap { path -> String? in
            let text = String(decoding: source.read(path) ?? [], as: UTF8.self)
            return Self.firstPath(in: text, beginningWith: beginnings).map { "\($0) in \(source.rebased(path))" }
        }
        if findings.isEmpty { return }
        addGap(
            entry,
            "your files seem to use paths inside the container (\(ReadableText.few(findings))). "
                + "Without containers, all nodes would write to the same files there. "
                + "If the program writes to such a path, change it to a relative path"
        )
    }

    private static func firstPath(in text: String, beginningWith beginnings: [String]) -> String? {
        // Splitting is slow, and most files contain none of the paths.
        let stems = beginnings.map { String($0.dropLast()) }
        guard stems.contains(where: { strstr(text, $0) != nil }) else { return nil }
        let words = text.utf8.split { " \t\r\n\"'`=,;()".utf8.contains($0) }
        let found = words.first { word in
            // `/app` is the folder itself, and `/apple` is something else.
            beginnings.contains { word.starts(with: $0.utf8) || word.elementsEqual($0.utf8.dropLast()) }
        }
        return found.map { String(decoding: $0, as: UTF8.self).abridged }
    }

    private func absolutePath(of place: ContainerDisk.Place) -> String {
        switch place {
        case .inNode(let path): File.normalised("\(source.clusterDirectory)/\(Self.nameOfNode)/\(path)")
        case .onMachine(let path): path
        }
    }

    /// Replaces each path that begins a word, or follows an equals sign. A path behind a colon may be part of a URL.
    private mutating func replacingPaths(in text: String) -> String {
        let isBoundary = { (character: Character) in character.isWhitespace || "=,;'\"()<>".contains(character) }
        var result = ""
        var rest = text[...]
        while !rest.isEmpty {
            let word = rest.prefix { !isBoundary($0) }
            let separators = rest[word.endIndex...].prefix(while: isBoundary)
            result += (replacement(ofPath: word) ?? String(word)) + separators
            rest = rest[separators.endIndex...]
        }
        return result
    }

    private mutating func replacement(ofPath word: Substring) -> String? {
        guard word.hasPrefix("/"), !word.hasPrefix("//"), !word.contains(":") || word.contains("$") else { return nil }
        // In `/data/node$ID.log`, the fixed folders decide where the path leads.
        let fixedEnd = word.firstIndex(of: "$").flatMap { word[..<$0].lastIndex(of: "/") } ?? word.endIndex
        let fixed = File.normalised(String(word[..<fixedEnd]))
        guard fixed != "/", let place = disk.use(fixed) else { return nil }
        let ending = fixedEnd == word.endIndex && word.hasSuffix("/") ? "/" : word[fixedEnd...]
        return pathForProgram(place).replacing("$", with: "$$") + ending
    }
}
