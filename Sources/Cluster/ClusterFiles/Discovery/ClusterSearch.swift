import Basics
import ClusterConfig
import Posix
import Supervision

/// Finds the cluster that a user means, who may stand in a node's folder or at the root of a repository.
package struct ClusterSearch {
    /// The most entries of a folder that is searched. A larger folder is not a project.
    private static let maxEntries = 1_000

    private let here: Layout

    package init(from here: Layout) {
        self.here = here
    }

    /// The cluster here; or that above a node's folder; or the only one with a node-1 of the user's own, one level down.
    ///
    /// - Parameter looksDown: false if the user has named the directory, as scripts do.
    package func layout(looksDown: Bool) -> Layout {
        if isAtCluster { return here }
        if let above { return above }
        guard looksDown else { return here }
        let below = folders.filter { OriginalNode($0)?.command != nil }
        return below.count == 1 ? below[0] : here
    }

    private var above: Layout? {
        guard let slash = here.directory.lastIndex(of: "/"), slash != here.directory.startIndex else { return nil }
        let (name, parent) = (here.directory[slash...].dropFirst(), Layout(directory: String(here.directory[..<slash])))
        guard NodeName(text: name) != nil else { return nil }
        let isMeant = parent.hasState || Self.exists(parent.configFile) || OriginalNode(parent)?.command != nil
        return isMeant ? parent : nil
    }

    // MARK: Subfolders

    /// A cluster's directory that contains the one in which the search began.
    package struct Project: Equatable, Sendable {
        package let layout: Layout
        /// The way up, such as `../..`.
        package let relativePath: String
        /// False if another user could have put its files there, as anybody can in /tmp.
        package let isOwn: Bool
    }

    /// Whether the directory has a cluster, or files from which `up` would make one.
    package var isAtCluster: Bool { here.file != nil || Self.isCluster(here) }

    /// The nearest project above; nil if there is none, or if the directory describes nodes of its own.
    package var project: Project? {
        if here.file != nil || Self.exists(here.configFile) || OriginalNode(here) != nil { return nil }
        var folders = here.directory.split(separator: "/")
        var steps: [String] = []
        // The root is no project, and its layout would have a trailing slash.
        while folders.popLast() != nil, !folders.isEmpty {
            steps.append("..")
            let layout = Layout(directory: "/" + folders.joined(separator: "/"))
            let owners = Self.owners(ofClusterIn: layout)
            if owners.isEmpty { continue }
            let isOwn =
                owners.allSatisfy { $0 == CurrentProcess.uid }
                && [CurrentProcess.uid, 0].contains(try? FileInfo(at: layout.directory).uid)
            return Project(layout: layout, relativePath: steps.joined(separator: "/"), isOwn: isOwn)
        }
        return nil
    }

    /// Returns the owners of the files that make a directory a project; none if it is not one.
    private static func owners(ofClusterIn layout: Layout) -> [UInt32] {
        var paths = [layout.configFile]
        if layout.hasState { paths.append(layout.stateFolder) }
        if OriginalNode(layout)?.command != nil { paths.append(layout.nodePath(.first)) }
        return paths.compactMap { try? FileInfo(at: $0).uid }
    }

    // MARK: Folders below

    /// The entries of the directory; none if it cannot be read or is no project's.
    private var names: [String] {
        guard let names = try? Directory.list(here.directory), names.count <= Self.maxEntries else { return [] }
        return names
    }

    /// The folders one level down, except those that a stranger has put into a shared one such as /tmp.
    private var folders: [Layout] {
        let owners = [CurrentProcess.uid, try? FileInfo(at: here.directory).uid]
        return names.filter { !$0.hasPrefix(".") }.compactMap { name in
            let path = Directory.path(of: name, in: here.directory)
            guard let info = try? FileInfo(at: path), info.kind == .folder, owners.contains(info.uid),
                info.mode & 0o1000 == 0
            else { return nil }
            return Layout(directory: path)
        }
    }

    private static func isCluster(_ layout: Layout) -> Bool {
        layout.hasState
            || [layout.configFile, layout.nodePath(.first), layout.path(of: TemplatePlan.usualFolder)].contains(
                where: exists
            )
    }

    private static func exists(_ path: String) -> Bool { (try? FileInfo(at: path)) != nil }

    // MARK: What lies about

    /// Returns a sentence for each program and configuration that the plan does not use, with the way to use it.
    package func unused(by plan: ClusterPlan) -> [String] {
        let misnamed = here.file == nil ? misnamed("cluster.yaml") : []
        if plan.runsOwnPrograms { return misnamed }
        let programs = recognisedPrograms(plan) + clustersBelow
        return misnamed + (programs.isEmpty ? projectFiles : programs)
    }

    /// Returns a sentence for each file that is not read, although its name resembles `wanted`, such as `hunt.yaml`.
    package func misnamed(_ wanted: String) -> [String] {
        let stem = String(wanted.prefix { $0 != "." })
        let isThere = Self.exists(here.path(of: wanted))
        // The folder `hunt` is an obvious place for hunt.yaml.
        let inFolder = [".yaml", ".yml"].map { "\(stem)/\(stem)\($0)" }.filter {
            !isThere && Self.exists(here.path(of: $0))
        }
        return (names.filter { $0 != wanted && Self.isVariant($0, of: stem) } + inFolder).map { name in
            isThere
                ? "\(name) is ignored, because the supervisor reads only \(wanted); "
                    + "delete or rename the file that you do not need"
                : "\(name) is ignored; to use it, rename it with: mv \(ReadableText.forShell(name)) \(wanted)"
        }
    }

    /// Whether a name differs from `stem.yaml` only in case, in a leading dot, or in endings that editors add.
    private static func isVariant(_ name: String, of stem: String) -> Bool {
        let parts = name.lowercased().split { $0 == "." || $0 == " " }.map(String.init)
        guard parts.count > 1, parts[0] == stem, parts[1] != "txt" else { return false }
        return parts.dropFirst().allSatisfy { $0 == "yaml" || $0 == "yml" || $0 == "txt" }
    }

    private func recognisedPrograms(_ plan: ClusterPlan) -> [String] {
        var notes: [String] = []
        if let command = OriginalNode.command(in: here.directory) {
            notes.append(
                "the nodes run the built-in program, not `\(command.joined(separator: " "))`. "
                    + "To run your program instead, first delete these nodes with `supervisor down`. "
                    + "Then move your files into a new folder named node-1, and type `supervisor up`"
            )
        }
        if let folder = plan.template.folder, let command = OriginalNode.command(in: here.path(of: folder)) {
            notes.append(
                "the nodes run the built-in program. To run the program in \(folder), write "
                    + "`worker: {command: [\(command.joined(separator: ", "))]}` into cluster.yaml"
            )
        }
        return notes
    }

    private var clustersBelow: [String] {
        if here.file != nil || Self.exists(here.configFile) { return [] }
        let others = folders.filter { OriginalNode($0)?.command != nil || Self.exists($0.configFile) }
        let names = others.map { File.split($0.directory).name }
        guard let first = names.first else { return [] }
        let way =
            "To run the cluster in \(first)/, delete these nodes with `supervisor down`, then type: "
            + "cd \(ReadableText.forShell(first))"
        let places = ReadableText.few(names.map { $0 + "/" })
        let question = "Did you mean the \(names.count == 1 ? "cluster" : "clusters") in \(places)?"
        return ["this folder has no cluster.yaml, so the nodes run the built-in program. \(question) \(way)"]
    }

    private var projectFiles: [String] {
        let candidates = folders.map { File.split($0.directory).name }
            .filter { !NameHint.isInPackage($0) && NodeName(text: $0) == nil }
        return ProjectFiles.note(in: here, names: names, folders: candidates).map { [$0] } ?? []
    }
}
