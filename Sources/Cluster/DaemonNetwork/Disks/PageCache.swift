import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Glibc
import Posix

/// Knows what the nodes have written but not synchronised, by their suspended calls on files.
///
/// A wrong loss would accuse a right program. So a file that cannot be followed keeps everything, and the result of the cut
/// says so.
package final class PageCache {
    /// A file that a node has asked to create. It has no inode until the kernel has run the suspended call.
    private struct NewFile {
        var writers: Set<String> = []
        var isSynchronous = false
        var openCount = 0
        let since = Timestamp.now()
    }

    private static let maxFiles = 4_096
    private static let maxMemoryBytes = 1 << 30
    private static let maxOutsiders = 5
    private static let writeBackInterval: Duration = .seconds(5)

    private let layout: Layout
    /// Only files below this folder lose data.
    private let root: String
    private let loop: EventLoop
    private var files: [FileInfo.Identity: WrittenFile] = [:]
    private var newFiles: [String: NewFile] = [:]
    /// The number of files at which the deleted ones are closed.
    private var sweepCount = 64
    /// The nodes whose files are not followed, with the reason.
    private var unfollowed: [String: String] = [:]
    /// Some of the files outside ``root`` that each node has synchronised.
    private var outsiders: [String: Set<String>] = [:]
    /// Reports the closes of all writers, which gives away those that are not intercepted.
    private var closes: FileWatch?
    private var started: Set<String> = []
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in writeBackOldChanges() }

    init(_ layout: Layout, within root: String, _ loop: EventLoop) {
        (self.layout, self.root, self.loop) = (layout, root, loop)
    }

    // MARK: Following

    /// Notes a call before the kernel carries it out.
    func notice(_ call: InterceptedCall, of node: String) {
        follow(node) { () throws(SystemCallError) in
            // Names have to be resolved before the next call can change them.
            try catchUp()
            switch try call.fileEffect() {
            case .sync(let path): try synchronise(path, for: node)
            case .syncAll: writeBack(node)
            case .open(let path, let isSynchronous, let mayCreate, _):
                // If an open without O_CREAT fails, whoever creates the file later is not this node.
                if !mayCreate, try FileInfo.ifExists(at: Directory.resolved(path)) == nil { return }
                try open(path, for: node, isSynchronous: isSynchronous)
            case .resize(let path, let bytes, let mayShrink):
                guard let file = files[try FileInfo(at: path, followingLinks: true).identity] else { return }
                file.presetSize = mayShrink ? bytes : max(bytes, file.presetSize)
            case .asynchronous: loseTrack(of: node, because: "it uses asynchronous I/O, whose syncs cannot be seen")
            case .write, .rename, .unlink, .link, nil: break
            }
        }
    }

    /// Notes a sync by a program that is no node.
    ///
    /// - Parameter path: nil for all files.
    package func synchronised(_ path: String?, among nodes: [String]) {
        guard let path else { return nodes.forEach(writeBack) }
        do {
            try findNewFiles()
            if let info = try FileInfo.ifExists(at: path, followingLinks: true) {
                try files[info.identity]?.synchronise()
            }
        } catch {
            // The sync may have concerned any file.
            nodes.forEach(writeBack)
        }
    }

    /// Counts all that a node has written as synchronised.
    func writeBack(_ node: String) {
        follow(node) { () throws(SystemCallError) in
            try findNewFiles()
            for file in files.values where file.writers.contains(node) { try file.synchronise() }
        }
    }

    /// Writes back what a node has written at its first start. A start script rarely synchronises the configuration that
    /// it writes, and a real machine would have done so long before its power fails.
    package func hasStarted(_ node: String) {
        if started.insert(node).inserted { writeBack(node) }
    }

    /// Lets a node's files keep everything until it has a new process.
    func loseTrack(of node: String, because reason: String) { unfollowed[node] = unfollowed[node] ?? reason }

    func willSpawn(_ node: String) {
        if unfollowed[node] != nil { forget(node) }
    }

    /// Closes the files of a node that has no process. From now on, all that they hold is on the disk.
    package func forget(_ node: String) {
        files = files.filter { $0.value.writers != [node] }
        newFiles = newFiles.filter { $0.value.writers != [node] }
        (unfollowed[node], outsiders[node]) = (nil, nil)
    }

    /// Stops counting a finished job among the writers, so that a file which it has prepared for a node can lose that
    /// node's changes. Write the job's own changes back first.
    package func release(job: String) {
        forget(job)
        for file in files.values { file.writers.remove(job) }
    }

    private func follow(_ node: String, _ step: () throws(SystemCallError) -> Void) {
        do {
            try step()
        } catch  where [ENOENT, ENOTDIR, ESRCH, EFAULT, ELOOP, ENAMETOOLONG].contains(error.code) {
            // The caller has exited, or its call will fail for the same reason.
        } catch {
            loseTrack(of: node, because: "\(error)")
        }
    }

    private func synchronise(_ path: String, for node: String) throws(SystemCallError) {
        let info = try FileInfo(at: path, followingLinks: true)
        if let file = files[info.identity] { return try file.synchronise() }
        guard info.kind == .regular, outsiders[node, default: []].count < Self.maxOutsiders,
            case let name = try Directory.linkTarget(path), !name.isBelow(root)
        else { return }
        outsiders[node, default: []].insert(name)
    }

    private func open(_ path: String, for node: String, isSynchronous: Bool) throws(SystemCallError) {
        let path = Directory.resolved(path)
        guard isVolatile(path) else { return }
        var new = newFiles[path] ?? NewFile()
        new.writers.insert(node)
        new.openCount += 1
        try watchCloses(at: File.split(path).folder)
        if isSynchronous { new.isSynchronous = true }
        guard let info = try FileInfo.ifExists(at: path) else {
            guard newFiles.count < Self.maxFiles else { return loseTrack(of: node, because: "it opens too many files") }
            return newFiles[path] = new
        }
        try add(path, info, new, isEmptyOnDisk: false)
    }

    private func isVolatile(_ path: String) -> Bool { path.isBelow(root) && layout.isData(path) }

    /// Names a file by its path from the cluster's directory, unless it lies in a copy's own temporary folder.
    private func displayName(of path: String) -> String {
        let tops = [path, layout.directory].map { $0.dropFirst(root.count).split(separator: "/").first }
        return path.isBelow(layout.directory) || tops[0] == tops[1] ? layout.name(of: path) : path
    }

    private func watchCloses(at path: String) throws(SystemCallError) {
        if closes == nil { closes = try FileWatch() }
        try closes?.addCloses(at: path)
    }

    /// Finds the files that were created or closed since the last call.
    private func catchUp() throws(SystemCallError) {
        let closed = try closes?.closedFiles() ?? []
        try findNewFiles()
        // A file that has lost its name meanwhile goes uncounted.
        for info in closed.compactMap({ try? FileInfo(at: $0, followingLinks: true) }) {
            files[info.identity]?.openCount -= 1
        }
    }

    private func findNewFiles() throws(SystemCallError) {
        for (path, new) in newFiles {
            guard let info = try FileInfo.ifExists(at: path) else { continue }
            newFiles[path] = nil
            // The node's call may have failed, and an older file may have got the name.
            let isNew = info.modifiedMilliseconds >= new.since.milliseconds - WrittenFile.clockGrainMilliseconds
            do {
                try add(path, info, new, isEmptyOnDisk: isNew)
            } catch {
                // The caller's own call still has to be noted, even if this file has just been deleted.
                for node in new.writers where error.code != ENOENT { loseTrack(of: node, because: "\(error)") }
            }
        }
    }

    private func add(_ path: String, _ info: FileInfo, _ new: NewFile, isEmptyOnDisk: Bool) throws(SystemCallError) {
        guard info.kind == .regular else { return }
        if files[info.identity] == nil {
            if files.count >= sweepCount { try closeDeletedFiles() }
            guard files.count < Self.maxFiles, files.values.reduce(0, { $0 + $1.memoryBytes }) < Self.maxMemoryBytes
            else { return new.writers.forEach { loseTrack(of: $0, because: "the nodes write too many files") } }
            let file = try WrittenFile(at: path)
            try watchCloses(at: path)
            if !isEmptyOnDisk { try file.synchronise() }
            files[info.identity] = file
            if !timer.isSet { timer.set(after: Self.writeBackInterval) }
        }
        files[info.identity]?.writers.formUnion(new.writers)
        files[info.identity]?.openCount += new.openCount
        if new.isSynchronous { files[info.identity]?.isSynchronous = true }
    }

    private func closeDeletedFiles() throws(SystemCallError) {
        for (identity, file) in files where try file.info().isDeleted { files[identity] = nil }
        sweepCount = min(2 * files.count + 64, Self.maxFiles)
    }

    private func writeBackOldChanges() {
        DaemonLog.noting {
            try catchUp()
            try closeDeletedFiles()
        }
        let oldest = Timestamp.now().milliseconds - Int64(WrittenFile.writeBackAge / .milliseconds(1))
        newFiles = newFiles.filter { $0.value.since.milliseconds > oldest }
        for file in files.values {
            do {
                try file.writeBackIfDue(at: loop.now)
            } catch {
                for node in file.writers { loseTrack(of: node, because: "\(error)") }
            }
        }
        timer.set(after: Self.writeBackInterval)
    }

    // MARK: Losing

    /// Returns whether the file of a node's call has an unsynchronised append that crosses a sector boundary.
    package func hasAppendAcrossSectors(at call: FileCall, of node: String) -> Bool {
        var crosses = false
        follow(node) { () throws(SystemCallError) in
            try findNewFiles()
            let info = try FileInfo(at: Directory.path(of: call.file, in: layout.nodePath(node)))
            crosses = try files[info.identity]?.hasAppendAcrossSectors() == true
        }
        return crosses
    }

    /// Takes from a node's files what was not synchronised. The node may have no process.
    package func lose(changesOf node: String, tear: FileTear, into result: inout PowerCutResult)
        throws(SystemCallError)
    {
        defer { forget(node) }
        hasStarted(node)
        try catchUp()
        try closeDeletedFiles()
        if let reason = unfollowed[node] {
            return result.notes.append("the files of \(node) keep everything: \(reason)")
        }
        let own = try files.values.filter { $0.writers.contains(node) }.map { file throws(SystemCallError) in
            (path: try file.path(), file: file)
        }
        for (path, file) in own.sorted(on: \.path) where isVolatile(path) {
            let name = displayName(of: path)
            var reason = file.writers.count > 1 ? "several nodes write to it" : nil
            do {
                if reason == nil, try file.mayHaveForeignChanges() {
                    reason = "a program other than \(node) has opened it for writing"
                }
                if reason == nil, let loss = try file.loseChanges(of: node, named: name, tear: tear) {
                    result.losses.append(loss)
                }
            } catch  where error.isPermissionDenied {
                reason = "it is read-only"
            } catch {
                throw error.about(name)
            }
            if file.isTooLarge { reason = "it has more than \(ReadableText.byteCount(FileImage.maxBytes)) of data" }
            if let note = reason.map({ "\(name) keeps everything: \($0)" }), !result.notes.contains(note) {
                result.notes.append(note)
            }
        }
        result.notes += outsiders[node, default: []].sorted().map {
            "\($0) keeps everything: it lies outside the cluster's directory"
        }
    }
}
