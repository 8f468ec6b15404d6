import JSON
import Supervision

/// The faults that one worker has to apply: which links it must not have, and what happens to the messages it
/// sends.
package struct WorkerFaults: Equatable, Sendable {
    /// A peer with a fault.
    package struct Peer: Equatable, Sendable {
        /// The name in a native peer's handshake.
        package var name: String
        /// The address at which the peer is dialled; nil for a private node.
        package var address: String?
        /// How the link is cut, if it is.
        package var cut: LinkCut?
        /// What happens to messages to the peer.
        package var impairment: LinkImpairment

        package var isCut: Bool { cut != nil }

        package init(name: String, address: String?, cut: LinkCut? = nil, impairment: LinkImpairment = .none) {
            self.name = name
            self.address = address
            self.cut = cut
            self.impairment = impairment
        }
    }

    /// The seed of the random choice of lost messages.
    package var seed: UInt64
    /// Ordered by node; peers without faults are omitted.
    package var peers: [Peer]

    package init(seed: UInt64 = 0, peers: [Peer] = []) {
        self.seed = seed
        self.peers = peers
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        seed = UInt64(try fields.integer("seed", in: 0...Int.max))
        peers = []
        for peer in try fields.objects("peers") { peers.append(try Peer(peer)) }
    }

    var json: JSONValue { ["seed": .integer(seed), "peers": .array(peers.map(\.json))] }
}

extension WorkerFaults.Peer {
    init(_ fields: FieldReader) throws(DocumentError) {
        name = try fields.string("name")
        address = try fields.optional("address", fields.string)
        let isSilent = try fields.optional("silent", fields.bool) ?? false
        cut = try fields.bool("cut") ? isSilent ? .silent : .refused : nil
        impairment = try LinkImpairment(fields)
    }

    var json: JSONValue {
        let peer: JSONObject = [
            "name": .string(name), "address": .optional(address, JSONValue.string), "cut": .bool(isCut),
            "silent": .bool(cut == .silent),
        ]
        return .object(JSONObject(uniqueMembers: peer.members + impairment.jsonMembers))
    }
}

extension Faults {
    /// Returns the faults that the worker of a node has to apply.
    ///
    /// - Parameter others: the names and addresses of all nodes; the node itself is skipped.
    package func faults(
        of node: NodeName,
        among others: some Sequence<(name: NodeName, address: String?)>
    ) -> WorkerFaults {
        let peers = others.compactMap { name, address -> WorkerFaults.Peer? in
            if name == node { return nil }
            let (cut, impairment) = (cut(node, name), impairment(from: node, to: name))
            guard cut != nil || impairment != .none else { return nil }
            return WorkerFaults.Peer(name: name.text, address: address, cut: cut, impairment: impairment)
        }
        return WorkerFaults(seed: seed, peers: peers)
    }
}
