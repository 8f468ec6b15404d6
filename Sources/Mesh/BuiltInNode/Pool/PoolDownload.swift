import Posix

/// The state of one response to `GET /transactions`. The client receives a snapshot of the pool from the time of its
/// request.
struct PoolDownload {
    private var offset: Int64 = 0
    private let end: Int64
    private(set) var isDone = false

    private static let pieceBytes = 64 * 1024

    /// - Parameter end: the offset after the last transaction. The download sends its own closing bracket, since the
    ///   one in the file may be overwritten meanwhile.
    init(end: Int64) {
        self.end = end
    }

    /// Returns the next piece, or nil at the end.
    mutating func next(from file: borrowing PoolFile) throws(SystemCallError) -> [UInt8]? {
        guard !isDone else { return nil }
        guard offset < end else {
            isDone = true
            return end == 0 ? PoolFile.emptyArray : PoolFile.closing
        }
        let count = Int(min(Int64(Self.pieceBytes), end - offset))
        let piece = try file.read(at: offset, count: count)
        offset += Int64(count)
        return piece
    }
}
