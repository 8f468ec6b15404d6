import ClusterConfig
import Testing

/// The plan in a text that must be right.
func plan(_ text: String, variables: [String: String] = [:]) throws -> ClusterPlan {
    try ClusterPlan.parse(text, file: "cluster.yaml", variables: variables)
}

/// The errors in a text that must be wrong, as they are shown.
func errors(_ text: String, variables: [String: String] = [:]) throws -> [String] {
    let errors = try #require(throws: ConfigErrors.self) {
        try ClusterPlan.parse(text, file: "cluster.yaml", variables: variables)
    }
    return errors.list.map(\.description)
}
