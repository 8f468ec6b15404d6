import ControlAPI
import WireCalls

extension ControlServer {
    /// Empties the tables of a node's NAT, and answers when the wire process has done so, too.
    func rebind(_ node: Node, _ reply: Reply) throws(APIError) {
        guard node.settings.place.nat != nil else {
            throw APIError(
                .conflict,
                "cannot rebind \(node.name): it is behind no NAT; give it one in cluster.yaml: "
                    + "overrides: {\(node.name): {nat: port-restricted}}"
            )
        }
        try cluster.wire.require(for: "NATs")
        cluster.interception.book.record(.rebound(node: node.number))
        cluster.events.record(.faults, node: node.name, message: "\(node.name): its NAT has forgotten all mappings")
        let sync = cluster.syncNodes()
        cluster.waiters.once({ [cluster] in cluster.wire.hasSynced(sync) }) { [cluster] in
            reply(.success(node.status(now: cluster.loop.now).json))
        }
    }
}
