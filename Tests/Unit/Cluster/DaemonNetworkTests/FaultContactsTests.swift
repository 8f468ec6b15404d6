import ControlAPI
import Testing

@testable import DaemonNetwork

@Suite struct FaultContactsTests {
    private let cut = FaultContact(from: "node-10", to: "node-2", effect: .cut)
    private let delay = FaultContact(from: "node-9", to: "node-2", effect: .delay)

    @Test func requestsThatOverlapEachGetWhatTheyHaveReplaced() {
        var contacts = FaultContacts()
        contacts.cut(from: cut.from, to: cut.to)
        for revision in 1...2 {
            contacts.faultsChanged()
            contacts.keep(before: revision)
        }
        contacts.reported([cut], before: 1)
        contacts.reported([delay], before: 2)
        contacts.reported([delay], before: 3)
        #expect([1, 2, 3].map { contacts.take(before: $0) } == [[cut], [delay], []])
    }

    @Test func anAnswerListsItsContactsByNode() throws {
        #expect(try FaultContact.list(inAnswer: Faults().json(met: [cut, delay]).bytes()) == [delay, cut])
        #expect(try FaultContact.list(inAnswer: Faults().json.bytes()) == [])
    }
}
