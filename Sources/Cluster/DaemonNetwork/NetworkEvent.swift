import ControlAPI
import Posix
import Supervision
import WireModel

/// What the ``Network`` reports to the daemon.
package enum NetworkEvent {
    case link(from: NodeName, to: NodeName, isOpen: Bool)
    /// The bytes of a `MessageBatch`.
    case messages([UInt8])
    /// The wire process has answered a request for a sync or for counts.
    case answered
    /// A problem for the user, of one node or of all.
    case warning(Sentence, node: NodeName?)
    case hint(Sentence, node: NodeName)
    /// Nobody can answer the node's intercepted calls any more, so it needs a new process.
    case lostCalls(nodes: [NodeName])
    case listening(node: NodeName)
    /// A peer has dialled the node at an address where it does not listen.
    case refusedDial(node: NodeName, at: SocketAddress, from: NodeName)
    /// The nodes that send each other the same transactions without end; empty when that is over.
    case loop(senders: [NodeName], beganBeforeThisDaemon: Bool)
    case pipes(PipeReport)
    case wireExited
}
