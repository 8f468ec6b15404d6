import JSON

/// A field of an object, as a schema describes it.
package struct DeclaredField {
    package let name: String
    package let isRequired: Bool
    /// Explains a query parameter; empty for other fields.
    package let summary: String
    /// A function, because the check for unknown fields in a request needs only the names.
    package let schema: () -> JSONValue

    package init(
        _ name: String,
        isRequired: Bool = true,
        summary: String = "",
        schema: @escaping @autoclosure () -> JSONValue
    ) {
        self.name = name
        self.isRequired = isRequired
        self.summary = summary
        self.schema = schema
    }
}

/// The pieces of JSON Schema, draft 2020-12, that describe the documents.
package enum JSONSchema {
    package static var text: JSONValue { ["type": "string"] }
    package static var time: JSONValue { ["type": "string", "format": "date-time"] }
    package static var flag: JSONValue { ["type": "boolean"] }
    package static var count: JSONValue { ["type": "integer", "minimum": 0] }
    package static var number: JSONValue { ["type": "number"] }
    package static var seconds: JSONValue { ["type": "number", "minimum": 0] }
    package static var anyObject: JSONValue { ["type": "object"] }

    static func integer(in range: ClosedRange<Int>) -> JSONValue {
        ["type": "integer", "minimum": .integer(range.lowerBound), "maximum": .integer(range.upperBound)]
    }

    static func number(upTo maximum: Int) -> JSONValue {
        ["type": "number", "minimum": 0, "maximum": .integer(maximum)]
    }

    package static func words(_ words: [String]) -> JSONValue { ["enum": .strings(words)] }

    package static func list(_ items: JSONValue) -> JSONValue { ["type": "array", "items": items] }

    /// Returns the schema of an object with arbitrary keys.
    static func dictionary(_ values: JSONValue) -> JSONValue { ["type": "object", "additionalProperties": values] }

    /// Returns a reference to a schema that `OpenAPI.schemas` lists under this name.
    package static func reference(_ name: String) -> JSONValue { ["$ref": .string("#/components/schemas/\(name)")] }

    /// Returns a schema that also allows null. It keeps the type and the items of a list, but not a number's range.
    package static func orNull(_ schema: JSONValue) -> JSONValue {
        guard let type = schema["type"] else { return anyOfOrNull(schema) }
        var nullable: JSONObject = ["type": [type, "null"]]
        nullable["items"] = schema["items"]
        return .object(nullable)
    }

    static func anyOfOrNull(_ schema: JSONValue) -> JSONValue { ["anyOf": [schema, ["type": "null"]]] }

    package static func object(_ fields: [DeclaredField]) -> JSONValue {
        var properties = JSONObject()
        var required: [String] = []
        for field in fields {
            precondition(properties[field.name] == nil, "the field \(field.name) is declared twice")
            properties[field.name] = field.schema()
            if field.isRequired { required.append(field.name) }
        }
        var schema: JSONObject = ["type": "object", "properties": .object(properties)]
        if !required.isEmpty { schema["required"] = .strings(required) }
        return .object(schema)
    }
}
