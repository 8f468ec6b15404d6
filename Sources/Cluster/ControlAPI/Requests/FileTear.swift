/// Decides how much of the unsynchronised data survives a power cut.
package struct FileTear: Equatable, Sendable {
    /// The smallest unit that a disk writes whole.
    package static let sectorBytes = 512

    /// From 0, which keeps nothing, to below 1.
    private let share: Double
    private let isAtSectors: Bool
    /// The sectors that stay of a change in place; nil to lose it whole.
    package let pattern: SectorPattern?

    /// - Parameter isAtSectors: whether the tear moves to the nearest sector boundary within the append.
    package init(keeping share: Double, isAtSectors: Bool = false, pattern: SectorPattern? = nil) {
        self.share = share
        self.isAtSectors = isAtSectors
        self.pattern = pattern
    }

    /// Returns the first and the last sector boundary inside an append; nil if the append lies within one sector.
    package static func boundaries(from oldSize: Int, to newSize: Int) -> ClosedRange<Int>? {
        let first = (oldSize / sectorBytes + 1) * sectorBytes
        return first < newSize ? first...(newSize - 1) / sectorBytes * sectorBytes : nil
    }

    /// Returns the size of the torn file; nil if the append is lost whole.
    package func size(from oldSize: Int, to newSize: Int) -> Int? {
        let exact = oldSize + Int(Double(newSize - oldSize) * share)
        guard isAtSectors else { return exact > oldSize ? exact : nil }
        guard share > 0, let boundaries = Self.boundaries(from: oldSize, to: newSize) else { return nil }
        let nearest = (exact + Self.sectorBytes / 2) / Self.sectorBytes * Self.sectorBytes
        return min(max(boundaries.lowerBound, nearest), boundaries.upperBound)
    }
}
