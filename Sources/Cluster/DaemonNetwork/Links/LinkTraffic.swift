import ControlAPI
import WireModel

/// The protocols that two nodes have used so far. `link` uses this to refuse a fault that cannot affect their traffic.
///
/// Any fault is allowed for nodes that have sent nothing yet, because their protocol is still unknown.
struct LinkTraffic {
    /// The protocols that each of the two nodes has spoken over TCP with any other node.
    var protocols: [Set<StreamProtocol>]
    /// Whether one of the nodes has a UDP socket, or has exchanged datagrams with any other node.
    var mayUseDatagrams: Bool
    /// Whether any datagram between the two nodes has had a type; nil if they have exchanged none.
    var haveTypedDatagrams: Bool?

    /// Returns an error text if the fault cannot affect this traffic, and otherwise nil. The text suggests another
    /// fault.
    func obstacle(to impairment: LinkImpairment) -> String? {
        if !impairment.drops.isEmpty, let speech = speechWithoutTypes {
            return "speak \(speech), but only WebSocket messages and JSON messages can be dropped by their type; "
                + "use --packet-loss, --delay or --down instead"
        }
        if mayUseDatagrams { return nil }
        if impairment.needsDatagrams, let speech = speech(without: { _ in false }) {
            return "speak \(speech) over TCP, but only UDP datagrams can be duplicated or reordered; "
                + "use --packet-loss, --delay or --down instead"
        }
        if impairment.loss > 0, !impairment.retransmits, let speech = speech(without: { $0 == .webSocket }) {
            let dropping =
                self.speech(without: \.canDropByType) == nil ? ", or --drop to lose JSON messages of one type" : ""
            return "speak \(speech) over TCP, but --message-loss can lose only WebSocket messages and UDP datagrams; "
                + "use --packet-loss to make TCP send packets again\(dropping)"
        }
        return nil
    }

    private var speechWithoutTypes: String? {
        guard let haveTypedDatagrams else { return mayUseDatagrams ? nil : speech(without: \.canDropByType) }
        if haveTypedDatagrams { return nil }
        let haveTypedStreams = protocols.allSatisfy { $0.contains(where: \.canDropByType) }
        return haveTypedStreams ? nil : "in datagrams without a type"
    }

    /// Returns what the nodes speak, if one of them has spoken only unsuitable protocols.
    private func speech(without isSuitable: (StreamProtocol) -> Bool) -> String? {
        guard let spoken = protocols.first(where: { !$0.isEmpty && !$0.contains(where: isSuitable) }) else {
            return nil
        }
        let shared = protocols.reduce(spoken) { $0.intersection($1) }
        return (shared.isEmpty ? spoken : shared).map(\.name).min()
    }
}
