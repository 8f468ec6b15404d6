import ControlAPI
import Supervision

/// What the wire process tells the daemon about the pipes that it has got with a ``PipeOrder``.
package enum PipeReport: Codable, Equatable, Sendable {
    /// The wire process has the pipes of a process, which was told of these nodes. It is ready once it has answered.
    case piped(pid: Int, members: [NodeName], isReady: Bool)
    /// A process has broken Maelstrom's protocol; or it is about to, if that is not certain.
    case mistake(pid: Int, problem: String, advice: String, isCertain: Bool)
    /// Precedes each ``WireReport/synced(request:)``.
    case carried(PipeTraffic)
}
