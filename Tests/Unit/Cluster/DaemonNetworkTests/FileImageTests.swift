import Basics
import ControlAPI
import Posix
import TestSupport
import Testing

@testable import DaemonNetwork

struct FileImageTests {
    private func image(of file: borrowing FileDescriptor) throws -> FileImage {
        let image = try FileImage(of: file, size: Int(try FileInfo(of: file, path: "file").sizeInBytes))
        return try #require(image)
    }

    private func images(_ contents: String...) throws -> [FileImage] {
        var images: [FileImage] = []
        try withTemporaryFolder { folder in
            for (index, content) in contents.enumerated() {
                try File.create("\(folder)/\(index)", with: Array(content.utf8))
                images.append(try image(of: try File.open("\(folder)/\(index)", .reading)))
            }
        }
        return images
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func anImageUndoesAnyChanges(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        try withTemporaryFolder { folder in
            let file = try File.open("\(folder)/file", .updating)
            func change() throws {
                let place = Int64.random(in: 0...100_000, using: &random)
                if Int.random(in: 0...3, using: &random) == 0 { return try file.truncate(toBytes: place) }
                let (byte, count) = (
                    UInt8.random(in: 0...2, using: &random), Int.random(in: 1...40_000, using: &random)
                )
                try file.writeAll([UInt8](repeating: byte, count: count), at: place)
            }
            for _ in 1...3 { try change() }
            let (content, old) = (try File.read("\(folder)/file", limitInBytes: 1 << 20), try image(of: file))
            for _ in 1...3 { try change() }
            try old.write(to: file, over: try image(of: file))
            let isRestored = try File.read("\(folder)/file", limitInBytes: 1 << 20) == content
            #expect(isRestored)
        }
    }

    @Test func holesCostNothing() throws {
        try withTemporaryFolder { folder in
            let file = try File.open("\(folder)/file", .updating)
            try file.truncate(toBytes: 1 << 32)
            try file.writeAll([1], at: 1 << 31)
            let image = try image(of: file)
            #expect(image.size == 1 << 32 && image.memoryBytes <= 1 << 16)
            #expect(image.bytes(at: 1 << 31 - 1, count: 3) == [0, 1, 0])
        }
    }

    @Test(arguments: [("abc", "abcde", 3, 2), ("abcde", "aXcYe", 1, 3), ("abc", "a", 1, 2), ("[1]", "[1,2]", 2, 3)])
    func aDifferenceNamesItsBytes(old: String, new: String, offset: Int, bytes: Int) throws {
        let both = try images(old, new)
        #expect(both[1].difference(from: both[0]) == FileImage.Difference(offset: offset, bytes: bytes))
        #expect(both[1].difference(from: both[1]) == nil)
    }

    /// Each letter stands for a sector.
    @Test(arguments: [
        ("abcd", "AbCD", "01", "abCd"), ("abcd", "AbCD", "10", "AbcD"), ("ab", "ABCD", "011", "aBCD"),
        ("ab", "ABCD", "110", "AB"), ("ab", "abCD", "0", "ab"),
    ])
    func aPatternChoosesAmongTheChangedSectors(old: String, new: String, pattern: String, kept: String) throws {
        func sectors(_ letters: String) -> String { letters.map { String(repeating: $0, count: 512) }.joined() }
        let all = try images(sectors(old), sectors(new), sectors(kept))
        let mixture = all[1].mixed(with: all[0], keeping: try #require(SectorPattern(pattern)))
        #expect(mixture.image.difference(from: all[2]) == nil)
    }

    @Test(arguments: [0, 1, 500, 511, 512, 513], [0.01, 0.3, 0.99])
    func aTearAtSectorsTakesTheNearestBoundaryInsideTheAppend(old: Int, share: Double) {
        for new in [0, 100, 512, 513, 1_024, 1_025, 9_000] {
            let exact = old + Int(Double(new - old) * share)
            let inside = stride(from: 0, to: new, by: 512).filter { $0 > old }
            let nearest = inside.reversed().min { (one: Int, other: Int) in abs(one - exact) < abs(other - exact) }
            #expect(FileTear(keeping: share, isAtSectors: true).size(from: old, to: new) == nearest)
            #expect(FileTear(keeping: 0, isAtSectors: true).size(from: old, to: new) == nil)
        }
    }

    @Test func onlyAnAppendIsTorn() throws {
        let filler = String(repeating: ".", count: 600)
        let all = try images("[1]", "[1,234]", "a" + filler, "b" + filler + "1234")
        #expect(all[1].torn(since: all[0], by: FileTear(keeping: 0.5))?.bytes(at: 0, count: 9) == Array("[1,23".utf8))
        #expect(all[1].torn(since: all[0], by: FileTear(keeping: 0)) == nil)
        #expect(all[0].torn(since: all[1], by: FileTear(keeping: 0.5)) == nil)
        #expect(all[3].torn(since: all[2], by: FileTear(keeping: 0.5)) == nil)
    }
}
