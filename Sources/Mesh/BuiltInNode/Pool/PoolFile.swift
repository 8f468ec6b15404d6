import Glibc
import Gossip
import Posix

// The pool on disk. PoolLoader opens it at the start, and hands the worker a PoolFile.
//
//     PoolFile      appends transactions, synchronises them, and reads them back
//     PoolCopy      its unnamed second copy, which survives whatever people do to the file
//     PoolFolder    keeps other nodes out, and puts the pool back after somebody has changed the file
//     PoolDownload  sends the file to a client
//     PoolLoader    reads the file into the node, and repairs an end that a crash has torn
//     PoolLines     the loader's fast path, for a file with one transaction per line
//     PoolRewrite   its slow path, which converts JSON in any other layout

/// `transactions.json`: a JSON array with one transaction per line, which any JSON tool can read at any time.
///
/// ```
/// [
/// {"fromAddress":null,…},
/// {"fromAddress":null,…}
/// ]
/// ```
///
/// Each turn appends its transactions in one write, which overwrites the closing bracket. If the process is killed
/// during the write, the file has complete lines and at most one torn line at the end, which was never acknowledged.
struct PoolFile: ~Copyable {
    /// When the transactions reach the disk. In both cases they do before they are acknowledged.
    enum Durability: Sendable {
        /// Peers and readers get a transaction first. A peer synchronises it a moment later.
        case normal
        /// Every node synchronises a transaction before anybody else learns of it.
        case strict
    }

    /// A synchronisation on the other thread.
    private struct Running {
        /// The offset up to which it covers the file.
        let end: Int64
        let includesFolder: Bool
    }

    private var file: FileDescriptor
    /// Holds the bytes up to ``synchronisedEnd``.
    private var copy = PoolCopy()
    /// The file's metadata after this node's latest write; nil if another program seems to have written at the same time.
    private var written: FileInfo?
    /// Offset after the last synchronised transaction; 0 in an empty pool.
    private var synchronisedEnd: Int64
    /// Bytes written after ``synchronisedEnd``, kept until they are on disk. After a failed synchronisation the kernel
    /// may drop the pages and report success the next time, so the bytes have to be written again from this copy.
    private var recent: [UInt8] = []
    /// Nil until the first synchronisation, so that a node without transactions has no second thread.
    private(set) var synchroniser: FileSynchroniser?
    private var running: Running?
    /// Whether this process has synchronised the file together with its folder. The files of a new node may not be on
    /// the disk yet, and neither may the last transactions of a process that was killed.
    private var hasSynchronisedFolder = false
    /// Whether a synchronisation has failed and ``recent`` has yet to be written again.
    private var hasLostPages = false
    /// Why the file refuses appends; nil if it accepts them. ``recover()`` resets it.
    private(set) var failure: SystemCallError?
    /// The size up to which transactions are appended. It leaves room for the trial write of ``recover()``.
    var capacityInBytes = maxFileBytes - Int64(2 * trialBytes)
    /// Whether an append was refused because of ``capacityInBytes``. The file then refuses all further ones.
    private(set) var isFull = false

    /// - Parameter end: the offset after the last transaction, or 0 in an empty pool.
    init(opened file: consuming FileDescriptor, end: Int64) {
        self.file = file
        synchronisedEnd = end
        noteOwnWrite()
    }

    /// The offset of the next separator: after the last transaction, or 0 in an empty pool.
    var end: Int64 { synchronisedEnd + Int64(recent.count) }

    /// The bytes that close the array.
    private var ending: [UInt8] { end == 0 ? Self.emptyArray : Self.closing }

    /// Appends the batch's new transactions: all of them, or none if the call throws.
    ///
    /// - Returns: the location of each transaction, in order.
    /// - Throws: the error of the write. After a failure every call throws until ``recover()`` succeeds.
    mutating func append(_ batch: borrowing TransactionBatch, _ durability: Durability) throws(SystemCallError)
        -> [TextLocation]
    {
        if let failure { throw failure }
        let start = end
        var locations: [TextLocation] = []
        locations.reserveCapacity(batch.newCount)
        for item in batch.items {
            guard case .new(_, let text) = item.outcome else { continue }
            // Append the separator byte by byte, because appending an array of two takes several times as long.
            recent.append(UInt8(ascii: end == 0 ? "[" : ","))
            recent.append(UInt8(ascii: "\n"))
            locations.append(TextLocation(offset: end, count: Int32(text.count)))
            recent.append(contentsOf: batch.bytes[text])
        }
        guard !locations.isEmpty else { return [] }
        guard end <= capacityInBytes else {
            recent.removeSubrange(Int(start - synchronisedEnd)...)
            isFull = true
            failure = Self.fullError
            throw Self.fullError
        }
        do throws(SystemCallError) {
            try writeRecent(from: start)
            if recent.count >= Self.maxRecentBytes { try finishRunning() }
            if durability == .strict || recent.count >= Self.maxRecentBytes { try flushToDisk() }
        } catch {
            recent.removeSubrange(Int(start - synchronisedEnd)...)
            failed(error)
            throw error
        }
        return locations
    }

