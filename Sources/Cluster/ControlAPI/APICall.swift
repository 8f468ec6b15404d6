import Basics
import Supervision

/// A request to the control API. A caller names the operation, and ``Route`` supplies the method and the path.
package struct APICall: Sendable {
    /// The longest time that a parameter may state: a day.
    package static let maxSeconds: Int = 86_400

    package let method: String
    /// The path with its query.
    package let target: String
    /// Nil for a method that takes none.
    package let body: [UInt8]?

    /// - Parameters:
    ///   - name: the node, the trap or the transaction, if the operation concerns one.
    ///   - setParameters: changes the query parameters from their defaults.
    package init(
        _ operation: Route.Operation,
        on name: String? = nil,
        body: [UInt8] = [],
        query setParameters: (inout APIQuery) -> Void = { _ in }
    ) {
        guard let route = Route.all.first(where: { $0.operation == operation }) else {
            preconditionFailure("\(operation) has no route")
        }
        var query = APIQuery(operation)
        setParameters(&query)
        let items = query.changedItems.map { "\($0.name)=\($0.value.percentEncoded)" }
        method = route.method
        target = route.path(naming: name) + (items.isEmpty ? "" : "?" + items.joined(separator: "&"))
        self.body = route.method == "GET" ? nil : body
    }

    package init(
        _ operation: Route.Operation,
        on node: NodeName,
        query setParameters: (inout APIQuery) -> Void = { _ in }
    ) {
        self.init(operation, on: node.text, query: setParameters)
    }

    package static func removal(of nodes: String, keepsFolder: Bool, isForced: Bool = false) -> APICall {
        APICall(.removeNode, on: nodes) {
            $0.keepsFolders = keepsFolder
            $0.isForced = isForced
        }
    }
}
