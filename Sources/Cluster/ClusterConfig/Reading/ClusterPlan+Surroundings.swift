import Supervision

/// Checks the keys that say where a program runs: `directory`, `hostname`, and a shell around its command.
extension ClusterPlan {
    /// The limit of Linux (gethostname(2)), less the room for a longer `{{number}}`.
    private static let maxHostNameBytes = 60

    func checkSurroundings(of role: RolePlan, _ file: ConfigSection) {
        guard role.worker.directory != nil || role.worker.hostName != nil else { return }
        let node = sample(of: role)
        for (key, problem) in [("directory", problem(withDirectoryOf: node)), ("hostname", problem(withNameOf: node))] {
            guard let problem else { continue }
            let (path, position) = file.origin(of: key, in: "worker", for: role)
            file.problems.report("\(path) \(problem)", at: position)
        }
    }

    /// The stop signal reaches all processes of a pipeline at once.
    func warnOfPipeline(in role: RolePlan, _ file: ConfigSection) {
        guard !role.isJob, let index = ShellScript.index(in: role.worker.command),
            let last = role.worker.command[index].split(whereSeparator: ";\n".contains).last?.split(separator: "&&")
                .last,
            last.split(separator: "|").dropFirst().last?.split(separator: " ").first == "tee"
        else { return }
        file.problems.warn(
            "`tee` exits as soon as the node is stopped, which can kill your program before it has saved its data. "
                + "Delete the pipe; the output is in node.log anyway",
            at: file.origin(of: "command", in: "worker", for: role).position
        )
    }

    private func problem(withDirectoryOf node: NodeSettings) -> String? {
        guard let directory = node.worker.directory, directory != "{{name}}" else { return nil }
        if node.isBuiltIn { return "cannot be set for the built-in node, which keeps its pool in its own folder" }
        let first = String(directory.split(separator: "/").first { $0 != "." } ?? "")
        guard !directory.hasPrefix("/"), first == ".supervisor" || NodeName(text: first) != nil else {
            return nil
        }
        return
            "is inside \(first), which `down` deletes; choose another, or write \"{{name}}\" for the node's own folder"
    }

    private func problem(withNameOf node: NodeSettings) -> String? {
        guard let name = node.configuredHostName else { return nil }
        if hosts == .shared { return "works only if each node has its own IP address; add `hosts: separate`" }
        let isValid = name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            !label.isEmpty && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
        }
        if isValid, name.utf8.count <= Self.maxHostNameBytes { return nil }
        return "is '\(name.abridged)'; expected up to \(Self.maxHostNameBytes) letters, digits, '-', '_' and '.'"
    }
}
