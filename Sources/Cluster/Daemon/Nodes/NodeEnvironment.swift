import Basics
import ClusterConfig
import ClusterFiles
import Posix
import WireCalls

/// Builds the environment of a node's process.
package struct NodeEnvironment {
    /// The settings that the built-in node does not inherit either. A `BIND` that is meant for another program must not
    /// open it to the network.
    private static let builtInSettings: Set<String> = [
        "BIND", "ADVERTISE", "KNOWN_PEERS", "TOPOLOGY", "DEGREE", "DURABILITY", "MY_PUBLIC_KEY", "LOG_LEVEL",
        "ALLOWED_ORIGINS", "ALLOWED_HOSTS", "INSECURE", "VALIDATE",
    ]

    /// The variables that differ between any two terminals of a user, and the beginnings of such names. Of PATH, only the
    /// programs matter that a node finds there.
    private static let sessionNames: Set<String> = [
        "_", "PATH", "PWD", "OLDPWD", "SHLVL", "TERM", "COLORTERM", "COLUMNS", "LINES", "LS_COLORS", "PS1", "STY",
        "WINDOW",
        "WINDOWID", "GPG_TTY", "MAKEFLAGS", "MAKELEVEL", "MFLAGS",
    ]
    private static let sessionPrefixes = [
        "TERM_", "TMUX", "SSH_", "XDG_SESSION_", "VSCODE_", "GNOME_TERMINAL_", "KONSOLE_", "KITTY_", "ALACRITTY_",
        "WEZTERM_",
        "WT_", "WSL_", "SUDO_",
    ]

    /// What a node's driver contributes.
    package struct Additions {
        /// Variables that everything else overrides.
        var defaults: [String: String] = [:]
        /// Variables about the place of the node, such as those that a shell would set. They override inherited values.
        var place: [String: String] = [:]
        /// The contents of the node's `.env`, for programs that do not read it themselves.
        var dotEnv: [String: String] = [:]
        /// Variables that override everything else.
        var fixed: [String: String] = [:]
        /// The absolute working directory.
        var workingPath: String?
    }

    /// The environment of the command that has configured the node.
    let inherited: [String: String]

    /// Returns the variables that a node would get with a new value if it inherited those of another shell.
    func names(differingIn shell: [String: String], for settings: NodeSettings) -> [String] {
        if settings.traits.comesWithSupervisor || shell == inherited { return [] }
        return Set(inherited.keys).union(shell.keys).filter { name in
            inherited[name] != shell[name] && settings.environment[name] == nil
                && !NodeSettings.reservedVariables.contains(name)
                && !Self.sessionNames.contains(name) && !Self.sessionPrefixes.contains(where: name.hasPrefix)
        }.sorted()
    }

    /// - Parameters:
    ///   - settings: the node's settings, whose variables override those of `.env`.
    ///   - marker: identifies the process as the node's; see ``ProcessMarker``.
    func variables(of settings: NodeSettings, with additions: Additions, marker: String) -> [String: String] {
        var variables = inherited.filter { name, _ in
            !NodeSettings.reservedVariables.contains(name)
                && !(settings.traits.comesWithSupervisor && Self.builtInSettings.contains(name))
        }
        variables.merge(additions.defaults) { own, _ in own }
        variables.merge(additions.place) { _, own in own }
        if settings.host != NodeSettings.sharedHost {
            variables["HOST"] = settings.host
            variables.merge(NameService.environment) { own, _ in own }
        }
        for port in settings.namedPorts { variables[port.variable] = String(port.port) }
        // The built-in node would tell its peers to dial `localhost`.
        if settings.host != NodeSettings.sharedHost, settings.traits.discoversPeers {
            variables["ADVERTISE"] = settings.place.nat == nil ? settings.address : "none"
        }
        variables.merge(additions.dotEnv) { _, own in own }
        variables.merge(settings.environment) { _, own in own }
        // Programs expect an absolute HOME, and would lose a relative one when they change their directory.
        if let home = settings.environment["HOME"], home.hasPrefix("."), let folder = additions.workingPath {
            variables["HOME"] = File.absolutePath(of: home, in: folder)
        }
        variables["NODE_ID"] = settings.ownID ?? settings.name.text
        variables["PUBLIC"] = String(settings.isPublic)
        variables["WEBSOCKET"] = String(settings.usesWebSocket)
        for (name, value) in settings.meshVariables(besides: variables) { variables[name] = value }
        variables.merge(additions.fixed) { _, fixed in fixed }
        variables[ProcessMarker.variable] = marker
        return variables
    }
}

extension NodeEnvironment.Additions {
    /// Reads the node's `.env`, which users edit between starts. A node that the user has made need not have that file.
    init(fromFolderOf node: Node) {
        defaults = ["PORT": String(node.settings.port)]
        workingPath = node.workingPath
        place["HOSTNAME"] = node.aliases.hostName
        if node.settings.worker.directory != nil { place["PWD"] = node.workingPath }
        do {
            dotEnv = try DotEnv.load(from: node.folderPath).environment
        } catch {
            DaemonLog.write("\(node.name) gets no variables from its .env: \(error)")
        }
    }
}
