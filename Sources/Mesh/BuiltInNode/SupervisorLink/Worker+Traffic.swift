import ControlAPI
import Gossip
import Transport

/// Counts the bytes that this node exchanges with each peer.
///
/// Each connection counts what it reads and writes, so a message costs nothing. The worker adds the counts up when a
/// connection ends, and when the supervisor asks. Of a link over HTTP it counts the bodies.
extension Worker {
    /// Peers choose their names, so closed connections to further ones are not remembered.
    private static let maxCountedPeers = 1_024

    var traffic: PeerTraffic {
        var traffic = pastTraffic
        for link in node.links.all {
            guard let peer = link.peerName, let connection = transport.connection(link.id.number) else { continue }
            traffic[peer].add(connection.byteCounts)
        }
        return traffic
    }

    func count(_ bytes: ByteCounts, on link: LinkID) {
        if let peer = node.links[link]?.peerName { count(bytes, with: peer) }
    }

    func count(_ bytes: ByteCounts, with peer: String) {
        guard pastTraffic.peerCount < Self.maxCountedPeers || pastTraffic[peer] != ByteCounts() else { return }
        pastTraffic[peer].add(bytes)
    }
}

extension LinkTable.Link {
    /// The name of the peer, or its address if it has not told its name; nil for a client.
    var peerName: String? { isPeer ? nativePeer?.id ?? addresses.first?.key : nil }
}

extension Connection {
    var byteCounts: ByteCounts { ByteCounts(sent: bytesSent, received: bytesReceived) }
}
