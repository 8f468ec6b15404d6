import ClusterClient
import ClusterFiles
import ControlAPI
import Posix

/// What the user is told about the protection of their files.
extension TemporaryMesh {
    /// How much of each log is searched. A refusal comes early in a life, and a life is short.
    private static let searchedLogBytes: Int64 = 256 << 10

    /// The warning for a system that offers no barrier; nil if there is one.
    var missingProtection: String? {
        guard enclosure.barrier == nil else { return nil }
        let linked = contents.linked.isEmpty ? "" : ", or to \(ReadableText.few(contents.linked)), which is not copied,"
        return
            "your files are not protected: this system offers neither mount namespaces nor the Landlock of Linux 5.19\n"
            + "The program runs in a copy, but a write by an absolute path\(linked) changes the original"
    }

    /// Looks for a refused write in the nodes' logs, and in what a hook, a client or the judge has said.
    func refusedWrite(besidesLogs said: String) -> RefusedWrite? {
        guard let barrier = enclosure.barrier else { return nil }
        let ofNodes = (1...plan.nodes).map { node($0).name }.compactMap { name in
            let log = LogFile(of: name, at: layout.logPath(of: name), patience: .zero)
            let lines = log.lines(from: 0, atMostBytes: Self.searchedLogBytes).map(\.text)
            return RefusedWrite(in: lines, of: name, workingIn: layout.nodePath(name), behind: barrier)
        }
        // Hooks run in a node's folder, and the commands of hunt.yaml in the cluster's.
        let lines = said.split(separator: "\n").map(String.init)
        let ofCommands = [layout.nodePath(node(1).name), layout.directory].compactMap {
            RefusedWrite(in: lines, of: "a command", workingIn: $0, behind: barrier)
        }
        let all = ofNodes + ofCommands
        return all.first { $0.path != nil } ?? all.first
    }

    /// Returns the failure to report instead of any verdict: the program did not run as it does in the user's cluster.
    func failure(of refusal: RefusedWrite) -> Failure? {
        guard let path = refusal.path else { return nil }
        return Failure(
            .configuration,
            "\(refusal.writer) tried to write \(path), which a temporary copy may not do:\n    \(refusal.line)",
            advice: advice(on: path)
        )
    }

    /// Returns the note on a refusal that has not stopped the program, or that may be another error.
    func note(on refusal: RefusedWrite) -> String {
        if let failure = failure(of: refusal) { return "\(failure.message)\n\(failure.advice ?? "")" }
        return "\(refusal.writer) may have tried to write to \(ReadableText.few(contents.originals)), "
            + "which a temporary copy may not do:\n    \(refusal.line)\n"
            + "Use relative paths, such as ../data, and copy a large folder with: --copy FOLDER"
    }

    private func advice(on path: String) -> String {
        guard contents.originals.contains(where: path.isWithin) else {
            return "To protect your files here, Landlock refuses new files directly in \(File.split(path).folder)\n"
                + "Write into the node's folder, into TMPDIR, or into another folder that exists"
        }
        guard let linked = contents.linked.first(where: path.isWithin) else {
            return "Name it by a relative path, such as ../data, or pass it in cluster.yaml: both lead to the copy"
        }
        return
            "It was not copied, because it is large or lies among libraries. Add: --copy \(ReadableText.forShell(linked))"
    }
}
