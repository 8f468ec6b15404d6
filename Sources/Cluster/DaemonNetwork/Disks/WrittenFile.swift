import Basics
import ControlAPI
import Posix

/// A file that nodes have opened for writing, and what the disk has of it.
///
/// The file stays open here. So it can be found after a rename, and no other file gets the number of its inode.
final class WrittenFile {
    /// Linux writes changed pages to the disk when they are so old (`vm.dirty_expire_centisecs`).
    static let writeBackAge: Duration = .seconds(30)
    /// The times of files come from a clock that may lag by so much.
    static let clockGrainMilliseconds: Int64 = 20
    private static let maxQuoteBytes = 48

    private let file: FileDescriptor
    var writers: Set<String> = []
    /// Whether any writer has opened the file for synchronous writes. A power cut then takes nothing from it.
    var isSynchronous = false
    /// The number of times that nodes have opened the file for writing, minus the closes by any writer.
    var openCount = 0
    /// The size that a node has last given to the file without writing.
    var presetSize = 0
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
        if !isSynchronous, !isTooLarge { durable = try image() }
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
        guard !isSynchronous, let durable, openCount < 0 || file.hasWriters else { return false }
        return try image()?.difference(from: durable) != nil
    }

    /// Restores the last synchronised content and returns the loss, or nil. All writers must have exited.
    func loseChanges(of node: String, named name: String, tear: FileTear) throws(SystemCallError) -> FileLoss? {
        guard !isSynchronous, let durable else { return nil }
        guard let current = try image() else {
            self.durable = nil
            return nil
        }
        let torn = wasSized(from: durable.size, to: current.size) ? nil : current.torn(since: durable, by: tear)
        guard let lost = current.difference(from: torn ?? durable) else { return nil }
        try (torn ?? durable).write(to: try File.open(link, .reopening), over: current)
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
        return loss
    }

    /// Returns whether the file has an unsynchronised append that crosses a sector boundary.
    func hasAppendAcrossSectors() throws(SystemCallError) -> Bool {
        guard !isSynchronous, let durable else { return false }
        let size = Int(try info().sizeInBytes)
        return FileTear.boundaries(from: durable.size, to: size) != nil && !wasSized(from: durable.size, to: size)
    }

    /// Returns whether one call, or one write beyond its end, has extended the file. Such a file cannot be torn, because it
    /// never had a size in between.
    private func wasSized(from oldSize: Int, to newSize: Int) -> Bool {
        presetSize > oldSize || file.hasHole(in: oldSize..<max(oldSize, newSize))
    }

    private func image() throws(SystemCallError) -> FileImage? {
        try FileImage(of: file, size: Int(try info().sizeInBytes))
    }
}
