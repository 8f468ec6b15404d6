import ClusterConfig

/// One difference between what a node was started with and what the user's files say now.
package enum Change: Hashable {
    /// A key of cluster.yaml has another value.
    case setting(SettingKey)
    /// A variable that the command or a start script reads has another value.
    case variable(String)
    /// A file of the program has other contents. The path is relative to the cluster's directory or the node's folder,
    /// or it is the name of a program in PATH.
    case programFile(String)
    /// The node's `directory` was deleted and created again.
    case workingFolder(String)
    /// A file of the template is new, or has other contents.
    case templateFile(String, hasPlaceholders: Bool)
    /// A file has left the template.
    case deletedFile(String)

    /// The place where the user has made a change.
    package enum Origin {
        case configuration, program, template
    }

    package var origin: Origin {
        switch self {
        case .setting: .configuration
        case .variable, .programFile, .workingFolder: .program
        case .templateFile, .deletedFile: .template
        }
    }

    /// The name under which messages and the control API show the change, such as `env.LOG_LEVEL` or `$HOME`.
    package var name: String {
        switch self {
        case .setting(let key): key.path
        case .variable(let name): InputName.variable(name).text
        case .workingFolder(let path): InputName.workingFolder(path).text
        case .programFile(let path), .templateFile(let path, _): path
        case .deletedFile(let path): "\(path) (deleted)"
        }
    }

    /// The file that has new contents; nil for the other kinds of change.
    package var editedFile: String? {
        switch self {
        case .programFile(let path), .templateFile(let path, _): path
        case .setting, .variable, .workingFolder, .deletedFile: nil
        }
    }
}

/// A key of cluster.yaml whose change needs a new process. The keys that have rules of their own have a case.
package enum SettingKey: Hashable {
    case command, port, sources, job
    /// A key below `env`.
    case variable(String)
    case other(String)

    private static let variablePrefix = "env."

    /// - Parameter path: the key with the sections that it is in, such as `mesh.degree`.
    init(path: String) {
        if let known = [Self.command, .port, .sources, .job].first(where: { $0.path == path }) {
            self = known
        } else if path.hasPrefix(Self.variablePrefix) {
            self = .variable(String(path.dropFirst(Self.variablePrefix.count)))
        } else {
            self = .other(path)
        }
    }

    var path: String {
        switch self {
        case .command: "command"
        case .port: "port"
        case .sources: "sources"
        case .job: "job"
        case .variable(let name): Self.variablePrefix + name
        case .other(let path): path
        }
    }
}

extension [Change] {
    /// The changes that are worth a mention, each name once. The settings come first, and the rest is sorted by name.
    package var forDisplay: [Change] {
        if isEmpty { return [] }
        let all = Set(self)
        var othersByName: [String: Change] = [:]
        for change in self where change.origin != .configuration && !change.followsFromAnother(in: all) {
            othersByName[change.name] = change
        }
        let settings = filter { $0.origin == .configuration }
        return settings + othersByName.sorted { $0.key < $1.key }.map(\.value)
    }

    /// The names of the changes that are worth a mention.
    package var names: [String] { forDisplay.map(\.name) }
}

extension Change {
    fileprivate func followsFromAnother(in changes: Set<Change>) -> Bool {
        switch self {
        case .templateFile(_, let hasPlaceholders): hasPlaceholders && changes.contains(.setting(.port))
        case .programFile(let path): changes.contains(.deletedFile(path))
        case .setting, .variable, .workingFolder, .deletedFile: false
        }
    }
}

extension FileChanges {
    /// The differences between the folder and the template that call for a restart.
    package var changes: [Change] { edited.map(Change.init(templateFile:)) + deleted.map(Change.deletedFile) }
}

extension Change {
    package init(templateFile file: NodeFile) {
        self = .templateFile(file.path, hasPlaceholders: file.roster != nil)
    }
}
