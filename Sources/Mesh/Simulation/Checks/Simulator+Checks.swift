import Basics
import Gossip
import Hashing
import WebSocket

/// Checks safety after every step. The cost of a check does not depend on the size of the network.
extension Simulator {
    /// Checks a native node after its turn.
    mutating func check(_ index: Int) throws(SafetyViolation) {
        let (indexed, stored) = (hosts[index].node.pool.count, hosts[index].disk.count)
        if indexed != stored { throw .wrongIndex(node: hosts[index].name, indexed: indexed, stored: stored) }
        let links = hosts[index].node.links.count
        try check(hosts[index].node.addresses.count, "addresses", settings.limits.maxContacts, of: index)
        try check(hosts[index].dials.count, "dial attempts", settings.limits.maxConcurrentDials, of: index)
        try check(links, "links in its table, and open ones", hosts[index].endPoints.count, of: index)
        if hosts[index].node.nextDeadline == .distantFuture { throw .noDeadline(node: hosts[index].name) }
    }

    private func check(_ count: Int, _ what: String, _ limit: Int, of index: Int) throws(SafetyViolation) {
        guard count <= limit else {
            throw .limitExceeded(node: hosts[index].name, what: what, count: count, limit: limit)
        }
    }

    /// Checks a message before it is sent.
    func check(_ message: [UInt8], of type: MessageType?, from endPoint: EndPoint, of index: Int, to receiver: Int)
        throws(SafetyViolation)
    {
        guard !hosts[index].isNaive else { return }
        try check(message.count, "bytes in a message", Self.messageBytes, of: index)
        guard hosts[receiver].isNaive else { return }
        let isFit =
            switch type {
            case .transaction, .handshake: endPoint.end == .dialler
            // A naive node whose HANDSHAKE is late looks like a client, and gets answers that it does not read.
            case .success, .error: endPoint.end == .acceptor
            default: false
            }
        guard !isFit else { return }
        throw .unfitForNaiveNode(
            sender: hosts[index].name,
            node: hosts[receiver].name,
            message: String(decoding: message, as: UTF8.self)
        )
    }

    private static var messageBytes: Int { WebSocketLimits().messageBytes }

    /// Checks a dial before it is made.
    func check(dialOf address: NodeAddress, to target: Int?, from index: Int) throws(SafetyViolation) {
        guard let target, !hosts[index].isNaive else { return }
        let isUnderWay = hosts[index].dials.values.contains { connections[$0].host(at: .acceptor) == target }
        if target == index || isUnderWay { throw .needlessDial(node: hosts[index].name, address: address.text) }
    }
}

/// A broken safety property: something that must never happen, whatever fails.
package enum SafetyViolation: Error, Equatable, Sendable, CustomStringConvertible {
    /// A node stored a transaction that is in its pool file already.
    case appliedTwice(node: String, Digest256)
    /// A node stored a transaction that nobody submitted, or changed the text of a submitted one.
    case invented(node: String, Digest256)
    /// An acknowledged transaction has disappeared from every pool file, although nodes synchronise before they
    /// acknowledge.
    case lost(Digest256)
    /// A node sent a naive node a message that it does not know, or sent it over a link that the naive node does not
    /// read.
    case unfitForNaiveNode(sender: String, node: String, message: String)
    /// The node's index and its pool file hold different numbers of transactions.
    case wrongIndex(node: String, indexed: Int, stored: Int)
    /// The state machine exceeded one of its limits.
    case limitExceeded(node: String, what: String, count: Int, limit: Int)
    /// A node dialled itself, or an address that it was already dialling.
    case needlessDial(node: String, address: String)
    /// A node sent a message over a link that it knows to be closed.
    case deadLink(node: String, link: UInt64)
    /// A node has no deadline, so no timer would ever wake it.
    case noDeadline(node: String)

    package var description: String {
        switch self {
        case .appliedTwice(let node, let id): "\(node) stored transaction \(id) twice"
        case .invented(let node, let id): "\(node) stored transaction \(id), which nobody submitted"
        case .lost(let id): "the acknowledged transaction \(id) is lost"
        case .unfitForNaiveNode(let sender, let node, let message): "\(sender) sent naive \(node) this: \(message)"
        case .wrongIndex(let node, let indexed, let stored):
            "\(node) has \(indexed) transactions in its index and \(stored) in its file"
        case .limitExceeded(let node, let what, let count, let limit):
            "\(node) has \(count) \(what), of at most \(limit)"
        case .needlessDial(let node, let address): "\(node) dials \(address) without need"
        case .deadLink(let node, let link): "\(node) uses link \(link), which is gone"
        case .noDeadline(let node): "\(node) has no deadline and would never wake"
        }
    }
}
