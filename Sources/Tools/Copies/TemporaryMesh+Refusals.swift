import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// What the user is told about the protection of their files and their cluster.
extension TemporaryMesh {
    /// How much of each log is searched. A refusal comes early in a life, and a life is short.
    private static let searchedLogBytes: Int64 = 256 << 10

    /// Returns what has to be said before anything runs: where the program can still change what is the user's.
    package func warnings(_ labels: NodeLabels) -> [String] {
        guard let obstacle, plan.runsOwnPrograms || plan.allRoles.contains(where: { !$0.worker.environment.isEmpty })
        else { return warningsOfFiles(labels) }
        return warningsOfFiles(labels) + [
            "the temporary cluster cannot have its own localhost. For that, the supervisor has to intercept "
                + "connections, which is not possible here: \(obstacle)\n"
                + "The temporary cluster therefore runs on other ports than your real cluster. If a port is "
                + "hard-coded in the program, a connection to that port still reaches your real cluster"
        ]
    }

    /// Returns the canonical path of the folder in which a node of the copy runs.
    package func workingPath(of node: NodeSettings) -> String {
        guard node.worker.directory != nil else { return layout.nodePath(node.name) }
        return Directory.resolved(enclosure.redirected(node.workingPath(in: layout)))
    }

    /// A warning for each `directory` that has no copy, such as /tmp.
    private var warningsOfDirectories: [String] {
        let paths = (1...plan.nodes).map { workingPath(of: node($0)) }
        return Set(paths).filter { !$0.isWithin(enclosure.root) }.sorted().map {
            "the `directory` \($0) is not copied, so the program works in the original folder. "
                + "Choose a folder inside your project, or add: --copy \(ReadableText.forShell($0))"
        }
    }

    private func warningOfRunningServer(_ labels: NodeLabels) -> String? {
        contents.fileInUse().map { path, node in
            "\(labels.label(of: node)) of your cluster is writing \(path). "
                + "That file is copied for the temporary cluster while it is in use, "
                + "so the copy may be locked or damaged\n"
                + "Keep such files in the node's own folder and set `keep_data: true`, "
                + "or first stop your cluster with: supervisor down --keep"
        }
    }

    private func warningsOfFiles(_ labels: NodeLabels) -> [String] {
        let outside =
            warningsOfDirectories + [warningOfRunningServer(labels)].compactMap(\.self)
            + contents.outside.map {
                "the nodes run in a temporary copy of your cluster's directory. "
                    + "\($0) is outside that directory and was not copied, so the nodes use the original. "
                    + "If your program writes there, have it copied with: --copy \(ReadableText.forShell($0))"
            }
        guard enclosure.barrier == nil, !contents.originals.isEmpty else { return outside }
        let linked = contents.linked.isEmpty ? "" : ", or to \(ReadableText.few(contents.linked)), which is not copied,"
        return outside + [
            "your files are not protected: the supervisor needs mount namespaces or Landlock (Linux 5.19 or newer) to "
                + "make them read-only, and this system offers neither\nThe program runs in a copy of your files, "
                + "but a write to an absolute path\(linked) changes the original"
        ]
    }

    /// Returns a note if the nodes are writing to a place outside the copy of which ``warnings(_:)`` could not know.
    package func noteOnOutsideData(_ status: ClusterStatus) -> String? {
        let known = [enclosure.root] + contents.outside
        let paths = status.nodes.compactMap(\.pid).flatMap { contents.dataWritten(by: Int32($0)) }
        return paths.filter { !known.contains(where: $0.isWithin) }.min().map {
            "the nodes write to \($0), which is outside the temporary cluster, so their changes there are permanent. "
                + "Give the program a relative path, such as data"
        }
    }

    /// What may explain that a program does worse in the copy than in the user's cluster; nil if all data is copied.
    package var noteOnLinks: String? {
        guard let first = contents.linkedData.first else { return nil }
        return "the temporary cluster has only read-only links to \(ReadableText.few(contents.linkedData)). "
            + "If the program has to write there, add: --copy \(ReadableText.forShell(first))"
    }

