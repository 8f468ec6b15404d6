import Basics
import ControlAPI
import Testing

@testable import WireModel

@Suite struct OutageTests {
    private let keepAlive = SocketTimeouts.KeepAlive(idle: .seconds(10), interval: .seconds(3), probes: 4)
    private var outage = Outage(began: .origin + .seconds(100))

    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    private mutating func inspect(user: Int? = nil, probes: Bool = true, data: Int = 0, ack: Int = 95, now: Int = 100) {
        let timeouts = SocketTimeouts(userOption: user.map { .seconds($0) }, keepAlive: probes ? keepAlive : nil)
        outage.inspected(timeouts, lastData: at(data), lastAcknowledgement: at(ack), now: at(now))
    }

    @Test mutating func keepAliveCountsFromTheLastPacketThatCrossedTheLink() {
        inspect()
        #expect(outage.deadline == at(117))
        inspect(ack: 105, now: 106)
        #expect(outage.deadline == at(117))
        inspect(data: 107, now: 108)
        #expect(outage.deadline == at(129))
    }

    @Test mutating func anIdleConnectionLastsUntilKeepAliveIsTurnedOn() {
        inspect(user: 1, probes: false)
        #expect(outage.deadline == .distantFuture)
        inspect(now: 200)
        #expect(outage.deadline == at(212))
    }

    @Test(arguments: [(1, 108), (16, 111), (17, 114), (60, 156)])
    mutating func theUserTimeoutReplacesTheNumberOfProbes(user: Int, deadline: Int) {
        inspect(user: user)
        #expect(outage.deadline == at(deadline))
    }

    @Test mutating func unacknowledgedDataStopsKeepAlive() {
        outage.sent(now: at(101))
        outage.sent(now: at(102))
        inspect()
        #expect(outage.deadline > at(1_000))
        inspect(user: 5)
        #expect(outage.deadline == at(106))
    }

    @Test(arguments: [1, 3_000, 86_400_000, 86_400_001, Int(Int32.max)])
    func aSuspendedTimeoutKeepsItsValue(milliseconds: Int) throws {
        let own = SocketTimeouts(userOption: .milliseconds(milliseconds), keepAlive: nil)
        let suspended = try #require(own.userOption(suspended: true))
        #expect(suspended > .seconds(86_400) && suspended <= .milliseconds(Int32.max))
        #expect(SocketTimeouts(userOption: suspended, keepAlive: nil).user == .milliseconds(milliseconds))
    }

    @Test func theEndOfAConnectionTakesTheDelayAndWaitsAtADeadLink() {
        let link = LinkDirection(from: "node-1", to: "node-2")
        #expect(link.arrivalOfEmptyPacket(for: nil, now: at(1)) == at(1))
        link.apply(LinkImpairment(delayMilliseconds: 2_000, loss: 1), seed: 1)
        #expect(link.arrivalOfEmptyPacket(for: .lines, now: at(1)) == .distantFuture)
        #expect(link.takeContacts().map(\.effect) == [.loss])
        #expect(link.arrivalOfEmptyPacket(for: .webSocket, now: at(1)) == at(3))
    }
}
