import ClusterConfig
import ClusterFiles
import ControlAPI

extension Node {
    /// Returns the folder and the variables for a command that the user runs beside the node's program.
    func commandEnvironment() throws(APIError) -> NodeSurroundings {
        var variables: [String: String]
        do {
            // The built-in node reads `.env` itself, so its driver does not pass these variables on.
            let additions = OwnProgram(self).environment
            variables = cluster.environment.variables(of: try cluster.settings(of: self), with: additions, marker: "")
        } catch {
            throw APIError(.configuration, error.message)
        }
        // With the marker, `down` would kill the user's shell or editor.
        variables[ProcessMarker.variable] = nil
        return NodeSurroundings(directory: folderPath, variables: variables)
    }
}
