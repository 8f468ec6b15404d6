import Basics
import ClusterConfig
import Posix

/// The first process of a container whose program is behind a start script.
///
/// An engine signals only process 1, and kills all others when that exits. A start script in this place would drop the
/// signal, or exit while its server is still saving. So we run a shell as process 1. It signals all processes and waits
/// for them. We do this only for start scripts, because another program's image may lack a shell.
enum FirstProcess {
    /// A shell starts a background command with these signals ignored (POSIX.1-2017, Shell Command Language, section 2.11).
    static let ignoredSignals: Set<Signal> = [.interrupt, .quit]

    /// Programs that run their commands through a shell.
    private static let launchers: Set<Substring> = ["make", "npm", "npx", "pnpm", "yarn"]

    /// Returns a command that runs another, and stops it with a signal.
    ///
    /// - Parameter isJob: whether a stop counts as a failure. Later roles must not start after half a migration.
    static func command(running command: [String], stoppedBy signal: Signal, isJob: Bool) -> [String] {
        let restore = #"env --default-signal true 2>/dev/null && set -- env --default-signal "$@""#
        let lines = [
            // `kill -1` is safe only in a container.
            #"[ $$ = 1 ] || exec "$@""#,
            "trap 'kill -\(signal.name) -1; while kill -0 -1; do sleep 0.1; done 2>/dev/null; exit \(isJob ? 1 : 0)' INT QUIT TERM",
            ignoredSignals.contains(signal) ? restore : nil,
            // A background command would otherwise read /dev/null.
            "exec 3<&0", #""$@" <&3 3<&- & wait $!"#,
        ]
        return ["sh", "-c", lines.compactMap(\.self).joined(separator: "; "), "sh"] + command
    }

    /// Whether a shell starts the program of a command.
    ///
    /// - Parameter directory: the cluster's directory. A script in the PATH does not count, since it may differ in the image.
    static func isShell(_ command: [String], of node: NodeSettings, in directory: String) -> Bool {
        let program = command.first { name(of: $0[...]) != "env" && !$0.contains("=") } ?? command[0]
        if ShellScript.index(in: command) != nil || program.hasSuffix(".sh") { return true }
        if ShellScript.shells.union(launchers).contains(name(of: program[...])) { return true }
        let folder =
            node.workingDirectory.hasPrefix("/") ? node.workingDirectory : "\(directory)/\(node.workingDirectory)"
        guard node.runsInOwnFolder ? program.hasPrefix("../") : program.contains("/") && !program.hasPrefix("/"),
            let start = try? File.read(
                File.normalised("\(folder)/\(program)"),
                limitInBytes: .max - 1,
                until: { _ in true }
            ),
            start.starts(with: "#!".utf8)
        else { return false }
        let line = String(decoding: start.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        return line.split(separator: " ").contains { ShellScript.shells.contains(name(of: $0)) }
    }

    private static func name(of path: Substring) -> Substring { path.split(separator: "/").last ?? "" }
}
