import ClusterConfig
import ControlAPI
import Glibc
import Posix

/// The passwords with which our own commands use a node that has a token.
package struct NodeCredentials: Sendable {
    package let token: String
    /// The mesh's secret; nil if only the token is known.
    package let secret: [UInt8]?

    /// Reads the files that a node's variables name. Returns nil if the node has no token.
    package init?(_ node: NodeSurroundings) throws(SystemCallError) {
        guard let tokenPath = node.tokenPath else { return nil }
        let bytes = try File.readPassword(tokenPath)
        guard bytes.allSatisfy({ $0 >= 0x20 }) else {
            throw SystemCallError("read", "\(tokenPath), whose token has to be one line of text", code: EINVAL)
        }
        token = String(decoding: bytes, as: UTF8.self)
        secret = try node.path(in: "MESH_SECRET_FILE").map(File.readPassword)
    }
}

extension NodeSurroundings {
    /// The file with the token that the node demands of its clients; nil if it demands none.
    package var tokenPath: String? { path(in: ClientVariables.tokenFile) }

    fileprivate func path(in variable: String) -> String? {
        variables[variable].map { $0.hasPrefix("/") ? $0 : "\(directory)/\($0)" }
    }
}
