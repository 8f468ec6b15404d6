import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import HuntStories
import Posix
import Workload

/// Finds the old version in `--from`, in hunt.yaml or in a story.
extension HuntSetup {
    static let lackOfOldVersion =
        "needs the old version of your program to test an upgrade. "
        + "Give the command that starts that version with --from, or with `from` in hunt.yaml"

    /// - Parameter typed: the old command in shell syntax, perhaps after a role and a colon; nil to use `from` in hunt.yaml.
    func findOldVersion(typed: String?) throws(Failure) -> OldVersion? {
        let name = typed.map { text in cluster.roleNames.first { text.hasPrefix("\($0):") } } ?? plan.oldRole
        let role = name.flatMap(cluster.role)
        if let name, role?.isJob == true {
            throw Failure(.usage, "\(name) is a job, which a hunt does not upgrade", advice: "Name another role")
        }
        let text = typed.map { String($0.dropFirst(name.map { $0.count + 1 } ?? 0)) }
        guard
            let command = try text.map({ text throws(Failure) in try self.command(in: text, of: role) })
                ?? plan.oldCommand
        else { return nil }
        let inheriting = cluster.memberRoles.filter {
            cluster.memberRoles.count == 1 || $0.worker.command == cluster.worker.command
        }
        let version = OldVersion(
            command,
            typed: invocation.console.secrets.withReferences(inCommand: typed ?? ""),
            exceptions: Set(cluster.overrides.filter { $0.value.command != nil }.keys),
            roles: cluster.roles.isEmpty ? nil : Set(name.map { [$0] } ?? inheriting.compactMap(\.name))
        )
        if cluster.nodeNames.contains(where: { [cast] in version.applies(to: $0, in: cast) }) { return version }
        guard version.roles?.isEmpty != true else {
            throw Failure(
                .configuration,
                "the hunt does not know which role should run the old version. "
                    + "Each role has its own command in cluster.yaml",
                advice:
                    "Name the role, as in --from '\(cluster.largestRole.name ?? ""): ../old', or with `from_role` in hunt.yaml"
            )
        }
        let key = name.map { "roles.\($0).command" } ?? "worker.command"
        throw Failure(
            .configuration,
            "the hunt cannot start any node with the old version. "
                + "It replaces only `\(key)`, but every node has its own command under `overrides` in cluster.yaml",
            advice:
                "In cluster.yaml, move the command of the nodes that you want to upgrade from `overrides` to `\(key)`"
        )
    }

    private func command(in typed: String, of role: RolePlan?) throws(Failure) -> [String] {
        guard !typed.contains(where: \.isNewline), let words = ShellLexer.Dialect.shell.words(in: typed), !words.isEmpty
        else {
            let expected = "one line with matching quotes, such as --from 'python3 ../old.py'"
            throw .usage(
                "the command of the old version is \"\(ReadableText.onOneLine(typed))\"; expected \(expected)",
                of: invocation.verb
            )
        }
        do {
            return try HuntPlan.oldCommand(
                of: words.map { located($0, for: role ?? cluster.largestRole) },
                role: role?.name,
                for: cluster
            )
        } catch {
            throw Failure(.usage, "\(error)")
        }
    }

    /// Lets a word lead to the file that it names in the cluster's directory. The command runs in a node's folder or
    /// in its `directory`, but people complete its paths where they type.
    private func located(_ word: String, for role: RolePlan) -> String {
        func isFile(_ path: String) -> Bool { (try? FileInfo(at: path, followingLinks: true))?.kind == .regular }
        let node = cluster.sample(of: role)
        let inNode: String? =
            if node.worksOutsideItsFolder(in: layout) {
                "\(node.workingPath(in: layout))/\(word)"
            } else if word.hasPrefix("../") {
                layout.directory + word.dropFirst(2)
            } else if let template = role.template.folder {
                "\(layout.path(of: template))/\(word)"
            } else {
                (try? TemplateListing(role.template, in: layout))?.sources[String(word.trimmingPrefix("./"))]
            }
        let path = "\(layout.directory)/\(word)"
        guard !word.hasPrefix("/"), !role.worker.command.contains(word), inNode.map(isFile) != true, isFile(path) else {
            return word
        }
        return Directory.resolved(File.split(path).folder) + "/" + File.split(path).name
    }
}
