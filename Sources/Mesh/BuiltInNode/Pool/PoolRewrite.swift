import Gossip
import JSON
import Posix

/// Reads a pool in any layout, such as one that was edited or written by another program, and replaces it by one in the
/// layout of ``PoolFile``. Only a piece of either file is in memory at a time.
struct PoolRewrite {
    /// A larger file might not be rewritten before the supervisor gives up on the node's start.
    static let maxFileBytes: Int64 = 256 << 20
    private static let pieceBytes: Int64 = 256 << 10

    private let path: String
    private let info: FileInfo
    private var reader = JSONArrayReader()
    /// The offset in the new file behind its last transaction; 0 if there is none.
    private(set) var end: Int64 = 0
    /// How many transactions were left out, because an earlier one has their identity.
    private(set) var duplicateCount = 0

    init(path: String, info: FileInfo) {
        self.path = path
        self.info = info
    }

    /// Adds the transactions to the node, copies the original to `backup`, and replaces it.
    mutating func run(into node: inout GossipNode, backup: String) throws(WorkerFailure) {
        // If the path is a link, this replaces the file that it leads to, and keeps the link.
        let target = try WorkerFailure.accessingFolder(try Directory.canonicalPath(path))
        let original = try WorkerFailure.accessingFolder(try File.open(target, .reading))
        let (folder, name) = File.split(target)
        // The draft always has the same name, so that killed attempts leave only one such file.
        let draft = "\(folder)/.\(name).rewriting"
        _ = try writing(try File.remove(draft))
        var created = [draft]
        do throws(WorkerFailure) {
            try convert(original, to: try writing(try create(draft)), into: &node)
            let kept = try writing(try create(backup))
            created.append(backup)
            try writing(try copy(original, to: kept))
            try writing(try File.rename(draft, to: target))
        } catch {
            for leftover in created { _ = try writing(try File.remove(leftover)) }
            throw error
        }
        try writing(try File.open(folder, .folder).synchronise())
    }

    private mutating func convert(
        _ original: borrowing FileDescriptor,
        to draft: borrowing FileDescriptor,
        into node: inout GossipNode
    ) throws(WorkerFailure) {
        for range in pieces {
            let piece = try WorkerFailure.accessingFolder(try original.read(range))
            reader.append(piece, isLast: range.upperBound == info.sizeInBytes)
            let lines: [UInt8]
            do {
                lines = try restore(into: &node)
            } catch {
                throw .pool(error.description(in: path))
            }
            try writing(try draft.writeAll(lines))
        }
        try writing(try draft.writeAll(end == 0 ? PoolFile.emptyArray : PoolFile.closing))
        try writing(try draft.synchronise())
    }

    /// Adds the transactions that the reader has to the node, and returns their lines, without duplicates.
    private mutating func restore(into node: inout GossipNode) throws(JSONFileError) -> [UInt8] {
        var lines: [UInt8] = []
        while let text = try reader.next() {
            let separator = end == 0 ? PoolFile.opening : PoolFile.separator
            let location = TextLocation(offset: end + Int64(separator.count), count: Int32(text.count))
            do throws(Rejection) {
                let restored = try text.withUnsafeBufferPointer { text throws(Rejection) in
                    try node.restore(UnsafeRawBufferPointer(text), at: location)
                }
                guard restored.isNew else {
                    duplicateCount += 1
                    continue
                }
            } catch {
                throw reader.errorInElement(error.descriptionInPool)
            }
            lines += separator
            lines += text
            for index in lines.indices.suffix(text.count) where lines[index] == UInt8(ascii: "\n") {
                lines[index] = UInt8(ascii: " ")
            }
            end += Int64(separator.count + text.count)
        }
        return lines
    }

    private var pieces: [Range<Int64>] {
        let size = info.sizeInBytes
        return stride(from: 0, to: size, by: Int(Self.pieceBytes)).map { $0..<min(size, $0 + Self.pieceBytes) }
    }

    private func copy(_ original: borrowing FileDescriptor, to backup: borrowing FileDescriptor) throws(SystemCallError)
    {
        try backup.write(first: info.sizeInBytes, of: original)
        try backup.synchronise()
        try File.open(File.split(path).folder, .folder).synchronise()
    }

    private func create(_ path: String) throws(SystemCallError) -> FileDescriptor {
        try File.open(path, .creating, mode: info.mode & 0o666 | 0o600)
    }

    private func writing<Value: ~Copyable>(
        _ step: @autoclosure () throws(SystemCallError) -> Value
    ) throws(WorkerFailure) -> Value {
        do {
            return try step()
        } catch {
            let advice = error.isDiskFull ? "; make room on the disk, then start the node again" : ""
            throw .folder(
                "cannot rewrite \(path) with one transaction per line and keep the original beside it: \(error)\(advice)"
            )
        }
    }
}

extension Rejection {
    /// The description for a transaction in a file, where no message surrounds it.
    var descriptionInPool: String {
        if case .malformedMessage(let problem) = self { return problem }
        return self == .notAnObject ? "the transaction is not a JSON object" : description
    }
}