    /// Writes ``recent`` from an offset of the file on, followed by the end of the array, in one call.
    private mutating func writeRecent(from offset: Int64) throws(SystemCallError) {
        let index = Int(offset - synchronisedEnd)
        let ending = ending
        recent.append(contentsOf: ending)
        defer { recent.removeLast(ending.count) }
        try recent.withUnsafeBufferPointer { bytes throws(SystemCallError) in
            try file.writeAll(UnsafeRawBufferPointer(rebasing: UnsafeRawBufferPointer(bytes)[index...]), at: offset)
        }
        noteOwnWrite()
        if written?.sizeInBytes != end { written = nil }
    }

    /// Returns whether the transactions before an offset would survive a power cut.
    func isOnDisk(upTo offset: Int64) -> Bool { hasSynchronisedFolder && offset <= synchronisedEnd }

    /// Whether there are transactions that no finished synchronisation has covered.
    var hasUnsynchronisedBytes: Bool { !recent.isEmpty }

    /// Waits until every transaction is on the disk.
    ///
    /// - Parameter folder: the descriptor of the node's folder, if ``isOnDisk(upTo:)`` has to be true afterwards.
    mutating func synchronise(with folder: Int32? = nil) throws(SystemCallError) {
        let folder = hasSynchronisedFolder ? nil : folder
        guard !recent.isEmpty || folder != nil else { return }
        do throws(SystemCallError) {
            try flushToDisk(with: folder)
        } catch {
            failed(error)
            throw error
        }
    }

    /// Whether a burst has filled ``recent`` so far that ``beginSynchronisation(with:)`` should be called at once.
    ///
    /// Early synchronisations let ``recent`` reuse its memory. New pages for it would cost a tenth of the node's time.
    var isSynchronisationDue: Bool { recent.count >= Self.burstBytes && running == nil }

    /// Starts to write the transactions to the disk on another thread, unless that thread is busy. Call
    /// ``collectSynchronisation()`` when the ``synchroniser`` has a result.
    ///
    /// - Parameter folder: as for ``synchronise(with:)``.
    mutating func beginSynchronisation(with folder: Int32? = nil) throws(SystemCallError) {
        let folder = hasSynchronisedFolder ? nil : folder
        guard failure == nil, running == nil, !recent.isEmpty || folder != nil else { return }
        do throws(SystemCallError) {
            if synchroniser == nil { synchroniser = try FileSynchroniser() }
            try synchroniser?.begin(FileSynchroniser.Request(file, folder: folder))
            running = Running(end: end, includesFolder: folder != nil)
        } catch {
            // The system has no thread or descriptor left, so synchronise on this thread, although that blocks the node.
            try synchronise(with: folder)
        }
    }

    /// Takes the result of the other thread, if it has one.
    mutating func collectSynchronisation() throws(SystemCallError) {
        guard synchroniser?.isDone == true else { return }
        do throws(SystemCallError) {
            try finishRunning()
        } catch {
            if failure == nil { failed(error) }
            throw error
        }
    }

    /// Waits for the synchronisation on the other thread, if there is one.
    private mutating func finishRunning() throws(SystemCallError) {
        guard let finished = running.take() else { return }
        do throws(SystemCallError) {
            try synchroniser?.finish()
        } catch {
            hasLostPages = true
            throw error
        }
        // The kernel reports an error only once, perhaps to another call. After a failure, keep everything.
        if hasLostPages { return }
        if finished.includesFolder { hasSynchronisedFolder = true }
        synchronised(upTo: finished.end)
    }

    /// Brings every transaction to the disk, and rewrites those that a failed synchronisation may have lost.
    private mutating func flushToDisk(with folder: Int32? = nil) throws(SystemCallError) {
        try finishRunning()
        if hasLostPages {
            // Without truncating first, ext4 would reuse the same blocks and treat them as never written.
            try file.truncate(toBytes: max(synchronisedEnd, Int64(Self.opening.count)))
            try writeRecent(from: synchronisedEnd)
        }
        try synchroniseFile(with: folder)
        hasLostPages = false
        if folder != nil { hasSynchronisedFolder = true }
        synchronised(upTo: end)
    }

