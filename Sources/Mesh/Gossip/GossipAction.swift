/// Something that the state machine asks the shell to do. The shell carries out actions in order.
package enum GossipAction: Equatable, Sendable {
    /// Dial the address and report the outcome under this identifier.
    case dial(DialID, NodeAddress)
    /// Cancel a dial that has not opened yet, because the peer has reached this node in the meantime.
    case cancelDial(DialID)
    /// Send a text message.
    case send(LinkID, [UInt8])
    /// Send the stored transactions at these ascending positions of the ``PoolIndex``.
    case sendTransactions(LinkID, positions: [Int])
    /// Send a client the stored transactions that it has asked for, and new ones as they come.
    indirect case subscribe(LinkID, Subscription)
    /// Send new transactions to a naive peer without an address, over the link that it has opened.
    case openTunnel(LinkID)
    /// Close a link after all queued messages have been sent.
    case close(LinkID, LinkClosure)
    /// Tell the supervisor that the list of peers has changed.
    case peersChanged
    /// Write something to the node's log.
    case notice(GossipNotice)
}

/// Why the state machine closes a link.
package enum LinkClosure: Equatable, Sendable {
    /// Another link to the same peer exists, and both nodes keep that one.
    case duplicate
    /// The node has dialled itself.
    case ownAddress
    /// In a partial mesh: the two nodes are not neighbours, or no longer.
    case noNeighbour
    /// A native peer has broken the protocol.
    case protocolViolation(String)
}

/// Events for the node's log.
package enum GossipNotice: Equatable, Sendable {
    /// The node is now linked with the native peer of this name.
    case peerJoined(String)
    case peerLeft(String)
    /// A HANDSHAKE named more addresses than the address book holds.
    case addressesIgnored(count: Int, limit: Int)
    /// A HANDSHAKE contained this text, shortened, instead of an address.
    case unusableAddress(String)
    /// A message was ignored for this reason.
    case ignoredMessage(String)
    /// The validator has rejected the transaction of a peer. Peers get no answers.
    case rejectedFromPeer(TransactionID, reason: String)
}
