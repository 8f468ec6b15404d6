import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix

/// Finds what a program has stored, so that an edit of cluster.yaml does not restart it in an empty folder.
struct FolderData {
    /// The size of a pool without transactions, such as `[\n]\n`.
    private static let emptyPoolBytes: Int64 = 4

    let layout: Layout

    /// Returns the entries of a node's working directory, except the supervisor's files and unchanged ones of the template.
    func entries(of node: NodeSettings) -> [String] {
        let (folder, own) = (node.workingPath(in: layout), layout.nodePath(node.name))
        let installed = InstalledFiles(in: own)
        func isStored(_ path: String) -> Bool {
            let name = File.split(path).name
            guard let info = try? FileInfo(at: path), !name.hasPrefix(".supervisor"), !NodeTemplate.isLog(name),
                NameHint(name) != .litter, name != NodeTemplate.settingsFile, !name.hasPrefix(".git")
            else { return false }
            // A folder that cannot be read belongs to a server with a user of its own.
            if info.kind == .folder {
                return (try? Directory.list(path))?.contains { isStored("\(path)/\($0)") } ?? true
            }
            if NodeTemplate.isWrittenByNodes(name) { return info.sizeInBytes > Self.emptyPoolBytes }
            let relative = String(path.trimmingPrefix("\(own)/"))
            return installed.files[relative] == nil || (try? installed.mayReplace(relative, in: own)) != true
        }
        return ((try? Directory.list(folder)) ?? []).filter { isStored("\(folder)/\($0)") }.sorted()
    }

    /// Throws if a configuration would start a role or one of the covered nodes without its data.
    func check(_ latest: LoadedConfiguration, for covered: [Node], among all: [Node]) throws(APIError) {
        if let refusal = latest.refusalOfRoles { throw refusal }
        for (old, new) in latest.renames
        where covered.count(where: { $0.role == old }) < all.count(where: { $0.role == old }) {
            let advice = Advice.update(outOfDate: [], resuming: all.contains { $0.state == .paused })
            throw APIError(
                .conflict,
                advice.offered(
                    "the role \(old) is now called \(new); nothing was changed\n"
                        + "To move its nodes and their data to the new role"
                )
            )
        }
        for node in covered {
            if let obstacle = obstacle(toMoving: node, to: latest.settings(for: node)) {
                throw APIError(.conflict, obstacle)
            }
        }
    }

    /// Returns an error message if the new settings would separate a node from its data, and nil otherwise.
    func obstacle(toMoving node: Node, to wanted: NodeSettings) -> Sentence? {
        if wanted.isJob { return nil }
        let earlier = node.lastStart.settings
        return dataInOldDirectory(of: node, from: earlier, to: wanted)
            ?? dataBehindOldLink(of: node, from: earlier, to: wanted)
    }

    /// Checks for data behind a symbolic link that the user has removed from the template. Such a link may also point
    /// to code, so only nodes with `keep_data` are checked.
    private func dataBehindOldLink(of node: Node, from earlier: NodeSettings, to wanted: NodeSettings) -> Sentence? {
        guard node.isMarked, earlier.template != wanted.template else { return nil }
        let links = wanted.links(in: layout)
        let search = DataSearch(in: layout)
        for (place, source) in earlier.links(in: layout) where !links.contains(where: { source.isWithin($0.source) }) {
            guard earlier.linkedFolders(in: layout).contains(source),
                let file = search.firstFile(in: source, of: earlier)
            else { continue }
            // The user may have copied the data to the folder that the link leads to now.
            let successor = links.first { $0.place == place }?.source
            if let successor, search.firstFile(in: successor, of: wanted) != nil { continue }
            return refusal(
                "\(wanted.mention) no longer has a link to \(source), which holds data such as "
                    + "\(ReadableText.harmless(layout.name(of: file)))",
                "Undo the change of `template`, or move the files out of that folder",
                for: node
            )
        }
        return nil
    }

    private func dataInOldDirectory(of node: Node, from earlier: NodeSettings, to wanted: NodeSettings) -> Sentence? {
        guard earlier.workingDirectory != wanted.workingDirectory else { return nil }
        let (from, to) = (earlier.workingPath(in: layout), wanted.workingPath(in: layout))
        let (old, new) = (entries(of: earlier), Set(entries(of: wanted)))
        let data = old.filter { !FileKind.isCodeOrSettings($0) && !to.isWithin("\(from)/\($0)") }
        // The project's own folder holds much besides data, so there only a move into an empty folder is suspect.
        let isProject = layout.directory.isWithin(from)
        guard !data.isEmpty, isProject ? new.isEmpty : new.isDisjoint(with: old) else { return nil }
        let names = ReadableText.few(data.map(ReadableText.harmless))
        let files = isProject ? "any data that it has written" : "its data (\(names))"
        return refusal(
            "\(wanted.mention) has a new working directory, \(to), but \(files) is still in \(from)",
            "Undo the change of `directory`, or move the files to the new directory",
            for: node
        )
    }

    private func refusal(_ problem: Sentence, _ way: Sentence, for node: Node) -> Sentence {
        let lines: [Sentence] = [
            "\(problem). The node would start without that data",
            node.hasProcess ? Advice.stop([node]).instruction("\(way). Before you move them, stop the node") : way,
            Advice.remove([node]).offered("To start without that data, first remove the node"),
        ]
        return lines.joined(separator: "\n")
    }
}
