/// The environment variables with which a client finds the built-in nodes.
package enum ClientVariables {
    package static let nodes = "MESH_NODES"
    /// The variable has the same name in the nodes that demand the token.
    package static let tokenFile = "CLIENT_TOKEN_FILE"

    /// Returns the variables; none if there is no node.
    ///
    /// - Parameter tokenPath: nil if the nodes demand no token.
    package static func values(for addresses: [(host: String, port: Int)], tokenPath: String?) -> [String: String] {
        if addresses.isEmpty { return [:] }
        var variables = [nodes: addresses.map { "http://\($0.host):\($0.port)" }.joined(separator: ",")]
        variables[tokenFile] = tokenPath
        return variables
    }
}
