import Gossip
import JSON
import Posix

/// A pool file that is ready for use.
struct LoadedPool: ~Copyable {
    var file: PoolFile
    /// The repair that the file needed, for the log; nil if there was none.
    var repair: PoolRepair?
}

/// A repair of a pool file.
enum PoolRepair: CustomStringConvertible {
    /// A crash had cut the last line short. The line was never acknowledged.
    case tornEnd(bytes: Int, backup: Result<String, SystemCallError>)
    /// The last line was complete, but the end of the array was missing or wrong.
    case wrongEnd
    /// The file was valid JSON in another layout, and was rewritten with one transaction per line.
    case relaidOut(transactions: Int, duplicates: Int, backup: String)

    var description: String {
        switch self {
        case .tornEnd(let bytes, .success(let backup)):
            "removed \(bytes) bytes of a torn last line, which are kept as \(backup)"
        case .tornEnd(let bytes, .failure(let error)):
            "removed \(bytes) bytes of a torn last line, which could not be kept: \(error)"
        case .wrongEnd:
            "rewrote the end of the array, which was cut short or edited"
        case .relaidOut(let transactions, 0, let backup):
            "rewrote \(transactions) transactions, one per line; the original file is kept as \(backup)"
        case .relaidOut(let transactions, let duplicates, let backup):
            "rewrote its transactions.json with one transaction per line. It kept \(transactions), "
                + "and left out \(duplicates) \(duplicates == 1 ? "duplicate" : "duplicates"). "
                + "Transactions with slightly different fractions also count as duplicates, "
                + "if those fractions round to the same 64-bit floating-point value. "
                + "The original file is kept as \(backup)"
        }
    }
}

/// Opens a pool file, reads every transaction into the node, and repairs the damage of a crash.
struct PoolLoader {
    let path: String

    func load(into node: inout GossipNode) throws(WorkerFailure) -> LoadedPool {
        if try WorkerFailure.accessingFolder(try FileInfo.ifExists(at: path, followingLinks: true) == nil) {
            // A link may lead to a disk that is not mounted yet. An empty pool in its place would hide the real one.
            guard try WorkerFailure.accessingFolder(try FileInfo.ifExists(at: path) == nil) else {
                throw .folder("\(path) is a link to a file that is not there; mount its disk, or remove the link")
            }
            try replace(with: PoolFile.emptyArray)
        }
        let info = try WorkerFailure.accessingFolder(try FileInfo(at: path, followingLinks: true))
        guard info.kind == .regular else { throw .folder("\(path) is not a file; move it away") }
        let size = info.sizeInBytes
        guard size > 0 else {
            throw .pool("\(path): the file is empty (0 bytes); write [] into it to start with an empty pool")
        }
        guard size <= PoolFile.maxFileBytes else {
            throw .folder("\(path) has \(size) bytes; at most \(PoolFile.maxFileBytes) are read")
        }
        if size <= PoolFile.emptyArray.count, try Self.isEmptyArray(read(from: 0, to: size)) {
            return LoadedPool(file: try open(end: 0), repair: nil)
        }
        return try load(info, into: &node)
    }

    private static func isEmptyArray(_ bytes: [UInt8]) -> Bool {
        bytes == PoolFile.emptyArray || bytes == PoolFile.emptyArray.dropLast()
    }

    /// Reads the file line by line and, if that fails, as JSON in any layout.
    ///
    /// A line that is no transaction means either damage or another layout. The second attempt tells which.
    private func load(_ info: FileInfo, into node: inout GossipNode) throws(WorkerFailure) -> LoadedPool {
        let empty = node
        let size = try sizeWithoutZeros(info.sizeInBytes)
        // A lone bracket before zeros is an empty array whose first transactions were lost.
        if size == 1, size < info.sizeInBytes, try read(from: 0, to: 1) == [UInt8(ascii: "[")] {
            return try openAndRepair(PoolLines(), bytes: size)
        }
        do throws(WorkerFailure) {
            return try openAndRepair(try readLines(bytes: size, into: &node), bytes: size)
        } catch {
            guard case .pool = error, info.sizeInBytes <= PoolRewrite.maxFileBytes else { throw error }
        }
        node = empty
        let backup = newBackupPath()
        var rewrite = PoolRewrite(path: path, info: info)
        try rewrite.run(into: &node, backup: backup)
        return LoadedPool(
            file: try open(end: rewrite.end),
            repair: .relaidOut(transactions: node.pool.count, duplicates: rewrite.duplicateCount, backup: backup)
        )
    }

    /// Returns the size of the file without zeros at its end.
    ///
    /// After a power cut, the file may contain zeros where its last content had not reached the disk yet. The size also
    /// excludes the closing bracket next to them, because the node writes it again.
    private func sizeWithoutZeros(_ size: Int64) throws(WorkerFailure) -> Int64 {
        var end = size
        var hasZeros = false
        while end > 0 {
            let start = max(0, end - Self.pieceBytes)
            let piece = try read(from: start, to: end)
            let last = piece.lastIndex { !Self.closingOrZero.contains($0) }
            hasZeros = hasZeros || piece[((last ?? -1) + 1)...].contains(0)
            if let last { return hasZeros ? start + Int64(last) + 1 : size }
            end = start
        }
        return size
    }

    /// The bytes of the file's end that are read at a time.
    private static let pieceBytes: Int64 = 4 << 10
    private static let closingOrZero = Array("\0\n]".utf8)

