import ClusterFiles
import Posix

/// Runs a test in a new folder, and deletes it afterwards whatever happens.
func withTemporaryFolder(_ body: (String) throws -> Void) throws {
    let path = "/tmp/cluster-files-tests-\(CurrentProcess.pid)-\(UInt64.random(in: .min ... .max))"
    try Directory.create(path, mode: 0o700)
    defer { _ = try? Tree.delete(path) }
    try body(try Directory.canonicalPath(path))
}

/// Runs a test with a cluster's directory that holds an empty state folder.
func withTemporaryLayout(_ body: (Layout) throws -> Void) throws {
    try withTemporaryFolder { folder in
        let layout = Layout(directory: folder)
        try Directory.create(layout.stateFolder, mode: 0o755)
        try body(layout)
    }
}
