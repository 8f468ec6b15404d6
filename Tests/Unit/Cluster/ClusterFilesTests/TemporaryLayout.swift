import ClusterFiles
import Posix
import TestSupport

/// Runs a test with a cluster's directory that holds an empty state folder.
func withTemporaryLayout(_ body: (Layout) throws -> Void) throws {
    try withTemporaryFolder { folder in
        let layout = Layout(directory: folder)
        try Directory.create(layout.stateFolder, mode: 0o755)
        try body(layout)
    }
}
