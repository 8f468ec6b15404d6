import JSON

extension JSONValue {
    /// Returns the member `published`, such as `[{"port": 8004, "to": 8000}]`.
    package static func publishedPorts(_ ports: [Int: Int]) -> JSONValue {
        .array(ports.sorted(by: <).map { ["port": .integer($0.key), "to": .integer($0.value)] })
    }
}

extension FieldReader {
    /// Reads the member `published`, which may be absent.
    package func publishedPorts() throws(DocumentError) -> [Int: Int] {
        var ports: [Int: Int] = [:]
        for entry in try optional("published", objects) ?? [] {
            ports[try entry.integer("port", in: 1...65_535)] = try entry.integer("to", in: 1...65_535)
        }
        return ports
    }
}
