import ClusterConfig
import Posix

extension NodeSettings {
    /// Returns whether `directory` takes the program out of the node's folder, so that its data probably lies elsewhere.
    package func worksOutsideItsFolder(in layout: Layout) -> Bool {
        !workingPath(in: layout).isWithin(layout.nodePath(name))
    }

    /// Returns whether `directory` even takes the program out of the cluster's directory.
    package func worksOutsideCluster(in layout: Layout) -> Bool {
        worker.directory != nil && !Directory.resolved(workingPath(in: layout)).isWithin(layout.directory)
    }
}
