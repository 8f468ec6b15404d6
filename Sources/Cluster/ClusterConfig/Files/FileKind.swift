/// What a scan has found out about a file.
package struct FileEvidence: OptionSet, Sendable {
    /// The key `sources` names the file.
    package static let declared = Self(rawValue: 1 << 0)
    package static let tracked = Self(rawValue: 1 << 1)
    /// A node's command, start script or variable names the file.
    package static let named = Self(rawValue: 1 << 2)
    /// The file's path in the command contains a placeholder such as `{{name}}`, so each node uses a different file.
    package static let perNode = Self(rawValue: 1 << 3)
    package static let imported = Self(rawValue: 1 << 4)
    /// The file is executable, or a process has mapped it as code.
    package static let executable = Self(rawValue: 1 << 5)
    /// A node has the file open for writing, or the file has appeared where its command said.
    package static let writtenByNode = Self(rawValue: 1 << 6)
    package static let madeByBuild = Self(rawValue: 1 << 7)

    package let rawValue: UInt8

    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }
}

/// What a change of a file means. docs/reference/changes.md has these rules as a table.
package enum FileKind: Sendable {
    /// A change starts a build, and restarts the nodes that use the file.
    case source
    /// A change restarts the nodes that use the file, and starts no build.
    case artefact
    /// A change has no effect.
    case data
    /// A change counts as that of a source, but runs no job again.
    case unknown

    /// Classifies a file by the first rule below that matches. The reason completes a sentence such as "not acting on
    /// changes of dev.db, which …".
    package static func classify(_ path: String, _ evidence: FileEvidence) -> (kind: FileKind, reason: String) {
        let name = NameHint(path)
        let isLoaded = !evidence.isDisjoint(with: [.imported, .executable])
        if evidence.contains(.writtenByNode), !isCodeOrSettings(path), !isLoaded {
            return (.data, "the nodes seem to write")
        }
        if evidence.contains(.declared) { return (.source, "`sources` names") }
        if evidence.contains(.tracked) { return (.source, "git tracks") }
        if evidence.contains(.madeByBuild) || name == .compiled { return (.artefact, "a build makes") }
        if name.isHandWritten { return (.source, "is named like code or settings") }
        if isLoaded { return (.source, "the program loads") }
        if name == .output || name == .litter { return (.data, "is named like a program's output") }
        if name == .json, evidence.contains(.perNode) { return (.data, "each node has for itself") }
        return (.unknown, "may be a source or data")
    }

    /// Guesses whether a regular file is code rather than data.
    ///
    /// - Parameter mode: the file's permissions. An executable file counts as code. Omit `mode` if mistaking data for code
    ///   could delete the data, because exFAT and Windows drives report every file as executable.
    package static func isCode(_ path: String, mode: UInt32 = 0) -> Bool {
        [.code, .compiled].contains(NameHint(path)) || mode & 0o111 != 0 && !path.hasSuffix(".json")
    }

    /// Returns whether a file is the user's even in a folder into which a program writes its data.
    package static func isCodeOrSettings(_ path: String) -> Bool { isCode(path) || NameHint(path) == .settings }

    /// Returns false for code, configuration and common project files such as README.md. Any other file could hold a
    /// server's data.
    package static func couldBeData(_ path: String) -> Bool {
        if isCodeOrSettings(path) || NameHint(path) == .litter { return false }
        let name = NameHint.name(of: path).lowercased()
        let beginnings = [
            ".git", ".dockerignore", ".env", "cluster.yaml", "compose.", "docker-compose.", "dockerfile", "go.mod",
            "go.sum", "hunt.yaml", "license", "procfile", "readme", "requirements",
        ]
        let endings = [".css", ".html", ".md", ".sql"]
        return !beginnings.contains(where: name.hasPrefix) && !endings.contains(where: name.hasSuffix)
    }

    package init(_ path: String, _ evidence: FileEvidence = []) {
        self = Self.classify(path, evidence).kind
    }
}
