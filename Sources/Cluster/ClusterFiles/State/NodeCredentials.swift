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
        let paths = ["CLIENT_TOKEN_FILE", "MESH_SECRET_FILE"].map { name in
            node.variables[name].map { $0.hasPrefix("/") ? $0 : "\(node.directory)/\($0)" }
        }
        guard let tokenPath = paths[0] else { return nil }
        let bytes = try File.readPassword(tokenPath)
        guard bytes.allSatisfy({ $0 >= 0x20 }) else {
            throw SystemCallError("read", "\(tokenPath), whose token has to be one line of text", code: EINVAL)
        }
        token = String(decoding: bytes, as: UTF8.self)
        secret = try paths[1].map(File.readPassword)
    }
}
