import ClusterConfig
import ClusterFiles
import Posix

/// What the processes of one start have mapped, such as shared libraries, and which files they write.
package struct MappedFiles {
    /// An update of the system, or of an installed package, restarts no node.
    private static let systemFolders = ["/usr", "/lib", "/lib64", "/bin", "/sbin", "/nix", "/snap", "/dev"]

    /// The content of each mapped file, as the processes have it.
    private var loaded: [String: InputState] = [:]
    /// The content of each on the disk at the latest observation, also of an earlier start.
    private var onDisk: [String: InputState] = [:]
    /// The files outside the nodes' folders that the processes were seen to have open for writing.
    package private(set) var written: Set<String> = []

    package init() {}

    package var paths: [String] { Array(loaded.keys) }
    /// The mapped files that had another content on the disk at the latest observation.
    package var changed: [String] { loaded.keys.filter { onDisk[$0] != nil && onDisk[$0] != loaded[$0] } }

    package mutating func forgetProcesses() {
        onDisk = onDisk.filter { loaded.isEmpty || loaded[$0.key] != nil }
        loaded = [:]
    }

    /// Adds the files that the processes use now, and compares all with the disk.
    ///
    /// - Parameter start: when the first process started, in milliseconds since 1970.
    mutating func observe(_ processes: [ProcessFiles], since start: Int64, _ facts: FileFacts) {
        // Outside the project, only a file that was written since the start is hashed. An interpreter with all its libraries
        // would block the daemon.
        let project = File.split(facts.layout.directory).folder
        let input = { (path: String) in
            let isNew = facts.info(of: path)?.modifiedMilliseconds ?? 0 > start
            return facts.input(at: path, byContent: isNew || path.isBelow(project) && !path.contains("/."))
        }
        written.formUnion(processes.flatMap(\.written).filter { !facts.layout.isInNodeFolder($0) })
        written = written.filter { facts.info(of: $0)?.kind == .regular }
        for mapping in processes.flatMap(\.mapped) where loaded[mapping.path] == nil {
            guard Self.counts(mapping, in: facts.layout), let present = input(mapping.path) else { continue }
            // A file that is younger than the process is one that the program has made for itself, as `go run` does.
            let isOverwritten =
                present.modifiedMilliseconds > start && FileInfo.changeMilliseconds(of: mapping.path) ?? 0 > start
                && FileInfo.birthMilliseconds(of: mapping.path) ?? .max < start
            // Some programs unpack the same library again at each start.
            let isAsBefore = onDisk[mapping.path] == present.state
            loaded[mapping.path] = (mapping.isDeleted || isOverwritten) && !isAsBefore ? .stale : present.state
        }
        for path in written { loaded[path] = nil }
        // A file that is gone, as during a clean build, is no reason to end a process that works.
        for path in loaded.keys { onDisk[path] = input(path)?.state }
    }

    /// Whether a mapped file is an input. Outside the cluster's directory, only code is.
    private static func counts(_ mapping: ProcessFiles.Mapping, in layout: Layout) -> Bool {
        let path = mapping.path
        let isOwn = path.isBelow(layout.directory)
        guard isOwn || mapping.isExecutable && !systemFolders.contains(where: path.isWithin) else { return false }
        return !layout.isInNodeFolder(path) && !NameHint.isInPackage(path)
            && !CommandWalk.ours.contains(File.split(path).name)
            && FileKind(path, mapping.isExecutable ? .executable : []) != .data
    }
}
