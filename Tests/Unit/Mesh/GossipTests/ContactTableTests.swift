import Basics
import TestSupport
import Testing

@testable import Gossip

@Suite("Contact table")
struct ContactTableTests {
    @Test(arguments: [1, 2, UInt64.random(in: 0 ... .max)])
    func itHoldsWhatADictionaryHolds(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var (table, dictionary) = (ContactTable(), [NodeAddress.Key: Int]())
        for sequence in 0..<2_000 {
            let address = try address(Int.random(in: 0..<10, using: &random))
            if Bool.random(using: &random) {
                table[address.key] = Contact(address: address, sequence: sequence, pause: .zero, failingSince: origin)
                dictionary[address.key] = sequence
            } else {
                table[address.key] = nil
                dictionary[address.key] = nil
            }
            #expect(table[address.key]?.sequence == dictionary[address.key], "seed \(seed)")
            #expect(table.count == dictionary.count, "seed \(seed)")
            #expect(table.all.map(\.sequence).sorted() == dictionary.values.sorted(), "seed \(seed)")
        }
    }

    @Test func aContactIsChangedInPlaceAndNoneIsMadeByAChange() throws {
        var table = ContactTable()
        let key = try address(1).key
        table[key]?.hasFailed = true
        #expect(table.count == 0)
        table[key] = Contact(address: try address(1), sequence: 7, pause: .zero, failingSince: origin)
        table[key]?.hasFailed = true
        #expect(table[key]?.hasFailed == true)
        #expect(table[key]?.update { $0.sequence } == 7)
    }
}