    /// What may explain that a node gets ready in the user's cluster, but not in the copy; nil if no port is translated.
    package var noteOnPorts: String? {
        guard translatesPorts, plan.runsOwnPrograms else { return nil }
        let remedy =
            purpose == .check || plan.hosts == .separate
            ? "" : "; if it takes all ports from cluster.yaml, add --\(Self.freePorts.name)"
        return "A copy translates the nodes' ports, so ss, lsof and /proc/net list other numbers. "
            + "A program that waits to find its port there, as Galera does, never gets ready\(remedy)"
    }

    /// Looks for a refused write in the nodes' logs, and in what a hook, a client or the checking command has said.
    package func refusedWrite(besidesLogs said: String) -> RefusedWrite? {
        guard let barrier = enclosure.barrier else { return nil }
        let ofNodes = (1...plan.nodes).map { node($0) }.compactMap { node in
            let name = node.name
            let log = LogFile(of: name, at: layout.logPath(of: name), timeout: .zero)
            let lines = log.lines(from: 0, atMostBytes: Self.searchedLogBytes).map(\.text)
            return RefusedWrite(in: lines, of: name, workingIn: workingPath(of: node), behind: barrier)
        }
        // Hooks run in a node's working directory, and the commands of hunt.yaml in the cluster's.
        let lines = said.split(separator: "\n").map(String.init)
        let ofCommands = [workingPath(of: node(1)), layout.directory].compactMap {
            RefusedWrite(in: lines, of: "a command", workingIn: $0, behind: barrier)
        }
        let all = ofNodes + ofCommands
        return all.first { $0.path != nil } ?? all.first(where: \.isCertain) ?? all.first
    }

    /// Returns the failure to report instead of any verdict: the program did not run as it does in the user's cluster.
    package func failure(of refusal: RefusedWrite) -> Failure? {
        refusal.isCertain ? Failure(.configuration, text(of: refusal), advice: Sentence(advice(on: refusal.path))) : nil
    }

    /// Returns the note on a refusal that has not stopped the program, or that may be another error.
    package func note(on refusal: RefusedWrite) -> Sentence { "\(text(of: refusal))\n\(advice(on: refusal.path))" }

    private func text(of refusal: RefusedWrite) -> Sentence {
        let deed = refusal.isCertain ? "tried" : "may have tried"
        return "\(node: refusal.writer) \(deed) to write \(refusal.path ?? "one of your files"), "
            + "but your original files are read-only in a temporary cluster:\n    \(refusal.line)"
    }

    private func advice(on path: String?) -> String {
        let naming =
            "To make the program write to the copy instead of the original, use a relative path in the program, "
            + "or pass the path to the program in cluster.yaml"
        guard let path else {
            guard let first = contents.linkedData.first ?? contents.linked.first else { return naming }
            return
                "The temporary cluster did not copy \(ReadableText.few(contents.linked)), and uses read-only links to "
                + "the originals instead. If the program has to write there, add: "
                + "--copy \(ReadableText.forShell(first))\n\(naming)"
        }
        let name = File.split(path).name
        if let variable = name.hasSuffix(".gcda") ? "GCOV_PREFIX" : name.hasPrefix(".coverage") ? "COVERAGE_FILE" : nil
        {
            return "To get this coverage data, name a place outside your directory: \(variable)=/tmp/coverage"
        }
        guard contents.originals.contains(where: path.isWithin) else {
            return "To protect your files here, Landlock refuses new files directly in \(File.split(path).folder)\n"
                + "Write into the node's folder or into TMPDIR, or move your project out of that folder"
        }
        guard let linked = contents.linked.first(where: path.isWithin) else { return naming }
        return
            "That path was not copied into the temporary cluster, because it is large or is inside a folder of "
            + "libraries. To copy it, add: --copy \(ReadableText.forShell(linked))"
    }
}
