import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// Names the sources that have changed, and that no node is known to use. The daemon's guess may have missed them.
struct UnexplainedEdits {
    let comparison: Comparison
    let layout: Layout
    let console: Console

    /// The nodes that may use more files than the daemon has found.
    private var guessedNodes: [Comparison.Node] { comparison.nodes.filter { $0.guessedSince != nil } }

    /// Searches the project. Returns what has changed since the nodes started, and what the search cannot know.
    ///
    /// - Parameter buildStart: when this command began to build, if there is a build.
    func search(buildStart: Timestamp) -> (notes: [String], doubt: String?) {
        guard !guessedNodes.isEmpty, let start = comparison.nodes.compactMap(\.guessedSince).min() else {
            return (notesOnPatterns, nil)
        }
        let (project, record) = (ProjectSources(around: layout.directory), KnownSourceFiles(layout))
        var doubt =
            record.exists
            ? nil
            : "The supervisor has no earlier list of your project's files. So it has checked for deletions only "
                + "among the files that the nodes are known to use"
        if project.tree.isCut {
            doubt =
                "The folder \(project.root) is too large to be searched; list the files that the nodes use under "
                + "\(comparison.placeOfSources)"
        }
        do {
            let changes = try record.update(to: project, findingChangesAfter: Int64(start)).filter { path, time in
                let isBuilt =
                    comparison.build != nil && time >= buildStart.milliseconds && !NameHint(path).isHandWritten
                return project.tracked.contains(path) || !isBuilt && !comparison.written.contains(path)
            }
            let outputs = ReadableText.few(outputs(among: project).map(layout.name))
            if !outputs.isEmpty {
                doubt =
                    "Changes to \(outputs) are ignored, because the supervisor assumes that the nodes write "
                    + "there. If such a change should restart the nodes, list all files that the nodes depend on "
                    + "under \(comparison.placeOfSources)"
            }
            return (notesOnPatterns + notes(about: changes), doubt)
        } catch {
            return (notesOnPatterns, "cannot search the other sources: \(error)")
        }
    }

    /// Returns the project's sources that the daemon takes for the output of a node. A file that a node has open for
    /// writing is left out, because there is no doubt about it.
    ///
    /// The times of these files are not compared with the node's start. The kernel takes them from a coarse clock, so a
    /// file that a node writes in its first milliseconds may seem older than the node.
    private func outputs(among project: ProjectSources) -> [String] {
        comparison.outputs.filter { path in
            let isCertain = comparison.written.contains(path) && !project.tracked.contains(path)
            return project.tree.files[path] != nil && !isCertain
        }
    }

    /// Returns a sentence about those of these files that are newer than a node; none if there is no such file.
    ///
    /// - Parameter changes: the time of each change, in milliseconds since 1970.
    func notes(about changes: [String: Int64]) -> [String] {
        guard let start = guessedNodes.compactMap(\.guessedSince).min() else { return [] }
        let known = Set(comparison.paths + comparison.outputs)
        // A copy of the template is compared whole, but the user's node-1 is not.
        let compared = ([comparison.file, "hunt.yaml"] + comparison.templates.filter { !ClusterPlan.isOriginal($0) })
            .map { File.normalised(layout.path(of: $0)) }
        let others = changes.filter { path, time in
            let isExplained =
                known.contains(path) || compared.contains(where: path.isWithin) || comparison.isLinkedData(path)
            return time > start && !isExplained
        }
        guard let latest = others.values.max() else { return [] }
        let nodes = guessedNodes.filter { $0.guessedSince ?? .max < latest }
        // Suggest a separate `restart` for each job. Running a job again may overwrite data, so the user has to be able
        // to restart the servers without it.
        let groups = nodes.filter(\.isJob).map { [$0] } + [nodes.filter { !$0.isJob }]
        let labels = console.labels
        let advice = groups.filter { !$0.isEmpty }.map {
            Advice.restart($0, of: comparison.nodes.count)
                .offered(
                    $0[0].isJob
                        ? "\nOr run \(node: $0[0].name) again now"
                        : "\nOr apply the change now with a restart"
                )
                .text(with: labels)
        }
        let names = others.keys.map { ReadableText.harmless(layout.name(of: $0)) }.sorted()
        let (have, them) = names.count == 1 ? ("has", "it") : ("have", "them")
        return [
            "\(ReadableText.few(names)) \(have) changed; the supervisor cannot tell whether "
                + "\(labels.text(of: nodes.map(\.name))) \(nodes.count == 1 ? "uses" : "use") \(them)\n"
                + "If a node does use \(names.count == 1 ? "this file" : "these files"), edit \(comparison.file), and "
                + "add \(them) to \(comparison.placeOfSources(for: nodes)). "
                + "Also list all other files that the node depends on, because the supervisor then looks only at that "
                + "list"
                + advice.joined()
        ]
    }

    /// Names the patterns without a match, which are probably misspelt.
    private var notesOnPatterns: [String] {
        if comparison.problem != nil { return [] }
        return comparison.sources.flatMap { texts in
            let patterns = SourcePatterns(texts, in: layout.directory)
            let tree = SourceTree(patterns)
            if tree.isCut {
                return [
                    "`sources` matches more than \(SourceTree.maxFiles) files, "
                        + "so changes to some of them will not be noticed"
                ]
            }
            return patterns.unmatched(among: tree.files.keys).map {
                "\"\(ReadableText.harmless($0))\" in `sources` matches no file; "
                    + "paths are relative to \(layout.directory)"
            }
        }.distinct
    }
}
