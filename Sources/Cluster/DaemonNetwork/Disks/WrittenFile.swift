import Basics
import ControlAPI
import Posix
import Supervision

/// A file that nodes have opened for writing, and what the disk has of it.
///
/// The file stays open here. So it can be found after a rename, and no other file gets the number of its inode.
///
/// The daemon learns of a call before the kernel runs it, and never learns when it returns. So a sync by one thread may
/// copy the file while the call of another thread has had no effect yet. Such a call stays in ``runningCalls``, and is
/// noted again after the sync.
final class WrittenFile {
    /// A call whose effect on the disk depends on more than the file's content.
    private enum RunningCall {
        case durableWrite(InterceptedCall.DurableWrite)
        case truncation(to: Int)
    }

    /// Linux writes changed pages to the disk when they are so old (`vm.dirty_expire_centisecs`).
    static let writeBackAge: Duration = .seconds(30)
    /// The times of files come from a clock that may lag by so much.
    static let clockGrainMilliseconds: Int64 = 20
    private static let maxQuoteBytes = 48

    private let file: FileDescriptor
    var writers: Set<NodeName> = []
    /// Whether the file was opened for synchronous writes, and these are not intercepted. A power cut then takes nothing.
    var hasUnseenDurableWrites = false
    /// Whether the file was opened for other than synchronous writes.
    var hasCachedWrites = false
    /// The number of times that nodes have opened the file for writing, minus the closes by any writer.
    var openCount = 0
    /// The size that a node has last given to the file without writing.
    private var presetSize = 0
    /// The least size to which a node has truncated the file since its last sync.
    private var truncatedSize: Int?
    private var durableWrites = DurableWrites()
    /// The calls that may not have returned yet, by their threads.
    private var runningCalls: [Int32: RunningCall] = [:]
    /// The file when the node was ready for the first time, or has opened it since; nil if the node has created it since.
    private var initial: FileInfo?
    /// Nil if the file is too large.
    private var durable: FileImage? = FileImage()
    private var syncedAt = Timestamp.now()
    private var dirtySince: Instant?

    /// Opens a file whose content is not yet on the disk.
    init(at path: String) throws(SystemCallError) {
        file = try File.open(path, .reading)
        file.disableReadahead()
    }

    var memoryBytes: Int { durable?.memoryBytes ?? 0 }
    var isTooLarge: Bool { durable == nil }
    private var link: String { "/proc/self/fd/\(file.rawValue)" }

    func info() throws(SystemCallError) -> FileInfo { try FileInfo(of: file, path: link) }

    func path() throws(SystemCallError) -> String { try Directory.linkTarget(link) }

    /// Counts the present content as being on the disk.
    func synchronise() throws(SystemCallError) {
        (syncedAt, dirtySince) = (.now(), nil)
        truncatedSize = nil
        durableWrites.clear()
        // Check the threads first: a call that returns after this check may still be missing from the image.
        runningCalls = runningCalls.filter { Self.mayBeInFileCall($0.key) }
        if !hasUnseenDurableWrites, !isTooLarge { durable = try image() }
        for (thread, call) in runningCalls {
            switch call {
            case .durableWrite(let write): durableWrites.add(write, in: thread)
            case .truncation(let bytes): truncatedSize = min(bytes, truncatedSize ?? bytes)
            }
        }
    }

    /// Returns false if the thread has exited, or evidently waits for something else.
    static func mayBeInFileCall(_ thread: Int32) -> Bool {
        switch ThreadState(of: thread) {
        case nil, .awaitsNetwork, .awaitsChild, .awaitsLock: false
        case .runnable, .stopped, .held, .asleep: true
        }
    }

    /// Notes that the latest call of a thread has returned.
    func callHasReturned(in thread: Int32) throws(SystemCallError) {
        guard case .durableWrite(let write) = runningCalls.removeValue(forKey: thread) else { return }
        guard !write.hasFixedOffset, write.offset >= write.file.sizeInBytes, !isTooLarge else { return }
        // Another thread may have appended first, so the write may lie anywhere up to the present end of the file.
        durableWrites.add(from: write.offset, to: Int(try info().sizeInBytes))
    }

    /// Makes ``hasChanged()`` count from now on.
    func markUnchanged() throws(SystemCallError) { initial = try info() }

    func hasChanged() throws(SystemCallError) -> Bool { try info() != initial }

    /// Notes a call that is about to give the file a size without writing.
    func willResize(to bytes: Int, mayShrink: Bool, in thread: Int32) throws(SystemCallError) {
        presetSize = mayShrink ? bytes : max(bytes, presetSize)
        guard mayShrink, bytes < (try info().sizeInBytes) else { return }
        // The content of the durable writes is read from the file at the cut, and would be gone by then.
        if !durableWrites.sectors.isEmpty {
            runningCalls = runningCalls.filter { !Self.isWrite($0.value, beyond: bytes) }
            try synchronise()
        }
        truncatedSize = min(bytes, truncatedSize ?? bytes)
        runningCalls[thread] = .truncation(to: bytes)
    }

