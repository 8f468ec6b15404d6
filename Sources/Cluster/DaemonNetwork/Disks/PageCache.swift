import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Glibc
import Posix
import Supervision

/// Knows what the nodes have written but not synchronised, by their suspended calls on files.
///
/// A wrong loss would accuse a right program. So a file that cannot be followed keeps everything, and the result of the cut
/// says so.
package final class PageCache {
    /// A file that a node has asked to create. It has no inode until the kernel has run the suspended call.
    private struct NewFile {
        var writers: Set<NodeName> = []
        var hasDurableWrites = false
        var hasCachedWrites = false
        var openCount = 0
        let since = Timestamp.now()
    }

    private static let maxFiles = 4_096
    private static let maxMemoryBytes = 1 << 30
    private static let maxExemptions = 5
    private static let reasonForOutside = "it lies outside the cluster's directory"
    /// These folders hold no files of a disk.
    private static let systemFolders = ["/dev", "/proc", "/sys"]
    private static let writeBackInterval: Duration = .seconds(5)

    private let layout: Layout
    /// Only files below this folder lose data.
    private let root: String
    private let loop: EventLoop
    private var files: [FileInfo.Identity: WrittenFile] = [:]
    private var newFiles: [String: NewFile] = [:]
    /// The file that each thread has resized or written synchronously in its latest call.
    private var filesOfRunningCalls: [Int32: FileInfo.Identity] = [:]
    /// The number of files at which the deleted ones are closed.
    private var sweepCount = 64
    /// The nodes whose files are not followed, with the reason.
    private var unfollowed: [NodeName: String] = [:]
    /// For each node, sentences about some files that seem to hold its data, although they are not followed.
    private var exemptions: [NodeName: Set<String>] = [:]
    /// The files outside ``root`` that nodes have opened for writing, with their sizes when the workload began.
    private var outsideSizes: [String: Int64] = [:]
    /// The folder in which each node has made a file without a name (`O_TMPFILE`), until it synchronises that file.
    private var unnamedFiles: [NodeName: String] = [:]
    /// Whether the nodes' writes are intercepted, too.
    private var seesWrites = false
    /// Whether a node has opened a file for synchronous writes.
    private(set) var hasSynchronousFiles = false
    /// Reports the closes of all writers, which gives away those that are not intercepted.
    private var closes: FileNotifications?
    private var started: Set<NodeName> = []
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in writeBackOldChanges() }

    init(_ layout: Layout, within root: String, _ loop: EventLoop) {
        (self.layout, self.root, self.loop) = (layout, root, loop)
    }

    // MARK: Following

    /// Notes a call before the kernel carries it out.
    func notice(_ call: InterceptedCall, of node: NodeName) {
        follow(node) { () throws(SystemCallError) in
            // Names have to be resolved before the next call can change them.
            try catchUp()
            try callHasReturned(in: call.thread)
            switch try call.fileEffect() {
            case .sync(let path): try synchronise(path, for: node)
            case .syncAll: writeBack(node)
            case .syncMapped(let paths):
                // A mapping that cannot be traced to its file may be that of any.
                guard !paths.isEmpty, paths.allSatisfy({ (try? FileInfo(at: $0)) != nil }) else {
                    return writeBack(node)
                }
                for path in paths { try synchronise(path, for: node) }
            case .open(let path, let isSynchronous, let mayCreate, let truncates):
                // If an open without O_CREAT fails, whoever creates the file later is not this node.
                if !mayCreate, try FileInfo.ifExists(at: Directory.resolved(path)) == nil { return }
                try open(path, for: node, isSynchronous: isSynchronous)
                if truncates {
                    try file(at: path, changedBy: call)?.willResize(to: 0, mayShrink: true, in: call.thread)
                }
            case .resize(let path, let bytes, let mayShrink):
                try file(at: path, changedBy: call)?.willResize(to: bytes, mayShrink: mayShrink, in: call.thread)
            case .write:
                guard let write = try call.durableWrite() else { return }
                filesOfRunningCalls[call.thread] = write.file.identity
                files[write.file.identity]?.willWrite(write, in: call.thread)
            case .link:
                guard let folder = unnamedFiles[node] else { return }
                exempt("a new file in \(displayName(of: folder))", of: node, because: "it was made with O_TMPFILE")
            case .asynchronous: loseTrack(of: node, because: "it uses asynchronous I/O, whose syncs cannot be seen")
            case .rename, .unlink, .makeFolder, nil: break
            }
        }
    }

    /// How the nodes have used their files so far.
    package var use: FileUse {
        // A file that cannot be inspected may have changed.
        let hasChanges = !unfollowed.isEmpty || files.values.contains { (try? $0.hasChanged()) != false }
        // Only growth counts, because a runtime may keep changing a file of statistics in /tmp, as Java's does.
        let grown = outsideSizes.filter { Self.size(at: $0) > $1 }.keys.sorted().prefix(Self.maxExemptions)
        return FileUse(
            hasChanges: hasChanges,
            hasSynchronousFiles: hasSynchronousFiles,
            notes: grown.map { "\($0) keeps everything: \(Self.reasonForOutside)" }
        )
    }

    private static func size(at path: String) -> Int64 { (try? FileInfo(at: path).sizeInBytes) ?? 0 }

    /// Notes a sync by a program that is no node.
    ///
    /// - Parameter path: nil for all files.
    package func synchronised(_ path: String?, among nodes: [NodeName]) {
        guard let path else { return nodes.forEach(writeBack) }
        do {
            try findNewFiles()
            try file(at: path)?.synchronise()
        } catch {
            // The sync may have concerned any file.
            nodes.forEach(writeBack)
        }
    }

    /// Counts all that a node has written as synchronised.
    func writeBack(_ node: NodeName) {
        follow(node) { () throws(SystemCallError) in
            try findNewFiles()
            for file in files.values where file.writers.contains(node) { try file.synchronise() }
        }
    }

    /// Writes back what a node has written at its first start. A start script rarely synchronises the configuration that
    /// it writes, and a real machine would have done so long before its power fails.
    package func hasStarted(_ node: NodeName) {
        guard started.insert(node).inserted else { return }
        for path in outsideSizes.keys { outsideSizes[path] = Self.size(at: path) }
        writeBack(node)
        follow(node) { () throws(SystemCallError) in
            for file in files.values where file.writers.contains(node) { try file.markUnchanged() }
        }
    }

    /// Stops tracking the node's writes. A power cut then takes nothing from it, until it restarts.
    func loseTrack(of node: NodeName, because reason: String) { unfollowed[node] = unfollowed[node] ?? reason }

    func willSpawn(_ node: NodeName, interceptingWrites: Bool) {
        seesWrites = interceptingWrites
        if unfollowed[node] != nil { forget(node) }
    }

    /// Closes the files of a node that has no process. From now on, all that they hold is on the disk.
    package func forget(_ node: NodeName) {
        files = files.filter { $0.value.writers != [node] }
        newFiles = newFiles.filter { $0.value.writers != [node] }
        unfollowed[node] = nil
        exemptions[node] = nil
        unnamedFiles[node] = nil
    }

    /// Stops counting a finished job among the writers, so that a file which it has prepared for a node can lose that
    /// node's changes. Write the job's own changes back first.
    package func release(job: NodeName) {
        forget(job)
        for file in files.values { file.writers.remove(job) }
    }

    private func follow(_ node: NodeName, _ step: () throws(SystemCallError) -> Void) {
        do {
            try step()
        } catch  where [ENOENT, ENOTDIR, ESRCH, EFAULT, ELOOP, ENAMETOOLONG].contains(error.code) {
            // The caller has exited, or its call will fail for the same reason.
        } catch {
            loseTrack(of: node, because: "\(error)")
        }
    }

    private func file(at path: String) throws(SystemCallError) -> WrittenFile? {
        try FileInfo.ifExists(at: path, followingLinks: true).flatMap { files[$0.identity] }
    }

    /// Returns the file at a path, and remembers it until the call has returned.
    private func file(at path: String, changedBy call: InterceptedCall) throws(SystemCallError) -> WrittenFile? {
        guard let identity = try FileInfo.ifExists(at: path, followingLinks: true)?.identity else { return nil }
        filesOfRunningCalls[call.thread] = identity
        return files[identity]
    }

    private func callHasReturned(in thread: Int32) throws(SystemCallError) {
        guard let identity = filesOfRunningCalls.removeValue(forKey: thread) else { return }
        try files[identity]?.callHasReturned(in: thread)
    }

    private func exempt(_ name: String, of node: NodeName, because reason: String) {
        guard exemptions[node, default: []].count < Self.maxExemptions else { return }
        exemptions[node, default: []].insert("\(name) keeps everything: \(reason)")
    }

    private func synchronise(_ path: String, for node: NodeName) throws(SystemCallError) {
        let info = try FileInfo(at: path, followingLinks: true)
        if let file = files[info.identity] { return try file.synchronise() }
        if info.isDeleted { return unnamedFiles[node] = nil }
        guard info.kind == .regular, case let name = Directory.resolved(path), !name.isBelow(root) else { return }
        exempt(name, of: node, because: Self.reasonForOutside)
    }

    private func open(_ given: String, for node: NodeName, isSynchronous: Bool) throws(SystemCallError) {
        let path = Directory.resolved(given)
        // A program that opens /dev/stdout reaches its log too, but does not keep its data there.
        if layout.isNodeLog(path), layout.isNodeLog(File.normalised(given)) {
            exempt(displayName(of: path), of: node, because: "the supervisor writes the node's output to that file")
        }
        if !path.isBelow(root), !Self.systemFolders.contains(where: path.isBelow), outsideSizes.count < Self.maxFiles {
            outsideSizes[path] = outsideSizes[path] ?? Self.size(at: path)
        }
        guard isVolatile(path) else { return }
        var new = newFiles[path] ?? NewFile()
        new.writers.insert(node)
        new.openCount += 1
        try watchCloses(at: File.split(path).folder)
        if isSynchronous { new.hasDurableWrites = true } else { new.hasCachedWrites = true }
        if isSynchronous { hasSynchronousFiles = true }
        guard let info = try FileInfo.ifExists(at: path) else {
            guard newFiles.count < Self.maxFiles else { return loseTrack(of: node, because: "it opens too many files") }
            return newFiles[path] = new
        }
        // A folder can be opened for writing only with O_TMPFILE.
        if info.kind == .folder { unnamedFiles[node] = path }
        try add(path, info, new, isEmptyOnDisk: false)
    }

    private func isVolatile(_ path: String) -> Bool { path.isBelow(root) && layout.isData(path) }

    /// Names a file by its path from the cluster's directory, unless it lies in a copy's own temporary folder.
    private func displayName(of path: String) -> String {
        let tops = [path, layout.directory].map { $0.dropFirst(root.count).split(separator: "/").first }
        return path.isBelow(layout.directory) || tops[0] == tops[1] ? layout.name(of: path) : path
    }

    private func watchCloses(at path: String) throws(SystemCallError) {
        if closes == nil { closes = try FileNotifications() }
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
            if !isEmptyOnDisk {
                try file.synchronise()
                try file.markUnchanged()
            }
            files[info.identity] = file
            if !timer.isSet { timer.set(after: Self.writeBackInterval) }
        }
        files[info.identity]?.writers.formUnion(new.writers)
        files[info.identity]?.openCount += new.openCount
        if new.hasDurableWrites, !seesWrites { files[info.identity]?.hasUnseenDurableWrites = true }
        if new.hasCachedWrites { files[info.identity]?.hasCachedWrites = true }
    }

    private func closeDeletedFiles() throws(SystemCallError) {
        for (identity, file) in files where try file.info().isDeleted { files[identity] = nil }
        sweepCount = min(2 * files.count + 64, Self.maxFiles)
    }

    private func writeBackOldChanges() {
        DaemonLog.noting {
            try catchUp()
            try closeDeletedFiles()
            for thread in filesOfRunningCalls.keys where !WrittenFile.mayBeInFileCall(thread) {
                try callHasReturned(in: thread)
            }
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
    package func hasAppendAcrossSectors(at call: FileCall, of node: NodeName) -> Bool {
        var crosses = false
        follow(node) { () throws(SystemCallError) in
            try findNewFiles()
            let info = try FileInfo(at: Directory.path(of: call.file, in: layout.nodePath(node)))
            crosses = try files[info.identity]?.hasAppendAcrossSectors() == true
        }
        return crosses
    }

    /// Takes from a node's files what was not synchronised. The node may have no process.
    package func lose(changesOf node: NodeName, tear: FileTear, into result: inout PowerCutResult)
        throws(SystemCallError)
    {
        defer { forget(node) }
        hasStarted(node)
        try catchUp()
        try closeDeletedFiles()
        if let reason = unfollowed[node] {
            return result.notes.append("the files of \(node: node) keep everything: \(reason)")
        }
        let own = try files.values.filter { $0.writers.contains(node) }.map { file throws(SystemCallError) in
            (path: try file.path(), file: file)
        }
        for (path, file) in own.sorted(on: \.path) where isVolatile(path) {
            let name = displayName(of: path)
            guard try file.hasChanged() || file.writers.count == 1,
                let reason = try loseChanges(in: file, named: name, of: node, tear: tear, into: &result)
            else { continue }
            let note: Sentence = "\(name) keeps everything: \(reason)"
            if !result.notes.contains(note) { result.notes.append(note) }
        }
        result.notes += exemptions[node, default: []].sorted().map { Sentence($0) }
    }

    /// Takes the unsynchronised changes from a file. Returns the reason if it may have some that cannot be taken.
    private func loseChanges(
        in file: WrittenFile,
        named name: String,
        of node: NodeName,
        tear: FileTear,
        into result: inout PowerCutResult
    ) throws(SystemCallError) -> Sentence? {
        if file.writers.count > 1 { return "several nodes write to it" }
        do {
            if try file.mayHaveForeignChanges() {
                return "a program other than \(node: node) has opened it for writing"
            }
            if let loss = try file.loseChanges(of: node, named: name, tear: tear) { result.losses.append(loss) }
            guard try file.hasChanged() else { return nil }
        } catch  where error.isPermissionDenied {
            return "it is read-only"
        } catch {
            throw error.about(name)
        }
        if file.isTooLarge { return "it has more than \(FileImage.maxBytes >> 20) MiB of data" }
        return file.hasUnseenDurableWrites && file.hasCachedWrites
            ? "only some of its descriptors are synchronous, and it is unknown which changes went through those" : nil
    }
}
