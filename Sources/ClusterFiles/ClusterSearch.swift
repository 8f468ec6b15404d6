import ClusterConfig
import ControlAPI
import Posix

/// Finds the cluster that a user means, who may stand in a node's folder or at the root of a repository.
package struct ClusterSearch {
    /// A folder with more entries is no project's.
    private static let mostEntries = 1_000

    private let here: Layout

    package init(from here: Layout) {
        self.here = here
    }

    /// The cluster here; or that above a node's folder; or the only one with a node-1 of the user's own, one level down.
    ///
    /// - Parameter looksDown: false if the user has named the directory, as scripts do.
    package func layout(looksDown: Bool) -> Layout {
        if here.file != nil || Self.isCluster(here) { return here }
        if let above { return above }
        guard looksDown else { return here }
        let below = folders.filter { OriginalNode($0)?.command != nil }
        return below.count == 1 ? below[0] : here
    }

    private var above: Layout? {
        guard let slash = here.directory.lastIndex(of: "/"), slash != here.directory.startIndex else { return nil }
        let (name, parent) = (here.directory[slash...].dropFirst(), Layout(directory: String(here.directory[..<slash])))
        guard name.hasPrefix("node-"), NodeName.number(in: String(name)) != nil else { return nil }
        let isMeant = parent.hasState || Self.exists(parent.configFile) || OriginalNode(parent)?.command != nil
        return isMeant ? parent : nil
    }

    /// The folders one level down, except those that a stranger has put into a shared one such as /tmp.
    private var folders: [Layout] {
        guard let names = try? Directory.list(here.directory), names.count <= Self.mostEntries else { return [] }
        let owners = [CurrentProcess.uid, try? FileInfo(at: here.directory).uid]
        return names.filter { !$0.hasPrefix(".") }.compactMap { name in
            let path = here.directory == "/" ? "/\(name)" : here.path(of: name)
            guard let info = try? FileInfo(at: path), info.kind == .folder, owners.contains(info.uid),
                info.mode & 0o1000 == 0
            else { return nil }
            return Layout(directory: path)
        }
    }

    private static func isCluster(_ layout: Layout) -> Bool {
        layout.hasState
            || [layout.configFile, layout.nodePath("node-1"), layout.path(of: ClusterPlan().template)].contains(
                where: exists
            )
    }

    private static func exists(_ path: String) -> Bool { (try? FileInfo(at: path)) != nil }

    // MARK: What lies about

    /// Returns a sentence for each program and configuration that the plan does not use, with the way to use it.
    package func unused(by plan: ClusterPlan) -> [String] {
        var notes: [String] = []
        let hasFile = here.file != nil || Self.exists(here.configFile)
        for name in ["cluster.yml", "Cluster.yaml", "cluster.yaml.txt"]
        where !hasFile && Self.exists(here.path(of: name)) {
            notes.append("\(name) is not read; use it with: mv \(name) cluster.yaml")
        }
        if plan.runsOwnPrograms { return notes }
        if let command = OriginalNode.command(in: here.directory) {
            notes.append(
                "the nodes are built-in ones, not `\(command.joined(separator: " "))`; to run that, type "
                    + "`supervisor down`, and move its files into a new folder node-1"
            )
        }
        if let command = OriginalNode.command(in: here.path(of: plan.template)) {
            notes.append(
                "the nodes are built-in ones; to run the program in \(plan.template), write "
                    + "`worker: {command: [\(command.joined(separator: ", "))]}` into cluster.yaml"
            )
        }
        let others = hasFile ? [] : folders.filter { OriginalNode($0)?.command != nil || Self.exists($0.configFile) }
        let names = others.compactMap { $0.directory.split(separator: "/").last.map(String.init) }
        guard let first = names.first else { return notes }
        let way = "to run one of those, type `supervisor down`, then: cd \(ReadableText.forShell(first))"
        return notes + ["the nodes are built-in ones, not the cluster in \(ReadableText.few(names)); \(way)"]
    }
}
