import ClusterConfig
import Posix

extension NodeSettings {
    /// Returns each link that the template gives this node, as the link's own path and the path that it points to.
    package func links(in layout: Layout) -> [(place: String, source: String)] {
        templateLinks.map { ("\(layout.nodePath(name))/\($0.target)", File.normalised(layout.path(of: $0.source))) }
    }

    /// Returns the folders that the node's links lead to, including those that do not exist yet.
    package func linkedFolders(in layout: Layout) -> [String] {
        links(in: layout).map(\.source).filter { source in
            guard let info = try? FileInfo(at: source, followingLinks: true) else { return !File.looksLikeFile(source) }
            return info.kind == .folder
        }
    }

    /// Creates the linked folders that are missing, as Docker does for a bind mount.
    package func createLinkedFolders(in layout: Layout) throws(SystemCallError) {
        for folder in linkedFolders(in: layout) { try Directory.createParents(of: "\(folder)/.") }
    }
}

extension File {
    /// Returns whether a path that does not exist is probably meant for a file, because it has an ending such as `.conf`.
    package static func looksLikeFile(_ path: String) -> Bool { split(path).name.dropFirst().contains(".") }
}
