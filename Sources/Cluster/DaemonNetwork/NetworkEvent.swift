import ControlAPI
import Posix
import WireModel

/// What the ``Network`` reports to the daemon.
package enum NetworkEvent {
    case link(from: String, to: String, isOpen: Bool)
    /// The bytes of a `MessageBatch`.
    case messages([UInt8])
    /// The wire process has answered a request for a sync or for counts.
    case answered
    /// A problem for the user, of one node or of all.
    case warning(Sentence, node: String?)
    case hint(Sentence, node: String)
    /// Nobody can answer the node's intercepted calls any more, so it needs a new process.
    case lostCalls(nodes: [String])
    case listening(node: String)
    /// A peer has dialled the node at an address where it does not listen.
    case refusedDial(node: String, at: SocketAddress, from: String)
    /// The nodes that send each other the same transactions without end; empty when that is over.
    case loop(senders: [String], beganBeforeThisDaemon: Bool)
    case pipes(PipeReport)
    case wireExited
}