    private mutating func synchronised(upTo end: Int64) {
        let count = Int(end - synchronisedEnd)
        if count > 0, !hasBraceBeforeRecent { written = nil }
        copy.write(recent[..<count], at: synchronisedEnd)
        synchronisedEnd = end
        if count < recent.count {
            recent.removeFirst(count)
        } else {
            // Frees the memory of a burst, but keeps it under a steady load.
            recent.removeAll(keepingCapacity: count > recent.capacity / 4)
        }
    }

    private mutating func synchroniseFile(with folder: Int32? = nil) throws(SystemCallError) {
        do throws(SystemCallError) {
            try FileSynchroniser.Request(file, folder: folder).perform()
        } catch {
            hasLostPages = true
            throw error
        }
    }

    // MARK: Failures

    /// Refuses appends until ``recover()`` succeeds, and closes the array if possible.
    private mutating func failed(_ error: SystemCallError) {
        failure = error
        // If closing the array fails too, the next recovery or the next start closes it.
        try? closeArray()
    }

    /// Writes the end of the array after the last transaction, and removes any other bytes there.
    private mutating func closeArray() throws(SystemCallError) {
        defer { noteOwnWrite() }
        let size = try FileInfo(of: file, path: Self.name).sizeInBytes
        // After a recovery that ran out of space the file is too short. Leave the torn line: writing the bracket at
        // `end` would create a gap, which is worse.
        guard size >= end else { return }
        if size > end + Int64(ending.count) {
            // Truncate and synchronise first. A crash then leaves an array without its end, which the next start
            // repairs. In the opposite order, a crash could leave bytes after the end, which counts as damage.
            try file.truncate(toBytes: max(end, Int64(Self.opening.count)))
            do throws(SystemCallError) {
                try synchroniseFile()
            } catch {
                // Give up the safe order, since the disk is failing. Readers still find a complete file.
                try file.writeAll(ending, at: end)
                throw error
            }
        }
        try file.writeAll(ending, at: end)
    }

    /// Repairs the end of a file that a crash has torn. The repair needs no space unless the last block is full. If the
    /// repair fails, the file starts with a ``failure``.
    mutating func repairEnd() {
        do throws(SystemCallError) {
            try closeArray()
        } catch {
            failure = error
        }
    }

    /// Makes the file accept appends again after a failure. Synchronises everything, then writes and removes blanks to
    /// check that there is room for more.
    mutating func recover() throws(SystemCallError) {
        do throws(SystemCallError) {
            try flushToDisk()
            if isFull { throw Self.fullError }
            try closeArray()
            let bracket = end == 0 ? Self.opening + [UInt8(ascii: "]")] : Self.closing.dropLast()
            let blanks = Array(repeating: UInt8(ascii: " "), count: Self.trialBytes)
            try file.writeAll(bracket + blanks + [UInt8(ascii: "\n")], at: end)
            try synchroniseFile()
            try closeArray()
            failure = nil
        } catch {
            failed(error)
            throw error
        }
    }

    // MARK: Reading

    /// Reads any part of the file up to ``end``.
    func read(at offset: Int64, count: Int) throws(SystemCallError) -> [UInt8] {
        var failure: SystemCallError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { space, initialized in
            do throws(SystemCallError) {
                try fill(UnsafeMutableRawBufferPointer(space), from: offset)
                initialized = count
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        return bytes
    }

    /// Fills a buffer with bytes of the pool. Synchronised bytes come from the second copy if there is one, because
    /// another program may be editing the file. Newer bytes come from ``recent``, because the kernel may drop dirty
    /// pages after a failed fdatasync.
    private func fill(_ space: UnsafeMutableRawBufferPointer, from offset: Int64) throws(SystemCallError) {
        let stored = Int(min(Int64(space.count), max(0, synchronisedEnd - offset)))
        let older = UnsafeMutableRawBufferPointer(rebasing: space[..<stored])
        if try !copy.read(into: older, at: offset) { try file.readAll(into: older, at: offset) }
        guard stored < space.count else { return }
        let start = Int(offset + Int64(stored) - synchronisedEnd)
        let rest = start..<start + space.count - stored
        recent.withUnsafeBytes { recent in
            UnsafeMutableRawBufferPointer(rebasing: space[stored...])
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: recent[rest]))
        }
    }

