import ControlAPI
import Testing
import WireModel

@testable import DaemonNetwork

@Suite struct LinkTrafficTests {
    /// Returns the faults that nothing rules out between two nodes.
    private func possibleFaults(
        _ one: Set<StreamProtocol>,
        _ other: Set<StreamProtocol>,
        typedDatagrams: Bool? = nil
    ) -> [String] {
        var packetLoss = LinkImpairment(loss: 0.3)
        packetLoss.retransmits = true
        var duplication = LinkImpairment.none
        duplication.duplication = 0.3
        let faults = [
            ("packet-loss", packetLoss), ("message-loss", LinkImpairment(loss: 0.3)), ("duplicate", duplication),
            ("drop", LinkImpairment(drops: [MessageDrop(type: "COPY")])),
        ]
        let traffic = LinkTraffic(
            protocols: [one, other],
            mayUseDatagrams: typedDatagrams != nil,
            haveTypedDatagrams: typedDatagrams
        )
        return faults.filter { traffic.obstacle(to: $0.1) == nil }.map(\.0)
    }

    @Test func nothingIsRuledOutBeforeTheNodesHaveSpoken() {
        #expect(possibleFaults([], []) == ["packet-loss", "message-loss", "duplicate", "drop"])
    }

    @Test func ofTCPOnlyWebSocketCanLoseMessages() {
        #expect(possibleFaults([.http, .webSocket], [.webSocket]) == ["packet-loss", "message-loss", "drop"])
        #expect(possibleFaults([.lines], [.lines]) == ["packet-loss", "drop"])
        #expect(possibleFaults([.http], []) == ["packet-loss"])
        #expect(possibleFaults([.webSocket, .resp], [.resp]) == ["packet-loss"])
    }

    @Test func datagramsBesideTCPCanMeetEveryFault() {
        #expect(possibleFaults([.bytes], [.bytes], typedDatagrams: true).count == 4)
        #expect(possibleFaults([], [], typedDatagrams: false) == ["packet-loss", "message-loss", "duplicate"])
    }
}
