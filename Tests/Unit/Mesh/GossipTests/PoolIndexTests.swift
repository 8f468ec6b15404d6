import Basics
import Hashing
import TestSupport
import Testing

@testable import Gossip

@Suite("Pool index")
struct PoolIndexTests {
    /// Identities that share leading digits more often than chance would have it, so that many want the same slots.
    private func clusteredID(_ random: inout SeededGenerator) -> Digest256 {
        let depth = UInt64.random(in: 0...60, using: &random)
        return Digest256(random.next() >> depth, random.next(), random.next(), random.next())
    }

    private func summary(of ids: some Sequence<Digest256>) -> PoolSummary {
        var summary = PoolSummary.empty
        for id in ids { summary.add(id) }
        return summary
    }

    @Test(arguments: seeds(quick: 1, full: 8))
    func itBehavesLikeASet(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var index = PoolIndex()
        var model: [Digest256: TextLocation] = [:]
        var inOrder: [Digest256] = []
        for step in 0..<1_500 {
            let id = step.isMultiple(of: 7) ? inOrder.randomElement(using: &random) ?? .zero : clusteredID(&random)
            let location = TextLocation(offset: Int64(step), count: 1)
            #expect(index.insert(id, at: location) == (model[id] == nil), "seed \(seed)")
            if model[id] == nil {
                model[id] = location
                inOrder.append(id)
            }
            if step.isMultiple(of: 50) {
                let removed = inOrder.suffix(Int.random(in: 0...20, using: &random))
                index.removeNewest(removed.count)
                inOrder.removeLast(removed.count)
                for id in removed { model[id] = nil }
                #expect(!removed.contains(where: index.contains), "seed \(seed)")
            }
        }
        #expect(index.count == model.count)
        #expect(index.summary == summary(of: model.keys), "seed \(seed)")
        #expect(model.allSatisfy { index.location(of: $0.key) == $0.value }, "seed \(seed)")
        #expect(Set(index.ids(in: .all)) == Set(model.keys), "seed \(seed)")
        for text in ["0", "00", "0000", "00000000", "f", "7a", "000000000000000"] {
            let prefix = try #require(IDPrefix(text))
            let expected = model.keys.filter(prefix.matches)
            #expect(index.summary(of: prefix) == summary(of: expected), "\(text), seed \(seed)")
            #expect(Set(index.ids(in: prefix)) == Set(expected), "\(text), seed \(seed)")
        }
    }

    @Test func theSixteenChildrenSumUpToTheirParent() {
        var random = SeededGenerator(seed: 5)
        var index = PoolIndex()
        for _ in 0..<500 { _ = index.insert(clusteredID(&random), at: .pending) }
        let children = (0..<16).map { index.summary(of: IDPrefix.all.child($0)) }
        #expect(children.reduce(0) { $0 + $1.count } == index.count)
        #expect(children.reduce(0) { $0 &+ $1.fingerprint } == index.summary.fingerprint)
    }

    @Test func theOrderOfArrivalChangesNoRange() {
        var random = SeededGenerator(seed: 6)
        let ids = (0..<2_000).map { _ in clusteredID(&random) }
        var (asDrawn, sorted) = (PoolIndex(seed: 1), PoolIndex(seed: 2))
        for id in ids { _ = asDrawn.insert(id, at: .pending) }
        for id in ids.sorted(on: \.word0) { _ = sorted.insert(id, at: .pending) }
        for prefix in sequence(first: IDPrefix.all, next: { $0.depth < IDPrefix.maxDepth ? $0.child(0) : nil }) {
            #expect(asDrawn.summary(of: prefix) == summary(of: ids.filter(prefix.matches)))
            #expect(sorted.summary(of: prefix) == asDrawn.summary(of: prefix))
        }
    }

    @Test func idsThatShareTheirFirstHalfAreStillToldApart() {
        var index = PoolIndex()
        for tail in 0..<100 as Range<UInt64> { _ = index.insert(Digest256(7, 0, 0, tail), at: .pending) }
        #expect(index.insert(Digest256(7, 0, 0, 99), at: .pending) == false)
        #expect(index.count == 100)
    }

    @Test func theNewestEntriesGetTheirLocationsInOrder() {
        var index = PoolIndex()
        let ids = (0..<3).map { Digest256($0, 0, 0, 0) }
        for id in ids { _ = index.insert(id, at: .pending) }
        let before = index.summary
        index.locateNewest(at: [TextLocation(offset: 9, count: 4), TextLocation(offset: 15, count: 2)])
        #expect(ids.map { index.location(of: $0)?.offset } == [-1, 9, 15])
        #expect(index.summary == before)
    }
}

@Suite("Identity prefix")
struct IDPrefixTests {
    @Test(arguments: ["", "0", "a", "0f", "deadbeef", "0123456789abcdef"])
    func itsTextIsReadBack(text: String) throws {
        let prefix = try #require(IDPrefix(text))
        #expect(prefix.text == text)
        #expect(prefix.depth == text.count)
    }

    @Test(arguments: ["g", "A", " ", "0x", "0123456789abcdef0", "é"])
    func otherTextsAreRefused(text: String) {
        #expect(IDPrefix(text) == nil)
    }

    @Test func itMatchesWhatBeginsWithIt() throws {
        let id = Digest256(0xDEAD_BEEF_0123_4567, 0, 0, 0)
        for text in ["", "d", "dead", "deadbeef01234567"] { #expect(try #require(IDPrefix(text)).matches(id)) }
        for text in ["e", "deae", "deadbeef01234568"] { #expect(try !#require(IDPrefix(text)).matches(id)) }
    }
}
