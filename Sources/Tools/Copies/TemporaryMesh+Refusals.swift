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

    /// What the seal cannot guard on this machine. The built-in node needs no guard unless its variables lead it elsewhere.
    private var gapsOfSeal: [String] {
        guard let seal = enclosure.seal else { return [] }
        let runsUsersCode = plan.runsOwnPrograms || !plan.commands.isEmpty
        var gaps: [String] = []
        if let obstacle,
            runsUsersCode || plan.publishesPorts || plan.allRoles.contains(where: { !$0.worker.environment.isEmpty })
        {
            gaps.append(
                "the nodes can connect to any server, and other machines can connect to them. To prevent that, "
                    + "the supervisor has to intercept connections, which is not possible here: \(obstacle)"
            )
        }
        if seal.kind == nil, runsUsersCode {
            gaps.append(
                "the nodes can change any file that they name by an absolute path. To prevent that, the supervisor "
                    + "needs mount namespaces or Landlock (Linux 5.19 or newer), and this system offers neither"
            )
        }
        return gaps
    }

    /// Throws if the seal has a gap while the user's own cluster is running.
    func requireSeal(beside original: Layout) throws(Failure) {
        // Nodes outlive a daemon that was killed.
        guard case let gaps = gapsOfSeal, !gaps.isEmpty, !contents.runningNodes.isEmpty else { return }
        let problem = "the temporary cluster could change your running cluster in \(original.directory)"
        throw Failure(
            .configuration,
            Sentence("\(problem), because \(gaps.joined(separator: "\nBesides, "))"),
            advice: "Stop your cluster first: supervisor down --keep"
        )
    }

    /// Returns what has to be said before anything runs: where the program can still change what is the user's.
    package func warnings(_ labels: NodeLabels) -> [String] {
        let ofSeal = gapsOfSeal.map { "the temporary cluster is not fully sealed: \($0)" }
        let ofHosts = enclosure.seal?.openings.problems.map { "allow_outside: \($0)" } ?? []
        return ofSeal + ofHosts + warningsOfDirectories + [warningOfRunningServer(labels)].compactMap(\.self)
    }

    /// Returns the canonical path of the folder in which a node of the copy runs.
    package func workingPath(of node: NodeSettings) -> String {
        guard node.worker.directory != nil else { return layout.nodePath(node.name) }
        let path = enclosure.redirected(node.workingPath(in: layout))
        return enclosure.seal?.actualPath(of: path) ?? Directory.resolved(path)
    }

    /// A warning for each `directory` that is neither copied nor private, such as /tmp under Landlock.
    private var warningsOfDirectories: [String] {
        let paths = plan.nodeNames.map { workingPath(of: node($0)) }
        return Set(paths).filter { enclosure.seal?.isUnguarded($0) == true }.sorted().map {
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

    /// Returns what the seal has refused so far; nil if nothing is known.
    ///
    /// - Parameter said: what a hook, a client or the checking command has printed.
    package func refusal(besidesLogs said: String = "") -> RefusalReport? {
        guard let seal = enclosure.seal else { return nil }
        let printed = refusedWrite(in: seal, besidesLogs: said)
        return RefusalReport(seal.refusals(), printed, of: contents, allowing: plan.allowedOutside, seal)
    }

    private func refusedWrite(in seal: Seal, besidesLogs said: String) -> RefusedWrite? {
        let ofNodes = plan.nodeNames.map { node($0) }.compactMap { node in
            let name = node.name
            let log = LogFile(of: name, at: layout.logPath(of: name), timeout: .zero)
            let lines = log.lines(from: 0, atMostBytes: Self.searchedLogBytes).map(\.text)
            return RefusedWrite(in: lines, of: name.text, workingIn: workingPath(of: node), behind: seal)
        }
        // Hooks run in a node's working directory, and the commands of hunt.yaml in the cluster's.
        let lines = said.split(separator: "\n").map(String.init)
        let ofCommands = [workingPath(of: node(.first)), layout.directory].compactMap {
            RefusedWrite(in: lines, of: "a command", workingIn: $0, behind: seal)
        }
        let all = ofNodes + ofCommands
        return all.first { $0.refusal != nil } ?? all.first(where: \.isCertain) ?? all.first
    }
}
