import Basics
import ControlAPI
import Testing

@testable import WireModel

@Suite struct LinkDirectionTests {
    private static let drop = LinkImpairment(drops: [MessageDrop(type: "A", limit: nil)])
    private static let cases: [(LinkImpairment, [FaultContact.Effect])] = [
        (LinkImpairment(loss: 1e-9), []), (LinkImpairment(loss: 0.999_999), [.loss]),
        (LinkImpairment(loss: 1), [.loss]),
        (LinkImpairment(delayMilliseconds: 5), [.delay]), (LinkImpairment(bytesPerSecond: 100), [.delay]),
        (drop, [.loss]), (LinkImpairment(drops: [MessageDrop(type: "B", limit: nil)]), []),
    ]

    @Test(arguments: cases, [false, true])
    func onlyWhatHasHitAMessageIsMet(test: (LinkImpairment, [FaultContact.Effect]), isWebSocket: Bool) {
        var talk = Talk()
        if isWebSocket { talk.open() }
        for link in [talk.forth, talk.back] { link.apply(test.0, seed: 1) }
        let text = Array(#"{"type":"A"}"#.utf8)
        talk.say(isWebSocket ? [0x81, UInt8(text.count)] + text : text, .accepter)
        #expect(talk.back.takeContacts() == test.1.map { FaultContact(from: "node-2", to: "node-1", effect: $0) })
        #expect(talk.back.takeContacts() + talk.forth.takeContacts() == [])
    }

    @Test func aStallLastsAsLongAsTheLoss() {
        let link = LinkDirection(from: "node-1", to: "node-2")
        let now = Instant.origin + .seconds(1)
        link.apply(LinkImpairment(delayMilliseconds: 100, loss: 0.5), seed: 1)
        func wait(under impairment: LinkImpairment) -> Duration {
            link.apply(impairment, seed: 1)
            return link.hastened(now + .milliseconds(700), now: now) - now
        }
        #expect(wait(under: LinkImpairment(delayMilliseconds: 100, loss: 0.5)) == .milliseconds(700))
        #expect(wait(under: LinkImpairment(loss: 0.5)) == .milliseconds(600))
        #expect(wait(under: LinkImpairment(delayMilliseconds: 50)) == .milliseconds(50))
        #expect(wait(under: .none) == .zero)
    }
}
