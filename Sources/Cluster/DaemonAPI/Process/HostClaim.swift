import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// The addresses of a cluster with separate hosts, which no other cluster takes while this object lives.
///
/// Programs store the addresses of their peers, so a cluster keeps its block for as long as it has a state file.
final class HostClaim {
    private static let maxAttempts: UInt64 = 64

    let block: HostBlock
    private let socket: FileDescriptor

    /// - Parameter recorded: the block that the nodes have had so far.
    init(_ layout: Layout, recorded: HostBlock?) throws(APIError) {
        // The same directory gets the same addresses again after `down`.
        let choices = (0..<Self.maxAttempts).map { HostBlock(choosingBy: layout.directory.fingerprint &+ $0) }
        for block in recorded.map({ [$0] }) ?? choices {
            do {
                guard let socket = try StreamSocket.claim(abstractName: "supervisor-hosts-\(block.base)") else {
                    continue
                }
                self.block = block
                self.socket = socket
                return
            } catch {
                throw APIError(.internalError, "cannot reserve addresses for the nodes: \(error)")
            }
        }
        throw APIError(
            .portInUse,
            "another running cluster already uses the address of node-1, \((recorded ?? choices[0]).host(of: .first)). "
                + "This happens if you copy a cluster's directory\n"
                + layout.deletion.then("supervisor up").offered(
                    "Stop the other cluster, or start this one from scratch"
                )
        )
    }
}
