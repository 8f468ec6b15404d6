import Basics
import Posix

/// Asks git which files it tracks, and which others it does not ignore (git-ls-files(1)).
enum GitListing {
    /// The files of nodes and of package managers are no sources, and searching them would take most of the time.
    private static let arguments: [String] =
        [
            "-c", "core.fsmonitor=false", "ls-files", "-z", "-t", "--cached", "--others", "--exclude-standard",
            "--exclude=node-[1-9]/", "--exclude=node-[1-9][0-9]/", "--exclude=node-[1-9][0-9][0-9]/",
        ] + (["node-1000", Layout.failedRunsName] + DependencyFolder.certainNames).map { "--exclude=\($0)/" }
    /// Git sets these for its hooks, and they would lead to the wrong repository.
    private static let placeVariables: Set<String> = ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"]
    private static let limitInBytes = 64 << 20

    /// Lists a repository's files. A submodule or nested repository appears as one entry, without its files.
    /// Returns nil if git is not installed, exits with an error, or times out.
    static func entries(in top: String, until deadline: Instant) -> [(path: String, isTracked: Bool)]? {
        (try? output(of: arguments, in: top, until: deadline))?.split(separator: 0).compactMap { line in
            // A line is `TAG PATH`. The tag of an untracked file is `?`, and the path of a repository may end in a slash.
            let name = line.dropFirst(2).dropLast(line.last == UInt8(ascii: "/") ? 1 : 0)
            let path = Directory.path(of: String(decoding: name, as: UTF8.self), in: top)
            // Nobody has deleted a file that a sparse checkout leaves out.
            if line.first == UInt8(ascii: "S"), (try? FileInfo(at: path)) == nil { return nil }
            return (path, line.first != UInt8(ascii: "?"))
        }
    }

    /// Returns the paths of the files below a folder that git tracks, and that nobody has changed since. Returns none if
    /// the folder is not in a repository, or if git fails.
    static func unchangedFiles(in folder: String, until deadline: Instant) -> Set<String> {
        let arguments = ["-c", "core.fsmonitor=false", "ls-files", "-z", "-t", "--cached", "--modified"]
        let lines = (try? output(of: arguments, in: folder, until: deadline))?.split(separator: 0) ?? []
        func paths(tagged tag: Unicode.Scalar) -> [String] {
            lines.filter { $0.first == UInt8(ascii: tag) }.map {
                Directory.path(of: String(decoding: $0.dropFirst(2), as: UTF8.self), in: folder)
            }
        }
        // A changed file is listed twice: with H as a tracked file, and with C as a changed one.
        return Set(paths(tagged: "H")).subtracting(paths(tagged: "C"))
    }

    private static func output(of arguments: [String], in top: String, until deadline: Instant) throws -> [UInt8]? {
        let silence = try File.open("/dev/null", .reopening)
        let request = SpawnRequest(
            command: "git",
            arguments: arguments,
            environment: CurrentProcess.environment().filter { !placeVariables.contains($0.key) },
            workingDirectory: top,
            output: .descriptors(output: silence.rawValue, error: silence.rawValue)
        )
        var pipe: FileDescriptor?
        let process = try request.spawn(includingErrors: false) { pipe = consume $0 }
        _ = consume silence
        var bytes: [UInt8]?
        if let reader = pipe.take() { bytes = try? read(reader, until: deadline) }
        if bytes == nil { try process.send(.kill) }
        return try process.waitForEnd() == .ended(.code(0)) ? bytes : nil
    }

    private static func read(_ pipe: borrowing FileDescriptor, until deadline: Instant) throws -> [UInt8]? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 1)
        defer { buffer.deallocate() }
        var bytes: [UInt8] = []
        while bytes.count < limitInBytes, try Readable.wait(for: [pipe.rawValue], until: deadline) {
            guard case .bytes(let count) = try pipe.read(into: buffer) else { return bytes }
            bytes += buffer[..<count]
        }
        return nil
    }
}
