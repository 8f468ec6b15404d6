import ControlAPI
import Glibc
import Posix

/// The content of a file at one moment. Holes and preallocated space cost neither time nor memory.
struct FileImage {
    /// The bytes of one image that another lacks.
    struct Difference: Equatable {
        let offset: Int
        var bytes: Int
    }

    /// What a disk holds after it has written only some of the changed sectors.
    struct Mixture {
        let image: FileImage
        let sectors: FileLoss.Sectors
    }

    /// Files with more data have no image, because each sync would have to read all of it.
    static let maxBytes = 64 << 20
    private static let blockBytes = 16 << 10
    /// An append may rewrite so much of the old end, such as a closing bracket.
    private static let maxRewrittenBytes = 512
    private static let sectorBytes = FileTear.sectorBytes
    private static let zeros = [UInt8](repeating: 0, count: blockBytes)

    private(set) var size = 0
    /// By their offsets, without those that hold only zeros. Each has ``blockBytes``, with zeros behind ``size``.
    private var blocks: [Int: [UInt8]] = [:]

    var memoryBytes: Int { blocks.count * Self.blockBytes }

    /// Creates the image of an empty file.
    init() {}

    /// Reads a file, which others may change meanwhile; nil if it has more than ``maxBytes`` of data.
    ///
    /// - Parameter file: must not read ahead, because preallocated space counts as data once it is in the kernel's cache.
    init?(of file: borrowing FileDescriptor, size: Int) throws(SystemCallError) {
        self.size = size
        var (next, scanned) = (0, 0)
        while let data = try file.firstData(from: Int64(next)).map(Int.init), data < size {
            let start = data - data % Self.blockBytes
            (next, scanned) = (start + Self.blockBytes, scanned + Self.blockBytes)
            if scanned > Self.maxBytes { return nil }
            var block = Self.zeros
            try block.withUnsafeMutableBufferPointer { buffer throws(SystemCallError) in
                let wanted = UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: min(next, size) - start)
                _ = try file.read(into: wanted, at: Int64(start))
            }
            if !Self.areEqual(block, Self.zeros) { blocks[start] = block }
        }
    }

    /// Returns up to `count` bytes from an offset.
    func bytes(at offset: Int, count: Int) -> [UInt8] {
        (offset..<max(offset, min(offset + count, size))).map {
            block(at: $0 - $0 % Self.blockBytes)[$0 % Self.blockBytes]
        }
    }

    /// Returns the changes since an earlier image; nil if there are none. Within a block, all from the first to the last
    /// changed byte counts.
    func difference(from old: FileImage) -> Difference? {
        let common = min(size, old.size)
        var spans = differingBlocks(old).compactMap { start -> Range<Int>? in
            let (ours, theirs) = (block(at: start), old.block(at: start))
            let places = 0..<max(0, min(Self.blockBytes, common - start))
            guard let first = places.first(where: { ours[$0] != theirs[$0] }),
                let last = places.last(where: { ours[$0] != theirs[$0] })
            else { return nil }
            return start + first..<start + last + 1
        }
        if size != old.size { spans.append(common..<max(size, old.size)) }
        return spans.first.map { Difference(offset: $0.lowerBound, bytes: spans.reduce(0) { $0 + $1.count }) }
    }

    /// Returns whether the only change since an earlier image is at its end.
    func isAppended(to old: FileImage) -> Bool {
        size > old.size && difference(from: old)?.offset ?? 0 >= old.size - Self.maxRewrittenBytes
    }

    /// Returns this image cut off within what was appended since an earlier one; nil if no byte of an append would stay.
    func torn(since old: FileImage, by tear: FileTear) -> FileImage? {
        guard let tornSize = tear.size(from: old.size, to: size), isAppended(to: old) else { return nil }
        var torn = self
        torn.resize(to: tornSize)
        return torn
    }

    /// Returns an earlier image with some of the sectors that have changed in place since.
    ///
    /// Growth counts as one further sector, which stays or is lost whole. A file system that keeps the order of data and
    /// size, as ext4 does by default, leaves no gaps in an append.
    func mixed(with old: FileImage, keeping pattern: SectorPattern) -> Mixture {
        let changed = differingBlocks(old).flatMap { start in
            let (ours, theirs) = (block(at: start), old.block(at: start))
            return stride(from: 0, to: min(Self.blockBytes, old.size - start), by: Self.sectorBytes).filter {
                ours[$0..<$0 + Self.sectorBytes] != theirs[$0..<$0 + Self.sectorBytes]
            }
            .map { (start + $0) / Self.sectorBytes }
        }
        let kept = changed.indices.filter(pattern.keeps).map { changed[$0] }
        let image = old.overwritten(by: self, in: kept, growingTo: pattern.keeps(changed.count) ? size : old.size)
        return Mixture(image: image, sectors: FileLoss.Sectors(changed: changed.count, kept: kept.count))
    }

    /// Returns this image with some sectors of a later one, and with all that the later one has appended up to a size.
    func overwritten(by new: FileImage, in sectors: some Sequence<Int>, growingTo newSize: Int) -> FileImage {
        var result = self
        let end = max(size, newSize)
        let appended = end > size ? size / Self.sectorBytes..<(end - 1) / Self.sectorBytes + 1 : 0..<0
        // A sparse file can grow by terabytes without any data being written, so iterating over every appended sector
        // would be too slow. Iterate over the written blocks instead, and keep their sectors in the appended range.
        let withData = new.blocks.keys.flatMap { $0 / Self.sectorBytes..<($0 + Self.blockBytes) / Self.sectorBytes }
        for sector in Array(sectors) + appended.prefix(1) + withData.filter(appended.contains) {
            let place = sector * Self.sectorBytes % Self.blockBytes
            let start = sector * Self.sectorBytes - place
            let range = place..<place + Self.sectorBytes
            result.blocks[start, default: Self.zeros].replaceSubrange(range, with: new.block(at: start)[range])
        }
        result.resize(to: end)
        return result
    }

    /// Cuts the image off, or extends it with zeros.
    mutating func resize(to newSize: Int) {
        size = newSize
        blocks = blocks.filter { $0.key < newSize }
        let count = newSize % Self.blockBytes
        blocks[newSize - count]?.replaceSubrange(count..., with: Self.zeros[count...])
    }

    /// Gives this content to a file that holds `current`.
    func write(to file: borrowing FileDescriptor, over current: FileImage) throws(SystemCallError) {
        if size != current.size { try file.truncate(toBytes: Int64(size)) }
        for start in differingBlocks(current) where start < size {
            try file.writeAll(Array(block(at: start).prefix(size - start)), at: Int64(start))
        }
    }

    private func block(at start: Int) -> [UInt8] { blocks[start] ?? Self.zeros }

    private func differingBlocks(_ other: FileImage) -> [Int] {
        Set(blocks.keys).union(other.blocks.keys).sorted().filter { !Self.areEqual(block(at: $0), other.block(at: $0)) }
    }

    private static func areEqual(_ one: [UInt8], _ other: [UInt8]) -> Bool { memcmp(one, other, blockBytes) == 0 }
}