    private static func isWrite(_ call: RunningCall, beyond size: Int) -> Bool {
        guard case .durableWrite(let write) = call else { return false }
        return write.bytes > size - write.offset
    }

    /// Notes a write that is on the disk when it returns. It also brings the file's earlier resizing to the disk.
    func willWrite(_ write: InterceptedCall.DurableWrite, in thread: Int32) {
        if let size = truncatedSize.take(), size < durable?.size ?? 0 { durable?.resize(to: size) }
        if case let size = min(presetSize, Int(write.file.sizeInBytes)), size > durable?.size ?? size {
            durable?.resize(to: size)
        }
        if isTooLarge { return }
        durableWrites.add(write, in: thread)
        runningCalls[thread] = .durableWrite(write)
    }

    /// Synchronises the file if it has had unsynchronised changes for as long as a kernel allows.
    func writeBackIfDue(at now: Instant) throws(SystemCallError) {
        guard try info().modifiedMilliseconds >= syncedAt.milliseconds - Self.clockGrainMilliseconds else { return }
        let since = dirtySince ?? now
        if now - since >= Self.writeBackAge { try synchronise() } else { dirtySince = since }
    }

    /// Returns whether the file has changes, and has had a writer that is no node, whose syncs may have gone unseen. The
    /// nodes that write it must have exited.
    func mayHaveForeignChanges() throws(SystemCallError) -> Bool {
        guard openCount < 0 || file.hasWriters, let (disk, current) = try images() else { return false }
        return current.difference(from: disk) != nil
    }

    /// Restores the last synchronised content and returns the loss, or nil. All writers must have exited.
    func loseChanges(of node: NodeName, named name: String, tear: FileTear) throws(SystemCallError) -> FileLoss? {
        guard let (disk, current) = try images() else { return nil }
        let torn = wasSized(from: disk.size, to: current.size) ? nil : current.torn(since: disk, by: tear)
        // After a truncation the new data lies in other blocks than the old, so the two cannot mix.
        let isInPlace = truncatedSize == nil && current.size >= disk.size && !current.isAppended(to: disk)
        let mixture = isInPlace ? tear.pattern.map { current.mixed(with: disk, keeping: $0) } : nil
        let left = torn ?? mixture?.image ?? disk
        guard let lost = current.difference(from: left) else { return nil }
        try left.write(to: try File.open(link, .reopening), over: current)
        let first = current.bytes(at: lost.offset, count: min(lost.bytes, Self.maxQuoteBytes))
        let isText = !first.isEmpty && first.allSatisfy { (0x20...0x7E).contains($0) || "\r\n\t".utf8.contains($0) }
        let text = isText ? String(decoding: first, as: UTF8.self) : nil
        var loss = FileLoss(
            node: node,
            file: name,
            offset: lost.offset,
            bytes: lost.bytes,
            isTorn: torn != nil,
            text: text
        )
        loss.isTruncation = lost.offset >= current.size
        if let sectors = mixture?.sectors, sectors.kept > 0 { loss.sectors = sectors }
        return loss
    }

    /// Returns whether the file has an unsynchronised append that crosses a sector boundary.
    func hasAppendAcrossSectors() throws(SystemCallError) -> Bool {
        guard !hasUnseenDurableWrites, let durable else { return false }
        let (old, new) = (max(durable.size, durableWrites.end), Int(try info().sizeInBytes))
        return FileTear.boundaries(from: old, to: new) != nil && !wasSized(from: old, to: new)
    }

    /// Returns whether one call, or one write beyond its end, has extended the file. Such a file cannot be torn, because it
    /// never had a size in between.
    private func wasSized(from oldSize: Int, to newSize: Int) -> Bool {
        presetSize > oldSize || file.hasHole(in: oldSize..<max(oldSize, newSize))
    }

    /// Returns what the disk has for certain, and what the file holds now; nil if one of them is unknown.
    private func images() throws(SystemCallError) -> (disk: FileImage, current: FileImage)? {
        guard !hasUnseenDurableWrites, let durable else { return nil }
        // The writers have exited, so all of their calls have ended.
        for thread in runningCalls.keys { try callHasReturned(in: thread) }
        guard let current = try image() else {
            self.durable = nil
            return nil
        }
        let end = min(durableWrites.end, current.size)
        return (durable.overwritten(by: current, in: durableWrites.sectors, growingTo: end), current)
    }

    private func image() throws(SystemCallError) -> FileImage? {
        try FileImage(of: file, size: Int(try info().sizeInBytes))
    }
}
