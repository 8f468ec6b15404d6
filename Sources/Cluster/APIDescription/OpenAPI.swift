import ControlAPI
import JSON

/// The description of the control API that `GET /v1/openapi.json` serves: OpenAPI 3.1.0, made from ``Route/all``.
package enum OpenAPI {
    package static let document: JSONValue = [
        "openapi": "3.1.0",
        "info": [
            "title": "The control API of a cluster", "version": .string(Version.current),
            "description": .string(
                "HTTP/1.1 at the Unix socket .supervisor/control.sock in the cluster's directory. If the daemon has ignored "
                    + "a parameter or a field that it does not know, the header Ignored-Fields names it. So does the "
                    + "field `ignored` of a JSON answer."
            ),
        ],
        "servers": [["url": "http://localhost", "description": "over the Unix socket"]],
        "paths": .object(paths),
        "components": [
            "schemas": .object(schemas),
            "parameters": [
                "name": parameter(
                    "name",
                    in: "path",
                    "A node by its name or number: node-2 or 2. A role stands for its nodes, and the answer then lists them under `nodes`. So does a list such as 1,3, whose answer may have an error in the place of a node. A removal takes no role, and `join` and `leave` take only one node. For a trap, any name.",
                    ["type": "string"]
                ),
                "id": parameter(
                    "id",
                    in: "path",
                    "The id of a transaction: 64 hexadecimal digits.",
                    ["type": "string"]
                ),
            ],
        ],
    ]

    private static var paths: JSONObject {
        var paths = JSONObject()
        for route in Route.all {
            var item = paths[route.pattern]?.object ?? JSONObject()
            item[route.method.lowercased()] = operation(route)
            paths[route.pattern] = .object(item)
        }
        return paths
    }

    private static func operation(_ route: Route) -> JSONValue {
        var operation: JSONObject = [
            "operationId": .string(route.operation.rawValue), "summary": .string(route.summary),
        ]
        let placeholders = ["name", "id"].filter { route.pattern.contains("{\($0)}") }
        let named: [JSONValue] = placeholders.map { ["$ref": .string("#/components/parameters/\($0)")] }
        let parameters = named + route.operation.parameters
        if !parameters.isEmpty { operation["parameters"] = .array(parameters) }
        if let schema = route.operation.requestSchema {
            operation["requestBody"] = ["required": .bool(schema.isRequired), "content": json(reference(schema.name))]
        }
        if route.operation == .submitBatch {
            operation["requestBody"] = ["required": true, "content": ["application/x-ndjson": plainText]]
        }
        operation["responses"] = .object(responses(to: route.operation))
        return .object(operation)
    }

    private static func responses(to operation: Route.Operation) -> JSONObject {
        var responses = JSONObject()
        let answer = operation.answer
        responses[String(answer.status)] = .object(answer.response)
        for status in Set(operation.errors.map(\.status)).sorted() {
            let codes = operation.errors.filter { $0.status == status }.map(\.rawValue)
            let content = json(reference("Error"))
            // A listed status overrides the default response, and a violation of HTTP can have the status 400 too.
            responses[String(status)] = [
                "description": .string(codes.joined(separator: ", ")),
                "content": status == 400 ? content.adding("text/plain", plainText) : content,
            ]
        }
        responses["default"] = [
            "description": "The request violates HTTP or a size limit, or its WebSocket handshake is invalid.",
            "content": ["text/plain": plainText],
        ]
        return responses
    }

    // MARK: Pieces

    static let plainText: JSONValue = ["schema": ["type": "string"]]

    static func parameter(_ name: String, in place: String, _ description: String, _ schema: JSONValue) -> JSONValue {
        [
            "name": .string(name), "in": .string(place), "required": .bool(place == "path"),
            "description": .string(description), "schema": schema,
        ]
    }

    static func json(_ schema: JSONValue) -> JSONValue { ["application/json": ["schema": schema]] }

    static func reference(_ schema: String) -> JSONValue { JSONSchema.reference(schema) }
}
