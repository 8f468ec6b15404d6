import Posix

/// A second copy of the pool file's bytes, in a file without a name.
///
/// `> transactions.json` and many editors overwrite the file in place. No lock prevents that, and a node keeps only
/// identities in memory. Without this copy, a node that has no peers would lose its transactions.
///
/// The copy is never synchronised, and ends with the process. If the disk has no room for it, the node goes on without it.
struct PoolCopy: ~Copyable {
    private var file: FileDescriptor?
    /// Why the copy was given up.
    private(set) var failure: SystemCallError?

    init() {}

    init(ofFirst count: Int64, of original: borrowing FileDescriptor, in folder: String) {
        do throws(SystemCallError) {
            let copy = try File.createUnnamed(in: folder)
            try copy.write(first: count, of: original)
            file = consume copy
        } catch {
            failure = error
        }
    }

    var exists: Bool { file != nil }

    mutating func write(_ bytes: ArraySlice<UInt8>, at offset: Int64) {
        guard let copy = file.take() else { return }
        do throws(SystemCallError) {
            try bytes.withUnsafeBufferPointer { bytes throws(SystemCallError) in
                try copy.writeAll(UnsafeRawBufferPointer(bytes), at: offset)
            }
            file = consume copy
        } catch {
            failure = error
        }
    }

    /// - Returns: false if there is no copy.
    func read(into space: UnsafeMutableRawBufferPointer, at offset: Int64) throws(SystemCallError) -> Bool {
        try file?.readAll(into: space, at: offset) != nil
    }

    /// Completes the copy with the rest of the pool file, and gives it a name.
    func name(_ path: String, endingWith rest: [UInt8], at offset: Int64) throws(SystemCallError) {
        switch file {
        case .some(let file):
            try file.writeAll(rest, at: offset)
            try File.name(file, path)
        case .none:
            throw failure ?? .damaged(PoolFile.name)
        }
    }
}
