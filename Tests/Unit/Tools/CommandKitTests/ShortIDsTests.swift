import Testing

@testable import CommandKit

@Suite struct ShortIDsTests {
    private func shortened(_ ids: String...) -> [String] { ids.map(ShortIDs(ids).short) }

    @Test func bothEndsStay() {
        let start = "12D3KooW" + String(repeating: "x", count: 38)
        #expect(shortened(start + "q7NbXc", start + "Zt41mA", "n1") == ["12D3KooW…q7NbXc", "12D3KooW…Zt41mA", "n1"])
    }

    @Test func onlyEqualIDsLookAlike() {
        let (one, other) = ("enode://a1ffffffff@host:30303", "enode://a2ffffffff@host:30303")
        #expect(shortened(one, other, one) == ["enode://a1…:30303", "enode://a2…:30303", "enode://a1…:30303"])
    }
}
