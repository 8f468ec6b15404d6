import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import HuntStories
import Posix
import Workload

/// Finds the old version in `--from`, in hunt.yaml or in a story.
extension HuntSetup {
    static let lackOfOldVersion = "needs the old program; name its command with --from, or with `from` in hunt.yaml"

    /// - Parameter typed: the old command in shell syntax; nil to use `from` in hunt.yaml.
    func findOldVersion(typed: String?) throws(Failure) -> OldVersion? {
        guard let command = try typed.map(command(in:)) ?? plan.oldCommand else { return nil }
        let exceptions = Set(cluster.overrides.filter { $0.value.command != nil }.keys)
        guard !exceptions.isSuperset(of: 1...cluster.nodes) else {
            throw Failure(
                .configuration,
                "no node would run the old version: it replaces worker.command, but each node has a command in overrides",
                advice: "Move the command of the nodes that are to be upgraded into worker.command"
            )
        }
        return OldVersion(command, typed: typed ?? "", exceptions: exceptions)
    }

    private func command(in typed: String) throws(Failure) -> [String] {
        guard !typed.contains(where: \.isNewline), let words = OldVersion.words(in: typed), !words.isEmpty else {
            let expected = "one line with matching quotes, such as --from 'python3 ../old.py'"
            throw .usage(
                "the old command is \"\(ReadableText.onOneLine(typed))\"; expected \(expected)",
                of: invocation.verb
            )
        }
        do {
            return try HuntPlan.oldCommand(of: words.map(located), for: cluster)
        } catch {
            throw Failure(.usage, "\(error)")
        }
    }

    /// Lets a word lead to the file that it names in the cluster's directory. The command runs in a node's folder, but
    /// people complete its paths where they type.
    private func located(_ word: String) -> String {
        func isFile(_ path: String) -> Bool { (try? FileInfo(at: path, followingLinks: true))?.kind == .regular }
        let inNode =
            word.hasPrefix("../")
            ? layout.directory + word.dropFirst(2) : "\(layout.path(of: cluster.template))/\(word)"
        let path = "\(layout.directory)/\(word)"
        guard !word.hasPrefix("/"), !cluster.worker.command.contains(word), !isFile(inNode), isFile(path) else {
            return word
        }
        return Directory.resolved(File.split(path).folder) + "/" + File.split(path).name
    }
}
