import ControlAPI
import Posix

/// The sectors of a file that synchronous writes have brought to the disk since its last sync.
struct DurableWrites {
    /// The most threads whose latest writes are remembered. A server may start a thread for each request.
    private static let maxThreads = 64

    private(set) var sectors: Set<Int> = []
    /// The offset behind the last byte.
    private(set) var end = 0
    /// The latest write of each thread that has used the descriptor's offset, the oldest first.
    private var recent: [(thread: Int32, bytes: Int)] = []

    /// Adds a write that the kernel has yet to carry out.
    ///
    /// Two threads that append at the same time see the same offset, and one of their writes lands behind the other. So
    /// such a write also covers the room that the latest writes of the other threads may take.
    mutating func add(_ write: InterceptedCall.DurableWrite, in thread: Int32) {
        var bytes = min(write.bytes, FileImage.maxBytes)
        if !write.hasFixedOffset {
            let others = recent.filter { $0.thread != thread }.suffix(Self.maxThreads)
            recent = others + [(thread, bytes)]
            bytes = min(recent.reduce(0) { $0 + $1.bytes }, FileImage.maxBytes)
        }
        let (last, overflows) = write.offset.addingReportingOverflow(bytes - 1)
        // The kernel refuses a write at such an offset.
        if overflows || last == .max { return }
        sectors.formUnion(write.offset / FileTear.sectorBytes...last / FileTear.sectorBytes)
        end = max(end, last + 1)
    }

    /// Adds all bytes between two offsets.
    mutating func add(from start: Int, to newEnd: Int) {
        guard start < newEnd, newEnd - start <= FileImage.maxBytes else { return }
        sectors.formUnion(start / FileTear.sectorBytes...(newEnd - 1) / FileTear.sectorBytes)
        end = max(end, newEnd)
    }

    mutating func clear() {
        sectors = []
        end = 0
    }
}