    /// The size of the largest file that a node loads. With a larger one, the machine's memory might not suffice.
    static let maxFileBytes: Int64 = 8 << 30
    private static let fullError = SystemCallError(
        "write",
        "a pool of more than \(maxFileBytes >> 30) GiB",
        code: EFBIG
    )
    /// The number of unsynchronised bytes that starts a background synchronisation early.
    static let burstBytes = 1 << 20
    /// Once this many bytes wait for synchronisation, the file is synchronised at once.
    private static let maxRecentBytes = 4 << 20
    /// Size in bytes of the trial write. File systems allocate whole blocks, so the write has to be large enough to
    /// need a new one.
    private static let trialBytes = 16 * 1024

    static let name = "transactions.json"
    static let opening = Array("[\n".utf8)
    static let separator = Array(",\n".utf8)
    static let closing = Array("\n]\n".utf8)
    static let emptyArray = Array("[]\n".utf8)
}

/// Notices the changes of other programs, and survives them.
extension PoolFile {
    /// Bytes that are compared at a time.
    private static let comparedBytes: Int64 = 64 << 10

    /// Why there is no second copy; nil if there is one.
    var copyFailure: SystemCallError? { copy.failure }

    /// Begins the second copy in a folder, unless the open file has been changed already.
    mutating func makeCopy(in folder: String) {
        if isOpenFileAsWritten { copy = PoolCopy(ofFirst: synchronisedEnd, of: file, in: folder) }
    }

    /// Returns whether the path leads to this file, with the content that this node has written.
    mutating func isIntact(at path: String) throws(SystemCallError) -> Bool {
        guard let found = try FileInfo.ifExists(at: path, followingLinks: true) else { return false }
        if found == written { return true }
        guard try found.identity == FileInfo(of: file, path: path).identity else { return false }
        // `touch`, `chmod` and backup programs change only the metadata.
        guard copy.exists ? hasOwnContent(size: found.sizeInBytes) : isOpenFileAsWritten else { return false }
        written = found
        return true
    }

    /// Leaves the open file, and continues in a new one with the whole pool. The copy becomes that file, so the pool is
    /// safe at once, even on a full disk.
    mutating func move(to path: String) throws(SystemCallError) {
        let folder = File.split(path).folder
        if !copy.exists { makeCopy(in: folder) }
        try File.remove(path)
        try copy.name(path, endingWith: recent + ending, at: synchronisedEnd)
        // Some file systems have no permissions, and the pool matters more than they do.
        try? File.setMode(of: path, to: FileInfo(of: file, path: Self.name).mode & 0o666 | 0o600)
        let new = try File.open(path, .updating)
        try new.lockAsPool(path)
        // The other thread may still use the old file. Its result does not matter, since the new file has everything.
        if running.take() != nil { try? synchroniser?.finish() }
        file = new
        noteOwnWrite()
        makeCopy(in: folder)
        try flushToDisk()
    }

    /// Refuses appends until ``recover()`` succeeds, without a write to the file, which may be somebody else's now.
    mutating func refuse(because error: SystemCallError) { failure = error }

    private mutating func noteOwnWrite() { written = try? FileInfo(of: file, path: Self.name) }

    /// Whether the open file has the size and the time of this node's latest write, wherever it is now.
    private var isOpenFileAsWritten: Bool {
        guard let written, let found = try? FileInfo(of: file, path: Self.name) else { return false }
        return found.sizeInBytes == written.sizeInBytes && found.modifiedMilliseconds == written.modifiedMilliseconds
    }

    /// Whether the file still has a brace where this node wrote one. The check reads a single byte: the closing brace
    /// of the last transaction that was synced to disk. Before the first sync, it reads the opening brace of the first
    /// transaction instead.
    ///
    /// If somebody truncates the file between a check and the write that follows it, that write restores the size and
    /// leaves a hole. The metadata then show nothing.
    private var hasBraceBeforeRecent: Bool {
        let offset = max(synchronisedEnd - 1, Int64(Self.opening.count))
        return (try? file.read(offset..<offset + 1)) == [UInt8(ascii: synchronisedEnd == 0 ? "{" : "}")]
    }

    /// Returns whether the file has exactly the bytes that this node has written. Returns false after a read error too,
    /// because another program may be truncating the file during the comparison.
    private func hasOwnContent(size: Int64) -> Bool {
        let endings = [ending, ending.dropLast()]
        guard let ending = endings.first(where: { end + Int64($0.count) == size }) else { return false }
        for start in stride(from: 0, to: end, by: Int(Self.comparedBytes)) {
            let range = start..<min(end, start + Self.comparedBytes)
            guard (try? file.read(range) == read(at: start, count: range.count)) == true else { return false }
        }
        return (try? file.read(end..<size)) == ending
    }
}
