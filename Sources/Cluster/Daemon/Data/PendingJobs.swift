import ClusterConfig
import ClusterFiles
import Posix

/// The file in which a new store lists the jobs with `job: once` that it still needs.
///
/// The file lies with the store's data, and is deleted when the last of these jobs has succeeded. So data without the
/// file is never seeded, whether it comes from a backup, from an earlier release or from another machine. A file that
/// cannot be read lists no job.
///
/// The first line explains the file, and each further one is the name of a job. In a node's own folder, the first line
/// ends with the folder's id. If the user copies a backup over the folder, the id changes, and the list is ignored.
struct PendingJobs {
    private static let heading = "# The supervisor has yet to run these jobs on this new store."
    private static let limitInBytes = 64 << 10

    private let folder: String
    private var path: String { "\(folder)/\(NodeTemplate.pendingJobsFile)" }

    init(in folder: String) {
        self.folder = folder
    }

    func read() -> Set<String> {
        guard let bytes = try? File.read(path, limitInBytes: Self.limitInBytes) else { return [] }
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        guard let expected = try? firstLine(), lines.first == expected else { return [] }
        return Set(lines.dropFirst())
    }

    /// Replaces the list, or deletes the file if no job is left.
    ///
    /// This waits until the change is on the disk. Otherwise a power cut could bring the old list back, and a job that
    /// has already succeeded would run again and overwrite the user's data.
    func write(_ jobs: Set<String>) throws(SystemCallError) {
        guard !jobs.isEmpty else {
            if try File.remove(path) { try File.open(folder, .folder).synchronise() }
            return
        }
        let lines = [try firstLine()] + jobs.sorted()
        try File.replace(path, with: Array(lines.map { "\($0)\n" }.joined().utf8))
    }

    private func firstLine() throws(SystemCallError) -> String {
        guard case .id(let id) = try FolderIdentity.read(in: folder) else { return Self.heading }
        return "\(Self.heading) Its id is \(id)"
    }
}