    // MARK: Our own layout

    private func readLines(bytes size: Int64, into node: inout GossipNode) throws(WorkerFailure) -> PoolLines {
        let opening = try read(from: 0, to: min(size, Int64(PoolFile.opening.count)))
        guard opening == PoolFile.opening else { throw otherLayout(from: 1) }
        let file = try WorkerFailure.accessingFolder(try File.open(path, .reading))
        var line = 1
        var locations: [TextLocation] = []
        let lines = try PoolLines.read(size: size) { space, offset throws(WorkerFailure) in
            try WorkerFailure.accessingFolder(try file.readAll(into: space, at: offset))
        } _: { text, offset, mayBeTorn throws(WorkerFailure) in
            do throws(Rejection) {
                try node.beginRestoring(text)
            } catch {
                if mayBeTorn, case .malformedMessage = error { return false }
                // Finish the earlier lines first, because one of them may be invalid, too.
                try finishRestoring(&locations, upTo: line, into: &node)
                let start = JSONPosition(line: line + 1, column: 1)
                throw .pool(JSONFileError(error.descriptionInPool, about: Array(text), at: start).description(in: path))
            }
            line += 1
            locations.append(TextLocation(offset: offset, count: Int32(text.count)))
            if locations.count == Self.restoredAtATime { try finishRestoring(&locations, upTo: line, into: &node) }
            return true
        }
        try finishRestoring(&locations, upTo: line, into: &node)
        guard let lines, try !endsInAnotherLayout(lines, bytes: size) else { throw otherLayout(from: line + 1) }
        return lines
    }

    /// Returns whether the last line, which looks torn, holds whole transactions and the end of the array.
    private func endsInAnotherLayout(_ lines: PoolLines, bytes size: Int64) throws(WorkerFailure) -> Bool {
        guard !lines.isClosed else { return false }
        let array = PoolFile.opening + (try rest(after: lines, bytes: size))
        return (try? JSONValue(parsing: Array(array))) != nil
    }

    /// Returns the error for a file that leaves our layout and is too large to be rewritten.
    private func otherLayout(from line: Int) -> WorkerFailure {
        .pool(
            "\(path):\(line):1: a file of more than "
                + "\(PoolRewrite.maxFileBytes >> 20) MiB needs '[', each transaction with its comma, and ']' on lines of "
                + "their own, in UTF-8 with LF, without indentation or byte order mark"
        )
    }

    /// Returns the text behind the last whole transaction and its line end.
    private func rest(after lines: PoolLines, bytes size: Int64) throws(WorkerFailure) -> ArraySlice<UInt8> {
        let start = min(size, max(lines.end, Int64(PoolFile.opening.count)))
        // There are fewer than `PoolLines.pieceBytes`, since a longer line would mean another layout.
        return try read(from: start, to: size).drop { Self.endOfLine.contains($0) }
    }

    /// Adds the transactions of the last lines to the node.
    private func finishRestoring(
        _ locations: inout [TextLocation],
        upTo line: Int,
        into node: inout GossipNode
    ) throws(WorkerFailure) {
        for (index, result) in node.finishRestoring(at: locations).enumerated() {
            guard case .failure(let error) = result else { continue }
            throw .pool("\(path):\(line - locations.count + 1 + index):1: \(error)")
        }
        locations.removeAll(keepingCapacity: true)
    }

    private static let restoredAtATime = 256

    /// Opens a file whose lines have been read, and repairs a torn end in place, since the disk may be full.
    private func openAndRepair(_ lines: PoolLines, bytes size: Int64) throws(WorkerFailure) -> LoadedPool {
        var file = try open(end: lines.end)
        guard !lines.isClosed else { return LoadedPool(file: file, repair: nil) }
        let torn = try rest(after: lines, bytes: size)
        let repair = torn.isEmpty ? PoolRepair.wrongEnd : .tornEnd(bytes: torn.count, backup: keep(torn))
        file.repairEnd()
        return LoadedPool(file: file, repair: repair)
    }

    private func read(from start: Int64, to end: Int64) throws(WorkerFailure) -> [UInt8] {
        try WorkerFailure.accessingFolder(try File.open(path, .reading).read(start..<end))
    }

    /// Saves a torn line to a backup file if there is room. The pool can do without the line, since it was never
    /// acknowledged.
    private func keep(_ torn: ArraySlice<UInt8>) -> Result<String, SystemCallError> {
        do throws(SystemCallError) {
            let backup = newBackupPath()
            try File.replace(backup, with: Array(torn))
            return .success(backup)
        } catch {
            return .failure(error)
        }
    }

    /// Bytes that may follow a complete transaction.
    private static let endOfLine = Array(",]\r\n\t ".utf8)

    // MARK: Files

    private func open(end: Int64) throws(WorkerFailure) -> PoolFile {
        // If the path is a link, this opens the file that it leads to, perhaps on a disk with more space.
        let file = try WorkerFailure.accessingFolder(try File.open(Directory.canonicalPath(path), .updating))
        try WorkerFailure.locking(file, at: path)
        return PoolFile(opened: file, end: end)
    }

    private func replace(with bytes: [UInt8]) throws(WorkerFailure) {
        try WorkerFailure.accessingFolder(try File.replace(path, with: bytes))
    }

    /// Returns where to keep bytes that are about to be removed from the pool file.
    private func newBackupPath() -> String { "\(path).\(Timestamp.now().milliseconds)" }
}
