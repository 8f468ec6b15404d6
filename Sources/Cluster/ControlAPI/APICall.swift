import Basics

/// A request to the control API. A caller names the operation, and ``Route`` supplies the method and the path.
package struct APICall: Sendable {
    /// The parameters of a query. Those whose value is nil are left out.
    package typealias Parameters = KeyValuePairs<String, (any CustomStringConvertible & Sendable)?>

    /// The longest time that a parameter may state: a day.
    package static let maxSeconds: Int = 86_400

    package let method: String
    /// The path with its query.
    package let target: String
    /// Nil for a method that takes none.
    package let body: [UInt8]?

    /// - Parameter name: the node, the trap or the transaction, if the operation concerns one.
    package init(
        _ operation: Route.Operation,
        on name: String? = nil,
        _ parameters: Parameters = [:],
        body: [UInt8] = []
    ) {
        guard let route = Route.all.first(where: { $0.operation == operation }) else {
            preconditionFailure("\(operation) has no route")
        }
        let query = parameters.compactMap { key, value in value.map { "\(key)=\($0.description.percentEncoded)" } }
        method = route.method
        target = route.path(naming: name) + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
        self.body = route.method == "GET" ? nil : body
    }
}
